import { get } from "../../lib/api.js";
import { count, plural } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { loadPartners, partnerLabel } from "../../lib/partner-names.js";
import { html } from "../../lib/preact.js";
import { href, navigate, setParams } from "../../lib/router.js";
import { Button } from "../../ui/button.js";
import { TextField } from "../../ui/form.js";
import { Badge, Card, Empty, Loaded, Notice, Page } from "../../ui/page.js";
import { PeriodPicker, readPeriod } from "../../ui/period.js";
import { fold } from "../../ui/picker.js";
import { Table } from "../../ui/table.js";
import { MeasureValue } from "../reports/measures.js";
import { Warnings } from "../reports/notes.js";
import { openPartnerDialog } from "./form.js";
import { rateOf, termsOf } from "./terms.js";

const noFigures = { clicks: 0, sales: 0 };

async function addPartner() {
  const name = await openPartnerDialog();
  if (name) navigate(href("partner", { name }));
}

function Name({ partner: { name, problem, refused } }) {
  const badge = problem
    ? html`<${Badge} tone="bad">Postbacks failing<//>`
    : refused > 0 && html`<${Badge} tone="warning">${plural(refused, "postback")} refused<//>`;
  return html`<a href=${href("partner", { name, tab: badge && "postbacks" })}>${partnerLabel(name)}</a> ${badge}`;
}

function PartnerTable({ partners, report, params }) {
  const figures = new Map(report?.rows.map((row) => [row.partner, row]));
  const search = fold(params.get("q") ?? "");
  const rows = partners
    .filter(({ name, settings }) => [name, partnerLabel(name), settings.email ?? "", ...(settings.coupons ?? [])].some((text) => fold(text).includes(search)))
    .map((partner) => ({ ...partner, figures: figures.get(partner.name) ?? (report ? noFigures : {}) }));
  const sort = { key: params.get("sort") ?? "name", descending: params.has("descending") };
  const direction = sort.descending ? -1 : 1;
  rows.sort((a, b) => direction * (sort.key === "name" ? partnerLabel(a.name).localeCompare(partnerLabel(b.name)) : a.figures[sort.key] - b.figures[sort.key]));
  const coupons = ({ coupons: codes = [] }) => (codes.length > 2 ? `${codes[0]} and ${count(codes.length - 1)} more` : codes.join(", ") || "–");
  const columns = [
    { title: "Partner", sortKey: "name", cell: (partner) => html`<${Name} partner=${partner} />` },
    { title: "Coupons", phone: "untitled", cell: ({ settings }) => coupons(settings) },
    { title: "Rate", phone: "untitled", class: "number", cell: ({ settings }) => rateOf(termsOf(settings)) },
    { title: "Clicks", class: "number", sortKey: "clicks", cell: (row) => count(row.figures.clicks) },
    { title: "Sales", class: "number", sortKey: "sales", cell: (row) => count(row.figures.sales) },
    { title: "Revenue", class: "number", cell: (row) => html`<${MeasureValue} row=${row.figures} name="revenue" />` },
    { title: "Commission", phone: "end", class: "number", cell: (row) => html`<${MeasureValue} row=${row.figures} name="commission" />` },
  ];
  return html`
    <${Table} label="Partners" columns=${columns} rows=${rows} rowKey=${({ name }) => name} empty=${html`<${Empty} title="No partner matches your search." />`}
      sort=${sort} onSort=${({ key, descending }) => setParams({ sort: key, descending }, { replace: true })} />`;
}

/** Partners lists the partners with their figures for a period, which defaults to this month. */
export default function Partners({ params }) {
  const period = readPeriod(params, "month");
  const list = useLoad(loadPartners);
  const report = useLoad((signal) => get("/v1/reports", { ...period.query, by: "partner", limit: 10_000 }, { signal }), [period.key]);
  const importButton = html`<${Button} icon="upload" href=${href("partner-import")}>Import partners<//>`;
  const actions = html`${importButton}<${Button} kind="primary" icon="plus" onClick=${addPartner}>Add partner<//>`;
  const empty = html`
    <${Empty} title="No partners yet." action=${importButton}>
      Give each influencer or affiliate a link and a coupon. Turnout credits them with their sales, and works out what you owe.
    <//>`;
  return html`
    <${Page} title="Partners" description="The influencers and affiliates who earn a commission on your sales." actions=${actions}>
      <${Loaded} result=${list}>${({ partners, unknown_clicks: { waiting, refused } }) => html`
        ${waiting + refused > 0 && html`
          <${Notice} tone="warning">
            No click was found for ${plural(waiting + refused, "sale")}, so partners identified by URL parameters may have missed postbacks.
          <//>`}
        ${report.error && html`<${Loaded} result=${report} />`}
        ${report.data && html`<${Warnings} report=${report.data} />`}
        <${Card} flush>
          ${partners.length === 0 ? empty : html`
            <div class="toolbar">
              <${TextField} type="search" label="Search partners" hideLabel placeholder="Search by name or coupon" value=${params.get("q")}
                onChange=${(q) => setParams({ q }, { replace: true })} />
              <${PeriodPicker} period=${period} />
            </div>
            <${PartnerTable} partners=${partners} report=${report.loading ? undefined : report.data} params=${params} />`}
        <//>`}
      <//>
    <//>`;
}
