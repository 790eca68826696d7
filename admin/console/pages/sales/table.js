import { get } from "../../lib/api.js";
import { linkName } from "../../lib/format.js";
import { partnerLabel } from "../../lib/partner-names.js";
import { html } from "../../lib/preact.js";
import { href, linkHref } from "../../lib/router.js";
import { Badge, Empty, Loaded } from "../../ui/page.js";
import { Pager, usePages } from "../../ui/paging.js";
import { Table } from "../../ui/table.js";
import { Money, None, Time } from "../../ui/values.js";
import { reviewReasons } from "./review-reasons.js";

/** statusOptions lists the statuses of a sale for a SelectField. */
export const statusOptions = [["sale", "Sale"], ["lead", "Lead"], ["rejected", "Rejected"]];

const sourceNames = { postback: "Postback", import: "File import", manual: "Manual entry", store: "Store", unknown: "Unknown" };

/** sourceName describes how a sale, or one of its versions, was reported. */
export const sourceName = (source, store) => (source === "store" && store) || sourceNames[source];

/** orderName returns the order number that people know. */
export const orderName = (sale) => sale.order_number || sale.txid || "No order number";

/** saleHref returns the address of a sale's page. */
export const saleHref = (sale) => href("sale", { click_id: sale.click_id, txid: sale.txid });

/** rejections has the label of each reason for a rejection, and an explanation if it needs one. Partners see both. */
export const rejections = {
  refunded: { label: "Refunded" },
  canceled: { label: "Canceled" },
  payment_failed: { label: "Payment failed" },
  disputed: { label: "Chargeback", explanation: "The buyer's bank reversed the payment." },
  duplicate: { label: "Duplicate", explanation: "This sale was already counted." },
  ineligible: { label: "Not eligible", explanation: "The program's terms don't cover this sale." },
  manual: { label: "Rejected", explanation: "The program's manager rejected this sale." },
  declined: { label: "Rejected", explanation: "The seller canceled or declined this sale." },
};

/** SaleStatus shows the status of a sale or of a version, and whether its commission needs a review. */
export function SaleStatus({ sale }) {
  const tone = { sale: "good", lead: "info" }[sale.status];
  const label = rejections[sale.rejection_reason]?.label ?? new Map(statusOptions).get(sale.status);
  return html`<${Badge} tone=${tone}>${label}<//>${sale.review === "pending" && html` <${Badge} tone="warning">Held for review<//>`}`;
}

/** explainStatus returns a sentence about a sale whose status alone doesn't show why it earns less or nothing. */
export function explainStatus(sale) {
  if (sale.status === "rejected") return rejections[sale.rejection_reason]?.explanation;
  if (sale.review === "rejected") return "The commission wasn't approved.";
  if (sale.status === "lead") return "Not paid or confirmed yet.";
  return sale.original_payout && (/[1-9]/.test(sale.payout) ? "Partly refunded." : "Fully refunded.");
}

/** Payout shows the amount of a sale or of a version. If it was refunded or rejected, its original amount is struck out. */
export function Payout({ sale }) {
  const show = (decimal) => html`<${Money} amounts=${{ [sale.currency]: decimal }} />`;
  const original = sale.original_payout && html`<s class="original-amount" title="Original amount">${show(sale.original_payout)}</s>`;
  return sale.status === "rejected" ? original || "–" : html`${show(sale.payout)}${original}`;
}

/** SaleLink names the link of a sale, or else its coupon. */
export function SaleLink({ sale, user }) {
  if (!sale.slug) return sale.coupon ? html`<span class="muted">Coupon</span> ${sale.coupon}` : "–";
  return user.can.readLinks && !user.partner ? html`<a href=${linkHref(sale)}>${linkName(sale)}</a>` : linkName(sale);
}

/** PartnerName names a partner, with a link to its page if the user may open that. */
export function PartnerName({ name, user }) {
  if (!name) return html`<${None} />`;
  return user.can.manage ? html`<a href=${href("partner", { name })}>${partnerLabel(name)}</a>` : name;
}

function columnsFor(sales, user) {
  const order = (sale) => (user.can.readClicks && !user.partner ? html`<a href=${saleHref(sale)}>${orderName(sale)}</a>` : orderName(sale));
  const commission = (sale) => html`<${Money} amounts=${sale.commission ? { [sale.commission_currency]: sale.commission } : null} />`;
  const partner = (sale) => html`<${PartnerName} name=${sale.partner} user=${user} />`;
  const holds = (sale) => (sale.review === "pending" && !user.partner ? reviewReasons(sale).map(({ label }) => label) : []);
  const notes = (sale) => [explainStatus(sale), ...holds(sale)].filter(Boolean).map((text) => html`<div class="status-reason">${text}</div>`);
  const status = (sale) => html`<${SaleStatus} sale=${sale} />${notes(sale)}`;
  return [
    { title: "Order", cell: order },
    { title: "Date", class: "nowrap", phone: "untitled", cell: (sale) => html`<${Time} value=${sale.time} />` },
    { title: "Status", class: "nowrap", phone: "untitled", cell: status },
    { title: "Link", phone: "hidden", cell: (sale) => html`<${SaleLink} sale=${sale} user=${user} />` },
    !user.partner && sales.some((sale) => sale.partner) && { title: "Partner", phone: "untitled", cell: partner },
    !user.partner && { title: "Source", class: "sale-source", cell: (sale) => sale.store || sourceName(sale.source) },
    { title: "Revenue", class: "number", phone: "end", cell: (sale) => html`<${Payout} sale=${sale} />` },
    sales.some((sale) => sale.commission) && { title: "Commission", class: "number", phone: user.partner ? undefined : "hidden", cell: commission },
  ].filter(Boolean);
}

/**
 * SalesTable lists the sales that match query, which holds parameters of GET /v1/conversions, in pages of limit rows. It belongs in a flush Card.
 * hide lists the titles of columns to leave out, and empty replaces a table without rows. A change of revision loads the table again.
 */
export function SalesTable({ query, user, hide = [], limit = 25, empty = html`<${Empty} title="No sales yet." />`, revision }) {
  const pages = usePages((cursor, signal) => get("/v1/conversions", { ...query, limit, cursor }, { signal }), [query, limit, revision]);
  return html`
    <${Loaded} result=${pages}>${({ conversions }) => html`
      <${Table} label="Sales" columns=${columnsFor(conversions, user).filter((column) => !hide.includes(column.title))} rows=${conversions}
        rowKey=${(sale) => `${sale.click_id} ${sale.txid}`} empty=${empty} />`}
    <//>
    <${Pager} pages=${pages} />`;
}
