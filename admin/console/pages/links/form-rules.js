import { countryOptions } from "../../lib/countries.js";
import { timeZone } from "../../lib/format.js";
import { html } from "../../lib/preact.js";
import { Button } from "../../ui/button.js";
import { SelectField, TextField } from "../../ui/form.js";
import { ListField } from "../../ui/list-field.js";
import { choices } from "./describe.js";
import { TimeField, URLField } from "./fields.js";
import { hasNames, rowName, withKey } from "./form-values.js";

const devices = [
  ["mobile", "Mobile"], ["tablet", "Tablet"], ["desktop", "Desktop"], ["tv", "TV"], ["console", "Game console"], ["watch", "Watch"],
  ["headset", "Headset"], ["car", "Car"], ["bot", "Bot"],
];
const browsers = ["Chrome", "Safari", "Firefox", "Edge", "Opera", "Samsung Internet", "Instagram", "Facebook", "TikTok", "Snapchat", "Pinterest", "WebView"];

// allowEmpty lets the user type a word for the empty string.
const allowEmpty = (word) => ({ parse: (text) => (text === word ? "" : text), format: (value) => value || word });
const namedValues = { hint: "Type * for any value, or (empty) for an empty one.", ...allowEmpty("(empty)") };

// conditionFields maps the fields of a condition to the properties of their controls.
const conditionFields = {
  country: { label: "Country", options: countryOptions },
  device: { label: "Device", options: devices },
  os: { label: "Operating system", placeholder: "iOS, Android", suggestions: ["iOS", "Android", "Windows", "macOS", "Linux", "ChromeOS"] },
  browser: { label: "Browser or app", placeholder: "Safari, Instagram", suggestions: browsers },
  language: { label: "Language", placeholder: "de, en-GB" },
  region: { label: "Region", placeholder: "US-CA, DE-BY" },
  city: { label: "City", placeholder: "Munich", hint: "Use the English name." },
  referrer_host: { label: "Referring site", placeholder: "*.example.com", hint: "Type * for any site, or (none) for direct visits.", ...allowEmpty("(none)") },
  query: { label: "URL parameter", ...namedValues },
  header: { label: "Request header", ...namedValues },
  between: { label: "Date range" },
  weekday: { label: "Day of the week", options: choices.weekday },
  hours: { label: "Time of day", placeholder: "09:00-17:00" },
  tz: { label: "Time zone" },
  cidr: { label: "IP address or range", placeholder: "203.0.113.0/24" },
  asn: { label: "Network (ASN)", placeholder: "3320", parse: (text) => Number(text.replace(/^AS/i, "")) || text },
};

const newRow = (field) => withKey({ field, name: "", value: { between: [null, null], tz: timeZone }[field] ?? [] });

function ConditionControls({ row, name, onChange }) {
  const props = conditionFields[row.field];
  const setValue = (value) => onChange({ ...row, value });
  if (row.field === "between") {
    const [from, until] = row.value;
    return html`
      <${TimeField} label="From" value=${from} onChange=${(time) => setValue([time, until])} />
      <${TimeField} name=${name} label="Until" value=${until} onChange=${(time) => setValue([from, time])} />`;
  }
  if (row.field === "tz") {
    const zones = [...new Set([row.value, "UTC", ...Intl.supportedValuesOf("timeZone")])].map((zone) => [zone, zone.replaceAll("_", " ")]);
    return html`<${SelectField} name=${name} label=${props.label} options=${zones} value=${row.value} onChange=${setValue} />`;
  }
  if (!hasNames(row.field)) return html`<${ListField} name=${name} ...${props} value=${row.value} onChange=${setValue} />`;
  return html`
    <${TextField} label=${props.label} placeholder="Name" required value=${row.name} onChange=${(text) => onChange({ ...row, name: text })} />
    <${SelectField} name=${row.value ? undefined : name} label="Comparison" options=${[["is", "is one of"], ["absent", "is not set"]]}
      value=${row.value ? "is" : "absent"} onChange=${(choice) => setValue(choice === "is" ? [] : null)} />
    ${row.value && html`<${ListField} name=${name} ...${props} label="Values" value=${row.value} onChange=${setValue} />`}`;
}

function ConditionRows({ rows, path, onChange }) {
  return rows.map((row) => html`
    <div class="editor-row" key=${row.key}>
      <div class="fields">
        <${ConditionControls} row=${row} name=${rowName(path, row)} onChange=${(next) => onChange(rows.with(rows.indexOf(row), next))} />
      </div>
      <${Button} kind="quiet" icon="close" label="Remove condition: ${conditionFields[row.field].label}"
        onClick=${() => onChange(rows.filter((other) => other !== row))} />
    </div>`);
}

function AddCondition({ label, rows, onChange }) {
  const has = (field) => rows.some((row) => row.field === field);
  const needsZone = (field) => (field === "weekday" || field === "hours") && !has("tz");
  const isOffered = (field) => (field === "tz" ? rows.some((row) => needsZone(row.field)) : hasNames(field) || !has(field));
  const options = Object.keys(conditionFields).filter(isOffered).map((field) => [field, conditionFields[field].label]);
  const add = (field) => field && onChange([...rows, newRow(field), ...(needsZone(field) ? [newRow("tz")] : [])]);
  return html`<${SelectField} label=${label} hideLabel options=${[["", `${label}…`], ...options]} value="" onChange=${add} />`;
}

function Rule({ rule, index, onChange, actions }) {
  const path = `rules[${index}]`;
  const conditions = { rows: rule.conditions, onChange: (rows) => onChange({ ...rule, conditions: rows }) };
  const exceptions = { rows: rule.exceptions, onChange: (rows) => onChange({ ...rule, exceptions: rows }) };
  return html`
    <fieldset class="editor" aria-label="Rule ${index + 1}">
      <div class="row spread"><strong>Rule ${index + 1}</strong><div class="row">${actions}</div></div>
      <p class="muted">${rule.conditions.length > 0 ? "If all of these match:" : "Without a condition, this rule matches all visitors."}</p>
      <${ConditionRows} path="${path}.when" ...${conditions} />
      ${rule.exceptions.length > 0 && html`
        <fieldset class="exceptions">
          <p class="muted">Unless all of these match:</p>
          <${ConditionRows} path="${path}.when.not" ...${exceptions} />
        </fieldset>`}
      <div class="row"><${AddCondition} label="Add condition" ...${conditions} /><${AddCondition} label="Add exception" ...${exceptions} /></div>
      <${URLField} name="${path}.target" label="Send to" required value=${rule.target} onChange=${(target) => onChange({ ...rule, target })} />
    </fieldset>`;
}

/** RulesEditor edits the rules of a link, in the form that toValues returns. */
export function RulesEditor({ rules, onChange }) {
  const swap = (i, j) => onChange(rules.with(i, rules[j]).with(j, rules[i]));
  const actions = (i) => html`
    ${rules.length > 1 && html`
      <${Button} kind="quiet" icon="up" label="Move rule ${i + 1} up" disabled=${i === 0} onClick=${() => swap(i, i - 1)} />
      <${Button} kind="quiet" icon="down" label="Move rule ${i + 1} down" disabled=${i === rules.length - 1} onClick=${() => swap(i, i + 1)} />`}
    <${Button} kind="quiet" icon="trash" label="Remove rule ${i + 1}" onClick=${() => onChange(rules.toSpliced(i, 1))} />`;
  const add = () => onChange([...rules, withKey({ conditions: [newRow("country")], exceptions: [], target: "" })]);
  return html`
    <p class="muted">Send visitors elsewhere by country, device, time and more. The first rule that matches wins.</p>
    ${rules.map((rule, i) => html`
      <${Rule} key=${rule.key} rule=${rule} index=${i} actions=${actions(i)} onChange=${(next) => onChange(rules.with(i, next))} />`)}
    <div><${Button} icon="plus" onClick=${add}>Add rule<//></div>`;
}
