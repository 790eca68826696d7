// This module loads the OpenAPI document and arranges it for reading.
import { parseYAML } from "./yaml.js";

// Operations are grouped by their tag. These groups divide the larger tags, which can't change because generated clients are named after them.
const groupsByPath = [
  [/^\/v1\/(reports|stats|top)\b/, "Reports"],
  [/^\/v1\/(conversions|postbacks|stores|mappings|import\/)/, "Sales and costs"],
  [/^\/v1\/(partners|statements)\b/, "Partners"],
  [/^\/v1\/(sinks|ledger)\b/, "Sinks"],
  [/^\/v1\/session\b/, "Sign-in"],
];
const groupOrder = ["Links", "Files", "Changes", "Reports", "Clicks", "Sales and costs", "Partners", "Settings", "Tokens", "Sign-in"];

const groupOf = (path, [tag]) => groupsByPath.find(([pattern]) => pattern.test(path))?.[1] ?? tag[0].toUpperCase() + tag.slice(1);
const rankOf = (group) => (groupOrder.includes(group) ? groupOrder.indexOf(group) : groupOrder.length);

/** refName returns the name of the component that an object refers to, or undefined if it is not a reference. */
export const refName = (object) => object?.$ref?.split("/").pop();

/**
 * loadSpec fetches the node's OpenAPI document. It returns its introduction, its schemas by name, its operations with their references resolved,
 * and resolve, which follows a reference.
 */
export async function loadSpec() {
  const response = await fetch("openapi.yaml");
  if (!response.ok) throw new Error(`The node responded with status ${response.status}.`);
  const spec = parseYAML(await response.text());

  function resolve(object) {
    if (!object?.$ref) return object;
    const { $ref, ...own } = object;
    const target = resolve($ref.split("/").slice(1).reduce((parent, name) => parent[name], spec));
    // A schema requires the fields that are listed next to its reference in addition to those of the target.
    if (Array.isArray(own.required)) own.required = [...(target.required ?? []), ...own.required];
    return { ...target, ...own };
  }

  const operations = Object.entries(spec.paths).flatMap(([path, { parameters: shared = [], ...methods }]) =>
    Object.entries(methods).map(([method, operation]) => ({
      ...operation,
      path,
      method: method.toUpperCase(),
      group: groupOf(path, operation.tags),
      needsToken: operation.security?.length !== 0,
      parameters: [...shared, ...(operation.parameters ?? [])].map(resolve),
      requestBody: resolve(operation.requestBody),
      responses: Object.entries(operation.responses).map(([status, value]) => ({ status, ...resolve(value) })),
    })));
  operations.sort((a, b) => rankOf(a.group) - rankOf(b.group));
  return { introduction: spec.info.description, schemas: spec.components.schemas, operations, resolve };
}

/** search returns the operations and the names of the schemas that contain all the words, with matches in a path, summary or name first. */
export function search({ operations, schemas }, text) {
  const words = text.toLowerCase().split(/\s+/);
  const matches = (content) => words.every((word) => content.toLowerCase().includes(word));
  const find = (items, titleOf, detailsOf) => [
    ...new Set([...items.filter((item) => matches(titleOf(item))), ...items.filter((item) => matches(titleOf(item) + JSON.stringify(detailsOf(item))))]),
  ];
  return {
    operations: find(operations, (o) => `${o.method} ${o.path} ${o.summary}`, (o) => [o.description, o.parameters, o.requestBody]),
    schemas: find(Object.keys(schemas), (name) => name, (name) => schemas[name]),
  };
}
