import { get } from "../../lib/api.js";
import { useLoad } from "../../lib/load.js";
import { html } from "../../lib/preact.js";
import { href, hrefWith } from "../../lib/router.js";
import { Button } from "../../ui/button.js";
import { Card, Empty, Loaded, Notice, Page, Tabs } from "../../ui/page.js";
import { PeriodPicker, readPeriod } from "../../ui/period.js";
import { Table } from "../../ui/table.js";
import { valueLabel } from "../reports/dimensions.js";
import { hasAny, measures, MeasureValue } from "../reports/measures.js";
import { Warnings } from "../reports/notes.js";
import { Summary } from "../reports/summary.js";

const groupings = new Map([["utm_campaign", "Campaign"], ["utm_source", "Source"], ["link", "Link"], ["day", "Day"]]);
const maxRows = 200;
const paidOnly = { paid_sales: true };

const profitOf = (total) => (hasAny(total, "commission") ? "net_profit" : "profit");

function CostTable({ report, period }) {
  const [by] = report.by;
  const names = ["cost", "sales", "revenue", hasAny(report.total, "commission") && "commission", profitOf(report.total), "cost_per_sale", "roi"];
  const rows = report.rows.filter((row) => ["cost", "sales", "revenue"].some((name) => hasAny(row, name)));
  const label = (row) => (row === report.total ? "Total" : valueLabel(by, row[by], period.tz));
  const measureColumn = (name) => ({ title: measures[name].title, class: "number", cell: (row) => html`<${MeasureValue} row=${row} name=${name} />` });
  const columns = [
    { title: groupings.get(by), class: "nowrap", cell: label },
    ...names.filter(Boolean).map(measureColumn),
  ];
  return html`
    ${report.warnings.length > 0 && html`<${Notice} tone="warning">These numbers are incomplete, as described above.<//>`}
    <${Table} label="Costs" scroll columns=${columns} rows=${by === "day" ? rows.toReversed() : rows} total=${report.total} />`;
}

/** Costs compares what was paid for clicks with what they earned. */
export default function Costs({ params }) {
  const period = readPeriod(params);
  const by = groupings.has(params.get("by")) ? params.get("by") : "utm_campaign";
  const query = { ...period.query, ...paidOnly, by, ...(by !== "day" && { sort: "cost", limit: maxRows }) };
  const result = useLoad((signal) => get("/v1/reports", query, { signal }), [period.key, by]);
  const tabs = [...groupings].map(([name, label]) => ({ label, href: hrefWith({ by: name }), current: name === by }));
  const actions = html`
    <${PeriodPicker} period=${period} />
    <${Button} kind="primary" icon="upload" href=${href("import-costs")}>Import costs<//>`;
  return html`
    <${Page} title="Costs" description="What you paid for clicks, and what they earned. Sales from unpaid traffic are left out." actions=${actions}>
      <${Loaded} result=${result}>${(report) => (hasAny(report.total, "cost")
        ? html`
          <${Summary} period=${period} query=${paidOnly} measures=${["cost", "revenue", profitOf(report.total), "cost_per_sale", "roi"]} />
          <${Tabs} label="Costs by" tabs=${tabs} />
          <${Card} flush><${CostTable} report=${report} period=${period} /><//>`
        : html`
          <${Warnings} report=${report} />
          <${Card}>
            <${Empty} title="No costs in this period.">Import a report from Google Ads, Meta or another platform to see the ROI of each campaign.<//>
          <//>`)}
      <//>
    <//>`;
}
