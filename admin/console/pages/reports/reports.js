import { download, get } from "../../lib/api.js";
import { count, dateTime } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { html } from "../../lib/preact.js";
import { href, setParams } from "../../lib/router.js";
import { mayOpen, pages } from "../../pages.js";
import { Button } from "../../ui/button.js";
import { CheckboxField, SelectField } from "../../ui/form.js";
import { ExportMenu } from "../../ui/menu.js";
import { Card, Empty, Loaded, Page } from "../../ui/page.js";
import { PeriodPicker, readPeriod } from "../../ui/period.js";
import { toast } from "../../ui/toast.js";
import { dimensionOptions, dimensions, isTime } from "./dimensions.js";
import { conditionsOf, Filters, readFilters } from "./filters.js";
import { hasAny, measures, usualMeasures } from "./measures.js";
import { CountryCredit, Warnings } from "./notes.js";
import { ReportChart, useChart } from "./report-chart.js";
import { chooseColumns, readColumns, ReportTable } from "./report-table.js";
import { SplitVerdict } from "./split.js";
import { Figures } from "./summary.js";
import { comparisonOf } from "./timeline.js";

const rowLimits = { first: 50, more: 1000, file: 10_000 };
const maxComparedDays = 400;

const canCombine = (first, second) => dimensions.has(second) && dimensions.get(first).kind !== dimensions.get(second).kind;

// readReport returns the report that an address describes. It replaces invalid values with the defaults.
function readReport(params) {
  const period = readPeriod(params, "7d");
  const [first = "link", second] = (params.get("by") ?? "").split(",").filter((name) => dimensions.has(name));
  const by = canCombine(first, second) ? [first, second] : [first];
  const key = Object.hasOwn(measures, params.get("sort")) || params.get("sort") === "name" ? params.get("sort") : by.some(isTime) ? "name" : "clicks";
  const descending = params.has("order") ? params.get("order") === "desc" : key !== "name";
  const comparison = comparisonOf(period);
  // Weeks and months extend the period, so that the same times some days earlier would overlap it.
  const byDays = !by.includes("week") && !by.includes("month") && comparison.days <= maxComparedDays;
  const compare = params.get("compare") && (byDays ? `${comparison.days}d` : "previous");
  const filters = readFilters(params);
  // Without sort, the API orders by time, and then by clicks.
  const query = { ...filters, ...period.query, by: by.join(), sort: key === "name" && by.some(isTime) ? "" : key, order: descending ? "desc" : "asc", compare };
  const limit = params.has("limit") ? rowLimits.more : rowLimits.first;
  return { period, by, filters, query, limit, sort: { key, descending }, comparedWith: compare && (byDays ? comparison.label : "the previous period") };
}

async function exportReport(query, format) {
  const headers = await download("", "/v1/reports", { ...query, format, limit: rowLimits.file });
  if (headers.has("Turnout-Warning")) toast("The exported numbers are incomplete.", { tone: "bad" });
}

// usedSubIDs returns the sub-IDs that are worth offering with a report, or undefined if they aren't known.
const usedSubIDs = (report, user) => (user.bound ? undefined : [...(report?.sub_ids ?? []), ...(report?.by ?? [])]);

function Grouping({ by: [first, second], subIDs }) {
  const options = dimensionOptions(subIDs);
  const change = (...names) => setParams({ by: canCombine(...names) ? names.join() : names[0], sort: "", order: "", limit: "" });
  return html`
    <${SelectField} label="Group by" options=${options} value=${first} onChange=${(name) => change(name, second)} />
    <${SelectField} label="Then by" options=${[["", "Nothing"], ...options.filter(([name]) => canCombine(first, name))]} value=${second}
      onChange=${(name) => change(first, name)} />`;
}

function PeriodNote({ report, period, comparedWith }) {
  const format = (time) => dateTime(time, { timeZone: report.tz });
  const unit = report.by.find((name) => name === "week" || name === "month");
  const sentences = [
    `${format(report.from)} – ${format(Math.min(Date.parse(report.to), Date.now()))}, ${report.tz.replaceAll("_", " ")}.`,
    unit && Date.parse(report.from) < period.start && `The report starts earlier than the period, so that its first ${unit} is complete.`,
    comparedWith && report.previous && `Compared with ${comparedWith}${period.end > Date.now() && !unit ? ", up to the same time of day" : ""}.`,
  ];
  return html`<p class="note">${sentences.filter(Boolean).join(" ")}</p>`;
}

function ChartCard({ report, chart, options, params }) {
  const measure = Object.hasOwn(measures, params.get("chart")) ? params.get("chart") : "clicks";
  const { period, comparedWith } = options;
  const choices = Object.entries(measures).map(([name, { title }]) => [name, title]);
  return html`
    <${Card}>
      <${Figures} total=${report.total} previous=${report.previous} names=${usualMeasures(report.total)} selected=${measure} />
      <${ReportChart} result=${chart} measure=${measure} />
      <div class="row spread inline-fields">
        <${PeriodNote} report=${report} period=${period} comparedWith=${comparedWith} />
        <${SelectField} label="Chart" options=${choices} value=${measure} onChange=${(name) => setParams({ chart: name }, { replace: true })} />
      </div>
    <//>`;
}

function TableCard({ report, options, params, user }) {
  const columns = readColumns(params, report.total);
  const isCut = report.rows.length > options.limit;
  const hasCountries = report.by.includes("country") || conditionsOf(options.filters).some(([name]) => name === "country");
  return html`
    <${Card} flush>
      <div class="toolbar inline-fields">
        <${Grouping} by=${options.by} subIDs=${usedSubIDs(report, user)} />
        <${Button} icon="settings" onClick=${() => chooseColumns(columns)}>Columns<//>
      </div>
      ${report.splits?.slice(0, 10).map((split) => html`<${SplitVerdict} split=${split} named=${report.by.includes("link")} />`)}
      <${ReportTable} report=${report} columns=${columns} sort=${options.sort} filters=${options.filters} period=${options.period} user=${user} />
      ${isCut && options.limit < rowLimits.more && html`
        <div class="pager"><${Button} onClick=${() => setParams({ limit: rowLimits.more }, { replace: true })}>Show more rows<//></div>`}
    <//>
    <div class="notes">
      ${isCut && html`<p class="note">Rows after the first ${count(options.limit)} are combined as “Other”. An export has up to ${count(rowLimits.file)} rows.</p>`}
      ${columns.includes("visitors") && html`<p class="note">Visitors (~) are estimates.</p>`}
      ${report.by.includes("tag") && html`<p class="note">A link with several tags is in several rows, but counts once in the total.</p>`}
      ${hasAny(report.total, "cost") && (columns.includes("roi") || columns.includes("cost_per_sale")) && html`
        <p class="note">
          ROI and cost per sale include the sales of unpaid traffic here.
          ${mayOpen(pages.costs, user) && html` <a href=${href("costs", options.period.params)}>See paid traffic only</a>`}
        </p>`}
      ${hasCountries && html`<${CountryCredit} rows=${report.rows} />`}
    </div>`;
}

/** Reports shows clicks, sales and money for any period, grouping and filter. */
export default function Reports({ params, user }) {
  const options = readReport(params);
  const { period, filters, query, limit } = options;
  const result = useLoad((signal) => get("/v1/reports", { ...query, limit }, { signal }), [JSON.stringify(query), limit]);
  const chart = useChart({ period, filters, by: options.by, compared: Boolean(options.comparedWith) });
  const actions = html`<${ExportMenu} action=${(format) => ({ run: () => exportReport(query, format) })} />`;
  const hint = Object.values(filters).some(Boolean) ? "Try a longer period, or remove a filter." : "Try a longer period, or share a link to get clicks.";
  return html`
    <${Page} title="Reports" actions=${actions}>
      <div class="row">
        <${PeriodPicker} period=${period} zone />
        <${Filters} filters=${filters} period=${period} subIDs=${usedSubIDs(result.data, user)} user=${user} />
        <div class="compare">
          <${CheckboxField} label="Compare with an earlier period" value=${query.compare} onChange=${(on) => setParams({ compare: on && "previous" })} />
        </div>
      </div>
      <${Loaded} result=${result}>${(report) => html`
        <${Warnings} report=${report} />
        ${report.rows.length === 0 && !report.previous?.clicks
          ? html`<${Card}><${Empty} title="No data for this period.">${hint}<//><//>`
          : html`
            <${ChartCard} report=${report} chart=${chart} options=${options} params=${params} />
            <${TableCard} report=${report} options=${options} params=${params} user=${user} />`}`}
      <//>
    <//>`;
}
