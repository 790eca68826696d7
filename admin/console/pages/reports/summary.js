import { get } from "../../lib/api.js";
import { count, percent, plural } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { html } from "../../lib/preact.js";
import { route, setParams } from "../../lib/router.js";
import { Card, Loaded } from "../../ui/page.js";
import { Change, hasAny, measures, MeasureValue, usualMeasures } from "./measures.js";
import { CurrencyDetails, Warnings } from "./notes.js";
import { comparisonOf, Timeline } from "./timeline.js";

/** refreshInterval returns how often to reload the reports of a period, in milliseconds. Only short periods that are in progress are reloaded. */
export const refreshInterval = (period) => (period.step === "hour" && !period.query.until ? 30_000 : undefined);

async function loadSummary(period, query, signal) {
  const comparison = comparisonOf(period);
  const load = (range) => get("/v1/reports", { ...query, ...period.query, by: period.step, limit: 10_000, ...range }, { signal });
  const loadEarlier = (end) => load({ since: new Date(comparison.start).toISOString(), until: new Date(end).toISOString() });
  // The totals are compared up to the same time of day, but a chart by hour also shows how the earlier day went on.
  const [report, previous, wholePrevious] = await Promise.all([
    load(),
    loadEarlier(Math.max(comparison.soFar, comparison.start + 1000)),
    period.step === "hour" && comparison.soFar < comparison.end && loadEarlier(comparison.end),
  ]);
  return { report, previous, end: period.end, curve: { report: wholePrevious || previous, label: comparison.label, end: comparison.end } };
}

function detailOf(total, name) {
  if (name === "visitors") return "estimated";
  if (name === "sales" && total.conversion_rate > 0 && total.leads === 0) return `${percent(total.conversion_rate, 2)} conversion rate`;
  if (name === "conversion_rate" && total.click_conversions !== total.conversions) return `${count(total.click_conversions)} from clicks`;
  if (name === "revenue" && hasAny(total, "pending_revenue")) return html`<${MeasureValue} row=${total} name="pending_revenue" headline /> pending`;
  if (name === "profit" || name === "net_profit") return "before cost of goods";
  return null;
}

/** Figures shows the measures of a total that are in names. Choosing one sets the parameter chart in the address. */
export function Figures({ total, previous, names, selected }) {
  return html`
    <div class="figures" role="group" aria-label="Totals. Choose one to see its chart.">
      ${names.map((name) => html`
        <button type="button" class="figure" data-measure=${name} title=${measures[name].hint} aria-pressed=${name === selected}
          onClick=${() => setParams({ chart: name }, { replace: true })}>
          <span class="figure-title">${measures[name].title} <${Change} row=${total} previous=${previous} name=${name} /></span>
          <span class="stat-value"><${MeasureValue} row=${total} name=${name} headline /></span>
          <span class="figure-detail">${detailOf(total, name)}</span>
        </button>`)}
    </div>
    <${CurrencyDetails} total=${total} names=${[...names, "pending_revenue"]} />`;
}

function InvalidNote({ invalid, href }) {
  const clicks = plural(invalid, "invalid click");
  return invalid > 0 && html`<p class="note">${href ? html`<a href=${href}>${clicks}</a>` : clicks} ${invalid === 1 ? "isn't" : "aren't"} counted.</p>`;
}

/** useSummary loads what SummaryCard shows. query restricts the report, as in { slug: "sale" }. A change of version loads it again. */
export function useSummary(period, query = {}, version) {
  return useLoad((signal) => loadSummary(period, query, signal), [period.key, JSON.stringify(query), version], { every: refreshInterval(period) });
}

/**
 * SummaryCard shows a result of useSummary: totals with their change, and a chart of the total that the user chooses. measures names the totals, and
 * defaults to those that have data. invalidHref is the address of the invalid clicks. Its children appear below the chart.
 */
export function SummaryCard({ result, measures: wanted, title, actions, invalidHref, children }) {
  const chart = route.use().params.get("chart");
  return html`
    <${Card} title=${title} actions=${actions}>
      <${Loaded} result=${result}>${({ report, previous, curve, end }) => {
        const names = wanted ?? usualMeasures(report.total);
        const selected = names.includes(chart) ? chart : names[0];
        return html`
          <${Warnings} report=${report} previous=${previous} />
          <${Figures} total=${report.total} previous=${previous.total} names=${names} selected=${selected} />
          ${report.rows.length + curve.report.rows.length === 0
            ? html`<p class="empty muted">No clicks in this period.</p>`
            : html`<${Timeline} report=${report} end=${end} measure=${selected} previous=${curve} />`}
          <div class="notes">
            ${previous.rows.length > 0 && html`<p class="note">Compared with ${curve.label}${end > Date.now() && ", up to the same time of day"}.</p>`}
            ${names.includes("clicks") && html`<${InvalidNote} invalid=${report.total.invalid} href=${invalidHref} />`}
            ${children}
          </div>`;
      }}<//>
    <//>`;
}

/** Summary loads and shows a SummaryCard. */
export function Summary({ period, query, ...card }) {
  return html`<${SummaryCard} result=${useSummary(period, query)} ...${card} />`;
}
