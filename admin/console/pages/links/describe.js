// These functions describe the fields of a link as text.
import { count, dateTime, percent, sentence } from "../../lib/format.js";

const regionNames = new Intl.DisplayNames("en", { type: "region" });
const alternatives = new Intl.ListFormat("en-GB", { type: "disjunction" });
const or = (list) => alternatives.format(list.map(String));

const fieldLabels = {
  domain: "Domain",
  slug: "Slug",
  match: "Match type",
  priority: "Priority",
  target: "Destination URL",
  macros: "Macros",
  status: "Redirect type",
  enabled: "Enabled",
  starts_at: "Starts",
  expires_at: "Expires",
  expired_target: "URL after expiry",
  query: "Visitor's parameters",
  referrer_policy: "Referrer policy",
  max_age: "Browser cache (seconds)",
  rules: "Rules",
  split: "Split test",
  sticky: "Same variant for returning visitors",
  max_clicks: "Click limit",
  over_target: "URL after the click limit",
  fraud: "Invalid traffic",
  honeypot: "Honeypot",
  fallback: "Fallback URL",
  tags: "Tags",
  note: "Note",
  created_at: "Created",
  updated_at: "Edited",
};
const entryLabels = { rules: "Rule", split: "Variant" };

/** fieldLabel returns the label of a link's field, or of a path inside one, such as "rules[0].target". */
export function fieldLabel(path) {
  const [field, index] = path.split(/[[\].]/);
  if (path.startsWith(`${field}[`) && field in entryLabels) return `${entryLabels[field]} ${Number(index) + 1}`;
  return fieldLabels[field] ?? path.replaceAll("_", " ");
}

/** describeMessage turns a notice or error about a link into a sentence. The API starts such a message with the path of its field, if it has one. */
export const describeMessage = (text) => sentence(text.replace(/^[a-z_]+(?:[[.]\S*)?(?=: )/, fieldLabel));

/** choices lists [value, label] for the fields that have a fixed set of values. */
export const choices = {
  match: [["exact", "Exact path"], ["prefix", "Path and everything below it"], ["regex", "Regular expression"]],
  status: [
    [302, "Temporary (302)"], [301, "Permanent (301)"], [303, "See other (303)"],
    [307, "Temporary, same method (307)"], [308, "Permanent, same method (308)"],
  ],
  query: [["drop", "Don't pass on"], ["append", "Pass on"], ["override", "Pass on, and override duplicates"]],
  fraud: [["", "Follow the fraud policy"], ["flag", "Redirect, but don't count"], ["block", "Block"], ["reroute", "Send to another URL"]],
  weekday: ["Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"].map((day) => [day.slice(0, 3).toLowerCase(), day]),
};

const choiceLabel = (field, value) => choices[field].find(([choice]) => choice === value)?.[1] ?? String(value);

function describeNamedValues(named) {
  const one = (name, value) => (value === "*" ? `any ${name}` : value === "" ? `an empty ${name}` : `${name}=${value}`);
  return Object.entries(named).map(([name, values]) => (values ? or(values.map((value) => one(name, value))) : `no ${name}`)).join(" and ");
}

const conditionTexts = {
  country: (codes) => `from ${or(codes.map((code) => regionNames.of(code.toUpperCase())))}`,
  region: (list) => `in the region ${or(list)}`,
  city: (list) => `in ${or(list)}`,
  asn: (list) => `on the network ${or(list.map((number) => `AS${number}`))}`,
  device: (list) => `on ${or(list)}`,
  os: (list) => `using ${or(list)}`,
  browser: (list) => `browsing with ${or(list)}`,
  language: (list) => `with the language ${or(list)}`,
  query: (named) => `with ${describeNamedValues(named)} in the URL`,
  header: (named) => `with ${describeNamedValues(named)} in the headers`,
  cidr: (list) => `with the IP address ${or(list)}`,
  referrer_host: (hosts) => `referred by ${or(hosts.map((host) => (host === "" ? "no site" : host === "*" ? "any site" : host)))}`,
  between: ([from, until]) => [from && `from ${dateTime(from)}`, until && `until ${dateTime(until)}`].filter(Boolean).join(" "),
  weekday: (days) => `on ${or(days.map((day) => choiceLabel("weekday", day)))}`,
  hours: (list) => `at ${or(list)}`,
  tz: (zone) => `(${zone})`,
};

/** isSet reports whether a field of a link or a condition has a value. Empty lists and objects don't count. */
export const isSet = (value) => value !== undefined && value !== null && value !== "" && (typeof value !== "object" || Object.keys(value).length > 0);

function describeCondition(when) {
  return Object.keys(conditionTexts).filter((field) => isSet(when?.[field])).map((field) => conditionTexts[field](when[field])).join(" ");
}

/** describeVisitors returns who matches the condition of a rule, such as "Visitors from Austria on mobile". */
export function describeVisitors(when) {
  const [included, excluded] = [describeCondition(when), describeCondition(when?.not)];
  return `${included ? `Visitors ${included}` : "All visitors"}${excluded && `, except those ${excluded}`}`;
}

/** variantShare returns the share of the visitors that a variant of a split gets, such as "70%". */
export function variantShare(variant, split) {
  const total = split.reduce((sum, { weight }) => sum + Number(weight), 0);
  return percent(total > 0 ? Number(variant.weight) / total : 0).replace(".0%", "%");
}

const describeVariant = (variant, split) => `${variant.name ? `${variant.name}, ` : ""}${variantShare(variant, split)}: ${variant.target}`;

/** describeValue returns the value of a link's field as text. */
export function describeValue(field, value) {
  if (field === "fraud") return value?.target ? `Send to ${value.target}` : choiceLabel(field, value?.action ?? "");
  if (!isSet(value)) return "None";
  if (field === "rules") return value.map((rule) => `${describeVisitors(rule.when)}: ${rule.target}`).join("; ");
  if (field === "split") return value.map((variant) => describeVariant(variant, value)).join("; ");
  if (field === "domain" && value === "*") return "All domains";
  if (choices[field]) return choiceLabel(field, value);
  if (field.endsWith("_at")) return dateTime(value);
  if (typeof value === "boolean") return value ? "Yes" : "No";
  if (typeof value === "number") return count(value);
  return [value].flat().join(", ");
}
