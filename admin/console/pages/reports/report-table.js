import { addDays, startOfMonth } from "../../lib/calendar.js";
import { linkName } from "../../lib/format.js";
import { html } from "../../lib/preact.js";
import { href, hrefWith, setParams } from "../../lib/router.js";
import { Dialog, openDialog } from "../../ui/dialog.js";
import { CheckboxField, FieldError, Form, useForm } from "../../ui/form.js";
import { Table } from "../../ui/table.js";
import { clickFilters } from "./click-stream.js";
import { dimensions, isSelectable, isTime, lacksClick, namedLinkHref, valueLabel } from "./dimensions.js";
import { conditionsOf, withFilter } from "./filters.js";
import { Change, measures, MeasureValue, usualMeasures } from "./measures.js";

// More columns than this don't fit on the screen of a laptop.
const maxUsualColumns = 9;

/** readColumns returns the measures that the address lists, or else those that suit the report's total. */
export function readColumns(params, total) {
  const listed = (params.get("columns") ?? "").split(",");
  const suitable = [...usualMeasures(total), "conversion_rate", "earnings_per_click"];
  const omitted = suitable.length > maxUsualColumns ? ["visitors"] : [];
  const usual = [...suitable.filter((name) => !omitted.includes(name)), params.get("sort")];
  const among = (names) => Object.keys(measures).filter((name) => names.includes(name));
  return among(listed).length > 0 ? among(listed) : among(usual);
}

function ColumnsDialog({ columns, close }) {
  const form = useForm(Object.fromEntries(columns.map((name) => [name, true])));
  const apply = (values) => {
    const chosen = Object.keys(measures).filter((name) => values[name]);
    if (chosen.length === 0) throw new FieldError("", "Choose at least one column.");
    close(chosen);
  };
  const reset = html`<button type="button" onClick=${() => close([])}>Reset</button>`;
  return html`
    <${Dialog} title="Columns" wide onClose=${close}>
      <${Form} form=${form} submit="Apply" actions=${reset} onSubmit=${apply} onCancel=${close}>
        <div class="column-choices">
          ${Object.entries(measures).map(([name, { title, hint }]) => html`<${CheckboxField} name=${name} label=${title} hint=${hint} />`)}
        </div>
      <//>
    <//>`;
}

/** chooseColumns lets the user change the columns in the address. */
export async function chooseColumns(columns) {
  const chosen = await openDialog((close) => html`<${ColumnsDialog} columns=${columns} close=${close} />`);
  if (chosen) setParams({ columns: chosen.join() });
}

const lastDayOf = { day: (date) => date, week: (date) => addDays(date, 6), month: (date) => addDays(startOfMonth(date, 1), -1) };

// drillDownHref returns the address that shows what a value of a dimension consists of.
function drillDownHref(name, value, { report, filters, period, user }) {
  if (!isSelectable(name, value)) return null;
  if (name === "link") return user.can.readLinks ? namedLinkHref(value, period.params) : null;
  const finer = filters.slug ? (name === "day" ? "hour" : "day") : "link";
  const changes = isTime(name) ? { since: value, until: lastDayOf[name](value) } : withFilter(filters, name, value);
  return hrefWith({ ...changes, by: report.by.find((other) => other !== name) ?? finer, sort: "", order: "", limit: "" });
}

// flaggedClicksHref returns the address of the live clicks with a verdict that match a row. It returns null if that page can't filter like the report.
function flaggedClicksHref(verdict, row, { report, filters, user }) {
  const conditions = [...conditionsOf(filters), ...(row.isTotal ? [] : report.by.map((name) => [name, row[name]]))];
  const isSupported = conditions.every(([name, value]) => clickFilters.has(name) && isSelectable(name, value));
  if (!user.can.followClicks || !isSupported || filters.tag || filters.prefix || (filters.domain && !filters.slug)) return null;
  return href("clicks", { verdict, link: filters.slug && linkName(filters), ...Object.fromEntries(conditions) });
}

function rowLabel(name, row, report) {
  if (lacksClick(row[name])) return html`<em class="muted">${valueLabel(name, row[name])}</em>`;
  const split = name === "variant" && report.splits?.find((candidate) => !row.link || candidate.link === row.link);
  const variant = split && split.variants.find(({ id }) => String(id) === row.variant);
  return variant?.name || valueLabel(name, row[name], report.tz);
}

/** ReportTable shows the rows and the total of a report. columns names the measures, and sort is { key, descending }. */
export function ReportTable({ columns, sort, ...context }) {
  const { report } = context;
  const linked = (address, content) => (address ? html`<a href=${address}>${content}</a>` : content);
  const dimensionColumn = (name, i) => ({
    title: dimensions.get(name).title,
    class: "dimension",
    sortKey: (report.by.some(isTime) ? isTime(name) : report.by.length === 1 || dimensions.get(name).kind === "click") && "name",
    cell: (row) => (row.isTotal ? i === 0 && "Total" : linked(drillDownHref(name, row[name], context), rowLabel(name, row, report))),
  });
  const measureColumn = (name) => ({
    title: measures[name].title,
    class: "number",
    sortKey: name,
    cell(row) {
      const verdict = { suspects: "suspect", invalid: "invalid" }[name];
      return html`
        ${linked(verdict && row[name] > 0 && flaggedClicksHref(verdict, row, context), html`<${MeasureValue} row=${row} name=${name} />`)}
        ${row.previous && html`
          <div class="previous" title="The earlier period, and the change since then">
            <span><${MeasureValue} row=${row.previous} name=${name} /></span><${Change} row=${row} previous=${row.previous} name=${name} />
          </div>`}`;
    },
  });
  const changeSort = ({ key, descending }) => setParams({ sort: key, order: descending ? "desc" : "asc" });
  // Sales without a click follow the real values, so that the rows still add up to the total.
  const hasNoValue = (row) => report.by.length === 1 && lacksClick(row[report.by[0]]);
  const rows = report.rows.toSorted((a, b) => hasNoValue(a) - hasNoValue(b));
  return html`
    <div class="report">
      <${Table} label="Report" scroll columns=${[...report.by.map(dimensionColumn), ...columns.map(measureColumn)]} rows=${rows}
        total=${{ ...report.total, previous: report.previous, isTotal: true }} sort=${sort} onSort=${changeSort} />
    </div>`;
}
