import { del, get, put } from "../../lib/api.js";
import { ago } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { html } from "../../lib/preact.js";
import { href, navigate } from "../../lib/router.js";
import { Button } from "../../ui/button.js";
import { confirmDialog, Dialog, openDialog } from "../../ui/dialog.js";
import { FieldError, Form, SelectField, TextField, useForm } from "../../ui/form.js";
import { Badge, Card, Empty, Loaded, Page } from "../../ui/page.js";
import { Table } from "../../ui/table.js";
import { Time } from "../../ui/values.js";
import { MissingNodes } from "./missing-nodes.js";
import { connectNetwork } from "./network.js";
import { StoreHealth, storeKinds, storePath } from "./store-setup.js";

// storeName turns a name such as "My shop" into one that can be part of a URL.
const storeName = (text) => text.normalize("NFD").replace(/\p{M}/gu, "").replace(/[^\w.-]+/g, "-").replace(/^[.-]+|[.-]+$/g, "");

function StoreDialog({ close }) {
  const form = useForm({ kind: "shopify", name: "" });
  const name = form.values.name.trim() ? storeName(form.values.name) : form.values.kind;
  const create = async ({ kind }) => {
    if (!name) throw new FieldError("name", "Use Latin letters or digits, because the name becomes part of a URL.");
    close(await put(storePath(name), { kind }, { headers: { "If-None-Match": "*" } }).catch((problem) => {
      throw problem.status === 412 ? new FieldError("name", `There is already a store named ${name}.`) : problem;
    }));
  };
  return html`
    <${Dialog} title="Connect a store" onClose=${close}>
      <${Form} form=${form} submit="Continue" onSubmit=${create} onCancel=${close}>
        <${SelectField} name="kind" label="Platform" options=${Object.entries(storeKinds).map(([kind, { title }]) => [kind, title])} />
        <${TextField} name="name" label="Name" maxlength="64" placeholder=${form.values.kind} hint="The store's webhook URL will end in /${name}." />
      <//>
    <//>`;
}

function Stores({ user }) {
  const result = useLoad((signal) => get("/v1/stores", {}, { signal }), [], { every: 10_000 });
  const connect = async () => {
    const store = await openDialog((close) => html`<${StoreDialog} close=${close} />`);
    if (store) navigate(href("store", { name: store.name }));
  };
  const columns = [
    { title: "Store", cell: (store) => html`<a href=${href("store", { name: store.name })}>${store.name}</a>` },
    { title: "Platform", cell: (store) => storeKinds[store.kind].title },
    { title: "Status", cell: (store) => html`<${StoreHealth} store=${store} />` },
    { title: "Last event", class: "nowrap", cell: (store) => html`<${Time} value=${store.last_event_at} format=${ago} />` },
  ];
  const empty = html`<${Empty} title="No stores connected yet.">Connecting Shopify, WooCommerce or Stripe takes a few minutes, and needs no app or plugin.<//>`;
  return html`
    <${Card} title="Stores" description="Track your store's orders and refunds, and credit them to the right link or coupon." flush
      actions=${user.can.admin && html`<${Button} kind="primary" icon="plus" onClick=${connect}>Connect a store<//>`}>
      <${Loaded} result=${result}>${({ stores, missing_nodes }) => html`
        <${MissingNodes} nodes=${missing_nodes} what="recent events" />
        <${Table} label="Stores" columns=${columns} rows=${stores} rowKey=${(store) => store.name} empty=${empty} />`}
      <//>
    <//>`;
}

const tokenName = (token) => token.name || token.note || token.id;

// A network is a token that can do nothing but report sales.
const isNetwork = (token) => token.scopes.length === 1 && token.scopes[0] === "postback";

function Networks({ user }) {
  const result = useLoad((signal) => get("/v1/tokens", {}, { signal }));
  const connect = () => connectNetwork(user).then(result.reload);
  const disconnect = async (token) => {
    const done = await confirmDialog({
      title: `Disconnect ${tokenName(token)}?`,
      body: "Past sales are kept, but the network's postback URL will stop working. This can't be undone.",
      action: "Disconnect network",
      danger: true,
      run: () => del(`/v1/tokens/${encodeURIComponent(token.id)}`),
    });
    if (done) result.reload();
  };
  const status = (token) => {
    if (token.expires_at && new Date(token.expires_at) < new Date()) return html`<${Badge} tone="bad">Expired<//>`;
    return token.last_used_at ? html`<${Badge} tone="good">Connected<//>` : html`<${Badge}>No postbacks yet<//>`;
  };
  const columns = [
    { title: "Network", cell: tokenName },
    { title: "Status", cell: status },
    { title: "Last postback", class: "nowrap", cell: (token) => html`<${Time} value=${token.last_used_at} format=${ago} />` },
    { title: "Actions", hideTitle: true, class: "actions", cell: (token) => html`<${Button} onClick=${() => disconnect(token)}>Disconnect<//>` },
  ];
  const actions = html`<${Button} href=${href("postbacks")}>Received postbacks<//><${Button} icon="plus" onClick=${connect}>Connect a network<//>`;
  const empty = html`<${Empty} title="No network is connected.">Turnout has ready-made postback URLs for Awin, impact.com, Everflow and others.<//>`;
  return html`
    <${Card} title="Affiliate networks" description="Track what you earn as an affiliate of other stores." actions=${actions} flush>
      <${Loaded} result=${result}>${({ tokens, missing_nodes }) => html`
        <${MissingNodes} nodes=${missing_nodes} what="recent postbacks" />
        <${Table} label="Networks" columns=${columns} rows=${tokens.filter(isNetwork)} rowKey=${(token) => token.id} empty=${empty} />`}
      <//>
    <//>`;
}

/** Sources lists the stores and networks that report sales. */
export default function Sources({ user }) {
  return html`
    <${Page} title="Stores and networks" description="Where your sales come from.">
      <${Stores} user=${user} />
      ${user.can.admin ? html`<${Networks} user=${user} />` : html`<p class="note">Only an admin can connect stores and networks.</p>`}
    <//>`;
}
