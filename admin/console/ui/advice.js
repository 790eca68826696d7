// The text of a message about an imported file names parameters, which the command line shows as flags. The console shows the message's
// advice instead: its summary, and a button for each choice.
import { sentence } from "../lib/format.js";
import { html } from "../lib/preact.js";
import { Button } from "./button.js";
import { Notice } from "./page.js";

const maxQuestions = 10;

/**
 * adviceReader returns a function that turns a row error, a notice or the body of a problem into { text, choices }.
 *
 * fieldLabel returns the label of a field. describeChoice receives a choice from the API. It returns { label, apply } for a button, where apply
 * returns the changed options of the import; { hint } if the user has to supply the value; or nothing.
 */
export function adviceReader(fieldLabel, describeChoice = () => undefined) {
  return ({ advice, error, notice, detail, title, line, status }) => {
    const { summary = error ?? notice ?? detail ?? title, field, choices = [] } = advice ?? {};
    // Row errors are listed next to their line. Line 1 stands for the whole file.
    const place = [status && advice && line > 1 && `Line ${line}`, field && fieldLabel(field)].filter(Boolean).join(", ");
    const all = choices.map((choice) => ({ key: JSON.stringify(choice), ...describeChoice(choice) }));
    const hints = new Set(all.map((choice) => choice.hint).filter(Boolean));
    const text = sentence(place ? `${place}: ${summary}` : summary).replace(/[^.?]$/, "$&.");
    return { text: [text, ...hints].join(" "), choices: all.filter((choice) => choice.apply) };
  };
}

/** Question shows { text, choices }, with a button for each choice. onChoose receives the choice's function apply. */
export function Question({ advice, tone = "warning", onChoose }) {
  return html`
    <${Notice} tone=${tone}>
      <p>${advice.text}</p>
      ${advice.choices.length > 0 && onChoose && html`
        <div class="row import-choices">${advice.choices.map((choice) => html`<${Button} onClick=${() => onChoose(choice.apply)}>${choice.label}<//>`)}</div>`}
    <//>`;
}

/** Questions shows those of a list of { text, choices } that have choices. Entries with the same choices share a question. */
export function Questions({ list, onChoose }) {
  const groups = Map.groupBy(list.filter((advice) => advice.choices.length > 0), (advice) => advice.choices.map((choice) => choice.key).join(" "));
  return [...groups].slice(0, maxQuestions).map(([key, [advice]]) => html`<${Question} key=${key} advice=${advice} onChoose=${onChoose} />`);
}
