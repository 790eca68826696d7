import { post } from "../../lib/api.js";
import { dateTime, money, plural } from "../../lib/format.js";
import { partnerLabel } from "../../lib/partner-names.js";
import { html } from "../../lib/preact.js";
import { Dialog, openDialog } from "../../ui/dialog.js";
import { Form, TextField, useForm } from "../../ui/form.js";
import { Notice } from "../../ui/page.js";
import { Table } from "../../ui/table.js";
import { toast } from "../../ui/toast.js";
import { Money } from "../../ui/values.js";
import { currentMonth, hasAmount, isNegative, isSettled, monthName } from "./terms.js";

/** isPayable reports whether a statement can be marked as paid. */
export const isPayable = (statement) => statement.status === "open" && statement.total.lines > 0 && !statement.pending_payout && !isSettled(statement.total);

/** payeeName returns the display name of the partner of a statement, or of an item of a payout. */
export const payeeName = ({ partner, payee }) => partnerLabel(partner, payee?.name);

/** ChangedPayees points out the statements or items of a payout whose payout details have changed since the last payment. */
export function ChangedPayees({ rows }) {
  const changed = rows.filter(({ payee }) => payee?.changed);
  return changed.length > 0 && html`
    <${Notice} tone="warning">
      <strong>Payout details have changed.</strong> Confirm them with the partner before you pay.
      ${changed.map((row) => html`<div><bdi>${payeeName(row)}</bdi>: ${row.payee.account || "removed"}, since ${dateTime(row.payee.set_at)}</div>`)}
    <//>`;
}

/** RestoreWarning warns if a restore may have forgotten the payment of one of the statements. */
export function RestoreWarning({ statements }) {
  const restore = statements.find((statement) => statement.restore)?.restore;
  if (!restore) return null;
  const taken = restore.backup_time ? ` from ${dateTime(restore.backup_time)}${restore.backup_time_estimated ? " or later" : ""}` : "";
  return html`
    <${Notice} tone="warning">
      <strong>Check your own records before you pay.</strong> A backup${taken} was restored on ${dateTime(restore.restored_at)}.${" "}
      Statements that were marked as paid after that backup are open again.
    <//>`;
}

function PayDialog({ statements, total, zone, onChange, close }) {
  const form = useForm({ reference: "" });
  const [{ month }] = statements;
  const single = statements.length === 1;
  const pay = async ({ reference }) => {
    // The API marks nothing unless these are still the payable amounts.
    const payable = Object.fromEntries(statements.map((statement) => [statement.partner, statement.total.payable]));
    try {
      await post("/v1/statements/pay", { month, payable, reference: reference.trim() });
    } catch (problem) {
      if (problem.kind === "statement-state") {
        problem.message = "These amounts have changed, or are already paid. Close this dialog to see what is still open.";
        onChange();
      }
      throw problem;
    }
    toast(`${single ? `${payeeName(statements[0])}'s statement` : plural(statements.length, "statement")} marked as paid.`);
    onChange();
    close();
  };
  const columns = [
    { title: "Partner", cell: payeeName },
    { title: "Amount", class: "number", cell: (row) => html`<${Money} amounts=${row.total.payable} />` },
  ];
  // A negative amount isn't paid, so a total that includes one would mislead.
  const negative = statements.some((statement) => isNegative(statement.total.payable));
  return html`
    <${Dialog} title="Mark ${monthName(month)} as paid?" onClose=${close}>
      <${Form} form=${form} submit="Mark as paid" onSubmit=${pay} onCancel=${close}>
        <p>Turnout doesn't send money. Pay ${single ? "this amount" : "these amounts"} yourself, and record it here.</p>
        <${RestoreWarning} statements=${statements} />
        <${ChangedPayees} rows=${statements} />
        <${Table} label="Amounts to pay" scroll columns=${columns} rows=${statements} total=${!single && !negative && total && { partner: "Total", total }} />
        ${negative && html`<${Notice} tone="warning">Negative amounts aren't paid. They are deducted from the partner's next statement.<//>`}
        ${total && hasAmount(total.held) && html`<${Notice}>${money(total.held)} is still held, and moves to the next statement.<//>`}
        ${month >= currentMonth(zone) && html`<p class="muted">This month isn't over yet. Any further sales will go on next month's statement.</p>`}
        <${TextField} name="reference" label="Reference" hint="Optional, such as a bank transfer ID. Partners can see it." maxlength="200"
          autofocus=${statements.length < 8} />
      <//>
    <//>`;
}

/**
 * openPayDialog marks open statements of one month as paid. total is the API's total for them, if it has one, and zone their time zone. It calls
 * onChange when they must be loaded again.
 */
export const openPayDialog = (statements, total, zone, onChange) =>
  openDialog((close) => html`<${PayDialog} statements=${statements} total=${total} zone=${zone} onChange=${onChange} close=${close} />`);
