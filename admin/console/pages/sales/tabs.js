import { html } from "../../lib/preact.js";
import { href } from "../../lib/router.js";
import { Tabs } from "../../ui/page.js";

const tabs = [["sales", "All sales"], ["postbacks", "Received postbacks"]];

/** SalesTabs switches between the ledger and the postbacks. current is the name of the page. */
export const SalesTabs = ({ current }) => html`
  <${Tabs} label="Sales" tabs=${tabs.map(([name, label]) => ({ label, href: href(name), current: name === current }))} />`;
