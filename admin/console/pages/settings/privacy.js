import { get, post } from "../../lib/api.js";
import { saveCSV } from "../../lib/csv.js";
import { count, linkName, plural } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { html, useState } from "../../lib/preact.js";
import { Button } from "../../ui/button.js";
import { Dialog, openDialog } from "../../ui/dialog.js";
import { CheckboxField, Form, SelectField, TextField, useForm } from "../../ui/form.js";
import { Card, Empty, Notice } from "../../ui/page.js";
import { Table } from "../../ui/table.js";
import { Time } from "../../ui/values.js";
import { Erasures, openReceipt } from "./erasures.js";

const searches = {
  text: { label: "Email address or other text", hint: "Finds it in the link's parameters, the referrer and the destination.", minlength: 3 },
  order: { label: "Order number" },
  click_id: { label: "Click ID" },
  ip: { label: "IP address", hint: "This usually finds the person's neighbors too, so compare the times and browsers." },
};

const clickFields = ["time", "id", "visitor", "domain", "slug", "ip", "user_agent", "referrer", "query"];

function EraseDialog({ clicks, onErased, close }) {
  const form = useForm({ related: true });
  const visitors = [...new Set(clicks.map((click) => click.visitor).filter(Boolean))];
  // The erasure continues if the user closes this dialog, and they still need its receipt.
  const erase = async ({ related }) => {
    const receipt = await post("/v1/clicks/erase", { click_ids: clicks.map(({ id }) => id), visitors: related ? visitors : [] });
    close();
    onErased();
    openReceipt(receipt);
  };
  return html`
    <${Dialog} title="Erase ${plural(clicks.length, "click")}?" onClose=${close}>
      <${Form} form=${form} submit="Erase for good" submitKind="danger" onSubmit=${erase} onCancel=${close}>
        <p>This removes the address, browser, referrer and parameters from the clicks and their sales, on all nodes. Counts and revenue stay the same.</p>
        ${visitors.length > 0 && html`
          <${CheckboxField} name="related" label="Also erase the same visitors' other clicks" hint="These came from the same address and browser on the same day." />`}
        <p><strong>It can't be undone,</strong> and can take several minutes.</p>
      <//>
    <//>`;
}

function readable(query) {
  try {
    return decodeURIComponent(query);
  } catch {
    return query; // Visitors can send invalid escapes.
  }
}

function Results({ found, onErased }) {
  const [keys, setKeys] = useState(new Set());
  const selected = found.clicks.filter(({ id }) => keys.has(id));
  const erase = () => openDialog((close) => html`<${EraseDialog} clicks=${selected} onErased=${onErased} close=${close} />`);
  const save = () => saveCSV("clicks.csv", [clickFields, ...selected.map((click) => clickFields.map((field) => click[field]))]);
  const columns = [
    { title: "Time", class: "nowrap", cell: (click) => html`<${Time} value=${click.time} />` },
    { title: "Link", cell: (click) => html`${linkName(click) || "No longer in the click log"}<div class="hint">${readable(click.query)}</div>` },
    { title: "Visitor", cell: (click) => html`${click.ip}<div class="hint">${click.user_agent}</div>` },
  ];
  const empty = html`<${Empty} title="No clicks were found.">Single clicks are usually kept for a week. For older ones, search by order number or click ID.<//>`;
  return html`
    ${found.missing_nodes.length > 0 && html`<${Notice} tone="warning">These nodes didn't respond, so their clicks are missing: ${found.missing_nodes.join(", ")}<//>`}
    ${found.more && html`<${Notice} tone="warning">These are only the newest ${count(found.clicks.length)} clicks. After erasing them, search again.<//>`}
    <${Table} label="Clicks found" columns=${columns} rows=${found.clicks} rowKey=${({ id }) => id} empty=${empty}
      selection=${{ keys, onChange: setKeys, describe: ({ id }) => `click ${id}` }} />
    ${found.clicks.length > 0 && html`
      <div class="form-actions">
        <${Button} icon="download" disabled=${selected.length === 0} onClick=${save}>Export selected<//>
        <${Button} kind="danger" disabled=${selected.length === 0} onClick=${erase}>Erase selected<//>
      </div>`}`;
}

/** Privacy finds and erases a person's data. The search is not in the address, because the browser's history would keep it. */
export function Privacy() {
  const [by, setBy] = useState("text");
  const [value, setValue] = useState("");
  const [found, setFound] = useState();
  const erasures = useLoad((signal) => get("/v1/erasures", {}, { signal }), [], { every: 15_000 });
  const search = async () => {
    setFound(undefined);
    setFound(await post("/v1/clicks/search", { [by]: value.trim(), limit: 200 }));
  };
  const erased = () => {
    setFound(undefined);
    setValue("");
    erasures.reload();
  };
  return html`
    <${Card} title="Find a person's data" description="When someone asks for their data, or asks you to erase it, search for what you know about them.">
      <${Form} submit="Search" onSubmit=${search}>
        <div class="settings-columns">
          <${SelectField} label="Search by" options=${Object.entries(searches).map(([name, { label }]) => [name, label])} value=${by} onChange=${setBy} />
          <${TextField} name=${by} required ...${searches[by]} value=${value} onChange=${setValue} />
        </div>
      <//>
      ${found && html`<${Results} found=${found} onErased=${erased} />`}
    <//>
    <${Erasures} result=${erasures} />`;
}
