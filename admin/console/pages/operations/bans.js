import { del, get, post } from "../../lib/api.js";
import { saveCSV } from "../../lib/csv.js";
import { html, useLayoutEffect, useState } from "../../lib/preact.js";
import { setParams } from "../../lib/router.js";
import { Button } from "../../ui/button.js";
import { confirmDialog, Dialog, openDialog } from "../../ui/dialog.js";
import { Form, SelectField, TextField, useForm } from "../../ui/form.js";
import { Badge, Card, Empty, Loaded, Page } from "../../ui/page.js";
import { Pager, usePages } from "../../ui/paging.js";
import { Table } from "../../ui/table.js";
import { toast } from "../../ui/toast.js";
import { Time } from "../../ui/values.js";
import { describeSignal } from "../reports/signals.js";

const durations = [["1h", "1 hour"], ["1d", "1 day"], ["7d", "7 days"], ["30d", "30 days"], ["90d", "90 days"]];

const address = (ban) => ban.prefix.replace(/\/32$/, "");

function BanDialog({ close }) {
  const form = useForm({ prefix: "", ttl: "1d", reason: "" });
  const ban = async (values) => close(await post("/v1/bans", { ...values, prefix: values.prefix.trim() }));
  return html`
    <${Dialog} title="Ban an address" onClose=${close}>
      <${Form} form=${form} submit="Ban" onSubmit=${ban} onCancel=${close}>
        <${TextField} name="prefix" label="IP address" hint="An IPv6 address bans its whole /64 network." placeholder="203.0.113.7" required autofocus />
        <${SelectField} name="ttl" label="Duration" options=${durations} />
        <${TextField} name="reason" label="Reason" maxlength="256" />
      <//>
    <//>`;
}

// BanSearch applies the search only when it is submitted, because half an address is not valid.
function BanSearch({ prefix }) {
  const [typed, setTyped] = useState(prefix);
  useLayoutEffect(() => setTyped(prefix), [prefix]);
  const search = async () => {
    await get("/v1/bans", { prefix: typed.trim(), limit: 1 }); // If the address is invalid, the form shows the error.
    setParams({ address: typed.trim() });
  };
  const type = (text) => {
    setTyped(text);
    if (!text && prefix) setParams({ address: "" });
  };
  return html`
    <${Form} onSubmit=${search}>
      <div class="toolbar ban-search">
        <${TextField} name="prefix" type="search" label="Search bans" hideLabel placeholder="An IP address or a network" value=${typed} onChange=${type} />
        <button>Search</button>
      </div>
    <//>`;
}

async function exportBans(prefix) {
  const fields = ["prefix", "reason", "by_hand", "node", "created_at", "expires_at"];
  const rows = [fields];
  let cursor;
  do {
    const page = await get("/v1/bans", { prefix, cursor, limit: 1000 });
    rows.push(...page.bans.map((ban) => fields.map((field) => ban[field])));
    cursor = page.next_cursor;
  } while (cursor);
  saveCSV("bans.csv", rows);
}

/** Bans lists the banned addresses. The parameter address selects those in a network. */
export default function Bans({ params, user }) {
  const prefix = params.get("address") ?? "";
  const pages = usePages((cursor, signal) => get("/v1/bans", { prefix, cursor }, { signal }), [prefix]);
  const add = async () => {
    const ban = await openDialog((close) => html`<${BanDialog} close=${close} />`);
    if (!ban) return;
    toast(`${address(ban)} is banned.`);
    pages.reload();
  };
  const lift = async (ban) => {
    const lifted = await confirmDialog({
      title: `Lift the ban of ${address(ban)}?`,
      body: "The address won't be banned automatically again for an hour.",
      action: "Lift ban",
      run: () => del(`/v1/bans/${ban.prefix}`),
    });
    if (lifted) pages.reload();
  };
  const columns = [
    { title: "Address", class: "nowrap", cell: address },
    { title: "Reason", cell: (ban) => (ban.by_hand ? ban.reason : describeSignal(ban.reason)) },
    { title: "Source", class: "nowrap", cell: (ban) => html`<${Badge}>${ban.by_hand ? "Manual" : "Automatic"}<//>` },
    { title: "Since", class: "nowrap", cell: (ban) => html`<${Time} value=${ban.created_at} />` },
    { title: "Until", class: "nowrap", cell: (ban) => html`<${Time} value=${ban.expires_at} />` },
    user.can.admin && { title: "Actions", hideTitle: true, class: "actions", cell: (ban) => html`<${Button} onClick=${() => lift(ban)}>Lift<//>` },
  ];
  const actions = html`
    <${Button} icon="download" onClick=${() => exportBans(prefix)}>Export<//>
    ${user.can.admin && html`<${Button} kind="primary" icon="plus" onClick=${add}>Ban an address<//>`}`;
  const empty = prefix || pages.previous
    ? html`<${Empty} title=${pages.previous ? "There are no more bans." : "No ban matches this address."} />`
    : html`<${Empty} title="No addresses are banned.">The fraud policy bans addresses automatically, for example when they flood a link.<//>`;
  return html`
    <${Page} title="Bans" description="The fraud policy decides what happens to visits from these addresses." actions=${actions}>
      <${Card} flush>
        <${BanSearch} prefix=${prefix} />
        <${Loaded} result=${pages}>${({ bans }) => html`<${Table} label="Bans" columns=${columns} rows=${bans} rowKey=${(ban) => ban.prefix} empty=${empty} />`}<//>
        <${Pager} pages=${pages} />
      <//>
    <//>`;
}
