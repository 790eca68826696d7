// These components show a partner's statements, both in the console and on the partner page.
import { download, get } from "../../lib/api.js";
import { day, money } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { html } from "../../lib/preact.js";
import { ExportMenu } from "../../ui/menu.js";
import { Badge, Card, Empty, Notice, Stats } from "../../ui/page.js";
import { Pager, usePages } from "../../ui/paging.js";
import { Table } from "../../ui/table.js";
import { Money, Time } from "../../ui/values.js";
import { describeZone, hasAmount, isNegative, isSettled, statementName } from "./terms.js";

/** statementPath returns the API path of a partner's statements, or of one of their actions such as "/pay". */
export const statementPath = (partner, action = "") => `/v1/statements/${encodeURIComponent(partner)}${action}`;

/** useHistory loads all statements of a partner, and their total. */
export const useHistory = (partner) => useLoad((signal) => get(statementPath(partner, "/months"), {}, { signal }), [partner]);

/** useStatement loads a statement and a page of its lines. A change of version returns to the first page. */
export const useStatement = (partner, month, version) =>
  usePages((cursor, signal) => get(statementPath(partner), { month, cursor, limit: 50 }, { signal }), [partner, month, version]);

/** Balance shows the payable and held parts of a total. Its third figure is the paid part, unless another item of Stats replaces it. */
export function Balance({ total, third }) {
  const figure = (label, amounts, detail) => ({ label, value: html`<${Money} amounts=${amounts} />`, detail });
  const items = [
    figure("Payable", total.payable, "Ready to be paid"),
    figure("Held", total.held, "In the holding period or under review"),
    third ?? figure("Paid", total.paid, "Already paid out"),
  ];
  return html`<div class="balance"><${Stats} items=${items} /></div>`;
}

/** StatusBadge shows whether a statement is paid. */
export function StatusBadge({ statement: { status, total, pending_payout: payout } }) {
  // Paying a statement moves its held sales and negative amounts to the next one, which may leave it empty.
  if (status === "paid") return total.lines > 0 ? html`<${Badge} tone="good">Paid<//>` : html`<${Badge}>Carried over<//>`;
  if (isSettled(total)) return html`<${Badge} tone="good">Paid<//>`;
  return total.lines > 0 ? html`<${Badge} tone="info">${payout && hasAmount(total.payable) ? "Being paid" : "Open"}<//>` : html`<${Badge}>No sales<//>`;
}

/** totalColumns are the columns of a table of statements that show their totals and status. */
export const totalColumns = [
  ...["Revenue", "Held", "Payable", "Paid"]
    .map((title) => ({ title, class: "number", cell: ({ total }) => html`<${Money} amounts=${total[title.toLowerCase()]} />` })),
  { title: "Status", class: "nowrap", phone: "end", cell: (statement) => statement.status && html`<${StatusBadge} statement=${statement} />` },
];

/** History lists the statements in a result of useHistory. hrefOf returns the address of a statement. */
export function History({ history: { statements, time_zone: zone }, hrefOf }) {
  const link = (statement) => html`<a href=${hrefOf(statement)}>${statementName(statement.month, zone)}</a>`;
  const columns = [{ title: "Month", class: "nowrap", cell: link }, ...totalColumns];
  const empty = html`<${Empty} title="No statements yet.">A statement appears as soon as a sale earns a commission.<//>`;
  return html`<${Table} label="Statements" columns=${columns} rows=${statements} rowKey=${({ month }) => month} empty=${empty} />`;
}

/** ExportStatement saves a partner's statement. Without a partner, it saves the totals of all partners. */
export function ExportStatement({ partner, month }) {
  const [name, path] = partner ? [`statement-${partner}`, statementPath(partner)] : ["statements", "/v1/statements"];
  return html`<${ExportMenu} action=${(format) => ({ run: () => download(`${name}-${month}.${format}`, path, { month, format }) })} />`;
}

/** PaymentNotice describes the payment of a statement, if it has one. */
export function PaymentNotice({ statement: { payment } }) {
  if (!payment) return null;
  const what = hasAmount(payment.amount) ? `${money(payment.amount)} marked as paid` : "Closed without a payment";
  const deducted = isNegative(payment.amount) && " The negative amount was deducted from other months in the same payment.";
  const reference = payment.reference && ` Reference: ${payment.reference}`;
  return html`<${Notice} tone="good">${what} on ${day(payment.at)}${payment.by && ` by ${payment.by}`}.${deducted}${reference}<//>`;
}

/** Owed says what is owed across all months, if a statement isn't the partner's only open one. hrefOf returns the address of a month. */
export function Owed({ statement: { month, owed, time_zone: zone }, hrefOf }) {
  const others = owed.months.filter((other) => other !== month);
  if (others.length === 0) return null;
  const part = (amounts) => (hasAmount(amounts) ? money(amounts) : "nothing");
  return html`
    <${Notice}>
      Across all months, ${part(owed.payable)} is payable and ${part(owed.held)} is held.${" "}
      Not paid yet: <${MonthLinks} months=${others} zone=${zone} hrefOf=${hrefOf} />.
    <//>`;
}

/** MonthLinks links to the statements of several months. hrefOf returns the address of a month. */
export const MonthLinks = ({ months, zone, hrefOf }) =>
  months.map((month, i) => html`${i > 0 && ", "}<a href=${hrefOf(month)}>${statementName(month, zone)}</a>`);

const paymentColumns = [
  { title: "Date", class: "nowrap", cell: (payment) => day(payment.date) },
  { title: "Type", phone: "untitled", cell: (payment) => (payment.returned ? "Returned transfer" : "Payment") },
  { title: "Reference", cell: (payment) => payment.reference || payment.payout || "–" },
  { title: "Amount", class: "number", phone: "end", cell: (payment) => html`<${Money} amounts=${{ [payment.currency]: payment.amount }} />` },
];

/** Account shows how a month changed the partner's balance, and lists its payments. */
export function Account({ statement: { opening_balance: opening, closing_balance: closing, payments, total } }) {
  const items = [["Opening balance", opening], ["Earned", total.commission], ["Closing balance", closing]]
    .map(([label, amounts]) => ({ label, value: html`<${Money} amounts=${amounts} />` }));
  return html`
    <${Card}><div class="balance"><${Stats} items=${items} /></div><//>
    ${payments.length > 0 && html`<${Card} title="Payments" flush><${Table} label="Payments" columns=${paymentColumns} rows=${payments} /><//>`}`;
}

const kinds = { sale: "Sale", renewal: "Renewal", refund: "Refund", correction: "Correction", review: "Commission approved", bonus: "Bonus", deduction: "Deduction" };

// A review that takes a commission back has a negative line.
const kindOf = (line) => (line.kind === "review" && line.commission.startsWith("-") ? "Commission not approved" : kinds[line.kind]);

function LineStatus({ line }) {
  if (line.status !== "held") return line.status === "paid" ? html`<${Badge} tone="good">Paid<//>` : html`<${Badge} tone="info">Payable<//>`;
  return html`<${Badge} tone="warning">${{ review: "Held for review", click: "Being verified" }[line.held_for] ?? `Held until ${day(line.held_until)}`}<//>`;
}

/** Lines is a card with the lines of a result of useStatement. hrefOf optionally returns the address of a line's sale. */
export function Lines({ pages, hrefOf }) {
  const order = (line) => line.order_number || line.txid || line.note || "No order number";
  const columns = [
    { title: "Order", cell: (line) => (hrefOf && !line.note ? html`<a href=${hrefOf(line)}>${order(line)}</a>` : order(line)) },
    { title: "Date", class: "nowrap", phone: "untitled", cell: (line) => html`<${Time} value=${line.time} />` },
    { title: "Type", class: "nowrap", phone: "untitled", cell: kindOf },
    { title: "Link or coupon", cell: (line) => line.link || line.coupon || "–" },
    { title: "Revenue", class: "number", cell: (line) => html`<${Money} amounts=${{ [line.currency]: line.revenue }} />` },
    { title: "Rate", class: "number", cell: (line) => line.rate },
    { title: "Commission", class: "number", phone: "end", cell: (line) => html`<${Money} amounts=${{ [line.commission_currency]: line.commission }} />` },
    { title: "Status", class: "nowrap", phone: "untitled", cell: (line) => html`<${LineStatus} line=${line} />` },
  ];
  const empty = html`<${Empty} title=${pages.data.payment ? "Nothing was payable, so everything moved to the next statement." : "No sales for this month."} />`;
  return html`
    <${Card} flush><${Table} label="Sales and refunds" columns=${columns} rows=${pages.data.lines} empty=${empty} /><${Pager} pages=${pages} /><//>
    <p class="note">A statement covers a month in ${describeZone(pages.data.time_zone)}. Dates and times are shown in your time zone.</p>`;
}
