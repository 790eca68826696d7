// These parts of the link form edit its destinations.
import { html } from "../../lib/preact.js";
import { Button } from "../../ui/button.js";
import { Dialog, openDialog } from "../../ui/dialog.js";
import { Section, TextField } from "../../ui/form.js";
import { Notice } from "../../ui/page.js";
import { Picker } from "../../ui/picker.js";
import { fieldLabel } from "./describe.js";
import { URLField } from "./fields.js";
import { mapDestinations } from "./form-values.js";
import { addMacro, getParameter, hasClickID, isWebAddress, macros, setParameter, unknownMacros, withClickID } from "./targets.js";

const utmParameters = [
  ["utm_source", "Source", "instagram"],
  ["utm_medium", "Medium", "social"],
  ["utm_campaign", "Campaign", "summer-sale"],
  ["utm_content", "Content", "story"],
  ["utm_term", "Term", "sandals"],
];

// usedDestinations returns the web addresses to which the link normally sends its visitors.
const usedDestinations = (values) => [...(values.split.length > 0 ? values.split : [values]), ...values.rules].map((row) => row.target).filter(isWebAddress);

const pickMacro = () => openDialog((close) => html`
  <${Dialog} title="Add a macro" onClose=${close}>
    <p class="muted">A macro is a placeholder that Turnout fills in at each click. It is added to the destination as a parameter, which you can rename or move.</p>
    <${Picker} label="Search macros" options=${macros.map(([name, description]) => [name, `{${name}}`, description])} onPick=${close} />
  <//>`);

/** DestinationField edits the link's own destination, with help for macros. onChange receives the new destination. */
export function DestinationField({ values, autofocus, onChange }) {
  const unknown = values.macros ? unknownMacros(values.target, values.slug) : [];
  const hint = [
    values.split.length > 0 && "While the split test runs, visitors go to its variants instead.",
    unknown.length > 0 && `Turnout has no macro ${unknown.map((name) => `{${name}}`).join(" or ")}, so that text stays as it is.`,
  ].filter(Boolean).join(" ") || "Macros such as {click_id} and {country} are filled in at each click.";
  const required = values.enabled && values.rules.length + values.split.length === 0;
  const add = async () => {
    const macro = await pickMacro();
    if (macro) onChange(addMacro(values.target, macro));
  };
  return html`
    <div class="editor-row">
      <${URLField} name="target" label=${fieldLabel("target")} placeholder="https://shop.example.com/summer-sale" hint=${hint} required=${required}
        autofocus=${autofocus} value=${values.target} onChange=${onChange} />
      <${Button} disabled=${!values.target.trim() || !values.macros} onClick=${add}>Add macro<//>
    </div>`;
}

/** AttributionNotice warns if a destination doesn't receive the click ID, and offers to add it. */
export function AttributionNotice({ form }) {
  const { values } = form;
  const destinations = usedDestinations(values);
  const missing = destinations.filter((target) => !values.macros || !hasClickID(target));
  if (missing.length === 0 || values.honeypot) return null;
  const fix = () => form.set({ macros: true, ...mapDestinations(values, withClickID) });
  const subject = destinations.length > 1 ? `${missing.length} of the ${destinations.length} destinations` : "The destination";
  return html`
    <${Notice} tone="warning" action=${html`<${Button} onClick=${fix}>Add click ID<//>`}>
      <strong>Sales can't be attributed to this link.</strong> ${subject} won't receive the click ID. An affiliate network may expect it under another parameter name.
    <//>`;
}

/** UTMSection edits the UTM parameters of the destination. The change also applies to the rules and variants that have the same value. */
export function UTMSection({ form }) {
  const { values } = form;
  const [shown = ""] = usedDestinations(values);
  const set = (name, value) => {
    const edit = (url) => (isWebAddress(url) && getParameter(url, name) === getParameter(shown, name) ? setParameter(url, name, value) : url);
    form.set(mapDestinations(values, edit));
  };
  const summary = utmParameters.map(([name]) => getParameter(shown, name)).filter(Boolean).join(" · ");
  return html`
    <${Section} title="UTM parameters" summary=${summary}>
      <p class="muted">${shown ? "These are added to the destination, so that its analytics can tell where visitors came from." : "Enter a destination first."}</p>
      <div class="fields">
        ${utmParameters.map(([name, label, example]) => html`
          <${TextField} label=${label} placeholder=${example} disabled=${!shown} value=${getParameter(shown, name)}
            onChange=${(value) => set(name, value)} />`)}
      </div>
    <//>`;
}
