import { count, plural } from "../../lib/format.js";

// Each description receives how often the signal must occur, such as "more than 12 times in 5 minutes", and its period.
const descriptions = {
  own: () => "The IP address is one of your own",
  banned: () => "The IP address is banned",
  blocklist: () => "The IP address is on the block list",
  honeypot: () => "The IP address opened a honeypot link",
  ua_empty: () => "The browser didn't identify itself",
  ua_bot: () => "The visitor is a known bot",
  ua_library: () => "The visitor is a script, not a browser",
  ua_preview: () => "An app loaded a link preview",
  rate_ip: (often) => `The IP address clicked ${often}`,
  rate_ip_link: (often) => `The IP address clicked this link ${often}`,
  rate_net: (often) => `Neighboring IP addresses clicked ${often}`,
  duplicate: (often) => `The same visitor clicked this link ${often}`,
  ua_churn: (often) => `The IP address switched browsers ${often}`,
  subid_flood: (often) => `The same sub ID sent clicks from only a few IP addresses ${often}`,
  asn: () => "The visitor's network is blocked",
  datacenter: () => "The IP address belongs to a data center",
  no_browser_headers: () => "The request doesn't look like a browser's",
  referrer: () => "The referrer is on the block list",
  fast_conversion: (_, period) => (period ? `The sale came within ${period} of the click` : "The sale came too soon after the click"),
};
const units = { d: "day", h: "hour", m: "minute", s: "second", ms: "millisecond" };

const spellDuration = (text) =>
  [...text.matchAll(/([\d.]+)(ms|[dhms])/g)].filter(([, n]) => n > 0).map(([, n, unit]) => plural(Number(n), units[unit])).join(" ");

/** describeSignal explains why a fraud signal was triggered. If the fraud policy is given, the text includes its limits. */
export function describeSignal(name, policy) {
  const { over, within } = policy?.signals?.[name] ?? {};
  const period = within && spellDuration(within);
  return descriptions[name]?.(over && period ? `more than ${count(over)} times in ${period}` : "too often", period) ?? name;
}
