// Dimensions are what the rows of a report are grouped and filtered by.
import { countryName } from "../../lib/countries.js";
import { clock, day } from "../../lib/format.js";
import { partnerLabel } from "../../lib/partner-names.js";
import { href } from "../../lib/router.js";

const ofKind = (kind, titles) => Object.entries(titles).map(([name, title]) => [name, { title, kind }]);

/** dimensions maps each dimension to its title and kind. A report can combine two dimensions of different kinds. */
export const dimensions = new Map([
  ...ofKind("link", { link: "Link", tag: "Tag", domain: "Domain" }),
  ...ofKind("time", { hour: "Hour", day: "Day", week: "Week", month: "Month" }),
  ...ofKind("click", {
    partner: "Partner", country: "Country", referrer: "Referrer", device: "Device", os: "Operating system", browser: "Browser", language: "Language",
    variant: "Variant", utm_source: "UTM source", utm_medium: "UTM medium", utm_campaign: "UTM campaign", utm_content: "UTM content", utm_term: "UTM term",
    ...Object.fromEntries(Array.from({ length: 20 }, (_, i) => [`sub${i + 1}`, `Sub ID ${i + 1}`])),
  }),
]);

/** dimensionOptions returns the dimensions to choose from, each as [name, title]. If used is given, it lists the only sub-IDs to offer. */
export function dimensionOptions(used) {
  return [...dimensions].filter(([name]) => !used || !name.startsWith("sub") || used.includes(name)).map(([name, { title }]) => [name, title]);
}

/** isTime reports whether a dimension is a unit of time. */
export const isTime = (name) => dimensions.get(name)?.kind === "time";

const emptyLabels = {
  link: "No link", tag: "No tag", partner: "No partner", referrer: "Direct", variant: "No variant",
  country: "Unknown", device: "Unknown", os: "Unknown", browser: "Unknown", language: "Unknown",
};
// These values stand for revenue that has no click to take a value from.
const withoutClick = new Map([
  ["(unknown)", "Click not known"], ["(coupon)", "Coupon (no click)"], ["(no click)", "Added manually (no click)"], ["(earnings)", "Imported earnings"],
]);

/** lacksClick reports whether a value stands for revenue without a click, and is therefore not a country, a device and so on. */
export const lacksClick = (value) => withoutClick.has(value);

const languageNames = new Intl.DisplayNames("en", { type: "language", languageDisplay: "standard" });

/** valueLabel returns the text for a value of a dimension. Hours are shown in the time zone tz. */
export function valueLabel(name, value, tz) {
  if (value === "other") return "Other";
  if (value === "(none)") return emptyLabels[name] ?? "Not set";
  if (withoutClick.has(value)) return withoutClick.get(value);
  switch (name) {
    case "hour": return `${day(value, { timeZone: tz, weekday: "short" })} ${clock(value, { timeZone: tz })}`;
    case "day": return day(value, { timeZone: "UTC", weekday: "short" });
    case "week": return `Week of ${day(value, { timeZone: "UTC" })}`;
    case "month": return day(value, { timeZone: "UTC", day: undefined, month: "long", year: "numeric" });
    case "partner": return partnerLabel(value);
    case "country": return countryName(value);
    case "device": return value === "tv" ? "TV" : value.replace(/^./, (letter) => letter.toUpperCase());
    case "domain": return value === "*" ? "Any domain" : value;
    case "variant": return `Variant ${value}`;
    case "language": return /^[a-z]{2,3}(-[a-z]{2})?$/i.test(value) ? languageNames.of(value) : value;
    default: return value;
  }
}

/** isSelectable reports whether a report can be restricted to a value of a dimension. */
export function isSelectable(name, value) {
  if (value === "other" || withoutClick.has(value) || name === "hour") return false;
  if (dimensions.get(name).kind === "click") return !value.includes(",");
  return value !== "(none)" && !(name === "link" && /^(?:deleted link \d+|\(tag .+\))$/.test(value));
}

/** possibleSlugs returns the slugs that a link's name in a report can stand for. The name may start with a domain, but slugs can have slashes too. */
export const possibleSlugs = (name) => [...new Set([name, name.replace(/^[^/]+\/(?=.)/s, "")])];

/** namedLinkHref returns the address of the link with a name from a report. params are passed on to its page. */
export const namedLinkHref = (name, params) => href("find", { link: name, ...params });
