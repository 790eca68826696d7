// These functions describe the entries of the history as text.
import { amount, count, dateTime, linkName, plural } from "../../lib/format.js";
import { partnerLabel } from "../../lib/partner-names.js";
import { describeScopes } from "../../lib/roles.js";
import { describeValue, fieldLabel } from "../links/describe.js";
import { clusterFields, domainFields } from "../settings/fields.js";
import { decisions } from "./describe-decision.js";

const conjunction = new Intl.ListFormat("en-GB");
const isObject = (value) => value !== null && typeof value === "object" && !Array.isArray(value);
const isEmpty = (value) => value === undefined || value === null || value === "" || value.length === 0;

const recordNouns = { links: "link", costs: "cost", earnings: "earnings record", conversions: "sale" };
const objectNouns = { domain: "the domain", partner: "the partner", store: "the store", mapping: "the saved import format" };

// These are the labels of the fields of tokens, partners, stores and import formats whose names don't speak for themselves.
const otherLabels = {
  payout: "Payout details", url: "Postback URL", params: "Parameters", scopes: "Role", expires_at: "Expires", tz: "Time zone", kind: "Type", statuses: "Statuses",
  "commission.percent": "Commission in percent", "commission.amount": "Commission per sale", "commission.currency": "Commission currency",
  "commission.hold_days": "Holding period in days", "commission.renewal_months": "Months of renewals", payout_share: "Share of the revenue in percent",
};

/** describeCounts lists what happens to records, as in "created 2 links and deleted 1 link". verbs are for created, updated and deleted. */
export function describeCounts({ what, created, updated, deleted }, verbs) {
  const parts = [created, updated, deleted].map((n, i) => n > 0 && `${verbs[i]} ${plural(n, recordNouns[what] ?? "link")}`);
  return conjunction.format(parts.filter(Boolean));
}

function verbOf({ before, after, undoes, how }) {
  if (before) return after ? "edited" : "deleted";
  // A link that existed before keeps the time of its creation.
  return undoes || (how !== "import" && after?.created_at !== after?.updated_at) ? "restored" : "created";
}

/** isRename reports whether a change renamed a link. Its links are then the old and the new name. */
export const isRename = ({ what, how, undoes, created, deleted, count: total }) =>
  what === "links" && !undoes && ["call", "console"].includes(how) && created === 1 && deleted === 1 && total === 2;

/** describeAction says what the author of a change did, such as "edited the domain a.example". For a single link, the caller adds its name. */
export function describeAction(change) {
  if (change.what in decisions) return decisions[change.what].action(change);
  if (isRename(change)) return `renamed ${change.links.map(linkName).join(" to ")}`;
  if (change.what in recordNouns) {
    const counts = describeCounts(change, [change.undoes ? "restored" : "created", "edited", "deleted"]) || "changed nothing";
    return change.name ? `${counts} from ${change.name}` : counts;
  }
  if (change.what === "settings") return "changed the settings";
  if (change.what === "link") return verbOf(change);
  if (change.what === "partner") return `${verbOf(change)} ${objectNouns.partner} ${partnerLabel(change.name)}`;
  if (change.what !== "token") return `${verbOf(change)} ${objectNouns[change.what] ?? change.what} ${change.name}`;
  const token = change.after ?? change.before;
  const name = token?.name || token?.note || token?.partner || "an unnamed token";
  const who = name === token?.partner ? partnerLabel(name) : name;
  return change.after ? `gave access to ${who}` : `revoked the access of ${who}`;
}

/** describeLinks names the links of a change or of an undo. total is their number, which may be larger than the list. */
export function describeLinks(links, total, limit = 5) {
  const names = links.slice(0, limit).map(linkName);
  return total > names.length ? `${names.join(", ")} and ${count(total - names.length)} more` : names.join(", ");
}

// flatten returns the values of nested objects by their paths.
function flatten(object, prefix = "") {
  return Object.entries(object ?? {}).flatMap(([key, value]) => (isObject(value) ? flatten(value, `${prefix}${key}.`) : [[prefix + key, value]]));
}

function describeOther(path, value) {
  if (isEmpty(value)) return "None";
  if (value === "(hidden)" || value === "(changed)") return "Hidden";
  if (path === "scopes") return describeScopes(value);
  if (path === "expires_at") return dateTime(value);
  if (path === "commission.amount") return amount(value);
  if (path === "secret" || path.startsWith("headers.") || String(value).startsWith("encrypted:")) return "Hidden";
  return typeof value === "boolean" ? (value ? "Yes" : "No") : [value].flat().join(", ");
}

// fieldOf returns { label, describe } for a path in a kind of object.
function fieldOf(what, path) {
  if (what === "link") return { label: fieldLabel(path), describe: (value) => describeValue(path, value) };
  const fields = { settings: clusterFields, domain: domainFields }[what] ?? {};
  const field = fields[path];
  if (field?.kind.describe) {
    const describe = (value) => (isEmpty(value) && !field.kind.options && !field.kind.checkbox ? "None" : field.kind.describe(value));
    return { label: field.label, describe: (value) => describe(value ?? field.initial ?? null) };
  }
  const parent = Object.keys(fields).find((other) => path.startsWith(`${other}.`));
  const words = path.replaceAll("_", " ").replace(".", ": ").replace(/^./, (letter) => letter.toUpperCase());
  const label = parent ? `${fields[parent].label}: ${path.slice(parent.length + 1)}` : (otherLabels[path] ?? words);
  return { label, describe: (value) => describeOther(path, value) };
}

/**
 * changedFields compares two versions of an object, of which before may be null. It returns { label, before, after } with texts for each
 * field that differs. what is the kind of object, as in a change.
 */
export function changedFields(what, before, after) {
  const [old, next] = [before, after].map((object) => new Map(what === "link" ? Object.entries(object ?? {}) : flatten(object)));
  return [...new Set([...next.keys(), ...old.keys()])].flatMap((path) => {
    let [a, b] = [old.get(path), next.get(path)];
    if (["updated_at", "revision", "limit", "payout_set_at", "payout_replaced"].includes(path)) return [];
    if (JSON.stringify(a) === JSON.stringify(b) || (isEmpty(a) && isEmpty(b))) return [];
    const { label, describe } = fieldOf(what, path);
    if (what === "settings" && a?.length > 10 && b?.length > 10 && Array.isArray(a) && !isObject(a[0])) {
      // In a long list, the few entries that differ would be hard to find.
      const [had, has] = [new Set(a), new Set(b)];
      [a, b] = [["…", ...a.filter((entry) => !has.has(entry))], ["…", ...b.filter((entry) => !had.has(entry))]];
    }
    const texts = { label, before: before ? describe(a) : undefined, after: describe(b) };
    if (texts.before !== texts.after) return [texts];
    return texts.after === "Hidden" ? [{ label, after: "Replaced" }] : [{ label, after: texts.after }];
  });
}

/** fieldsOfChange returns the fields that are worth showing for a change, in the form of changedFields. */
export function fieldsOfChange(change) {
  const { what, before, after } = change;
  if (what in decisions) return decisions[what].fields(change).filter(Boolean);
  if (!after) return [];
  if (before) return changedFields(what, before, after);
  if (what === "link") return changedFields(what, null, { target: after.target });
  const omitted = { token: { name: null }, partner: { method: null, statuses: null, payout_share: null } }[what];
  return changedFields(what, null, { ...after, ...omitted });
}
