// These components show the API's doubts about an imported file, and the first rows as they would turn out.
import { sentence } from "../lib/format.js";
import { html, useState } from "../lib/preact.js";
import { Button } from "./button.js";
import { TextField } from "./form.js";
import { Notice } from "./page.js";

/** Sample lists the first rows of a file as they would turn out. rows is a list of strings, or undefined. */
export function Sample({ rows }) {
  if (!rows?.length) return null;
  return html`
    <div class="import-sample">
      <p class="muted">The first rows would be:</p>
      <ul aria-label="First rows">${rows.map((row) => html`<li><code>${row}</code></li>`)}</ul>
    </div>`;
}

// Answer is a button, with a field before it if the user has to supply a value.
function Answer({ answer, onAnswer }) {
  const [text, setText] = useState("");
  const label = sentence(answer.label).replace(/\.$/, "");
  const choose = () => onAnswer(answer.parameters.map((parameter) => ({ ...parameter, value: parameter.value || text.trim() })));
  if (answer.parameters.every(({ value }) => value)) return html`<${Button} onClick=${choose}>${label}<//>`;
  return html`
    <${TextField} label=${label} value=${text} onChange=${setText} />
    <${Button} disabled=${!text.trim()} onClick=${choose}>Use this value<//>`;
}

/** Doubt asks about one of a problem's doubts. onAnswer receives the chosen answer's list of { parameter, field, value }. */
export function Doubt({ doubt, onAnswer }) {
  return html`
    <${Notice} tone="warning">
      <p>${sentence(doubt.question).replace(/[^.?]$/, "$&.")}</p>
      <${Sample} rows=${doubt.sample} />
      <div class="row import-choices">
        ${doubt.answers.map((answer) => html`<${Answer} key=${answer.label} answer=${answer} onAnswer=${onAnswer} />`)}
      </div>
    <//>`;
}

const repeatable = /^(column|skip_column|total_label|assign|\w+_status)$/;

/** withAnswer returns a copy of query, the parameters of an import, that also has the parameters of an answer. */
export function withAnswer(query, parameters) {
  const next = { ...query };
  for (const { parameter, field, value } of parameters) {
    const text = field ? `${field}=${value}` : value;
    next[parameter] = repeatable.test(parameter) ? [...(next[parameter] ?? []), text] : text;
  }
  return next;
}
