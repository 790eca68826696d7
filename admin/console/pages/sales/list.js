import { basePath, get, url } from "../../lib/api.js";
import { count, linkName, plural, sentence } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { partnerLabel } from "../../lib/partner-names.js";
import { html, useLayoutEffect, useState } from "../../lib/preact.js";
import { href, navigate, setParams } from "../../lib/router.js";
import { Button } from "../../ui/button.js";
import { Chip } from "../../ui/chip.js";
import { SelectField, TextField } from "../../ui/form.js";
import { ExportMenu, Menu } from "../../ui/menu.js";
import { Card, Empty, Loaded, Notice, Page, Stats } from "../../ui/page.js";
import { PeriodPicker, readPeriod } from "../../ui/period.js";
import { pick } from "../../ui/pick-dialog.js";
import { toast } from "../../ui/toast.js";
import { MeasureValue } from "../reports/measures.js";
import { CurrencyDetails } from "../reports/notes.js";
import { openAddSaleDialog } from "./add.js";
import { loadUnresolved } from "./postback-log.js";
import { orderName, saleHref, SalesTable } from "./table.js";
import { SalesTabs } from "./tabs.js";

const statusFilters = [["", "Any status"], ["sale", "Sales"], ["lead", "Leads"], ["rejected", "Refunded or rejected"], ["held", "Held for review"]];
const imports = [{ label: "Sales", href: href("import-sales") }, { label: "Earnings without click IDs", href: href("import-earnings") }];
const noPartner = { label: "No partner", params: { partner: "(none)" } };

// readFilters returns the API's parameters for the filters in the address, apart from the period.
function readFilters(params) {
  const earlier = new URLSearchParams(params.get("link") ?? ""); // Bookmarks from earlier versions name the link like this.
  const filters = Object.fromEntries(["status", "partner", "slug", "domain", "tag", "store"].map((name) => [name, params.get(name) ?? earlier.get(name)]));
  return { ...filters, search: (params.get("search") ?? params.get("txid") ?? params.get("click_id"))?.trim(), held: params.get("review") === "held" };
}

// PickedFilter is a button that sets a filter, or shows its value. names lists the filter's parameters.
function PickedFilter({ kind, label, value, names, allowed, extra }) {
  const choose = async () => {
    const choice = await pick(kind, extra);
    if (choice) setParams(choice.params);
  };
  if (!value) return allowed && html`<${Button} icon="plus" label="Filter by ${kind}" onClick=${choose}>${label}<//>`;
  const remove = () => setParams(Object.fromEntries(names.map((name) => [name, ""])));
  return html`<${Chip} title=${label} label=${value} onRemove=${remove} />`;
}

function Toolbar({ params, filters, period, user }) {
  const setStatus = (status) => setParams(status === "held" ? { review: "held", status: "" } : { review: "", status });
  const search = (text) => setParams({ search: text, txid: "", click_id: "" }, { replace: true });
  const link = filters.slug ? linkName(filters) : filters.domain !== "*" && filters.domain;
  const partner = filters.partner === noPartner.params.partner ? "none" : partnerLabel(filters.partner);
  return html`
    <div class="toolbar">
      <${TextField} type="search" label="Order number or click ID" hideLabel placeholder="Order number or click ID"
        value=${params.get("search") ?? filters.search} onChange=${search} />
      <${PeriodPicker} period=${period} allTime />
      <${SelectField} label="Status" hideLabel options=${statusFilters} value=${filters.held ? "held" : filters.status} onChange=${setStatus} />
      <${PickedFilter} kind="partner" label="Partner" value=${partner} names=${["partner"]} allowed=${user.can.manage} extra=${[noPartner]} />
      <${PickedFilter} kind="link" label="Link" value=${link} names=${["slug", "domain", "link"]} allowed=${user.can.readLinks} />
      <${PickedFilter} kind="tag" label="Tag" value=${filters.tag} names=${["tag"]} allowed=${user.can.readLinks} />
      <${PickedFilter} kind="store" label="Store" value=${filters.store} names=${["store"]} allowed=${user.can.manage} />
    </div>`;
}

function Totals({ totals }) {
  const pending = Object.keys(totals.pending_revenue).length > 0;
  const figure = (name) => html`<${MeasureValue} row=${totals} name=${name} headline />`;
  const items = [
    { label: "Sales", value: count(totals.sales) },
    { label: "Revenue", value: figure("revenue"), detail: pending ? "After refunds, with leads" : "After refunds" },
    { label: "Commission", value: figure("commission") },
    { label: "Leads", value: count(totals.leads) },
    pending && { label: "Pending revenue", value: figure("pending_revenue") },
    { label: "Refunded or rejected", value: count(totals.rejected) },
  ];
  return html`
    <div class="sale-totals"><${Stats} items=${items} /></div>
    <${CurrencyDetails} total=${totals} names=${["revenue", "commission", "pending_revenue"]} />`;
}

// Attention points to the refused postbacks and held commissions that wait for someone.
function Attention({ showsHeld, user }) {
  const refused = useLoad(loadUnresolved).data?.length;
  const held = useLoad((signal) => get("/v1/conversions", { held: true, limit: 1 }, { signal })).data?.conversions.length;
  return html`
    ${refused > 0 && html`
      <${Notice} tone="warning" action=${html`<${Button} href=${href("postbacks", { result: "refused" })}>See why<//>`}>
        ${plural(refused, "postback was", "postbacks were")} refused, so sales may be missing.
      <//>`}
    ${held > 0 && user.can.manage && !showsHeld && html`
      <${Notice} action=${html`<${Button} href=${href("sales", { review: "held" })}>Review<//>`}>
        Some sales are held for review.
      <//>`}`;
}

function NoSales({ filtered, searching, user }) {
  if (filtered) {
    const clear = html`<${Button} href=${href("sales")}>Clear filters<//>`;
    return html`<${Empty} title="No sales match." action=${clear}>${searching && "Enter the complete order number or click ID."}<//>`;
  }
  const connect = user.can.admin && html`<${Button} href=${href("sources")}>Connect a store or network<//>`;
  return html`<${Empty} title="No sales yet." action=${connect}>Sales appear here as soon as a store or an affiliate network reports them.<//>`;
}

/** Sales is the ledger of all leads and sales. */
export default function Sales({ params, user }) {
  const period = readPeriod(params, "all");
  const filters = readFilters(params);
  const query = { ...filters, ...period.query };
  const [revision, setRevision] = useState(0);
  // The totals have a request of their own, because they take longer than the first page.
  const totals = useLoad((signal) => get("/v1/conversions", { ...query, totals: true, limit: 1 }, { signal }), [JSON.stringify(query), revision]);
  useLayoutEffect(() => {
    if (params.has("result")) navigate(href("postbacks", params.get("result") === "all" ? {} : { result: params.get("result") }), { replace: true });
  }, [params]);

  const add = async () => {
    const sale = await openAddSaleDialog();
    if (!sale) return;
    toast(sale.notices?.map(sentence).join(" ") ?? `Added ${orderName(sale)}.`, { action: { label: "Open", run: () => navigate(saleHref(sale)) } });
    setRevision((n) => n + 1);
  };
  // A plain link lets the browser stream the file, which may have millions of rows.
  const exportLink = (format) => ({ href: basePath + url("/v1/conversions", { ...query, format }), download: `sales.${format}` });
  const actions = html`
    <${ExportMenu} action=${exportLink} />
    ${user.can.manage && html`
      <${Menu} icon="upload" label="Import" items=${imports} />
      <${Button} kind="primary" icon="plus" onClick=${add}>Add a sale<//>`}`;
  const filtered = period.name !== "all" || Object.values(filters).some(Boolean);
  const empty = html`<${NoSales} filtered=${filtered} searching=${Boolean(filters.search)} user=${user} />`;
  return html`
    <${Page} title="Sales" actions=${actions}>
      <${SalesTabs} current="sales" />
      <${Attention} showsHeld=${filters.held} user=${user} />
      <${Card}><${Loaded} result=${totals}>${(page) => html`<${Totals} totals=${page.totals} />`}<//><//>
      <${Card} flush>
        <${Toolbar} params=${params} filters=${filters} period=${period} user=${user} />
        <${SalesTable} query=${query} user=${user} limit=${50} revision=${revision} empty=${empty} />
      <//>
    <//>`;
}
