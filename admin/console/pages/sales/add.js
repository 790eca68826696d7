import { get, post } from "../../lib/api.js";
import { useLoad } from "../../lib/load.js";
import { html } from "../../lib/preact.js";
import { Button } from "../../ui/button.js";
import { Dialog, openDialog } from "../../ui/dialog.js";
import { Form, SelectField, TextField, useForm } from "../../ui/form.js";
import { pick } from "../../ui/pick-dialog.js";
import { AmountField, CurrencyField } from "./fields.js";
import { statusOptions } from "./table.js";

const creditOptions = [["partner", "A partner or their coupon"], ["link", "A link"], ["click", "A click ID"]];
const creditHints = {
  partner: "The partner earns their commission on it.",
  link: "If the link belongs to a partner, they earn their commission on it.",
  click: "The sale counts for that click's link, partner and campaign.",
};

function AddSaleDialog({ close }) {
  const form = useForm({ credit: "partner", txid: "", payout: "", currency: "", status: "sale", click_id: "" });
  const { credit, [credit]: choice } = form.values;
  const settings = useLoad((signal) => get("/v1/settings", {}, { signal })).data;
  const choose = async () => {
    const picked = await pick(credit);
    if (picked) form.set({ [credit]: picked });
  };
  const add = async (values) => {
    if (credit !== "click" && !choice) return choose();
    const credited = credit === "click" ? { click_id: values.click_id } : { ...choice.params, match: choice.regex ? "regex" : undefined };
    const { txid, status, payout, currency } = values;
    return close(await post("/v1/conversions", { ...credited, txid, status, payout: payout.trim() || undefined, currency: currency || undefined }));
  };
  const usual = settings ? (settings.conversions?.default_currency ?? "USD") : "Default";
  return html`
    <${Dialog} title="Add a sale" onClose=${close}>
      <${Form} form=${form} submit="Add sale" onSubmit=${add} onCancel=${close}>
        <p class="muted">Add a sale that no store or network has reported, such as a phone order. It will be dated today.</p>
        <${TextField} name="txid" label="Order number" maxlength="128" required=${credit !== "click"} autofocus
          hint=${credit !== "click" && "If a store has reported this number, that order is credited instead, with the store's amounts."} />
        <div class="fields">
          <${AmountField} name="payout" label="Revenue" required=${form.values.status === "sale"} />
          <${CurrencyField} name="currency" none=${usual} />
        </div>
        <${SelectField} name="status" label="Status" options=${statusOptions.slice(0, 2)}
          hint="A lead is a sale that isn't paid or confirmed yet. It earns no commission." />
        <${SelectField} name="credit" label="Credit it to" options=${creditOptions} hint=${creditHints[credit]} />
        ${credit === "click"
          ? html`<${TextField} name="click_id" label="Click ID" required />`
          : html`
            <div class="row">
              ${choice && html`<strong>${choice.label}</strong>`}
              <${Button} onClick=${choose}>${choice ? "Change" : `Choose a ${credit}`}<//>
            </div>`}
      <//>
    <//>`;
}

/** openAddSaleDialog lets the user add a sale by hand. The promise resolves to the sale, or to undefined if the user cancels. */
export const openAddSaleDialog = () => openDialog((close) => html`<${AddSaleDialog} close=${close} />`);
