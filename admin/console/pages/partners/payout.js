import { download, get, post } from "../../lib/api.js";
import { day, money, plural } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { partnerLabel } from "../../lib/partner-names.js";
import { html, useState } from "../../lib/preact.js";
import { href, navigate } from "../../lib/router.js";
import { Button } from "../../ui/button.js";
import { confirmDialog, Dialog, openDialog } from "../../ui/dialog.js";
import { CheckboxField, Form, TextField, useForm } from "../../ui/form.js";
import { Card, Empty, Loaded, Notice, Page } from "../../ui/page.js";
import { Table } from "../../ui/table.js";
import { Money } from "../../ui/values.js";
import { ChangedPayees, payeeName, RestoreWarning } from "./pay.js";
import { PayoutStatus, services } from "./payouts.js";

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

function Items({ payout }) {
  const empty = html`<${Empty} title="Nothing is payable with ${services[payout.service]}." />`;
  return html`
    <${Card} title=${payout.partners > 0 && `${money(payout.total)} to ${plural(payout.partners, "partner")}`} flush>
      <${Table} label="Amounts to pay" columns=${itemColumns} rows=${payout.items} empty=${empty} />
    <//>`;
}

const Warnings = ({ payout }) => html`<${RestoreWarning} statements=${[payout]} /><${ChangedPayees} rows=${payout.items} />`;

// FormDialog has a form with the fields in children. It closes with the result of run(values).
function FormDialog({ title, initial, submit, run, close, children }) {
  const form = useForm(initial);
  return html`
    <${Dialog} title=${title} onClose=${close}>
      <${Form} form=${form} submit=${submit} onSubmit=${async (values) => close(await run(values))} onCancel=${close}>${children}<//>
    <//>`;
}

function NewPayout({ service }) {
  const [minimum, setMinimum] = useState({});
  const preview = (amounts, signal) => post("/v1/payouts", { service, minimum: amounts }, { query: { dry_run: true }, signal });
  const result = useLoad((signal) => preview(minimum, signal), [minimum]);
  const currencies = Object.keys({ ...result.data?.total, ...minimum }).sort();
  const applyMinimum = async (values) => {
    const amounts = Object.fromEntries(Object.entries(values).map(([currency, text]) => [currency, text.trim()]).filter(([, text]) => text));
    await preview(amounts); // An invalid amount is reported in the dialog.
    setMinimum(amounts);
  };
  const askMinimum = () => openDialog((close) => html`
    <${FormDialog} title="Minimum amount" initial=${minimum} submit="Apply" run=${applyMinimum} close=${close}>
      <p>Smaller amounts stay owed, and add up until a later payout.</p>
      ${currencies.map((currency) => html`<${TextField} name=${currency} label="Minimum in ${currency}" inputmode="decimal" />`)}
    <//>`);
  const create = async () => {
    const { id } = await post("/v1/payouts", { service, minimum });
    if (id) navigate(href("payout", { id }), { replace: true });
    else result.reload();
  };
  const actions = currencies.length > 0 && html`
    <${Button} onClick=${askMinimum}>Set a minimum<//>
    <${Button} kind="primary" disabled=${result.loading || !result.data?.partners} onClick=${create}>Create payout<//>`;
  return html`
    <${Page} title="Pay with ${services[service]}" description="What is payable now, across all months." back=${back} actions=${actions}>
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
  const save = (currency) => () => download("", `${path}/file`, { currency, decimal_comma: comma });
  return html`
    <${Card} title="Files" description="Turnout doesn't send money. Upload each file to ${services[service]} once, and then mark this payout as paid.">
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
      <p>Do this once you have sent every file. Whatever is not in them moves to each partner's next statement.</p>
      <${TextField} name="reference" label="Reference" hint="Optional, such as the batch ID. Partners can see it." maxlength="200" />
    <//>`);
  const cancel = () => confirmDialog({
    title: "Cancel this payout?",
    body: "Do this only if you haven't sent any of its files, and delete them. Its amounts will be in the next payout.",
    action: "Cancel payout",
    danger: true,
    run: () => post(`${path}/cancel`).finally(result.reload),
  });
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
        <${Items} payout=${payout} />`}
      <//>
    <//>`;
}

/** Payout shows the payout whose ID is in the address, or else prepares one for a service. */
export default function Payout({ params }) {
  const id = params.get("id");
  const service = params.get("service") === "wise" ? "wise" : "paypal";
  return id ? html`<${StoredPayout} key=${id} id=${id} />` : html`<${NewPayout} key=${service} service=${service} />`;
}
