import { del, get, post } from "../../lib/api.js";
import { count, dateTime, plural, sentence } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { html } from "../../lib/preact.js";
import { Button } from "../../ui/button.js";
import { confirmDialog, Dialog, openDialog } from "../../ui/dialog.js";
import { Form, TextField, useForm } from "../../ui/form.js";
import { Badge, Card, Loaded, Notice } from "../../ui/page.js";
import { Table } from "../../ui/table.js";
import { toast } from "../../ui/toast.js";

const states = { running: ["good", "Running"], retrying: ["bad", "Retrying"], paused: ["warning", "Paused"], detached: ["", "No longer configured"] };

const sinkPath = (sink) => `/v1/sinks/${encodeURIComponent(sink.name)}`;
const command = (sink, name, body) => post(`${sinkPath(sink)}/${name}`, body, { query: { node: sink.node } });

function RewindDialog({ sink, close }) {
  const form = useForm({ time: "" });
  const rewind = async ({ time }) => close(await command(sink, "rewind", { time: new Date(time).toISOString() }));
  return html`
    <${Dialog} title="Send records to ${sink.name} again" onClose=${close}>
      <${Form} form=${form} submit="Send again" onSubmit=${rewind} onCancel=${close}>
        <p>Node ${sink.node} sends every record that it still has from this time on. The receiving system can recognize repeated records by their ID.</p>
        <${TextField} name="time" label="From" type="datetime-local" required autofocus />
      <//>
    <//>`;
}

async function retryRejected(sink) {
  const { acked, dead, left, lost, error } = (await command(sink, "redrive")).redriven;
  const failures = [[dead, "rejected again"], [left, "not sent"], [lost, "lost"]].filter(([n]) => n > 0).map(([n, outcome]) => `, ${count(n)} ${outcome}`);
  toast(`${plural(acked, "record")} delivered${failures.join("")}. ${sentence(error)}`, { tone: failures.length > 0 || error ? "bad" : "" });
}

const forget = (sink) => confirmDialog({
  title: `Forget ${sink.name} on ${sink.node}?`,
  body: "Its counts and its position are deleted. A new sink with the same name starts from scratch.",
  action: "Forget sink",
  danger: true,
  run: () => del(sinkPath(sink), { query: { node: sink.node } }),
});

function Actions({ sink, onDone }) {
  const button = (label, run) => html`<${Button} onClick=${() => run(sink).then(onDone)}>${label}<//>`;
  if (sink.state === "detached") return button("Forget", forget);
  return html`
    ${sink.state !== "paused" && sink.dead + sink.conversions.dead > 0 && button("Retry rejected", retryRejected)}
    ${button("Resend…", () => openDialog((close) => html`<${RewindDialog} sink=${sink} close=${close} />`))}
    ${sink.state === "paused" ? button("Resume", () => command(sink, "resume")) : button("Pause", () => command(sink, "pause"))}`;
}

function State({ sink }) {
  const [tone, label] = states[sink.state];
  return html`
    <${Badge} tone=${tone}>${label}<//>
    ${sink.last_error && html`<div class="hint">Last error, ${dateTime(sink.last_error_at)}: ${sink.last_error}</div>`}
    ${sink.dropped > 0 && html`<div class="error">${plural(sink.dropped, "click was", "clicks were")} deleted before delivery.</div>`}`;
}

/** Sinks lists the sinks of all nodes. */
export function Sinks({ user }) {
  const result = useLoad((signal) => get("/v1/sinks", { node: "all" }, { signal }), [], { every: 10_000 });
  const withSales = (field) => (sink) => html`
    ${count(sink[field])}${sink.conversions[field] > 0 && html`<div class="hint">and ${plural(sink.conversions[field], "sale")}</div>`}`;
  const columns = [
    { title: "Sink", class: "nowrap", cell: (sink) => html`<span title=${sink.url}>${sink.name}</span><div class="hint">${sink.node}</div>` },
    { title: "Status", class: "sink-status", cell: (sink) => html`<${State} sink=${sink} />` },
    { title: "Clicks delivered", class: "number", cell: (sink) => count(sink.acked) },
    { title: "Waiting", class: "number", cell: withSales("waiting") },
    { title: "Rejected", class: "number", cell: withSales("dead") },
    user.can.admin && { title: "Actions", hideTitle: true, class: "actions", cell: (sink) => html`
      <div class="row sink-actions"><${Actions} sink=${sink} onDone=${result.reload} /></div>` },
  ];
  const empty = html`<p class="empty muted">No sink is configured, so clicks stay on the nodes.</p>`;
  return html`
    <${Card} flush title="Sinks" description="Sinks send each click to your data warehouse or another system.">
      <${Loaded} result=${result}>${({ nodes, missing_nodes: missing }) => html`
        ${missing.length > 0 && html`<${Notice} tone="warning">The sinks of these nodes are unknown: ${missing.join(", ")}<//>`}
        <${Table} label="Sinks" columns=${columns} rows=${nodes.flatMap(({ node, sinks }) => sinks.map((sink) => ({ ...sink, node })))}
          rowKey=${(sink) => `${sink.node}/${sink.name}`} empty=${empty} />`}
      <//>
    <//>`;
}
