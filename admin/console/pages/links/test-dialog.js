import { get } from "../../lib/api.js";
import { countryOptions } from "../../lib/countries.js";
import { linkName, sentence } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { html } from "../../lib/preact.js";
import { Dialog } from "../../ui/dialog.js";
import { Form, SelectField, TextField, useForm } from "../../ui/form.js";
import { Details, Loaded, Notice } from "../../ui/page.js";
import { describeValue, describeVisitors } from "./describe.js";
import { TimeField } from "./fields.js";

const chrome = (system, mobile = "") => `Mozilla/5.0 (${system}) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/143.0.0.0 ${mobile}Safari/537.36`;
const safari = (system, mobile = "") => `Mozilla/5.0 (${system}) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/18.5 ${mobile}Safari/604.1`;
const userAgents = [
  [chrome("Windows NT 10.0; Win64; x64"), "Windows computer"],
  [safari("Macintosh; Intel Mac OS X 10_15_7"), "Mac"],
  [safari("iPhone; CPU iPhone OS 18_5 like Mac OS X", "Mobile/15E148 "), "iPhone"],
  [chrome("Linux; Android 15; Pixel 9", "Mobile "), "Android phone"],
  [chrome("Linux; Android 15; SM-X710"), "Android tablet"],
];

const stepReasons = {
  lookup: "No link matches this address.",
  enabled: "The link is disabled.",
  starts_at: "The link hasn't started yet.",
  expires_at: "The link has expired.",
  fraud: "The visit counts as invalid traffic.",
  max_clicks: "The click limit is reached.",
};

// exampleURL returns an address that the link matches, except for a regular expression, whose path the user has to type.
function exampleURL(link, user) {
  const origin = link.domain === "*" ? user.public_url || "https://example.com" : `https://${link.domain.replace("*", "www")}`;
  const path = link.match === "regex" ? "" : link.slug.replace(/\/\*$/, "/page").replace(/^\//, "");
  return `${origin}/${path.split("/").map(encodeURIComponent).join("/")}`;
}

function describeReason(link, { lookup, steps, result }) {
  if (lookup.by === "partner page") return "This domain is used for the partner page, so links don't work on it.";
  if (lookup.by === "reserved") return "Turnout reserves this address, so no link can use it.";
  if (lookup.by === "default target") return "No link matches this address, so the default redirect applies.";
  if (lookup.slug && linkName(lookup) !== linkName(link)) return `Another link, ${linkName(lookup)}, handles this address.`;
  const [rule, variant] = [link.rules[result.rule], link.split.find(({ id }) => id === result.variant)];
  if (rule) return `Rule ${result.rule + 1}: ${describeVisitors(rule.when)}`;
  if (variant) return `Split test: ${variant.name || `variant ${link.split.indexOf(variant) + 1}`}`;
  return stepReasons[steps.find((step) => step.result === "decided")?.step] ?? (link.rules.length > 0 && "No rule matches.");
}

function Outcome({ link, explanation }) {
  const { target, status } = explanation.result;
  const items = [
    ["Goes to", target ? target.replaceAll("0".repeat(40), "{click_id}") : status < 400 ? "A page that Turnout serves itself" : `Error page (${status})`],
    target && ["Redirect type", describeValue("status", status)],
    ["Reason", describeReason(link, explanation)],
  ];
  return html`
    <div class="editor" role="status"><${Details} items=${items} /></div>
    ${explanation.notices.map((notice) => html`<${Notice} tone="warning">${sentence(notice)}<//>`)}`;
}

/** TestDialog shows where a link would send a visitor whom the user describes. */
export function TestDialog({ link, user, close }) {
  const form = useForm({ url: exampleURL(link, user), country: "", ua: userAgents[0][0], lang: "", referrer: "", at: null });
  const { referrer, at } = form.values;
  const query = { ...form.values, referrer: referrer && !referrer.includes("://") ? `https://${referrer}` : referrer };
  const result = useLoad((signal) => get("/v1/explain", query, { signal }), [JSON.stringify(query)]);
  return html`
    <${Dialog} title="Test this link" wide onClose=${close}>
      <p class="muted">See where a visitor would go. The test doesn't count as a click.</p>
      <${Form} form=${form} onSubmit=${result.reload}>
        <${TextField} name="url" label="Address" inputmode="url" />
        <div class="fields wide">
          <${SelectField} name="country" label="Country" options=${[["", "Unknown"], ...countryOptions]} />
          <${SelectField} name="ua" label="Device" options=${userAgents} />
          <${TextField} name="lang" label="Language" placeholder="en" />
          <${TextField} name="referrer" label="Referring site" placeholder="instagram.com" />
          <${TimeField} label="Time" hint="Leave it empty for the current time." value=${at} onChange=${(time) => form.set({ at: time })} />
        </div>
      <//>
      <${Loaded} result=${result}>${(explanation) => html`<${Outcome} link=${link} explanation=${explanation} />`}<//>
    <//>`;
}
