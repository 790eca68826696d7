// Measures are the numbers in a row of GET /v1/reports.
import { amount, count, percent, rounded } from "../../lib/format.js";
import { html } from "../../lib/preact.js";
import { Money, Total } from "../../ui/values.js";

/**
 * measures describes each measure by its name in the API. kind is "count", "ratio" or "money". An increase is good, unless the measure is neutral.
 */
export const measures = {
  clicks: { title: "Clicks", kind: "count", hint: "Excludes bots and invalid clicks" },
  visitors: { title: "Visitors", kind: "count", hint: "An estimate; a person counts once a day" },
  conversions: { title: "Sales and leads", kind: "count" },
  coupon_conversions: { title: "Coupon sales", kind: "count", hint: "Sales and leads that were credited to a partner's coupon" },
  sales: { title: "Sales", kind: "count" },
  leads: { title: "Leads", kind: "count", hint: "Not paid or confirmed yet" },
  rejected: { title: "Rejected", kind: "count", neutral: true, hint: "Sales that were canceled or fully refunded" },
  conversion_rate: { title: "Conversion rate", kind: "ratio", hint: "Sales and leads per click, without renewals and those that came from no valid click" },
  revenue: { title: "Revenue", kind: "money", hint: "Including pending revenue" },
  pending_revenue: { title: "Pending revenue", kind: "money", neutral: true, hint: "The part of the revenue that comes from leads" },
  earnings_per_click: { title: "Earnings per click", kind: "money", hint: "Revenue per click, without sales that came from no valid click" },
  cost: { title: "Ad costs", kind: "money", neutral: true, hint: "What you paid for clicks" },
  commission: { title: "Commission", kind: "money", neutral: true, hint: "What partners earn, including held amounts" },
  cost_per_sale: { title: "Cost per sale", kind: "money", neutral: true, hint: "Ad costs and commission per sale" },
  profit: { title: "After ad costs", kind: "money", hint: "Revenue minus ad costs. The cost of goods isn't subtracted" },
  net_profit: { title: "After ads and commission", kind: "money", hint: "Revenue minus ad costs and commission. The cost of goods isn't subtracted" },
  roi: { title: "ROI", kind: "ratio", hint: "What is left after ads and commission, divided by what they cost" },
  suspects: { title: "Suspect clicks", kind: "count", neutral: true, hint: "Included in the clicks" },
  invalid: { title: "Invalid clicks", kind: "count", neutral: true, hint: "Not included in the clicks" },
  bots: { title: "Bots and previews", kind: "count", neutral: true, hint: "Not included in the clicks" },
};

/** hasAny reports whether a measure of a row is neither zero nor missing. */
export const hasAny = (row, name) => (measures[name].kind === "money" ? Object.keys(row[name] ?? {}).length > 0 : Boolean(row[name]));

/** currenciesOf returns the currencies in which any of the rows has an amount. */
export const currenciesOf = (rows, name) => [...new Set(rows.flatMap((row) => Object.keys(row?.[name] ?? {})))].sort();

/** amountsOf returns the amounts of a measure by currency, as they are shown. */
export const amountsOf = (row, name) => (name === "cost_per_sale" ? rounded(row?.[name]) : row?.[name]);

/** inMainCurrency returns a row whose amounts are replaced by their totals in the main currency, where the API has those. */
export const inMainCurrency = (row) => ({ ...row, ...row.converted });

/** measureText formats a measure of a row. For money, it formats the amount in one currency. */
export function measureText(row, name, currency) {
  if (measures[name].kind === "money") return amount(amountsOf(row, name)?.[currency] ?? "0", currency);
  if (measures[name].kind === "ratio") return percent(row[name], name === "roi" ? 0 : 2);
  return name === "visitors" && row.visitors > 0 ? `~${count(row.visitors)}` : count(row[name]);
}

/** MeasureValue shows a measure of a row. Currencies without an exchange rate each have a line, except in a headline. */
export function MeasureValue({ row, name, headline }) {
  if (measures[name].kind !== "money") return measureText(row, name);
  const converted = amountsOf(row.converted, name);
  return html`<${converted || headline ? Total : Money} amounts=${amountsOf(row, name)} converted=${converted} />`;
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
  const change = previous ? relativeChange(inMainCurrency(row), inMainCurrency(previous), name) : null;
  if (change === null) return null;
  const points = Math.round(change * 100);
  const tone = measures[name].neutral || points === 0 ? "" : points > 0 ? "good" : "bad";
  return html`<span class="change ${tone}">${points > 0 ? "+" : points < 0 ? "−" : ""}${count(Math.abs(points))}%</span>`;
}

/** usualMeasures returns the measures that are worth showing for a total. */
export function usualMeasures(total) {
  const [cost, commission] = [hasAny(total, "cost"), hasAny(total, "commission")];
  const profit = total.profit && (commission ? "net_profit" : cost && "profit");
  return ["clicks", "visitors", "sales", total.leads > 0 && "leads", "revenue", cost && "cost", commission && "commission", profit].filter(Boolean);
}
