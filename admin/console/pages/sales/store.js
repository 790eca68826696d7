import { del, get } from "../../lib/api.js";
import { ago, count, plural, sentence } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { html, useState } from "../../lib/preact.js";
import { href, navigate, setParams } from "../../lib/router.js";
import { Button } from "../../ui/button.js";
import { confirmDialog } from "../../ui/dialog.js";
import { Section, SelectField, TextField } from "../../ui/form.js";
import { Badge, Card, Empty, Loaded, Notice, Page } from "../../ui/page.js";
import { Table } from "../../ui/table.js";
import { toast } from "../../ui/toast.js";
import { Money, Time } from "../../ui/values.js";
import { describeCredit, openCreditDialog } from "./credit.js";
import { MissingNodes } from "./missing-nodes.js";
import { StoreLinksNotice } from "./store-links.js";
import { StoreHealth, storeKinds, storePath, StoreSetup } from "./store-setup.js";
import { PartnerName, saleHref, statusOptions } from "./table.js";

const refreshInterval = 2000;
const [usualLimit, maxLimit] = [50, 1000];

// The explanation of an outcome is shown if the event has no reason of its own.
const outcomes = {
  booked: { label: "Processed", tone: "good" },
  duplicate: { label: "No change", explanation: "The sale was already up to date." },
  recorded: { label: "Awaiting order", explanation: "This will be applied once its order arrives." },
  unattributed: { label: "Not credited", explanation: "The order didn't come from one of your links or a partner's coupon." },
  ignored: { label: "Ignored", explanation: "Turnout doesn't use this event." },
  test: { label: "Test", tone: "info", explanation: "Orders in test mode are never counted." },
  waiting: { label: "Waiting", tone: "warning", explanation: "The event is saved, and will be processed shortly." },
  invalid: { label: "Unreadable", tone: "bad" },
  refused: { label: "Refused", tone: "bad" },
};

// These outcomes belong to events of orders that Turnout knows, and that can therefore be credited.
const creditable = ["booked", "duplicate", "unattributed"];

// loadAssigned returns the store's recent sales that were credited by hand, by the ID of their order. The events don't show such a later decision.
async function loadAssigned(store, limit, signal) {
  const { conversions } = await get("/v1/conversions", { store, limit }, { signal });
  return new Map(conversions.filter((sale) => sale.assigned).map((sale) => [sale.txid, sale]));
}

function Outcome({ event, sale }) {
  if (event.outcome === "unattributed" && sale?.partner) return html`<${Badge} tone="good">Credited by hand<//>`;
  const { label, tone, explanation } = outcomes[event.outcome];
  const reason = event.reason ? sentence(event.reason).replace(/[^.]$/, "$&.") : explanation ?? (event.status && `Status: ${new Map(statusOptions).get(event.status)}`);
  return html`<${Badge} tone=${tone}>${label}<//>${reason && html`<div class="event-reason">${reason}</div>`}`;
}

function Events({ name, params, user }) {
  const [limit, setLimit] = useState(usualLimit);
  const query = { outcome: params.get("outcome"), order: params.get("order")?.trim(), limit };
  const result = useLoad((signal) => get(`${storePath(name)}/events`, query, { signal }), [name, JSON.stringify(query)], { every: refreshInterval });
  const assigned = useLoad((signal) => loadAssigned(name, Math.max(limit, 200), signal), [name, limit]);
  const saleOf = (event) => assigned.data?.get(event.order);
  const credit = async (event) => {
    const sale = await openCreditDialog({ store: name, event });
    if (!sale) return;
    toast(describeCredit(sale), { action: { label: "Open", run: () => navigate(saleHref(sale)) } });
    assigned.reload();
  };
  const creditButton = (event) => event.order && creditable.includes(event.outcome) && html`<${Button} onClick=${() => credit(event)}>Credit to…<//>`;
  const order = (event) => {
    const text = event.number || event.order || "–";
    if (saleOf(event)) return html`<a href=${saleHref(saleOf(event))}>${text}</a>`;
    return ["booked", "duplicate"].includes(event.outcome) && event.order ? html`<a href=${href("sales", { search: event.order })}>${text}</a>` : text;
  };
  const revenue = (event) => html`<${Money} amounts=${event.revenue && event.currency ? { [event.currency]: event.revenue } : null} />`;
  const columns = [
    { title: "Order", cell: order },
    { title: "Received", phone: "untitled", class: "nowrap", cell: (event) => html`<${Time} value=${event.time} />` },
    { title: "Event", phone: "untitled", cell: (event) => event.type },
    { title: "Partner", phone: "untitled", cell: (event) => html`<${PartnerName} name=${(saleOf(event) ?? event).partner} user=${user} />` },
    { title: "Revenue", phone: "end", class: "number", cell: revenue },
    { title: "Result", phone: "untitled", class: "event-result", cell: (event) => html`<${Outcome} event=${event} sale=${saleOf(event)} />` },
    { title: "Actions", hideTitle: true, class: "actions", cell: creditButton },
  ];
  const empty = query.outcome || query.order
    ? html`<${Empty} title="No recent events match." />`
    : html`<${Empty} title="Waiting for the first event…">It appears here a moment after the store sends it.<//>`;
  const options = [["", "Any result"], ...Object.entries(outcomes).map(([value, { label }]) => [value, label])];
  return html`
    <${Card} title="Events" description="The latest orders and refunds that the store sent. This list updates automatically." flush
      actions=${html`<${Button} onClick=${() => credit()}>Credit an order…<//>`}>
      <div class="toolbar">
        <${TextField} type="search" label="Order number" hideLabel placeholder="Order number" value=${params.get("order")}
          onChange=${(text) => setParams({ order: text }, { replace: true })} />
        <${SelectField} label="Result" hideLabel options=${options} value=${query.outcome} onChange=${(outcome) => setParams({ outcome })} />
      </div>
      <${Loaded} result=${result}>${({ events, missing_nodes }) => html`
        <${MissingNodes} nodes=${missing_nodes} what="events" />
        <${Table} label="Events" columns=${columns} rows=${events} empty=${empty} />
        ${events.length === usualLimit && limit === usualLimit && html`
          <div class="pager"><${Button} onClick=${() => setLimit(maxLimit)}>Show the latest ${count(maxLimit)}<//></div>`}`}
      <//>
    <//>`;
}

function Connection({ store, params, user, reload }) {
  // The steps stay where they are while the user follows them, even after the first event.
  const [isNew] = useState(!store.last_event_at || !store.has_secret);
  const setup = html`<${StoreSetup} store=${store} user=${user} onSaved=${reload} />`;
  return html`
    ${store.problem && html`<${Notice} tone="bad">Orders from this store aren't being tracked: ${store.problem}<//>`}
    ${store.waiting > 0 && !store.problem && html`<${Notice}>${plural(store.waiting, "event is", "events are")} waiting to be processed.<//>`}
    ${!user.can.admin && !store.has_secret && html`<${Notice}>Ask an admin to finish connecting this store.<//>`}
    <${StoreLinksNotice} name=${store.name} user=${user} />
    ${user.can.admin && isNew && html`<${Card} title="Connect ${storeKinds[store.kind].title}">${setup}<//>`}
    ${user.can.admin && !isNew && html`
      <div class="store-setup">
        <${Card}><${Section} title="Setup" summary="Webhook URL, secret and script" open=${Boolean(store.problem)}>${setup}<//><//>
      </div>`}
    <${Events} name=${store.name} params=${params} user=${user} />`;
}

/** Store shows how to connect a store, and the events that it sends. */
export default function Store({ params, user }) {
  const name = params.get("name") ?? "";
  // Only the list has each store's activity.
  const result = useLoad((signal) => get("/v1/stores", {}, { signal }), [name], { every: refreshInterval });
  const store = result.data?.stores.find((other) => other.name === name);
  const disconnect = async () => {
    const done = await confirmDialog({
      title: `Disconnect ${name}?`,
      body: "Past sales are kept, but new orders and refunds won't be tracked. Remember to delete the webhooks in the store too.",
      action: "Disconnect store",
      danger: true,
      run: () => del(storePath(name)),
    });
    if (!done) return;
    toast(`${name} was disconnected.`);
    navigate(href("sources"));
  };
  const actions = store && html`
    <${Button} href=${href("sales", { store: name })}>View sales<//>
    ${user.can.admin && html`<${Button} onClick=${disconnect}>Disconnect<//>`}`;
  const description = store && `${storeKinds[store.kind].title}${store.last_event_at ? ` · last event ${ago(store.last_event_at)}` : ""}`;
  return html`
    <${Page} title=${name || "Store"} description=${description} back=${{ href: href("sources"), label: "Stores and networks" }} actions=${actions}
      badge=${store && html`<${StoreHealth} store=${store} />`}>
      <${Loaded} result=${result}>${() => store
        ? html`<${Connection} key=${name} store=${store} params=${params} user=${user} reload=${result.reload} />`
        : html`<${Empty} title="Store not found." />`}
      <//>
    <//>`;
}
