// This dialog lets the user decide which partner gets an order.
import { get, post } from "../../lib/api.js";
import { amount } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { loadPartners, partnerLabel } from "../../lib/partner-names.js";
import { html } from "../../lib/preact.js";
import { useSettled } from "../../lib/typing.js";
import { Dialog, openDialog } from "../../ui/dialog.js";
import { Form, SelectField, TextField, useForm } from "../../ui/form.js";
import { Loaded, Notice } from "../../ui/page.js";
import { rateOf, termsOf } from "../partners/terms.js";
import { salePath } from "./sale-dialogs.js";
import { storePath } from "./store-setup.js";
import { orderName } from "./table.js";

// noPartner is the value of the option "No partner". It isn't a valid name.
const noPartner = "(none)";

// findSale returns the sale of a store's order, or null if the order has none yet.
async function findSale(store, order, signal) {
  if (!order) return null;
  const { conversions } = await get("/v1/conversions", { store, search: order, limit: 1 }, { signal });
  return conversions[0] ?? null;
}

function describeGain(partner, sale) {
  if (!partner) return "No partner will earn a commission on this sale.";
  if (partner.name === sale?.partner) return `${partnerLabel(partner.name)} keeps this sale.`;
  const terms = termsOf(partner.settings);
  if (!terms) return `${partnerLabel(partner.name)} gets this sale. They have no commission rate now.`;
  return `${partnerLabel(partner.name)} gets this sale, and earns ${rateOf(terms)} on it, unless they had another rate at the time of the sale.`;
}

function describeLoss({ partner, commission = "", commission_currency: currency, review }) {
  if (!/[1-9]/.test(commission) || review === "rejected") return `${partnerLabel(partner)} loses this sale.`;
  return `${partnerLabel(partner)} loses the commission of ${amount(commission, currency)}. If you have already paid it, their next statement gets a negative line.`;
}

// Consequences says what crediting an order to partner does. partner is undefined for no partner, and sale is null if the order has none yet.
function Consequences({ partner, sale }) {
  const loses = sale?.partner && sale.partner !== partner?.name;
  return html`
    <${Notice} tone=${loses ? "warning" : "info"}>
      <div class="stack"><p>${describeGain(partner, sale)}</p>${loses && html`<p>${describeLoss(sale)}</p>`}</div>
    <//>`;
}

function CreditDialog({ sale, store, event, close }) {
  const form = useForm({ order: event?.order ?? "", partner: "" });
  const order = form.values.order.trim();
  const settled = useSettled(order);
  const list = useLoad(loadPartners);
  // An event doesn't know of later decisions, so the order's sale is looked up.
  const current = useLoad(async (signal) => sale ?? findSale(store, settled, signal), [settled]);
  const isCurrent = settled === order && !current.loading && !current.error;
  const partners = list.data?.partners ?? [];
  const credit = async (values) => {
    const partner = values.partner === noPartner ? "" : values.partner;
    close(await (sale ? post(salePath(sale, "/credit"), { partner }) : post(`${storePath(store)}/credit`, { order, partner })));
  };
  const name = sale ? sale.txid && orderName(sale) : event && (event.number || event.order);
  const options = [["", "Choose a partner"], ...partners.map((partner) => [partner.name, partnerLabel(partner.name)]), [noPartner, "No partner"]];
  const owner = current.data?.partner ? `It is credited to ${partnerLabel(current.data.partner)} now.` : "No partner has it now.";
  return html`
    <${Dialog} title=${name ? `Credit order ${name}` : `Credit ${sale ? "the sale" : "an order"}`} onClose=${close}>
      <${Form} form=${form} submit="Credit order" disabled=${!isCurrent} onSubmit=${credit} onCancel=${close}>
        ${!sale && !event && html`
          <${TextField} name="order" label="Order number" hint="Any order that ${store} has reported." maxlength="128" required autofocus />`}
        <${SelectField} name="partner" label="Credit to" options=${options} hint=${isCurrent && (sale || event || current.data) && owner} required />
        ${[list, current].map((result) => result.error && html`<${Loaded} result=${result} />`)}
        <div role="status">
          ${isCurrent && form.values.partner && html`
            <${Consequences} partner=${partners.find((partner) => partner.name === form.values.partner)} sale=${current.data} />`}
        </div>
        <p class="muted">Refunds still lower the commission, but later updates won't change the partner. Your decision is saved in History.</p>
      <//>
    <//>`;
}

/**
 * openCreditDialog credits an order to a partner, or to none. subject is { sale }, or { store, event } with the name of a store and one of its
 * events. Without the event, the dialog asks for an order number. The promise resolves to the sale, or to undefined if the user cancels.
 */
export const openCreditDialog = (subject) => openDialog((close) => html`<${CreditDialog} ...${subject} close=${close} />`);

/** describeCredit reports the result of openCreditDialog. */
export const describeCredit = (sale) => `${sale.txid ? `Order ${orderName(sale)}` : "The sale"} is credited to ${partnerLabel(sale.partner) || "no partner"}.`;
