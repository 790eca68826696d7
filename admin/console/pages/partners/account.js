import { post } from "../../lib/api.js";
import { html } from "../../lib/preact.js";
import { Dialog, openDialog } from "../../ui/dialog.js";
import { Form, TextField, useForm } from "../../ui/form.js";
import { statementPath } from "./earnings.js";

/** FormDialog has a form with the fields in children. It closes with the result of run(values). */
export function FormDialog({ title, initial, submit, run, close, children }) {
  const form = useForm(initial);
  return html`
    <${Dialog} title=${title} onClose=${close}>
      <${Form} form=${form} submit=${submit} onSubmit=${async (values) => close(await run(values))} onCancel=${close}>${children}<//>
    <//>`;
}

// openEntryDialog asks for an amount and the given fields, and posts them to an action of the partner's statements.
function openEntryDialog(statement, onChange, { title, submit, action, hint, initial, fields }) {
  const [currency = ""] = Object.keys({ ...statement.owed.payable, ...statement.total.commission });
  const run = async (values) => {
    await post(statementPath(statement.partner, action), Object.fromEntries(Object.entries(values).map(([name, text]) => [name, text.trim()])));
    onChange();
  };
  return openDialog((close) => html`
    <${FormDialog} title=${title} initial=${{ amount: "", currency, ...initial }} submit=${submit} run=${run} close=${close}>
      <${TextField} name="amount" label="Amount" hint=${hint} autofocus />
      <${TextField} name="currency" label="Currency" hint="Such as USD." maxlength="3" />
      ${fields}
    <//>`);
}

/** openPaymentDialog records a payment of any amount to the partner of a statement, and then calls onChange. */
export const openPaymentDialog = (statement, onChange) => openEntryDialog(statement, onChange, {
  title: "Record a payment",
  submit: "Record payment",
  action: "/payments",
  hint: "What you sent. A difference stays in the balance. Enter a negative amount for money that came back.",
  initial: { date: "", reference: "" },
  fields: html`
    <${TextField} name="date" label="Date" type="date" hint="Optional. The default is today." />
    <${TextField} name="reference" label="Reference" hint="Optional, such as a bank transfer ID. The partner can see it." maxlength="200" />`,
});

/** openAdjustmentDialog is like openPaymentDialog for a bonus or deduction. */
export const openAdjustmentDialog = (statement, onChange) => openEntryDialog(statement, onChange, {
  title: "Add a bonus or deduction",
  submit: "Add to statement",
  action: "/adjustments",
  hint: "Enter a negative amount for a deduction.",
  initial: { note: "" },
  fields: html`<${TextField} name="note" label="Note" hint="What it is for. The partner can see it." maxlength="200" />`,
});
