import { get } from "../../lib/api.js";
import { amount, dateTime, plural } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { html } from "../../lib/preact.js";
import { href } from "../../lib/router.js";
import { Button, CopyField } from "../../ui/button.js";
import { Card, Details, Loaded, Notice, Page, Stats } from "../../ui/page.js";
import { Table } from "../../ui/table.js";
import { toast } from "../../ui/toast.js";
import { Money, Time } from "../../ui/values.js";
import { dimensions, valueLabel } from "../reports/dimensions.js";
import { CountryCredit } from "../reports/notes.js";
import { describeCredit, openCreditDialog } from "./credit.js";
import { reviewReasons } from "./review-reasons.js";
import { confirmReview, openCorrectDialog, openRefundDialog, salePath } from "./sale-dialogs.js";
import { explainStatus, orderName, PartnerName, Payout, SaleLink, SaleStatus, sourceName } from "./table.js";

// A sale that was credited by a coupon or by hand has a placeholder instead of a click ID.
const hasClick = (sale) => !/^coupon.{16}$/.test(sale.click_id);

function describeTerms(terms) {
  const rate = terms.percent ? `${terms.percent}% of the revenue` : terms.amount && `${amount(terms.amount, terms.currency)} per sale`;
  return [rate, terms.hold_days > 0 && `held for ${plural(terms.hold_days, "day")}`].filter(Boolean).join(", ");
}

function Figures({ sale }) {
  const items = [
    { label: "Revenue", value: html`<${Payout} sale=${sale} />`, detail: explainStatus(sale) },
    sale.commission && {
      label: "Commission", value: html`<${Money} amounts=${{ [sale.commission_currency]: sale.commission }} />`,
      detail: sale.commission_terms && describeTerms(sale.commission_terms),
    },
    sale.commission && sale.net_profit && { label: "After commission", value: html`<${Money} amounts=${{ [sale.currency]: sale.net_profit }} />` },
  ];
  return html`<${Card}><${Stats} items=${items} /><//>`;
}

function describeReview(sale) {
  if (sale.review === "pending") return sale.partner ? "The commission is held until it is reviewed." : "No one earns a commission until a Manager or admin credits the sale.";
  const decision = [sale.review, sale.reviewed_by && `by ${sale.reviewed_by}`, sale.reviewed_at && `on ${dateTime(sale.reviewed_at)}`].filter(Boolean);
  return `The commission was ${decision.join(" ")}.`;
}

function Review({ sale, user, onReview, onCredit }) {
  if (!sale.review) return null;
  const button = (value, label) => sale.review !== value && html`<${Button} onClick=${() => onReview(value)}>${label}<//>`;
  // A sale without a partner has no commission to approve.
  const actions = sale.partner
    ? html`${button("approved", "Approve commission")}${button("rejected", "Reject commission")}`
    : html`<${Button} onClick=${onCredit}>Credit to…<//>`;
  return html`
    <${Notice} tone=${sale.review === "pending" ? "warning" : "info"}>
      <div class="row spread">
        <div><p><strong>${describeReview(sale)}</strong></p>${reviewReasons(sale).map(({ explanation }) => html`<p>${explanation}</p>`)}</div>
        ${user.can.manage && html`<div class="row">${actions}</div>`}
      </div>
    <//>`;
}

function Order({ sale, user }) {
  const otherIDs = [sale.txid, ...sale.other_ids].filter((id) => id && id !== orderName(sale));
  const items = [
    ["First reported", html`<${Time} value=${sale.time} />`],
    ["Store", sale.store && (user.can.manage ? html`<a href=${href("store", { name: sale.store })}>${sale.store}</a>` : sale.store)],
    ["Link", sale.slug && html`<${SaleLink} sale=${sale} user=${user} />`],
    ["Partner", sale.partner ? html`<${PartnerName} name=${sale.partner} user=${user} />` : !user.bound && "None"],
    ["Credited", sale.assigned && "By hand"],
    ["Coupon", sale.coupon],
    ["Type", sale.renewal && "Subscription renewal"],
    ["Other IDs", otherIDs.join(", ")],
  ];
  return html`<${Card} title="Order"><${Details} items=${items} /><//>`;
}

function Click({ sale }) {
  if (!hasClick(sale)) {
    const origin = sale.assigned ? "was credited by hand" : sale.coupon ? "came from a coupon" : "was added manually";
    return html`<${Card} title="Click"><p class="muted">This sale has no click. It ${origin}.</p><//>`;
  }
  const values = [...dimensions].filter(([name]) => sale.click?.[name]).map(([name, { title }]) => [title, valueLabel(name, sale.click[name])]);
  return html`
    <${Card} title="Click">
      <${Details} items=${[["Clicked", html`<${Time} value=${sale.clicked_at} />`], ...values]} />
      ${!sale.click && html`<p class="muted">The click's details aren't available.</p>`}
      <div><p class="muted">Click ID</p><${CopyField} label="the click ID" value=${sale.click_id} /></div>
      ${sale.click?.country && html`<${CountryCredit} />`}
    <//>`;
}

function Versions({ sale }) {
  // A partial refund has a column of its own here.
  const revenue = (version) => html`<${Payout} sale=${version.status === "rejected" ? version : { ...version, original_payout: "" }} />`;
  const columns = [
    { title: "Date", class: "nowrap", cell: (version) => (version.time ? html`<${Time} value=${version.time} />` : "Unknown") },
    { title: "Status", phone: "untitled", cell: (version) => html`<${SaleStatus} sale=${version} />` },
    { title: "Source", phone: "untitled", cell: (version) => sourceName(version.source, sale.store) },
    sale.versions.some((version) => version.author) && { title: "By", cell: (version) => version.author },
    sale.versions.some((version) => version.refund) && {
      title: "Refund", class: "number", cell: (version) => version.refund && html`<${Money} amounts=${{ [version.currency]: version.refund }} />`,
    },
    { title: "Revenue", phone: "end", class: "number", cell: revenue },
  ];
  return html`<${Card} title="History" flush><${Table} label="History" columns=${columns} rows=${sale.versions.toReversed()} /><//>`;
}

/** Sale shows one sale with its click and its versions. */
export default function Sale({ params, user }) {
  const path = salePath({ click_id: params.get("click_id") ?? "", txid: params.get("txid") ?? "" });
  const result = useLoad((signal) => get(path, {}, { signal }), [path]);
  const sale = result.data;
  const change = async (dialog, message) => {
    if (!(await dialog)) return;
    toast(message);
    result.reload();
  };
  const credit = async () => {
    const credited = await openCreditDialog({ sale });
    return change(credited, credited && describeCredit(credited));
  };
  const actions = sale && user.can.manage && html`
    <${Button} onClick=${credit}>Credit to…<//>
    <${Button} onClick=${() => change(openCorrectDialog(sale), "Sale updated.")}>Correct<//>
    ${sale.status !== "rejected" && /[1-9]/.test(sale.payout) && html`
      <${Button} onClick=${() => change(openRefundDialog(sale), "Refund recorded.")}>Refund<//>`}`;
  const review = (decision) => change(confirmReview(sale, decision), `Commission ${decision}.`);
  return html`
    <${Page} title=${sale?.txid ? `Order ${orderName(sale)}` : "Sale"} back=${{ href: href("sales"), label: "Sales" }} actions=${actions}
      badge=${sale && html`<${SaleStatus} sale=${sale} />`}>
      <${Loaded} result=${result}>${() => html`
        <${Review} sale=${sale} user=${user} onReview=${review} onCredit=${credit} />
        <${Figures} sale=${sale} />
        <div class="grid"><${Order} sale=${sale} user=${user} /><${Click} sale=${sale} /></div>
        <${Versions} sale=${sale} />`}
      <//>
    <//>`;
}
