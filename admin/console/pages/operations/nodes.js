import { count, dateTime, percent, plural, sentence } from "../../lib/format.js";
import { html } from "../../lib/preact.js";
import { Badge, Card, Loaded } from "../../ui/page.js";
import { Table } from "../../ui/table.js";
import { Advice } from "./advice.js";

const cores = (n) => n.toLocaleString("en", { maximumFractionDigits: 1 });

function NodeLoad({ load }) {
  const share = load.cpu_cores / load.cpu_capacity;
  const capacity = `${cores(load.cpu_capacity)} ${load.cpu_capacity === 1 ? "core" : "cores"}`;
  const tone = load.missing_cores > 0 ? "bad" : share > 0.8 ? "warning" : "";
  return html`
    <li class="load">
      <div class="row spread"><strong>${load.node}</strong><span>${percent(share, 0)} of ${capacity}</span></div>
      <div class="meter ${tone}" aria-hidden="true"><div style=${{ width: `${Math.min(100, 100 * share)}%` }} /></div>
      <span class="hint">${load.requests_per_second.toLocaleString("en", { maximumFractionDigits: load.requests_per_second < 10 ? 1 : 0 })} requests per second</span>
      ${load.missing_cores > 0 && html`<span class="error">It is turning visitors away. Missing cores: ${cores(load.missing_cores)}</span>`}
    </li>`;
}

/** Load shows how much of its processors each node uses. response is the value of the store alerts. */
export function Load({ response }) {
  return html`
    <${Card} title="Load" description="How much of its capacity each node uses right now.">
      ${response === null && html`<p class="empty muted">The load is unknown.</p>`}
      ${response && html`
        <ul class="entries stack" aria-label="Load">
          ${response.nodes.map((load) => html`<${NodeLoad} key=${load.node} load=${load} />`)}
          ${response.missing_nodes.map((node) => html`<li key=${node} class="row spread"><strong>${node}</strong><${Badge} tone="warning">Unknown<//></li>`)}
        </ul>`}
    <//>`;
}

function Health({ node }) {
  return html`
    <${Badge} tone=${node.healthy ? "good" : "bad"}>${node.healthy ? "Healthy" : `Unhealthy since ${dateTime(node.unhealthy_since)}`}<//>
    ${node.hint && html`<div class="hint"><${Advice} text=${node.hint} /></div>`}`;
}

/** Nodes lists the cluster's members. result is that of useLoad for GET /v1/cluster. */
export function Nodes({ result }) {
  const isCluster = result.data?.nodes.length > 1;
  const description = isCluster ? "All nodes redirect visitors. Changes go through the leader, which the voters elect." : undefined;
  const columns = [
    { title: "Node", class: "nowrap", cell: (node) => html`${node.id}<div class="hint">${node.address}</div>` },
    isCluster && { title: "Role", class: "nowrap", cell: (node) => (node.id === result.data.leader ? "Leader" : node.role === "voter" ? "Voter" : "Replica") },
    { title: "Health", cell: (node) => html`<${Health} node=${node} />` },
    { title: "Version", class: "nowrap", cell: (node) => node.version },
    isCluster && { title: "Changes behind", class: "number", cell: (node) => count(node.lag) },
  ];
  return html`
    <${Card} flush title="Nodes" description=${description}>
      <${Loaded} result=${result}>${({ nodes }) => html`<${Table} label="Nodes" columns=${columns} rows=${nodes} rowKey=${(node) => node.id} />`}<//>
    <//>`;
}

const copyStates = {
  copied: ["good", "Two copies"],
  copying: ["warning", "One copy, making a second"],
  single: ["warning", "Only one copy"],
  "taking-over": ["warning", "One copy, being taken over"],
  lost: ["bad", "Lost"],
};

function describeDataset({ detail, gaps, unshipped = [] }) {
  const period = ({ from, to }) => (from.startsWith("0001") ? `until ${dateTime(to)}` : `from ${dateTime(from)} to ${dateTime(to)}`);
  return [
    sentence(detail),
    ...gaps.map((gap) => `The clicks ${period(gap)} are lost.`),
    ...unshipped.map(({ sink, records }) => `${plural(records, "record")} still to be sent to ${sink}.`),
  ].join(" ");
}

/** ClickData shows where each node's clicks are stored. data is click_data of GET /v1/cluster. */
export function ClickData({ data }) {
  const datasets = data?.datasets.filter(({ state }) => state !== "gone") ?? [];
  if (datasets.length === 0) return null;
  const columns = [
    { title: "Clicks served by", class: "nowrap", cell: (dataset) => dataset.node },
    { title: "Copies", class: "nowrap", cell: ({ state }) => html`<${Badge} tone=${copyStates[state][0]}>${copyStates[state][1]}<//>` },
    { title: "Stored on", cell: ({ owner, copy }) => [owner, copy].filter(Boolean).join(", ") || "–" },
    { title: "Details", cell: describeDataset },
  ];
  return html`
    <${Card} flush title="Click data" description="Clicks that have only one copy are lost if that node's disk fails, unless you have a backup.">
      <${Table} label="Click data" columns=${columns} rows=${datasets} rowKey=${(dataset) => dataset.id} />
    <//>`;
}
