import { html } from "../../lib/preact.js";
import { href } from "../../lib/router.js";
import { ImportPage } from "./import.js";

const labels = { txid: "Order number", click_id: "Click ID", payout: "Revenue", currency: "Currency", status: "Status", item: "Item" };

const sales = {
  name: "conversions",
  title: "Import sales",
  description: "Upload a report from an affiliate network. Existing sales are updated, so nothing is counted twice.",
  back: { href: href("sales"), label: "Sales" },
  fileHint: "CSV or Excel. A row needs a click ID, or an order number that was reported before.",
  fields: Object.keys(labels),
  fieldLabel: (name) => labels[name] ?? name,
  mustBeNamed: () => false,
  checkbox: { parameter: "only_new", label: "Only add new sales, and don't update existing ones" },
};

/** ImportSales imports a network's report. */
export default function ImportSales() {
  return html`<${ImportPage} kind=${sales} />`;
}
