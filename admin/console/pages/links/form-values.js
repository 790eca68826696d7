// These functions convert between a link of the API and the values of its form. The values have the names of the link's fields.
import { FieldError } from "../../ui/form.js";
import { isSet } from "./describe.js";

/** newLink has the defaults of a link. Unlike the API's, they pass on the visitor's parameters, so that a shop's analytics see the campaign. */
export const newLink = {
  domain: "*", slug: "", match: "exact", priority: 0, target: "", macros: true, status: 302, enabled: true, query: "append", rules: [], split: [],
  sticky: true, honeypot: false, tags: [], note: "",
};

let lastKey = 0;

/** withKey gives a rule, a condition or a variant a key, so that its controls keep their state when the list changes. */
export const withKey = (row) => ({ ...row, key: ++lastKey });

/** hasNames reports whether a field of a condition maps names to values, and can therefore have several rows. */
export const hasNames = (field) => field === "query" || field === "header";

// toRows returns a row { field, value } for each field of a condition. Those of parameters and headers also have a name.
function toRows(when) {
  const fields = Object.entries(when ?? {}).filter(([field, value]) => field !== "not" && isSet(value));
  const rows = ([field, value]) => (hasNames(field) ? Object.entries(value).map(([name, list]) => ({ field, name, value: list })) : { field, value });
  return fields.flatMap(rows).map(withKey);
}

/** rowName returns the name of a row's control, which is the path of its value in the link. path is that of the condition. */
export const rowName = (path, row) => `${path}.${row.field}${hasNames(row.field) ? `.${row.name.trim()}` : ""}`;

// toCondition reverses toRows. It rejects an empty row, which the API would ignore, so that the rule would match too many visitors.
function toCondition(rows, path) {
  const when = {};
  for (const row of rows) {
    const { field, name, value } = row;
    const empty = field === "between" ? !value.some(Boolean) : value?.length === 0;
    if (empty) throw new FieldError(rowName(path, row), "Enter a value, or remove this condition.");
    if (hasNames(field) && Object.hasOwn(when[field] ?? {}, name.trim())) throw new FieldError(rowName(path, row), "This name is already in use above.");
    when[field] = hasNames(field) ? { ...when[field], [name.trim()]: value } : value;
  }
  return when;
}

function toRule({ conditions, exceptions, target }, i) {
  const when = toCondition(conditions, `rules[${i}].when`);
  if (exceptions.length > 0) when.not = toCondition(exceptions, `rules[${i}].when.not`);
  return { when, target: target.trim() };
}

/** toValues returns the values of the form for a link. */
export function toValues(link) {
  return {
    ...link,
    domain: link.domain === "*" ? "" : link.domain,
    rules: link.rules.map(({ when, target }) => withKey({ conditions: toRows(when), exceptions: toRows(when?.not), target })),
    split: link.split.map((variant) => withKey({ name: "", ...variant })),
    fraud: { action: link.fraud?.action ?? "", target: link.fraud?.target ?? "" },
  };
}

const optionalText = (text) => text?.trim() || null;
const optionalNumber = (text) => (isSet(text) ? Number(text) : null);

/** isPermanent reports whether browsers may cache a redirect with this status. */
export const isPermanent = (status) => [301, 308].includes(Number(status));

/** toFields returns the fields of the link, except for its key. Fields that don't apply are reset. It may throw a FieldError. */
export function toFields(values) {
  const { fraud } = values;
  // A new variant has the ID null. Without an ID, it would continue the statistics of the variant whose place it takes.
  const split = values.split.map(({ id = null, name, target, weight }) => ({ id, name: name.trim(), target: target.trim(), weight: Number(weight) }));
  return {
    target: values.target.trim() || (split[0]?.target ?? ""),
    priority: values.match === "regex" ? Number(values.priority) : 0,
    macros: values.macros,
    status: Number(values.status),
    enabled: values.enabled,
    starts_at: values.starts_at || null,
    expires_at: values.expires_at || null,
    expired_target: values.expires_at ? optionalText(values.expired_target) : null,
    query: values.query,
    referrer_policy: values.referrer_policy || null,
    max_age: isPermanent(values.status) ? optionalNumber(values.max_age) : null,
    rules: values.rules.map(toRule),
    split,
    sticky: values.sticky,
    max_clicks: optionalNumber(values.max_clicks),
    over_target: isSet(values.max_clicks) ? optionalText(values.over_target) : null,
    fraud: fraud.action ? { action: fraud.action, target: fraud.action === "reroute" ? optionalText(fraud.target) : null } : null,
    honeypot: values.honeypot,
    fallback: optionalText(values.fallback),
    tags: values.tags,
    note: values.note,
  };
}

/** cleanSlug removes the white space around a typed slug, and its leading slash. */
export const cleanSlug = (slug, match) => (match === "regex" ? slug : slug.trim().replace(/^\/+(?=[^*/])/, ""));

/** toKey returns the domain, match and slug of a new link. Without a slug, the API chooses one. */
export function toKey({ domain, match, slug: typed }) {
  let slug = cleanSlug(typed, match);
  if (match === "prefix" && slug && !slug.endsWith("/*")) slug = `${slug.replace(/\/$/, "")}/*`;
  return { domain: domain.trim().replace(/^https?:\/\/|\/$/g, "") || "*", match: match === "exact" ? null : match, slug: slug || null };
}

/** changedFields returns the fields in which values differ from a link. */
export function changedFields(link, values) {
  const before = toFields(toValues(link));
  return Object.fromEntries(Object.entries(toFields(values)).filter(([field, value]) => JSON.stringify(value) !== JSON.stringify(before[field])));
}

/** mapDestinations returns the changes that apply edit to the destinations of the link, its rules and its variants. */
export function mapDestinations(values, edit) {
  const editRow = (row) => ({ ...row, target: edit(row.target) });
  return { target: edit(values.target), rules: values.rules.map(editRow), split: values.split.map(editRow) };
}
