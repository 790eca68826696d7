// These components add remarks to a report.
import { get } from "../../lib/api.js";
import { dateTime, sentence } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { html } from "../../lib/preact.js";
import { href } from "../../lib/router.js";
import { session } from "../../lib/session.js";
import { Notice } from "../../ui/page.js";
import { ExternalLink } from "../../ui/values.js";
import { currenciesOf, hasAny } from "./measures.js";

/** Warnings lists what is missing from a report, and from the report that it is compared with. Times are shown in the report's time zone. */
export function Warnings({ report, previous }) {
  const earlier = (previous?.warnings ?? []).filter((text) => !report.warnings.includes(text)).map((text) => `in the previous period, ${text}`);
  const warnings = [...report.warnings, ...earlier];
  if (warnings.length === 0) return null;
  const localize = (text) => sentence(text).replace(/\d{4}-\d\d-\d\dT[\d:]+Z/g, (time) => dateTime(time, { timeZone: report.tz })).replace(/\.?$/, ".");
  return html`<${Notice} tone="warning"><strong>These numbers are incomplete.</strong> ${warnings.map(localize).join(" ")}<//>`;
}

/** CurrencyNote explains a profit that is in several currencies. */
export function CurrencyNote({ total }) {
  const currencies = currenciesOf([total], "profit");
  if (currencies.length < 2 || !(hasAny(total, "cost") || hasAny(total, "commission"))) return null;
  const address = href("settings", { section: "conversions", rates: currencies.join() });
  const rates = session.get().can.readSettings ? html`<a href=${address}>exchange rates</a>` : "exchange rates";
  if (total.converted_profit) return html`<p class="note">Amounts marked ≈ are totals of all currencies at your current ${rates}.</p>`;
  return html`<p class="note">Profit is shown per currency. To see a total and the ROI, set ${rates} for all currencies.</p>`;
}

/** CountryCredit shows the link that the license of the country database requires next to its data. */
export function CountryCredit() {
  const credit = useLoad((signal) => get("/v1/geoip", {}, { signal })).data?.credit;
  return credit && html`<p class="note"><${ExternalLink} href=${credit.url}>${credit.text}<//></p>`;
}
