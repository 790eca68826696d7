import { del } from "../../lib/api.js";
import { useLoad } from "../../lib/load.js";
import { loadPartners, partnerLabel } from "../../lib/partner-names.js";
import { html } from "../../lib/preact.js";
import { href, hrefWith, navigate } from "../../lib/router.js";
import { Button } from "../../ui/button.js";
import { confirmDialog } from "../../ui/dialog.js";
import { Card, Empty, Loaded, Page, Tabs } from "../../ui/page.js";
import { PeriodPicker, readPeriod } from "../../ui/period.js";
import { toast } from "../../ui/toast.js";
import { Summary } from "../reports/summary.js";
import { SalesTable } from "../sales/table.js";
import { Balance, History, useHistory } from "./earnings.js";
import { openPartnerDialog } from "./form.js";
import { Invitation } from "./invitation.js";
import { PersonCard } from "./person.js";
import { Postbacks } from "./postbacks.js";
import { Sharing } from "./sharing.js";
import { describeTerms, partnerPath, termsOf } from "./terms.js";

const tabs = { "": "Overview", sales: "Sales", statements: "Statements", postbacks: "Postbacks" };

function Overview({ partner, params, user, onChange }) {
  const period = readPeriod(params, "month");
  return html`
    <${Summary} title="Performance" period=${period} query=${{ filter: `partner:${partner.name}` }} measures=${["clicks", "sales", "revenue", "commission"]}
      actions=${html`<${PeriodPicker} period=${period} />`} />
    <div class="grid"><${Sharing} partner=${partner} user=${user} onChange=${onChange} /><${Invitation} name=${partner.name} /></div>
    <${PersonCard} partner=${partner} />`;
}

function Statements({ name }) {
  const hrefOf = ({ partner, month }) => href("statement", { partner, month });
  return html`
    <${Loaded} result=${useHistory(name)}>${(history) => html`
      <${Card}><${Balance} total=${history.total} /><//>
      <${Card} flush><${History} history=${history} hrefOf=${hrefOf} /><//>`}
    <//>`;
}

async function remove(name) {
  const removed = await confirmDialog({
    title: `Delete ${partnerLabel(name)}?`,
    body: "The partner will stop earning commissions and lose access to their page. "
      + "Their email address, payout details, note and unsent postbacks are deleted for good. Links, sales and statements are kept.",
    action: "Delete partner",
    danger: true,
    run: () => del(partnerPath(name)),
  });
  if (!removed) return;
  toast(`${partnerLabel(name)} was deleted.`);
  navigate(href("partners"));
}

/** Partner shows one partner. */
export default function Partner({ params, user }) {
  const name = params.get("name") ?? "";
  const tab = Object.hasOwn(tabs, params.get("tab")) ? params.get("tab") : "";
  const list = useLoad(loadPartners, [], { every: tab === "postbacks" ? 3000 : undefined });
  const partner = list.data?.partners.find((other) => other.name === name);
  const terms = partner && termsOf(partner.settings);
  const edit = async () => (await openPartnerDialog(partner)) && list.reload();
  const actions = partner && html`<${Button} icon="trash" label="Delete" onClick=${() => remove(name)} /><${Button} onClick=${edit}>Edit<//>`;
  const description = partner && (terms ? `Earns ${describeTerms(terms)}` : "Earns no commission.");
  return html`
    <${Page} title=${partnerLabel(name) || "Partner"} description=${description} actions=${actions} back=${{ href: href("partners"), label: "Partners" }}>
      <${Loaded} result=${list}>${() => !partner ? html`<${Card}><${Empty} title="Partner not found.">It may have been deleted.<//><//>` : html`
        <${Tabs} label="Partner" tabs=${Object.entries(tabs).map(([key, label]) => ({ label, href: hrefWith({ tab: key }), current: key === tab }))} />
        ${tab === "" && html`<${Overview} partner=${partner} params=${params} user=${user} onChange=${list.reload} />`}
        ${tab === "sales" && html`<${Card} flush><${SalesTable} query=${{ partner: name }} hide=${["Partner"]} user=${user} /><//>`}
        ${tab === "statements" && html`<${Statements} name=${name} />`}
        ${tab === "postbacks" && html`<${Postbacks} partner=${partner} user=${user} onChange=${list.reload} />`}`}
      <//>
    <//>`;
}
