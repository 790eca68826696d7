// These functions describe the entries of the history that record a decision about money, or the download of a backup.
import { amount, money, plural } from "../../lib/format.js";
import { partnerLabel } from "../../lib/partner-names.js";
import { hasAmount, monthName } from "../partners/terms.js";

// The history has amounts such as "80.5 USD".
const revenue = (state) => amount(...state.amount.split(" "));

// The name of a sale that has no order number is "without a number".
const order = (name) => (name === "without a number" ? "a sale without an order number" : `order ${name}`);

const statuses = { sale: "Sale", lead: "Lead", rejected: "Rejected" };

function describePayment({ name, before, after, others = [] }) {
  if (!after) return `reopened ${partnerLabel(name)}'s statement for ${monthName(before.month)}`;
  if (others.some((other) => other.after.month !== after.month)) return `marked ${others.length + 1} statements as paid`;
  if (others.length > 0) return `marked ${plural(others.length + 1, "statement")} for ${monthName(after.month)} as paid`;
  const statement = `${partnerLabel(name)}'s statement for ${monthName(after.month)}`;
  return hasAmount(after.amount) ? `marked ${statement} as paid` : `closed ${statement} without a payment`;
}

function paymentFields(change) {
  const { others = [] } = change;
  const paid = ({ before, after }) => (hasAmount((after ?? before).amount) ? money((after ?? before).amount) : "nothing");
  const { reference } = change.after ?? change.before;
  const amounts = others.length > 0 ? [change, ...others].map((payment) => `${partnerLabel(payment.name)} ${paid(payment)}`).join("; ") : paid(change);
  return [{ label: "Amount", after: amounts }, reference && { label: "Reference", after: reference }];
}

function saleFields({ before, after }) {
  const fields = { Revenue: revenue, Status: (state) => statuses[state.status], Partner: (state) => partnerLabel(state.partner) || "None" };
  return Object.entries(fields)
    .map(([label, describe]) => ({ label, before: before ? describe(before) : undefined, after: describe(after) }))
    .filter((field) => field.before !== field.after);
}

/** decisions has, by the kind of change, its action as in describeAction, and its fields as in fieldsOfChange. Fields that are false are skipped. */
export const decisions = {
  credit: {
    action: ({ name, after: { partner, previous_partner: previous } }) =>
      previous ? `moved ${order(name)} from ${partnerLabel(previous)} to ${partnerLabel(partner) || "no partner"}` : `credited ${order(name)} to ${partnerLabel(partner) || "no partner"}`,
    fields: ({ after }) => [{ label: "Revenue", after: revenue(after) }],
  },
  review: {
    action: ({ name, after: { decision, partner } }) =>
      partner ? `${decision} ${partnerLabel(partner)}'s commission on ${order(name)}` : `left ${order(name)} without a partner`,
    fields: () => [],
  },
  sale: { action: ({ name, before }) => `${before ? "corrected" : "added"} ${order(name)}`, fields: saleFields },
  payment: { action: describePayment, fields: paymentFields },
  account: {
    action: ({ name, after }) => `recorded a ${after.entry} for ${partnerLabel(name)}`,
    fields: ({ after }) => [{ label: "Amount", after: money(after.amount) }, after.reference && { label: "Note", after: after.reference }],
  },
  payout: {
    action: ({ name, after }) => `${after.status === "pending" ? "created" : "canceled"} the payout ${name}`,
    fields: ({ after }) => [{ label: "Amount", after: money(after.amount) }],
  },
  backup: { action: () => "downloaded a backup", fields: () => [] },
};
