// These functions format values as text. They return a dash for a missing value.

const missing = "–";
const integer = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });

const formats = new Map();

// formatOf returns a cached Intl format. Creating one for each cell of a table would take longer than rendering the table.
function formatOf(kind, locale, options) {
  const key = JSON.stringify([kind, locale, options]);
  if (!formats.has(key)) formats.set(key, new Intl[kind](locale, options));
  return formats.get(key);
}

const formatDate = (date, options) => (Number.isNaN(date.getTime()) ? missing : formatOf("DateTimeFormat", "en-GB", options).format(date));

/** timeZone is the name of the browser's time zone. */
export const timeZone = Intl.DateTimeFormat().resolvedOptions().timeZone || "UTC";

/** count formats a whole number, such as 12,345. */
export const count = (n) => (n === undefined || n === null ? missing : integer.format(n));

/** plural formats a count with its noun, such as "1 link" or "20 links". */
export const plural = (n, noun, nouns = `${noun}s`) => `${count(n)} ${n === 1 ? noun : nouns}`;

/** percent formats a ratio, such as 0.0312, as "3.1%". */
export function percent(ratio, digits = 1) {
  if (ratio === undefined || ratio === null) return missing;
  return formatOf("NumberFormat", "en", { style: "percent", minimumFractionDigits: digits, maximumFractionDigits: digits }).format(Number(ratio));
}

function minorDigits(currency) {
  return /^[A-Z]{3}$/.test(currency) ? formatOf("NumberFormat", "en", { style: "currency", currency }).resolvedOptions().minimumFractionDigits : 2;
}

/** amount formats a decimal string with its currency, such as "1,234.50 USD". It never rounds. */
export function amount(decimal, currency) {
  if (decimal === undefined || decimal === null || decimal === "") return missing;
  const [whole, fraction = ""] = String(decimal).split(".");
  const digits = fraction.replace(/0+$/, "").padEnd(minorDigits(currency), "0");
  return `${whole.replace(/\B(?=(\d{3})+$)/g, ",")}${digits && `.${digits}`}${currency ? ` ${currency}` : ""}`;
}

/** rounded rounds amounts by currency to their minor units. It is for averages, which no one is paid. */
export function rounded(amounts) {
  const round = (decimal, currency) => formatOf("NumberFormat", "en", { useGrouping: false, maximumFractionDigits: minorDigits(currency) }).format(decimal);
  return amounts && Object.fromEntries(Object.entries(amounts).map(([currency, decimal]) => [currency, round(decimal, currency)]));
}

/** money formats amounts by currency, such as { USD: "5", EUR: "7.5" }. Different currencies are never added up. */
export const money = (amounts) => Object.entries(amounts ?? {}).map(([currency, decimal]) => amount(decimal, currency)).join(", ") || missing;

/** day formats the day of a time, such as "24 Dec". It adds the year unless that is the current one. */
export function day(time, options = {}) {
  if (!time) return missing;
  const date = new Date(time);
  const year = date.getFullYear() === new Date().getFullYear() ? undefined : "numeric";
  return formatDate(date, { day: "numeric", month: "short", year, ...options }).replace(",", "");
}

/** clock formats the time of day, such as "07:40". */
export const clock = (time, options = {}) => (time ? formatDate(new Date(time), { hour: "2-digit", minute: "2-digit", ...options }) : missing);

/** dateTime formats a time, such as "24 Dec 07:40". */
export const dateTime = (time, options) => (time ? `${day(time, options)} ${clock(time, options)}` : missing);

/** ago formats how long ago a time was, such as "5 minutes ago". */
export function ago(time) {
  if (!time) return missing;
  const seconds = (new Date(time) - Date.now()) / 1000;
  const [unit, length] = [["day", 86400], ["hour", 3600], ["minute", 60]].find(([, length]) => Math.abs(seconds) >= length) ?? [];
  return unit ? new Intl.RelativeTimeFormat("en").format(Math.trunc(seconds / length), unit) : "just now";
}

/** linkName returns the name of a link as reports show it. */
export const linkName = (link) => (!link.domain || link.domain === "*" ? link.slug : `${link.domain}/${link.slug}`);

/** sentence turns a message from the API into a sentence. */
export const sentence = (text) => text.replace(/^[a-z](?=[a-z']*,? )/, (letter) => letter.toUpperCase()).replace(/[a-z)"]$/, "$&.");
