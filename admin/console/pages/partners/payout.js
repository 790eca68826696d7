import { download, get, post } from "../../lib/api.js";
import { day, money, plural } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { partnerLabel } from "../../lib/partner-names.js";
import { html, useState } from "../../lib/preact.js";
import { href, navigate } from "../../lib/router.js";
import { Button } from "../../ui/button.js";
import { confirmDialog, openDialog } from "../../ui/dialog.js";
import { CheckboxField, TextField } from "../../ui/form.js";
import { Badge, Card, Empty, Loaded, Notice, Page } from "../../ui/page.js";
import { Table } from "../../ui/table.js";
import { Money } from "../../ui/values.js";
import { FormDialog } from "./account.js";
import { ChangedPayees, payeeName, RestoreWarning } from "./pay.js";
import { PayoutStatus, payWith, services } from "./payouts.js";

const back = { href: href("statements"), label: "Statements" };

const partnerLink = (name, text) => html`<a href=${href("partner", { name })}><bdi>${text}</bdi></a>`;

const itemColumns = [
  { title: "Partner", cell: (item) => partnerLink(item.partner, payeeName(item)) },
  { title: "Account", phone: "untitled", cell: ({ payee }) => payee?.account ?? "Changed or deleted since the export" },
  { title: "Amount", class: "number", phone: "end", cell: (item) => html`<${Money} amounts=${item.amount} />` },
];

const leftOutColumns = [
  { title: "Partner", cell: (row) => (row.reason === "deleted" ? row.name : partnerLink(row.partner, partnerLabel(row.partner, row.name))) },
  { title: "Reason", phone: "untitled", cell: (row) => row.detail },
  { title: "Amount", class: "number", phone: "end", cell: (row) => html`<${Money} amounts=${{ [row.currency]: row.amount }} />` },
];

// Partners who use another method need no attention, so they come last.
const problemsFirst = (rows) => [...rows].sort((a, b) => (a.reason === "other_method") - (b.reason === "other_method"));

function Items({ payout, actions }) {
  const columns = [...itemColumns, actions && { title: "Actions", hideTitle: true, class: "actions", cell: actions }];
  const empty = html`<${Empty} title="Nothing is payable ${payout.service === "bank" ? "by bank" : `with ${services[payout.service]}`}." />`;
  return html`
    <${Card} title=${payout.partners > 0 && `${money(payout.total)} to ${plural(payout.partners, "partner")}`} flush>
      <${Table} label="Amounts to pay" columns=${columns} rows=${payout.items} empty=${empty} />
    <//>`;
}

const Warnings = ({ payout }) => html`
  <${RestoreWarning} statements=${[payout]} />
  <${ChangedPayees} rows=${payout.items} />
  ${payout.warnings?.map((warning) => html`<${Notice} tone="warning">${warning}<//>`)}`;

function NewPayout({ service }) {
  const [minimum, setMinimum] = useState({});
  const [through, setThrough] = useState("");
  const preview = (changes, signal) => post("/v1/payouts", { service, minimum, through, ...changes }, { query: { dry_run: true }, signal });
  const result = useLoad((signal) => preview({}, signal), [minimum, through]);
  const currencies = Object.keys({ ...result.data?.total, ...minimum }).sort();
  const applyMinimum = async (values) => {
    const amounts = Object.fromEntries(Object.entries(values).map(([currency, text]) => [currency, text.trim()]).filter(([, text]) => text));
    await preview({ minimum: amounts }); // An invalid amount is reported in the dialog.
    setMinimum(amounts);
  };
  const askMinimum = () => openDialog((close) => html`
    <${FormDialog} title="Minimum amount" initial=${minimum} submit="Apply" run=${applyMinimum} close=${close}>
      <p>Smaller amounts stay owed, and add up until a later payout.</p>
      ${currencies.map((currency) => html`<${TextField} name=${currency} label="Minimum in ${currency}" inputmode="decimal" />`)}
    <//>`);
  const applyCutoff = async (values) => {
    await preview(values);
    setThrough(values.through);
  };
  const askCutoff = () => openDialog((close) => html`
    <${FormDialog} title="Cut-off date" initial=${{ through }} submit="Apply" run=${applyCutoff} close=${close}>
      <${TextField} name="through" label="Last day to pay for" type="date" hint="What was earned later stays owed." />
    <//>`);
  const create = async () => {
    const { id } = await post("/v1/payouts", { service, minimum, through });
    if (id) navigate(href("payout", { id }), { replace: true });
    else result.reload();
  };
  const actions = (currencies.length > 0 || through) && html`
    <${Button} onClick=${askCutoff}>Set a cut-off date<//>
    <${Button} onClick=${askMinimum}>Set a minimum<//>
    <${Button} kind="primary" disabled=${result.loading || !result.data?.partners} onClick=${create}>Create payout<//>`;
  return html`
    <${Page} title=${payWith(service)} description="What is payable now, ${through ? `for sales up to ${through}` : "across all months"}." back=${back} actions=${actions}>
      <${Loaded} result=${result}>${(payout) => html`
        <${Warnings} payout=${payout} />
        <${Items} payout=${payout} />
        ${payout.left_out.length > 0 && html`
          <${Card} title="Left out" flush><${Table} label="Left out" columns=${leftOutColumns} rows=${problemsFirst(payout.left_out)} /><//>`}`}
      <//>
    <//>`;
}

function Files({ payout: { service, total }, path }) {
  const [comma, setComma] = useState(false);
  const step = service === "bank" ? "Make the transfers in each file once" : `Upload each file to ${services[service]} once`;
  const save = (currency) => () => download("", `${path}/file`, { currency, decimal_comma: comma });
  return html`
    <${Card} title="Files" description="Turnout doesn't send money. ${step}, and then mark this payout as paid.">
      <div class="row">${Object.keys(total).map((currency) => html`<${Button} icon="download" onClick=${save(currency)}>${currency} file<//>`)}</div>
      ${service === "paypal" && html`<${CheckboxField} label="My PayPal account expects a decimal comma, as in 12,50" value=${comma} onChange=${setComma} />`}
    <//>`;
}

function StoredPayout({ id }) {
  const path = `/v1/payouts/${encodeURIComponent(id)}`;
  const result = useLoad((signal) => get(path, {}, { signal }));
  const payout = result.data;
  const pay = ({ reference }) => post(`${path}/pay`, { reference: reference.trim() }).finally(result.reload);
  const askToPay = () => openDialog((close) => html`
    <${FormDialog} title="Mark ${money(payout.total)} as paid?" initial=${{ reference: "" }} submit="Mark as paid" run=${pay} close=${close}>
      <p>Do this once you have sent every file. Whatever is not in them stays owed.</p>
      <${TextField} name="reference" label="Reference" hint="Optional, such as the batch ID. Partners can see it." maxlength="200" />
    <//>`);
  const cancel = () => confirmDialog({
    title: "Cancel this payout?",
    body: "Do this only if you haven't sent any of its files, and delete them. Its amounts will be in the next payout.",
    action: "Cancel payout",
    danger: true,
    run: () => post(`${path}/cancel`).finally(result.reload),
  });
  const askToReturn = (item, currency) => confirmDialog({
    title: `Did the transfer to ${payeeName(item)} come back?`,
    body: `${money({ [currency]: item.amount[currency] })} will be owed again.`,
    action: "Mark as returned",
    run: () => post(`${path}/return`, { partner: item.partner, currency }).finally(result.reload),
  });
  const returns = (item) => Object.keys(item.amount).map((currency) => (item.returned?.includes(currency)
    ? html`<${Badge} tone="warning">${currency} returned<//>`
    : html`<${Button} onClick=${() => askToReturn(item, currency)}>Mark ${currency} as returned<//>`));
  const pending = payout?.status === "pending";
  const actions = pending && html`<${Button} onClick=${cancel}>Cancel payout<//><${Button} kind="primary" onClick=${askToPay}>Mark as paid<//>`;
  return html`
    <${Page} title="Payout ${id}" back=${back} actions=${actions} badge=${payout && html`<${PayoutStatus} status=${payout.status} />`}
      description=${payout && `Created for ${services[payout.service]} on ${day(payout.created_at)} by ${payout.created_by}.`}>
      <${Loaded} result=${result}>${() => html`
        ${pending ? html`<${Warnings} payout=${payout} /><${Files} payout=${payout} path=${path} />` : html`
          <${Notice}>
            Marked as ${payout.status} on ${day(payout.closed_at)} by ${payout.closed_by}.${payout.reference && ` Reference: ${payout.reference}`}
          <//>`}
        <${Items} payout=${payout} actions=${payout.status === "paid" && returns} />`}
      <//>
    <//>`;
}

/** Payout shows the payout whose ID is in the address, or else prepares one for a service. */
export default function Payout({ params }) {
  const id = params.get("id");
  const service = Object.hasOwn(services, params.get("service")) ? params.get("service") : "paypal";
  return id ? html`<${StoredPayout} key=${id} id=${id} />` : html`<${NewPayout} key=${service} service=${service} />`;
}
