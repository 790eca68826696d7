import { get } from "../../lib/api.js";
import { plural } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { html } from "../../lib/preact.js";
import { BarList } from "../../ui/chart.js";
import { Card, Loaded } from "../../ui/page.js";
import { dimensions, isSelectable, lacksClick, valueLabel } from "./dimensions.js";
import { measures, MeasureValue } from "./measures.js";
import { CountryCredit } from "./notes.js";
import { refreshInterval } from "./summary.js";

/**
 * Breakdown is a card with the values of the dimension by that have the most clicks. query restricts the report, and a change of version loads it
 * again. href(value) returns the address of a row, and moreHref is that of the full report. columns names the measures.
 */
export function Breakdown({ title, by, period, query = {}, version, href, moreHref, columns = ["clicks", "sales"] }) {
  const load = (signal) => get("/v1/reports", { ...query, ...period.query, by, limit: 8 }, { signal });
  const result = useLoad(load, [by, period.key, JSON.stringify(query), version], { every: refreshInterval(period) });
  const toRow = (row) => ({
    label: valueLabel(by, row[by]),
    href: isSelectable(by, row[by]) && href?.(row[by]),
    value: row[by] === "other" ? undefined : row.clicks,
    cells: columns.map((name) => html`<${MeasureValue} row=${row} name=${name} />`),
  });
  const more = moreHref && html`<a class="more" href=${moreHref} aria-label="View all ${title.toLowerCase()}">View all</a>`;
  return html`
    <${Card} title=${title} actions=${more}>
      <${Loaded} result=${result}>${(report) => {
        const rows = report.rows.filter((row) => (row.clicks !== 0 || row.conversions !== 0) && row.partner !== "(none)" && !lacksClick(row[by])).map(toRow);
        const unlisted = report.rows.filter((row) => lacksClick(row[by])).reduce((sum, row) => sum + row.sales, 0);
        if (rows.length === 0 && unlisted <= 0) return html`<p class="empty muted">No data for this period.</p>`;
        return html`
          ${rows.length > 0 && html`<${BarList} label=${dimensions.get(by).title} columns=${columns.map((name) => measures[name].title)} rows=${rows} />`}
          ${unlisted > 0 && html`<p class="note">Not listed: ${plural(unlisted, "sale")} without a known click.</p>`}
          ${report.warnings.length > 0 && html`<p class="note">These numbers are incomplete.</p>`}
          ${by === "country" && html`<${CountryCredit} rows=${report.rows} />`}`;
      }}<//>
    <//>`;
}
