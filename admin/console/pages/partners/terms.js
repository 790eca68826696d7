// These functions describe partners and the months of their statements.
import { dateOf, isTimeZone } from "../../lib/calendar.js";
import { amount, plural } from "../../lib/format.js";

/** partnerPath returns the API path of a partner, or of one of its actions such as "/test". */
export const partnerPath = (name, action = "") => `/v1/partners/${encodeURIComponent(name)}${action}`;

/** termsOf returns the commission in a partner's settings, or null. An older payout share counts as a percentage. */
export const termsOf = (settings) => settings.commission ?? (Number(settings.payout_share) === 100 ? null : { percent: settings.payout_share });

/** rateOf formats a commission, such as "10%" or "5.00 USD". */
export const rateOf = (terms) => (!terms ? "–" : terms.percent ? `${terms.percent}%` : amount(terms.amount, terms.currency));

/** describeTerms returns the sentences that follow "You earn". */
export function describeTerms(terms) {
  const months = terms.renewal_months;
  return [
    `${rateOf(terms)} ${terms.percent ? "of" : "for"} each sale${terms.hold_days ? `, payable after ${plural(terms.hold_days, "day")}` : ""}.`,
    months === 0 && "Subscription renewals earn no commission.",
    months > 0 && `Subscription renewals earn a commission for ${plural(months, "month")}.`,
  ].filter(Boolean).join(" ");
}

/** hasAmount reports whether any currency has an amount other than zero. */
export const hasAmount = (amounts) => Object.values(amounts).some((decimal) => /[1-9]/.test(decimal));

/** isNegative reports whether any currency has an amount below zero. */
export const isNegative = (amounts) => Object.values(amounts).some((decimal) => decimal.startsWith("-"));

/** currentMonth returns the current month in the time zone of the statements, such as "2026-12". */
export const currentMonth = (zone) => dateOf(Date.now(), isTimeZone(zone) ? zone : "UTC").slice(0, 7);

/** describeZone names the time zone of the statements, as in "Months are in America/New York time". */
export const describeZone = (zone) => (zone === "UTC" ? zone : `${zone.replaceAll("_", " ")} time`);

/** addMonths returns the month that is n months after another. */
export function addMonths(month, n) {
  const [year, number] = month.split("-").map(Number);
  return new Date(Date.UTC(year, number - 1 + n)).toISOString().slice(0, 7);
}

const isMonth = (text) => /^2\d{3}-(0[1-9]|1[0-2])$/.test(text);

/** readMonth returns the month in the address, or else undefined, for which the API chooses the current one. */
export const readMonth = (params) => (isMonth(params.get("month")) ? params.get("month") : undefined);

/** monthName formats a month, such as "December 2026". */
export const monthName = (month) =>
  isMonth(month) ? new Date(`${month}-01`).toLocaleDateString("en", { month: "long", year: "numeric", timeZone: "UTC" }) : "Statement";

/** statementName names the statement of a month. What follows the payment of the current month is booked in a month that hasn't begun. */
export const statementName = (month, zone) => (month === addMonths(currentMonth(zone), 1) ? "Next statement" : monthName(month));

/** isSettled reports whether payments have paid all lines in the total of a statement. */
export const isSettled = ({ paid, payable, held }) => hasAmount(paid) && !hasAmount(payable) && !hasAmount(held);
