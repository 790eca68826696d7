// These components add remarks to a report.
import { get } from "../../lib/api.js";
import { dateTime, money, sentence } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { html } from "../../lib/preact.js";
import { href } from "../../lib/router.js";
import { session } from "../../lib/session.js";
import { Notice } from "../../ui/page.js";
import { ExternalLink } from "../../ui/values.js";
import { amountsOf, currenciesOf, measures } from "./measures.js";

/** Warnings lists what is missing from a report, and from the report that it is compared with. Times are shown in the report's time zone. */
export function Warnings({ report, previous }) {
  const earlier = (previous?.warnings ?? []).filter((text) => !report.warnings.includes(text)).map((text) => `in the previous period, ${text}`);
  const warnings = [...report.warnings, ...earlier];
  if (warnings.length === 0) return null;
  const localize = (text) => sentence(text).replace(/\d{4}-\d\d-\d\dT[\d:]+Z/g, (time) => dateTime(time, { timeZone: report.tz })).replace(/\.?$/, ".");
  return html`<${Notice} tone="warning"><strong>These numbers are incomplete.</strong> ${warnings.map(localize).join(" ")}<//>`;
}

/** CurrencyDetails lists the currencies behind the headline figures of a total. names are those of the measures. */
export function CurrencyDetails({ total, names }) {
  const mixed = names.filter((name) => measures[name].kind === "money" && (total.converted?.[name] || currenciesOf([total], name).length > 1));
  if (mixed.length === 0) return null;
  const user = session.get();
  const address = href("settings", { section: "conversions", rates: [...new Set(mixed.flatMap((name) => currenciesOf([total], name)))].join() });
  const rates = user.can.readSettings ? html`<a href=${address}>exchange rates</a>` : "exchange rates";
  const advice = mixed.every((name) => total.converted?.[name])
    ? html`Amounts marked ≈ are converted at your current ${rates}.`
    : html`To see one total, ${user.can.admin ? "set" : "ask an admin to set"} ${rates} for all currencies.`;
  return html`
    <details class="currencies note">
      <summary>Amounts by currency</summary>
      ${mixed.map((name) => html`<p><strong>${measures[name].title}:</strong> ${money(amountsOf(total, name))}</p>`)}
      ${!user.partner && html`<p>${advice}</p>`}
    </details>`;
}

/**
 * CountryCredit shows the link that the license of the country database requires next to its data. If there is no database, and the rows of a report
 * have clicks from unknown countries, it says how to get one.
 */
export function CountryCredit({ rows = [] }) {
  const { source, credit } = useLoad((signal) => get("/v1/geoip", {}, { signal })).data ?? {};
  if (source === "none" && rows.some((row) => row.country === "(none)" && row.clicks > 0)) {
    const link = session.get().can.admin && html`<a href=${href("settings", { section: "data" })}>Set one up</a>`;
    return html`<p class="note">Countries are unknown without a country database. ${link}</p>`;
  }
  return credit && html`<p class="note"><${ExternalLink} href=${credit.url}>${credit.text}<//></p>`;
}
