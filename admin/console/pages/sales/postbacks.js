import { get, post } from "../../lib/api.js";
import { saveCSV } from "../../lib/csv.js";
import { count, linkName, plural, sentence } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { html, useState } from "../../lib/preact.js";
import { href, linkHref, setParams } from "../../lib/router.js";
import { Button } from "../../ui/button.js";
import { SelectField } from "../../ui/form.js";
import { Badge, Card, Empty, Loaded, Notice, Page } from "../../ui/page.js";
import { Table } from "../../ui/table.js";
import { toast } from "../../ui/toast.js";
import { Time } from "../../ui/values.js";
import { MissingNodes } from "./missing-nodes.js";
import { isUnresolved, loadPostbacks, maxPostbacks } from "./postback-log.js";
import { statusOptions } from "./table.js";
import { SalesTabs } from "./tabs.js";

const results = new Map([["refused", "Refused"], ["booked", "Accepted"], ["duplicate", "Duplicate"], ["ignored", "Ignored"], ["test", "Test"]]);
const pageSize = 100;

const resultOf = (postback) => (postback.retried ? "resubmitted" : postback.result);
const resultName = (postback) => (postback.retried ? "Resubmitted" : results.get(postback.result));

// The amount of a refused postback may be any text, so it is shown as it was sent.
const reportedAmount = (postback) => [postback.payout, postback.payout && postback.currency].filter(Boolean).join(" ");

async function resubmit(postbacks) {
  const outcomes = [];
  for (const postback of postbacks) {
    outcomes.push(await post(`/v1/postbacks/${encodeURIComponent(postback.originalID)}/retry`).catch((problem) => {
      if (!problem.status) throw problem;
      return { result: "refused", reason: problem.message };
    }));
  }
  const refused = outcomes.filter((outcome) => outcome.result === "refused");
  if (refused.length === 0) toast(`${plural(outcomes.length, "postback was", "postbacks were")} accepted.`);
  else if (outcomes.length === 1) toast(sentence(`Refused again: ${refused[0].reason}`), { tone: "bad" });
  else toast(`${count(refused.length)} of ${count(outcomes.length)} were refused again.`, { tone: "bad" });
}

function Result({ postback }) {
  const tone = isUnresolved(postback) ? "bad" : postback.result === "booked" ? "good" : "";
  return html`
    <${Badge} tone=${tone}>${resultName(postback)}<//>
    ${postback.reason && html`<div class="event-reason">${sentence(postback.reason)}</div>`}
    ${isUnresolved(postback) && postback.query && html`<details class="event-reason"><summary>Parameters</summary><code>${postback.query}</code></details>`}`;
}

function exportPostbacks(postbacks, sender) {
  const row = (p) => [p.time, p.txid, p.click_id, p.link && linkName(p.link), p.status, p.payout, p.currency, resultOf(p), p.reason, sender(p)];
  saveCSV("postbacks.csv", [["time", "order", "click_id", "link", "status", "payout", "currency", "result", "reason", "sender"], ...postbacks.map(row)]);
}

/** Postbacks shows what became of the postbacks of the last 30 days, and resubmits refused ones. */
export default function Postbacks({ params, user }) {
  const [result, clickID] = [params.get("result") ?? "", params.get("click_id")];
  const log = useLoad((signal) => loadPostbacks(signal, clickID), [clickID], { every: 10_000 });
  const tokens = useLoad(async (signal) => (user.can.admin ? (await get("/v1/tokens", {}, { signal })).tokens : [])).data ?? [];
  const [limit, setLimit] = useState(pageSize);
  const shown = (log.data?.orders ?? []).filter((postback) => !result || postback.result === result);
  const unresolved = shown.filter(isUnresolved);

  const sender = (postback) => {
    const token = tokens.find(({ id }) => id === postback.token);
    return token?.name || token?.note || postback.client;
  };
  const retry = (postbacks) => resubmit(postbacks).finally(log.reload);
  const link = (p) => p.link && (user.can.readLinks ? html`<a href=${linkHref(p.link)}>${linkName(p.link)}</a>` : linkName(p.link));
  const order = (p) => (p.result === "booked" ? html`<a href=${href("sales", { search: p.txid || p.click_id })}>${p.txid || "No order number"}</a>` : p.txid);
  const columns = [
    { title: "Order", class: "event-name", cell: (p) => html`${order(p) || "No order number"}<div class="event-reason">${link(p)}</div>` },
    { title: "Received", phone: "untitled", class: "nowrap", cell: (p) => html`<${Time} value=${p.time} />` },
    { title: "Sender", class: "event-name", cell: sender },
    { title: "Amount", phone: "end", class: "number", cell: (p) => html`${reportedAmount(p)}<div class="event-reason">${new Map(statusOptions).get(p.status)}</div>` },
    { title: "Result", phone: "untitled", class: "event-result", cell: (p) => html`<${Result} postback=${p} />` },
    user.can.manage && unresolved.length > 0 && {
      title: "Actions", hideTitle: true, class: "actions", cell: (p) => isUnresolved(p) && html`<${Button} onClick=${() => retry([p])}>Resubmit<//>`,
    },
  ];
  const actions = html`
    <${Button} icon="download" disabled=${shown.length === 0} onClick=${() => exportPostbacks(shown, sender)}>Export<//>
    ${user.can.manage && unresolved.length > 1 && html`
      <${Button} kind="primary" onClick=${() => retry(unresolved)}>Resubmit all ${count(unresolved.length)}<//>`}`;
  const connect = user.can.admin && !result && html`<${Button} href=${href("sources")}>Connect a network<//>`;
  const empty = html`<${Empty} title="No postbacks in the last 30 days." action=${connect}>Networks send a postback to report each sale.<//>`;
  return html`
    <${Page} title="Sales" description="What networks reported in the last 30 days, with the latest result for each order." actions=${actions}>
      <${SalesTabs} current="postbacks" />
      ${unresolved.length > 0 && html`<${Notice}>Most networks don't retry a refused postback. Fix the cause, and then resubmit it here.<//>`}
      <${Card} flush>
        <div class="toolbar">
          <${SelectField} label="Result" hideLabel options=${[["", "Any result"], ...results]} value=${result}
            onChange=${(next) => setParams({ result: next })} />
          ${clickID && html`<${Button} href=${href("postbacks", { result })}>Show all postbacks<//>`}
        </div>
        <${Loaded} result=${log}>${({ missingNodes, truncated }) => html`
          <${MissingNodes} nodes=${missingNodes} what="postbacks" />
          ${truncated && html`<${Notice}>This covers only the latest ${count(maxPostbacks)} postbacks, and the latest ${count(maxPostbacks)} refused ones.<//>`}
          <${Table} label="Postbacks" columns=${columns} rows=${shown.slice(0, limit)} rowKey=${(postback) => postback.id} empty=${empty} />`}
        <//>
        ${shown.length > limit && html`<div class="pager"><${Button} onClick=${() => setLimit(limit + pageSize)}>Show more<//></div>`}
      <//>
    <//>`;
}
