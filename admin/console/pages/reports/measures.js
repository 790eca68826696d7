// Measures are the numbers in a row of GET /v1/reports.
import { amount, count, percent } from "../../lib/format.js";
import { html } from "../../lib/preact.js";
import { Money } from "../../ui/values.js";

/**
 * measures describes each measure by its name in the API. kind is "count", "ratio" or "money". An increase is good, unless the measure is neutral.
 */
export const measures = {
  clicks: { title: "Clicks", kind: "count", hint: "Excludes bots and invalid clicks" },
  visitors: { title: "Visitors", kind: "count", hint: "An estimate; a person counts once a day" },
  conversions: { title: "Conversions", kind: "count", hint: "Sales and leads" },
  coupon_conversions: { title: "Coupon orders", kind: "count", hint: "Conversions that were credited to a partner's coupon" },
  sales: { title: "Sales", kind: "count" },
  leads: { title: "Leads", kind: "count", hint: "Conversions that aren't confirmed as sales" },
  rejected: { title: "Rejected", kind: "count", neutral: true, hint: "Conversions that were canceled or fully refunded" },
  conversion_rate: { title: "Conversion rate", kind: "ratio", hint: "Conversions per click, without renewals and orders that came from no valid click" },
  revenue: { title: "Revenue", kind: "money", hint: "Including pending revenue" },
  pending_revenue: { title: "Pending revenue", kind: "money", neutral: true, hint: "The part of the revenue that comes from leads" },
  earnings_per_click: { title: "Earnings per click", kind: "money", hint: "Revenue per click, without orders that came from no valid click" },
  cost: { title: "Cost", kind: "money", neutral: true, hint: "What you paid for clicks" },
  commission: { title: "Commission", kind: "money", neutral: true, hint: "What partners earn, including held amounts" },
  cost_per_sale: { title: "Cost per sale", kind: "money", neutral: true, hint: "Cost and commission per sale" },
  profit: { title: "Profit", kind: "money", hint: "Revenue minus cost" },
  net_profit: { title: "Net profit", kind: "money", hint: "Revenue minus cost and commission" },
  roi: { title: "ROI", kind: "ratio", hint: "Net profit divided by cost and commission" },
  suspects: { title: "Suspect clicks", kind: "count", neutral: true, hint: "Included in the clicks" },
  invalid: { title: "Invalid clicks", kind: "count", neutral: true, hint: "Not included in the clicks" },
  bots: { title: "Bots and previews", kind: "count", neutral: true, hint: "Not included in the clicks" },
};

/** hasAny reports whether a measure of a row is neither zero nor missing. */
export const hasAny = (row, name) => (measures[name].kind === "money" ? Object.keys(row[name] ?? {}).length > 0 : Boolean(row[name]));

/** currenciesOf returns the currencies in which any of the rows has an amount. */
export const currenciesOf = (rows, name) => [...new Set(rows.flatMap((row) => Object.keys(row?.[name] ?? {})))].sort();

/** measureText formats a measure of a row. For money, it formats the amount in one currency. */
export function measureText(row, name, currency) {
  if (measures[name].kind === "money") return amount(row[name]?.[currency] ?? "0", currency);
  if (measures[name].kind === "ratio") return percent(row[name], name === "roi" ? 0 : 2);
  return name === "visitors" && row.visitors > 0 ? `~${count(row.visitors)}` : count(row[name]);
}

/** MeasureValue shows a measure of a row. A profit in several currencies is followed by the API's total at the exchange rates of the settings. */
export function MeasureValue({ row, name }) {
  if (measures[name].kind !== "money") return measureText(row, name);
  const [converted] = Object.entries(row[`converted_${name}`] ?? {});
  return html`
    <${Money} amounts=${row[name]} />
    ${converted && html`<span class="converted" title="Total at your exchange rates">≈ ${amount(converted[1], converted[0])}</span>`}`;
}

// relativeChange returns how much a measure has grown, such as 0.1 for 10 %. It returns null if that is undefined, as it is for several currencies.
function relativeChange(row, previous, name) {
  let [after, before] = [row[name], previous[name]];
  if (measures[name].kind === "money") {
    const currencies = currenciesOf([row, previous], name);
    if (currencies.length !== 1) return null;
    [after, before] = [after, before].map((amounts) => Number(amounts?.[currencies[0]] ?? 0));
  }
  return before > 0 && typeof after === "number" ? after / before - 1 : null;
}

/** Change shows how a measure has changed since the previous period. */
export function Change({ row, previous, name }) {
  const change = previous ? relativeChange(row, previous, name) : null;
  if (change === null) return null;
  const points = Math.round(change * 100);
  const tone = measures[name].neutral || points === 0 ? "" : points > 0 ? "good" : "bad";
  return html`<span class="change ${tone}">${points > 0 ? "+" : points < 0 ? "−" : ""}${count(Math.abs(points))}%</span>`;
}

/** usualMeasures returns the measures that are worth showing for a total. */
export function usualMeasures(total) {
  const [cost, commission] = [hasAny(total, "cost"), hasAny(total, "commission")];
  const profit = total.profit && (commission ? "net_profit" : cost && "profit");
  return ["clicks", "visitors", "conversions", "revenue", cost && "cost", commission && "commission", profit].filter(Boolean);
}
