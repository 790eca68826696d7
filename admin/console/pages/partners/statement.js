import { post } from "../../lib/api.js";
import { day, money } from "../../lib/format.js";
import { html, useState } from "../../lib/preact.js";
import { href, hrefWith } from "../../lib/router.js";
import { Button } from "../../ui/button.js";
import { confirmDialog } from "../../ui/dialog.js";
import { Card, Loaded, Notice, Page } from "../../ui/page.js";
import { saleHref } from "../sales/table.js";
import { openAdjustmentDialog, openPaymentDialog } from "./account.js";
import { Account, Balance, ExportStatement, Lines, Owed, PaymentNotice, statementPath, StatusBadge, useStatement } from "./earnings.js";
import { isPayable, openPayDialog, payeeName, RestoreWarning } from "./pay.js";
import { MonthPicker, ReviewReminder } from "./statements.js";
import { monthName, readMonth } from "./terms.js";

const reopen = ({ partner, payee, month, payment }) => confirmDialog({
  title: `Reopen ${monthName(month)} for ${payeeName({ partner, payee })}?`,
  body: `Do this only if you marked it as paid by mistake. Its amount (${money(payment.amount)}) becomes payable again.`,
  action: "Reopen statement",
  run: () => post(statementPath(partner, "/reopen"), { month }),
});

const describeReopened = (payment) =>
  `${money(payment.amount)} was marked as paid on ${day(payment.at)} by ${payment.by}. ` +
  `On ${day(payment.reopened_at)}, the statement was reopened by ${payment.reopened_by}.`;

/** Statement shows the lines of one partner in one month. */
export default function Statement({ params }) {
  const partner = params.get("partner") ?? "";
  const [version, setVersion] = useState(0);
  const reload = () => setVersion((n) => n + 1);
  const pages = useStatement(partner, readMonth(params), version);
  const current = !pages.loading && pages.data;
  const month = readMonth(params) ?? current?.month;
  const pay = () => openPayDialog([current], current.total, current.time_zone, reload);
  const actions = html`
    <${Button} href=${href("partner", { name: partner })}>View partner<//>
    ${month && html`<${ExportStatement} partner=${partner} month=${month} />`}
    ${current && html`
      <${Button} onClick=${() => openAdjustmentDialog(current, reload)}>Add bonus<//>
      <${Button} onClick=${() => openPaymentDialog(current, reload)}>Record a payment<//>`}
    ${current?.payment && html`<${Button} onClick=${async () => (await reopen(current)) && reload()}>Reopen<//>`}
    ${current && isPayable(current) && html`<${Button} kind="primary" onClick=${pay}>Mark as paid<//>`}`;
  const badge = pages.data && html`<${StatusBadge} statement=${pages.data} />`;
  return html`
    <${Page} title="Statement for ${payeeName(pages.data ?? { partner })}" badge=${badge} actions=${actions} back=${{ href: href("statements", { month }), label: "Statements" }}>
      <${Loaded} result=${pages}>${(statement) => html`
        <${Owed} statement=${statement} hrefOf=${(other) => hrefWith({ month: other })} />
        <${MonthPicker} month=${month ?? statement.month} zone=${statement.time_zone} />
        <${PaymentNotice} statement=${statement} />
        ${statement.pending_payout && html`
          <${Notice}>This partner is in <a href=${href("payout", { id: statement.pending_payout })}>a payout</a> that isn't marked as paid yet.<//>`}
        <${RestoreWarning} statements=${[statement]} />
        <${ReviewReminder} total=${statement.total} partner=${partner} />
        <${Card}><${Balance} total=${statement.total} /><//>
        <${Lines} pages=${pages} hrefOf=${saleHref} />
        <${Account} statement=${statement} />
        ${statement.reopened.map((payment) => html`<p class="muted">${describeReopened(payment)}</p>`)}`}
      <//>
    <//>`;
}
