// These functions edit destination URLs as text. The URL class would escape their macros, and reject an address without a scheme.

/** macros lists the most useful macros as [name, description]. */
export const macros = [
  ["click_id", "Attributes sales to the click"],
  ["slug", "The slug of this link"],
  ["sub1", "The value of sub1 on the short link"],
  ["sub2", "The value of sub2 on the short link"],
  ["sub3", "The value of sub3 on the short link"],
  ["country", "Country code, such as DE"],
  ["device", "Device type, such as mobile or desktop"],
  ["os", "Operating system"],
  ["browser", "Browser"],
  ["language", "Preferred language"],
  ["referrer_host", "The referring site"],
  ["variant", "Variant of the split test"],
  ["timestamp", "Time of the click, as a Unix timestamp"],
];

// otherMacros matches the remaining names that package link expands.
const otherMacros = [
  /^(clickid|clickId|domain|uri|path|trimmed_path|query|query\..+|request_uri|is_args|scheme|[1-9])$/,
  /^(sub([1-9]|1\d|20)|aff_sub[2-5]?|aff_click_id|subId[1-3]|SharedId|external_?id|source|cost)$/,
];

const macroNames = (target) => [...target.replaceAll("{{", "").matchAll(/\{\+?([^{}]+)\}/g)].map((match) => match[1]);

/** unknownMacros returns the words in braces that Turnout leaves unchanged. slug may define named groups. */
export function unknownMacros(target, slug) {
  const isKnown = (name) => macros.some(([macro]) => macro === name) || otherMacros.some((pattern) => pattern.test(name)) || slug.includes(`<${name}>`);
  return [...new Set(macroNames(target).filter((name) => !isKnown(name)))];
}

/** isWebAddress reports whether a destination is a web page, and not an app or an email address. It may lack its scheme. */
export const isWebAddress = (target) => /^https?:\/\/./i.test(target.trim()) || /^[^\s/:?#]+\.[^\s/:?#]+(:\d+)?([/?#]|$)/.test(target.trim());

/** splitURL returns the text before the query, the parameters as they are written, and the fragment with its "#". */
export function splitURL(target) {
  const [, base, query = "", fragment = ""] = target.trim().match(/^([^?#]*)(?:\?([^#]*))?(#.*)?$/s);
  return { base, pairs: query.split("&").filter(Boolean), fragment };
}

/** decode decodes the name or value of a parameter. */
export function decode(text) {
  try {
    return decodeURIComponent(text.replaceAll("+", " "));
  } catch {
    return text; // It has a lone percent sign.
  }
}

/** getParameter returns the decoded value of a parameter, or "". */
export const getParameter = (target, name) => decode(splitURL(target).pairs.find((pair) => pair.startsWith(`${name}=`))?.slice(name.length + 1) ?? "");

/** setParameter returns target with a parameter set, or removed if value is empty. Macros in the value remain macros. */
export function setParameter(target, name, value) {
  const { base, pairs, fragment } = splitURL(target);
  const found = pairs.findIndex((pair) => pair.split("=")[0] === name);
  const encoded = encodeURIComponent(value.toWellFormed()).replace(/%7B([\w.]+)%7D/g, "{$1}");
  pairs.splice(found < 0 ? pairs.length : found, 1, ...(value ? [`${name}=${encoded}`] : []));
  return `${base}${pairs.length > 0 ? "?" : ""}${pairs.join("&")}${fragment}`;
}

/** hasClickID reports whether a destination contains the macro for the click ID. */
export const hasClickID = (target) => macroNames(target).some((name) => ["click_id", "clickid", "clickId"].includes(name));

/** addMacro returns target with a macro as a new parameter. An existing parameter of that name keeps its value. */
export function addMacro(target, macro) {
  let name = macro;
  // A Stripe payment link passes on only its own parameter.
  if (macro === "click_id") name = /^(https:\/\/)?buy\.stripe\.com\//.test(target.trim()) ? "client_reference_id" : "cid";
  if (!["", `{${macro}}`].includes(getParameter(target, name))) name = `turnout_${macro}`;
  const added = setParameter(target, name, `{${macro}}`);
  if (macro !== "click_id") return added;
  // The click ID comes first, because shops may cut a long address off.
  const { base, pairs, fragment } = splitURL(added);
  return `${base}?${[...pairs.filter(hasClickID), ...pairs.filter((pair) => !hasClickID(pair))].join("&")}${fragment}`;
}

/** withClickID adds the click ID to a web address that lacks it. */
export const withClickID = (target) => (isWebAddress(target) && !hasClickID(target) ? addMacro(target, "click_id") : target);

/** suggestSlug derives a slug from the last words in the path of a destination, or else from the name of its site. */
export function suggestSlug(target) {
  if (!isWebAddress(target)) return "";
  const [host, ...segments] = splitURL(target).base.replace(/^https?:\/\//i, "").split("/").map(decode);
  const name = segments.findLast((segment) => /\p{L}{3}/u.test(segment) && !/[{}]|^index\./.test(segment))?.replace(/\.\w{2,5}$/, "");
  const words = (name ?? host.replace(/^www\./, "").split(".")[0]).normalize("NFC").toLowerCase().match(/[\p{L}\p{M}\p{N}]+/gu) ?? [];
  return [...words.slice(0, 4).join("-")].slice(0, 40).join("");
}
