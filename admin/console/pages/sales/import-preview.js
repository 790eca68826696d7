import { amount, count, plural } from "../../lib/format.js";
import { html } from "../../lib/preact.js";
import { Button } from "../../ui/button.js";
import { RowErrors } from "../../ui/columns.js";
import { Notice, Stats } from "../../ui/page.js";
import { Table } from "../../ui/table.js";
import { readAdvice } from "./import-advice.js";
import { statusOptions } from "./table.js";

const maxQuestions = 10;
const statusNames = new Map([...statusOptions, ["ignore", "Skipped"]]);

/** Question shows a result of readAdvice, with a button for each choice. onChoose receives the function that changes the mapping. */
export function Question({ advice, tone = "warning", onChoose }) {
  return html`
    <${Notice} tone=${tone}>
      <p>${advice.text}</p>
      ${advice.choices.length > 0 && onChoose && html`
        <div class="row import-choices">${advice.choices.map((choice) => html`<${Button} onClick=${() => onChoose(choice.apply)}>${choice.label}<//>`)}</div>`}
    <//>`;
}

/** RowQuestions asks about the rejected rows that a choice would resolve. Rows with the same choices share a question. */
export function RowQuestions({ kind, errors, onChoose }) {
  const open = errors.map(({ error }) => readAdvice(error, kind.fieldLabel)).filter((advice) => advice.choices.length > 0);
  const groups = Map.groupBy(open, (advice) => advice.choices.map((choice) => choice.key).join(" "));
  return [...groups].slice(0, maxQuestions).map(([key, [advice]]) => html`<${Question} key=${key} advice=${advice} onChoose=${onChoose} />`);
}

/** Outcome shows what an import does: its counts, totals, notices and rejected rows. Without onChoose, the import is already done. */
export function Outcome({ kind, result, removing, onChoose }) {
  const items = [
    !removing && { label: "New", value: count(result.booked) },
    { label: removing ? "Removed" : "Updated", value: count(result.changed) },
    result.removed > 0 && { label: "Earlier costs removed", value: count(result.removed) },
    { label: "Unchanged", value: count(result.duplicates) },
    { label: "Skipped", value: count(result.ignored) },
    { label: "With errors", value: count(result.rejected) },
  ];
  const columns = [
    { title: "Currency", cell: (total) => total.currency ?? "Not in the file" },
    kind.name === "conversions" && { title: "Status", cell: (total) => statusNames.get(total.status) ?? "Not in the file" },
    { title: "Rows", class: "number", cell: (total) => count(total.rows) },
    { title: "Total", class: "number", cell: (total) => amount(total.amount, total.currency) },
  ];
  const notice = ({ notice: message, times }) => {
    const advice = readAdvice(message, kind.fieldLabel);
    const text = times > 1 ? `${advice.text} (${plural(times, "row")})` : advice.text;
    return html`<${Question} tone="info" advice=${{ ...advice, text }} onChoose=${onChoose} />`;
  };
  const errors = result.errors.map(({ line, error }) => ({ line, error: readAdvice(error, kind.fieldLabel).text }));
  return html`
    <${Stats} items=${items} />
    ${result.totals && html`<${Table} label="Totals in the file" columns=${columns} rows=${result.totals} />`}
    ${result.notices.map(notice)}
    ${result.rejected > 0 && html`<h3>Rows skipped because of errors</h3><${RowErrors} errors=${errors} total=${result.rejected} />`}`;
}
