// Outgoing postbacks notify a partner's own system of each conversion.
import { get, post } from "../../lib/api.js";
import { count, dateTime, plural } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { html, useState } from "../../lib/preact.js";
import { Button, CopyField } from "../../ui/button.js";
import { Dialog, openDialog } from "../../ui/dialog.js";
import { CheckboxField, FieldError, Form, Section, SelectField, TextField, useForm } from "../../ui/form.js";
import { Card, Details, Empty, Loaded, Notice, Stats } from "../../ui/page.js";
import { Table } from "../../ui/table.js";
import { toast } from "../../ui/toast.js";
import { Money, Time } from "../../ui/values.js";
import { savePartner } from "./form.js";
import { partnerPath } from "./terms.js";

const statuses = { sale: "Sales", lead: "Leads", rejected: "Cancellations and full refunds" };
const formats = { GET: "GET", POST: "POST with a form", JSON: "POST with JSON" };
const macroHint =
  "Use {click_id}, {txid}, {status}, {payout}, {currency}, {sub1} to {sub20}, or {query.NAME}. {payout} is the partner's commission, if they earn one.";

const formatOf = (settings) => (settings.body ? "JSON" : settings.method);
const newSecret = () => `whsec_${btoa(String.fromCharCode(...crypto.getRandomValues(new Uint8Array(32))))}`;

// HeaderFields edits rows of { name, value, stored }. stored is the encrypted value, which is kept unless a new one is typed.
function HeaderFields({ rows, onChange }) {
  const change = (row, changes) => onChange(rows.map((other) => (other === row ? { ...row, ...changes } : other)));
  return html`
    ${rows.map((row, i) => html`
      <div class="header-row">
        <${TextField} label="Header ${i + 1}" placeholder="Authorization" required value=${row.name} disabled=${Boolean(row.stored)}
          onChange=${(name) => change(row, { name })} />
        <${TextField} label="Value ${i + 1}" type="password" autocomplete="new-password" placeholder=${row.stored && "Unchanged"} required=${!row.stored}
          value=${row.value} onChange=${(value) => change(row, { value })} />
        <${Button} kind="quiet" icon="trash" label="Remove header ${i + 1}" onClick=${() => onChange(rows.filter((other) => other !== row))} />
      </div>`)}
    <div><${Button} icon="plus" onClick=${() => onChange([...rows, { name: "", value: "" }])}>Add header<//></div>`;
}

function PostbackDialog({ partner, close }) {
  const { settings } = partner;
  const [secret] = useState(() => settings.secret || newSecret());
  const form = useForm({
    url: settings.url,
    format: formatOf(settings),
    body: settings.body ?? "",
    headers: Object.entries(settings.headers ?? {}).map(([name, stored]) => ({ name, value: "", stored })),
    signed: Boolean(settings.secret),
    ...Object.fromEntries(Object.keys(statuses).map((status) => [status, settings.statuses.includes(status)])),
  });
  const { values } = form;
  const save = async () => {
    const url = values.url.trim();
    const chosen = Object.keys(statuses).filter((status) => values[status]);
    if (url && chosen.length === 0) throw new FieldError("sale", "Choose at least one status.");
    await savePartner(partner, !url ? { url, method: null, body: null, headers: null, secret: null } : {
      url,
      method: values.format === "GET" ? "GET" : "POST",
      body: values.format === "JSON" ? values.body : null,
      headers: Object.fromEntries(values.headers.map((row) => [row.name.trim(), row.value || row.stored])),
      secret: values.signed ? secret : null,
      statuses: chosen,
    });
    close(true);
  };
  return html`
    <${Dialog} title="Outgoing postbacks" wide onClose=${close}>
      <${Form} form=${form} guarded submit="Save" onSubmit=${save} onCancel=${close}>
        <${TextField} name="url" label="Postback URL" hint="${macroHint} Leave it empty to turn postbacks off." inputmode="url" autofocus
          placeholder="https://partner.example/postback?cid={sub1}&sum={payout}" />
        <${SelectField} name="format" label="Request" options=${Object.entries(formats)} />
        ${values.format === "JSON" && html`
          <${TextField} name="body" label="JSON body" rows="4" required spellcheck=${false} placeholder=${'{"order": "{txid}", "amount": {payout}}'} />`}
        <fieldset>
          <legend>Send for</legend>
          ${Object.entries(statuses).map(([name, label]) => html`<${CheckboxField} name=${name} label=${label} />`)}
        </fieldset>
        <${Section} title="Authentication" open=${values.signed || values.headers.length > 0}>
          <p class="muted">Header values are stored encrypted, and won't be shown again.</p>
          <${HeaderFields} rows=${values.headers} onChange=${(headers) => form.set({ headers })} />
          <${CheckboxField} name="signed" label="Sign the postbacks" hint="The partner can verify them with a Standard Webhooks library." />
          ${values.signed && !settings.secret && html`
            <p>Give the partner this secret. It won't be shown again.</p>
            <${CopyField} label="signing secret" value=${secret} />`}
        <//>
      <//>
    <//>`;
}

async function sendTest(name) {
  const result = await post(partnerPath(name, "/test"));
  const accepted = result.status >= 200 && result.status < 300;
  const outcome = result.status
    ? `The partner ${accepted ? "accepted" : "didn't accept"} the test, with status ${result.status}.`
    : "The partner didn't respond.";
  const code = (text) => text && html`<code>${text}</code>`;
  await openDialog((close) => html`
    <${Dialog} title="Test postback" onClose=${close}>
      <${Notice} tone=${accepted ? "good" : "bad"}>${outcome}<//>
      <${Details} items=${[["Request", code(`${result.method} ${result.url}`)], ["Body", code(result.form)], ["Response", code(result.answer)]]} />
    <//>`);
}

function Refused({ partner: { name, refused }, onResent }) {
  const list = useLoad((signal) => get(partnerPath(name, "/refused"), {}, { signal }), [name, refused]);
  const resend = async () => {
    await post(partnerPath(name, "/resend"));
    toast("The postbacks are being sent again.");
    onResent();
    list.reload();
  };
  const columns = [
    { title: "Order", cell: (postback) => postback.txid || "No order number" },
    { title: "Refused", class: "nowrap", cell: (postback) => html`<${Time} value=${postback.time} />` },
    { title: "Amount", class: "number", cell: (postback) => html`<${Money} amounts=${{ [postback.currency]: postback.payout }} />` },
    { title: "Response", cell: (postback) => postback.answer },
  ];
  const empty = html`<${Empty} title="No postbacks to resend." />`;
  const actions = html`<${Button} onClick=${resend}>Resend all<//>`;
  return html`
    <${Card} flush title="Refused postbacks" description="Fix the cause, and then send them again." actions=${actions}>
      <${Loaded} result=${list}>${({ postbacks }) => html`<${Table} label="Refused postbacks" columns=${columns} rows=${postbacks} empty=${empty} />`}<//>
    <//>`;
}

/** Postbacks shows the settings and the delivery of a partner's outgoing postbacks. It calls onChange when the partner must be loaded again. */
export function Postbacks({ partner, user, onChange }) {
  const { settings } = partner;
  const edit = async () => (await openDialog((close) => html`<${PostbackDialog} partner=${partner} close=${close} />`)) && onChange();
  if (!settings.url) {
    const action = user.can.admin ? html`<${Button} onClick=${edit}>Set up postbacks<//>` : html`<p class="muted">An admin can set that up.</p>`;
    return html`<${Card}><${Empty} title="No outgoing postbacks." action=${action}>If this partner has a tracker, Turnout can notify it of each sale.<//><//>`;
  }
  const actions = html`
    <${Button} onClick=${() => sendTest(partner.name)}>Send a test<//>
    ${user.can.admin && html`<${Button} onClick=${edit}>Edit postbacks<//>`}`;
  const headers = Object.keys(settings.headers ?? {});
  return html`
    ${partner.problem && html`<${Notice} tone="bad">Postbacks have been failing since ${dateTime(partner.since)}: ${partner.problem}<//>`}
    <${Card} title="Outgoing postbacks" actions=${actions}>
      <${Stats} items=${["Sent", "Waiting", "Refused"].map((label) => ({ label, value: count(partner[label.toLowerCase()]) }))} />
      <${Details} items=${[
        ["URL", html`<code>${settings.url}</code>`],
        ["Request", formats[formatOf(settings)]],
        settings.body && ["Body", html`<pre>${settings.body}</pre>`],
        ["Sent for", settings.statuses.map((status) => statuses[status]).join(", ")],
        headers.length > 0 && [plural(headers.length, "secret header"), headers.join(", ")],
        ["Signed", settings.secret ? "Yes" : "No"],
      ]} />
    <//>
    ${(partner.refused > 0 || partner.problem) && html`<${Refused} partner=${partner} onResent=${onChange} />`}`;
}
