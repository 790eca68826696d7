// These dialogs change a sale. Each function returns a promise that resolves to a true value once the sale has changed.
import { patch, post } from "../../lib/api.js";
import { amount } from "../../lib/format.js";
import { partnerLabel } from "../../lib/partner-names.js";
import { html, useState } from "../../lib/preact.js";
import { confirmDialog, Dialog, openDialog } from "../../ui/dialog.js";
import { Form, SelectField, useForm } from "../../ui/form.js";
import { Notice } from "../../ui/page.js";
import { AmountField, CurrencyField } from "./fields.js";
import { rejections, statusOptions } from "./table.js";

/** salePath returns the API path of a sale, or of one of its actions. It keeps an empty order number, which also identifies a sale. */
export const salePath = (sale, action = "") => `/v1/conversions/${encodeURIComponent(sale.click_id)}${action}?txid=${encodeURIComponent(sale.txid)}`;

function RefundDialog({ sale, close }) {
  const form = useForm({ extent: "full", refund: "" });
  // With an ID, submitting again after a lost connection can't book the refund twice.
  const [id] = useState(() => crypto.getRandomValues(new Uint32Array(3)).join("-"));
  const partial = form.values.extent === "part";
  const refund = async (values) => close(await patch(salePath(sale), { refund: partial ? values.refund.trim() : sale.payout, refund_id: id }));
  const options = [["full", `Full refund (${amount(sale.payout, sale.currency)})`], ["part", "Partial refund"]];
  return html`
    <${Dialog} title="Record a refund" onClose=${close}>
      <${Form} form=${form} submit="Record refund" onSubmit=${refund} onCancel=${close}>
        <p class="muted">This lowers the sale's revenue and commission. It doesn't send money to the buyer.</p>
        ${sale.store && html`<${Notice}>${sale.store} reports its refunds automatically. Record one here only if it was made outside the store.<//>`}
        <${SelectField} name="extent" label="Refund" options=${options} />
        ${partial && html`<${AmountField} name="refund" label="Amount in ${sale.currency}" hint="Without tax and shipping." required autofocus />`}
      <//>
    <//>`;
}

const reasonOptions = ["refunded", "canceled", "payment_failed", "disputed", "duplicate", "ineligible"].map((name) => [name, rejections[name].label]);

function CorrectDialog({ sale, close }) {
  const reason = reasonOptions.some(([name]) => name === sale.rejection_reason) ? sale.rejection_reason : "";
  const form = useForm({ status: sale.status, payout: sale.payout, currency: sale.currency, rejection_reason: reason });
  const rejected = form.values.status === "rejected";
  const correct = async ({ rejection_reason, ...others }) => {
    const values = rejected && rejection_reason ? { ...others, rejection_reason } : others;
    // Only the changed fields are sent, so that the others keep any value that was reported in the meantime.
    const changed = Object.entries(values).map(([name, value]) => [name, value.trim()]).filter(([name, value]) => value !== sale[name]);
    close(changed.length > 0 && (await patch(salePath(sale), Object.fromEntries(changed))));
  };
  return html`
    <${Dialog} title="Correct the sale" onClose=${close}>
      <${Form} form=${form} submit="Save" onSubmit=${correct} onCancel=${close}>
        <p class="muted">Your change is saved in the sale's history, with your name. A later update from the store or network can replace it.</p>
        <div class="fields">
          <${AmountField} name="payout" label="Revenue" required autofocus />
          <${CurrencyField} name="currency" current=${sale.currency} />
        </div>
        <${SelectField} name="status" label="Status" options=${statusOptions} />
        ${rejected && html`
          <${SelectField} name="rejection_reason" label="Reason" options=${[!reason && ["", "Don't give a reason"], ...reasonOptions]}
            hint=${sale.partner && `${partnerLabel(sale.partner)} will see this reason on their partner page.`} />`}
      <//>
    <//>`;
}

/** openRefundDialog records a refund of a part of the sale, or of all of it. */
export const openRefundDialog = (sale) => openDialog((close) => html`<${RefundDialog} sale=${sale} close=${close} />`);

/** openCorrectDialog changes the status, amount or currency of the sale. */
export const openCorrectDialog = (sale) => openDialog((close) => html`<${CorrectDialog} sale=${sale} close=${close} />`);

/** confirmReview approves or rejects a commission that is held for review. decision is "approved" or "rejected". */
export function confirmReview(sale, decision) {
  const approves = decision === "approved";
  return confirmDialog({
    title: approves ? "Approve the commission?" : "Reject the commission?",
    body: approves
      ? `${partnerLabel(sale.partner)} will earn the commission on this sale.`
      : `${partnerLabel(sale.partner)} will earn nothing on this sale, and will see that the commission wasn't approved. The revenue still counts.`,
    action: approves ? "Approve" : "Reject",
    danger: !approves,
    run: () => post(salePath(sale, "/review"), { decision }),
  });
}
