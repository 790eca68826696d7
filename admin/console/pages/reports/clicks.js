import { get } from "../../lib/api.js";
import { amount, clock, count, day } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { html, useState } from "../../lib/preact.js";
import { setParams } from "../../lib/router.js";
import { Button } from "../../ui/button.js";
import { Chip } from "../../ui/chip.js";
import { SelectField } from "../../ui/form.js";
import { Badge, Card, Empty, Notice, Page } from "../../ui/page.js";
import { Table } from "../../ui/table.js";
import { Time } from "../../ui/values.js";
import { clickFilters, RecordLink, useLatestRecords } from "./click-stream.js";
import { dimensions, valueLabel } from "./dimensions.js";
import { CountryCredit } from "./notes.js";
import { describeSignal } from "./signals.js";

const shownRecords = 200;
const searchedRecords = 10_000;

const verdicts = [["", "All traffic"], ["valid", "Valid clicks"], ["suspect", "Suspect clicks"], ["invalid", "Invalid clicks"]];
const verdictBadges = { valid: ["good", "Valid"], suspect: ["warning", "Suspect"], invalid: ["bad", "Invalid"] };
const kinds = { bot: "Bot", preview: "Link preview", prefetch: "Prefetch", head: "HEAD request", miss: "No such link" };
const statuses = { sale: "Sale", lead: "Lead" };

const exactTime = (time) => `${day(time) === day(Date.now()) ? "" : `${day(time)} `}${clock(time, { second: "2-digit" })}`;

function describeVisitor(record) {
  return ["country", "device", "os", "browser"].filter((name) => record[name]).map((name) => valueLabel(name, record[name])).join(", ") || "–";
}

function Referrer({ address }) {
  if (!address) return html`<span class="muted">Direct</span>`;
  return html`<span title=${address}>${(URL.canParse(address) && new URL(address).host.replace(/^www\./, "")) || address}</span>`;
}

// describeSale returns what a record changed about a sale. Records don't say why, so a refund can't be told from a cancellation or a correction.
function describeSale(record) {
  const [before, after] = [amount(record.previous_payout, record.previous_currency), amount(record.payout, record.currency)];
  const wasCounted = Object.hasOwn(statuses, record.previous_status);
  if (record.status === "rejected") return wasCounted ? `Refunded or canceled: ${before}` : "Rejected";
  const status = statuses[record.status];
  if (record.status !== record.previous_status) return `${status} ${after}`;
  if (before === after) return `${status} updated`;
  const isRefund = record.store && record.currency === record.previous_currency && Number(record.payout) < Number(record.previous_payout);
  return `${isRefund ? "Refund" : "Amount changed"}: ${before} → ${after}`;
}

function Outcome({ record, policy }) {
  const isSale = record.type === "conversion";
  if (!isSale && record.kind !== "click") return html`<${Badge}>${kinds[record.kind] ?? record.kind}${record.count && ` × ${count(record.count)}`}<//>`;
  const [tone, verdict] = verdictBadges[record.verdict];
  const notes = [isSale && record.txid && `Order ${record.order_number || record.txid}`, ...record.reasons.map((name) => describeSignal(name, policy))].filter(Boolean);
  return html`
    ${isSale && html`<${Badge} tone="info">${describeSale(record)}<//> `}
    ${(!isSale || record.verdict !== "valid") && html`<${Badge} tone=${tone}>${verdict}<//>`}
    ${notes.length > 0 && html`<div class="note">${notes.join(". ")}</div>`}`;
}

/** Clicks shows the latest clicks and conversions as they happen. */
export default function Clicks({ params, user }) {
  const verdict = Object.hasOwn(verdictBadges, params.get("verdict")) ? params.get("verdict") : "";
  const conditions = [...params].filter(([name, value]) => clickFilters.has(name) && value);
  const isFiltered = verdict !== "" || conditions.length > 0;
  const key = JSON.stringify([verdict, conditions]);
  const matches = (record) =>
    (!verdict || (record.kind === "click" && record.verdict === verdict)) && conditions.every(([name, value]) => clickFilters.get(name)(record) === value);
  const live = useLatestRecords({ user, key, matches, limit: shownRecords, backlog: isFiltered ? searchedRecords : shownRecords });
  const policy = useLoad(async (signal) => user.can.readSettings && (await get("/v1/settings", {}, { signal })).fraud).data;
  const [snapshot, setSnapshot] = useState(null);
  const paused = snapshot?.key === key;

  const columns = [
    { title: "Link", cell: (record) => html`<${RecordLink} record=${record} user=${user} />` },
    { title: "Time", class: "nowrap", phone: "end", cell: (record) => html`<${Time} value=${record.time} format=${exactTime} />` },
    { title: "Visitor", phone: "untitled", cell: describeVisitor },
    { title: "Referrer", phone: "hidden", cell: (record) => (record.kind || record.referrer) && html`<${Referrer} address=${record.referrer} />` },
    { title: "Result", phone: "untitled", cell: (record) => html`<${Outcome} record=${record} policy=${policy} />` },
  ];
  const [tone, state] = paused ? ["", "Paused"] : live.connected ? ["good", "Live"] : ["warning", "Connecting…"];
  const actions = html`<${Button} onClick=${() => setSnapshot(paused ? null : { key, records: live.records })}>${paused ? "Resume" : "Pause"}<//>`;
  const empty = html`<${Empty} title=${isFiltered ? "No recent clicks match." : "Waiting for clicks…"}>New clicks appear here as they happen.<//>`;
  return html`
    <${Page} title="Live clicks" badge=${html`<${Badge} tone=${tone}>${state}<//>`} actions=${actions}>
      ${live.missingNodes && html`<${Notice} tone="warning">Some clicks are missing, because these nodes aren't responding: ${live.missingNodes}.<//>`}
      <${Card} flush>
        <div class="toolbar">
          <${SelectField} label="Show" hideLabel options=${verdicts} value=${verdict} onChange=${(value) => setParams({ verdict: value })} />
          ${conditions.map(([name, value]) => html`
            <${Chip} title=${dimensions.get(name).title} label=${valueLabel(name, value)} onRemove=${() => setParams({ [name]: "" })} />`)}
        </div>
        <div class="live-clicks">
          <${Table} label="Live clicks" columns=${columns} rows=${paused ? snapshot.records : live.records} rowKey=${(record) => record.key} empty=${empty} />
        </div>
      <//>
      <div class="notes">
        ${isFiltered && !user.bound && html`<p class="note">Filters apply to the latest ${count(searchedRecords)} visits and sales, and to all new ones.</p>`}
        <${CountryCredit} />
      </div>
    <//>`;
}
