import { get } from "../../lib/api.js";
import { money } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { html } from "../../lib/preact.js";
import { href, hrefWith } from "../../lib/router.js";
import { Button } from "../../ui/button.js";
import { Card, Empty, Loaded, Notice, Page } from "../../ui/page.js";
import { Table } from "../../ui/table.js";
import { Money } from "../../ui/values.js";
import { Balance, ExportStatement, MonthLinks, totalColumns } from "./earnings.js";
import { isPayable, openPayDialog, payeeName, RestoreWarning } from "./pay.js";
import { Payouts, payWith, services } from "./payouts.js";
import { addMonths, currentMonth, describeZone, hasAmount, isNegative, monthName, readMonth } from "./terms.js";

/** MonthPicker changes the month in the address. zone is the time zone of the statements, and the children are actions on the month. */
export function MonthPicker({ month, zone, children }) {
  return html`
    <div class="row spread">
      <div class="month-picker">
        <${Button} icon="left" label="Previous month" href=${hrefWith({ month: addMonths(month, -1) })} />
        <h2>${monthName(month)}</h2>
        <${Button} icon="right" label="Next month" href=${hrefWith({ month: addMonths(month, 1) })} />
      </div>
      ${children && html`<div class="row">${children}</div>`}
    </div>
    ${month > currentMonth(zone) && html`
      <p class="muted">This month hasn't begun. Its statements collect what was held or sold when the previous ones were already paid.</p>`}`;
}

/** ReviewReminder points to the sales of a total that wait for a review. */
export function ReviewReminder({ total, partner }) {
  const review = html`<${Button} href=${href("sales", { partner, review: "held", since: "all" })}>Review sales<//>`;
  return hasAmount(total.in_review) && html`<${Notice} tone="warning" action=${review}>${money(total.in_review)} is held until you review its sales.<//>`;
}

// OwedNow shows what all partners are owed, whichever month is selected.
function OwedNow({ list: { owed, statements, time_zone: zone } }) {
  const links = html`<span class="open-months"><${MonthLinks} months=${owed.months} zone=${zone} hrefOf=${(month) => hrefWith({ month })} /></span>`;
  const debtors = statements.filter((statement) => isNegative(statement.owed.payable)).map(payeeName);
  const actions = (owed.months.length > 0 || hasAmount(owed.payable)) &&
    Object.keys(services).map((service) => html`<${Button} href=${href("payout", { service })}>${payWith(service)}<//>`);
  return html`
    <${Card} title="Owed now" description="For all partners, across all months." actions=${actions}>
      <${Balance} total=${owed} third=${{ label: "Not paid yet", value: owed.months.length > 0 ? links : "–" }} />
      ${debtors.length > 0 && html`<p class="muted">The payable amount is reduced by the negative balance of ${debtors.join(", ")}.</p>`}
    <//>`;
}

// OwedCell shows what one partner is owed across all months.
function OwedCell({ owed: { payable, held } }) {
  return html`
    ${(hasAmount(payable) || !hasAmount(held)) && html`<${Money} amounts=${payable} />`}
    ${hasAmount(held) && html`<div class="muted">${money(held)} held</div>`}`;
}

// salesFirst moves the statements without any amount to the end, and otherwise keeps the order.
function salesFirst(statements) {
  const isEmpty = ({ total, owed }) => ![owed.payable, owed.held, total.paid].some(hasAmount);
  return [...statements.filter((statement) => !isEmpty(statement)), ...statements.filter(isEmpty)];
}

function Month({ list, month, user, loading, reload }) {
  const { statements, total, owed, time_zone: zone } = list;
  const payable = loading ? [] : statements.filter(isPayable);
  const payOne = (statement) => html`<${Button} onClick=${() => openPayDialog([statement], statement.total, zone, reload)}>Mark as paid<//>`;
  const payAll = () => openPayDialog(payable, !statements.some((statement) => statement.pending_payout) && total, zone, reload);
  const name = (row) => (row.partner ? html`<a href=${href("statement", { partner: row.partner, month: list.month })}>${payeeName(row)}</a>` : "Total");
  const columns = [
    { title: "Partner", cell: name },
    ...totalColumns,
    owed.months.some((other) => other !== list.month) && { title: "Owed, all months", class: "number", cell: (row) => html`<${OwedCell} owed=${row.owed} />` },
    payable.length > 0 && { title: "Actions", hideTitle: true, class: "actions", cell: (statement) => isPayable(statement) && payOne(statement) },
  ];
  const empty = html`
    <${Empty} title="No statements for this month." action=${html`<${Button} href=${href("partners")}>View partners<//>`}>
      Each partner with a commission gets a statement.
    <//>`;
  return html`
    <${MonthPicker} month=${month} zone=${zone}>
      <${ExportStatement} month=${month} />
      <${Button} kind="primary" disabled=${payable.length === 0} onClick=${payAll}>Mark all as paid<//>
    <//>
    <${RestoreWarning} statements=${statements} />
    <${Card} flush>
      <${Table} label="Statements" columns=${columns} rows=${salesFirst(statements)} rowKey=${({ partner }) => partner} empty=${empty}
        total=${statements.length > 1 && { total, owed }} />
    <//>
    <p class="note">
      Months are in ${describeZone(zone)}. ${user.can.admin && html`<a href=${href("settings", { section: "conversions" })}>Change the time zone</a>`}
    </p>`;
}

/** Statements shows what is owed now, and what all partners have earned in a month. */
export default function Statements({ params, user }) {
  const month = readMonth(params);
  const result = useLoad((signal) => get("/v1/statements", { month }, { signal }), [month]);
  return html`
    <${Page} title="Statements" description="What you owe each partner.">
      <${Loaded} result=${result}>${(list) => html`
        <${OwedNow} list=${list} />
        <${ReviewReminder} total=${list.owed} />
        <${Payouts} />
        <${Month} list=${list} month=${month ?? list.month} user=${user} loading=${result.loading} reload=${result.reload} />`}
      <//>
    <//>`;
}
