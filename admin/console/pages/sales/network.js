import { publicURL } from "../../lib/address.js";
import { get, post } from "../../lib/api.js";
import { useLoad } from "../../lib/load.js";
import { html, useState } from "../../lib/preact.js";
import { session } from "../../lib/session.js";
import { CopyField } from "../../ui/button.js";
import { Dialog, openDialog } from "../../ui/dialog.js";
import { Form, SelectField, TextField, useForm } from "../../ui/form.js";
import { Loaded, Notice, Steps } from "../../ui/page.js";
import { openPublicAddressDialog } from "../../ui/public-address.js";
import { ExternalLink } from "../../ui/values.js";
import { CurrencyField } from "./fields.js";

const otherNetwork = {
  name: "other", title: "Another network", click_parameter: "the parameter that the network offers for a sub-ID", has_txid: true, has_currency: true,
  query: "click_id=CLICK_ID&txid=ORDER&payout=AMOUNT&currency=CURRENCY&status=STATUS",
  note: "Replace the words in capitals with the network's macros. Remove the status if the network has no macro for it.",
};

function NetworkForm({ networks, onCreate, close }) {
  const form = useForm({ network: "", name: "", currency: "" });
  const network = networks.find(({ name }) => name === form.values.network);
  const create = async ({ name, currency }) => {
    const { token } = await post("/v1/tokens", { scopes: ["postback"], name: name.trim() || network.title, note: `Postbacks from ${network.title}` });
    onCreate({ network, token, currency: !network.has_currency && currency });
  };
  return html`
    <${Form} form=${form} submit="Create postback URL" onSubmit=${create} onCancel=${close}>
      <p class="muted">An affiliate network or tracker reports each sale by calling a postback URL.</p>
      <${SelectField} name="network" label="Network" required options=${[["", "Choose a network…"], ...networks.map(({ name, title }) => [name, title])]} />
      <${TextField} name="name" label="Name" maxlength="64" placeholder=${network === otherNetwork ? "" : network?.title} required=${network === otherNetwork}
        hint="Identifies this network in the list of received postbacks." />
      ${network && !network.has_currency && html`
        <${CurrencyField} name="currency" none="The default currency" hint="${network.title} doesn't send the currency in which it pays you." />`}
    <//>`;
}

function Instructions({ network, token, currency, close }) {
  const base = `${publicURL("/_/postback", session.get())}?token=${encodeURIComponent(token)}`;
  const testURL = `${base}&click_id=test&txid=test&payout=1.00`;
  const parameter = network.click_parameter;
  const steps = [
    {
      title: "Paste this postback URL into the network",
      body: html`
        <${CopyField} label="the postback URL" value="${base}&${network.query}${currency ? `&currency=${currency}` : ""}" />
        <${Notice} tone="warning">Copy it now. It contains a secret token, and can't be shown again.<//>
        ${network.note && html`<p>${network.note}</p>`}
        ${!network.has_txid && html`
          <p>This network sends no order number, so a second sale from a click replaces the first. You can change that in Settings.</p>`}`,
    },
    {
      title: "Pass the click ID to the network",
      body: parameter.includes(" ")
        ? html`<p>In the destination of each link to the network, set ${parameter} to <code>{click_id}</code>.</p>`
        : html`<p>Add this parameter to the destination of each link to the network.</p><${CopyField} label="the parameter" value="${parameter}={click_id}" />`,
    },
    {
      title: "Check the first sale",
      body: html`
        <p><${ExternalLink} href=${testURL}>Send a test sale<//>, which is never counted. It appears under Received postbacks.</p>
        ${network.unconfirmed && html`<p>Check the first real sale there too. These haven't been verified with the network: ${network.unconfirmed}.</p>`}`,
    },
  ];
  return html`<${Steps} steps=${steps} /><div class="form-actions"><button type="button" class="primary" onClick=${close}>Done</button></div>`;
}

function NetworkDialog({ close }) {
  const result = useLoad((signal) => get("/v1/networks", {}, { signal }));
  const [created, setCreated] = useState(null);
  return html`
    <${Dialog} title=${created && created.network !== otherNetwork ? `Connect ${created.network.title}` : "Connect a network"} onClose=${close}>
      ${created ? html`<${Instructions} ...${created} close=${close} />` : html`
        <${Loaded} result=${result}>${({ networks }) => html`
          <${NetworkForm} networks=${[...networks, otherNetwork]} onCreate=${setCreated} close=${close} />`}
        <//>`}
    <//>`;
}

/** connectNetwork creates a network's token and shows its postback URL. It first asks for the public address if that isn't set. */
export async function connectNetwork(user) {
  if (user.public_url || (await openPublicAddressDialog())) await openDialog((close) => html`<${NetworkDialog} close=${close} />`);
}
