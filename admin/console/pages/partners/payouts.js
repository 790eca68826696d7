import { get } from "../../lib/api.js";
import { day } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { html, useState } from "../../lib/preact.js";
import { href } from "../../lib/router.js";
import { Button } from "../../ui/button.js";
import { Badge, Card, Loaded } from "../../ui/page.js";
import { Table } from "../../ui/table.js";
import { Money } from "../../ui/values.js";

/** services has the titles of the payment services. */
export const services = { paypal: "PayPal", wise: "Wise", bank: "Bank" };

/** payWith returns the label of the action that prepares a payout for a service. */
export const payWith = (service) => (service === "bank" ? "Pay by bank" : `Pay with ${services[service]}`);

const statuses = { pending: ["Not marked as paid", "warning"], paid: ["Paid", "good"], canceled: ["Canceled"] };

/** PayoutStatus is a badge with the status of a payout. */
export function PayoutStatus({ status }) {
  const [text, tone] = statuses[status];
  return html`<${Badge} tone=${tone}>${text}<//>`;
}

const columns = [
  { title: "Payout", cell: ({ id, service }) => html`<a href=${href("payout", { id })}>${services[service]} ${id}</a>` },
  { title: "Date", phone: "untitled", cell: (payout) => day(payout.created_at) },
  { title: "Total", class: "number", phone: "end", cell: ({ total }) => html`<${Money} amounts=${total} />` },
  { title: "Status", phone: "untitled", cell: ({ status }) => html`<${PayoutStatus} status=${status} />` },
];

/** Payouts is a card with the pending and the latest payouts, if there are any. */
export function Payouts() {
  const result = useLoad((signal) => get("/v1/payouts", {}, { signal }));
  const [limit, setLimit] = useState(2);
  return html`
    <${Loaded} result=${result}>${({ payouts }) => {
      const rows = payouts.filter(({ status }, i) => i < limit || status === "pending");
      const more = rows.length < payouts.length && html`<${Button} onClick=${() => setLimit(Infinity)}>Show all<//>`;
      return rows.length > 0 && html`<${Card} title="Payouts" actions=${more} flush><${Table} label="Payouts" columns=${columns} rows=${rows} /><//>`;
    }}<//>`;
}
