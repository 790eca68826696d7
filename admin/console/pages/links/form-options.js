// These sections of the link form have the fields that few links need. Each is open at first if the link uses it.
import { timeZone } from "../../lib/format.js";
import { html } from "../../lib/preact.js";
import { CheckboxField, Section, SelectField, TextField } from "../../ui/form.js";
import { choices, fieldLabel, isSet } from "./describe.js";
import { TimeField, URLField } from "./fields.js";
import { isPermanent } from "./form-values.js";

const referrerPolicies = [
  "no-referrer", "no-referrer-when-downgrade", "origin", "origin-when-cross-origin", "same-origin", "strict-origin", "strict-origin-when-cross-origin",
  "unsafe-url",
];

const field = (name) => ({ name, label: fieldLabel(name) });

/** LimitsSection edits when and how often a link works, and its fallback. */
export function LimitsSection({ form }) {
  const { values } = form;
  const time = (name) => ({ ...field(name), hint: `${timeZone} time`, value: values[name], onChange: (value) => form.set({ [name]: value }) });
  const otherwise = "If you leave it empty, visitors see an error page.";
  return html`
    <${Section} title="Schedule and limits" open=${["starts_at", "expires_at", "max_clicks", "fallback"].some((name) => isSet(values[name]))}>
      <div class="fields">
        <${TimeField} ...${time("starts_at")} />
        <${TimeField} ...${time("expires_at")} />
        <${TextField} ...${field("max_clicks")} type="number" min="1" placeholder="No limit" />
      </div>
      ${values.expires_at && html`<${URLField} ...${field("expired_target")} hint=${otherwise} />`}
      ${isSet(values.max_clicks) && html`<${URLField} ...${field("over_target")} hint=${otherwise} />`}
      <${URLField} ...${field("fallback")} hint="Visitors go here while the destination is broken. “Check destinations” must be on under Settings." />
    <//>`;
}

/** FraudSection edits how a link treats invalid traffic. */
export function FraudSection({ form }) {
  const { fraud, honeypot } = form.values;
  const bind = (name) => ({ name: `fraud.${name}`, value: fraud[name], onChange: (value) => form.set({ fraud: { ...fraud, [name]: value } }) });
  return html`
    <${Section} title="Fraud protection" open=${Boolean(fraud.action) || honeypot}>
      <${SelectField} label=${fieldLabel("fraud")} options=${choices.fraud} ...${bind("action")} />
      ${fraud.action === "reroute" && html`<${URLField} label="URL for invalid traffic" required ...${bind("target")} />`}
      <${CheckboxField} ...${field("honeypot")} hint="A trap for bots: use it only for a hidden link. Anyone who opens it is treated as fraudulent." />
    <//>`;
}

/** AdvancedSection edits the redirect itself. The kind of matching can be chosen only for a new link. */
export function AdvancedSection({ form, isNew }) {
  const { match, status, query, referrer_policy: policy, macros } = form.values;
  const permanent = isPermanent(status);
  return html`
    <${Section} title="Advanced" summary=${query === "drop" && "Campaign parameters aren't passed on"} open=${match === "regex" || Number(status) !== 302 || query === "override" || Boolean(policy) || !macros}>
      <div class="fields wide">
        <${SelectField} ...${field("query")} options=${choices.query} hint="Whether parameters on the short link, such as ?utm_source=mail, reach the destination." />
        <${SelectField} ...${field("status")} options=${choices.status}
          hint=${permanent && "Browsers cache this redirect, so repeated clicks may be missed."} />
        ${permanent && html`<${TextField} ...${field("max_age")} type="number" min="0" max="31536000" placeholder="30" />`}
        <${SelectField} ...${field("referrer_policy")} options=${[["", "Browser default"], ...referrerPolicies.map((name) => [name, name])]}
          hint="How much the destination learns about the page that had the link." />
        ${isNew && html`<${SelectField} ...${field("match")} options=${choices.match} />`}
        ${match === "regex" && html`<${TextField} ...${field("priority")} type="number" hint="Expressions with a lower number are tried first." />`}
      </div>
      <${CheckboxField} name="macros" label="Fill in macros" hint="Turn this off if the destination contains braces that must stay as they are." />
    <//>`;
}
