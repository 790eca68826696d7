import { html } from "../../lib/preact.js";
import { Question } from "../../ui/advice.js";
import { ColumnMapper } from "../../ui/columns.js";
import { Section } from "../../ui/form.js";
import { Card, Notice } from "../../ui/page.js";
import { fieldLabel } from "./describe.js";
import { readAdvice } from "./import-advice.js";

const toField = (name) => ({ name, label: fieldLabel(name), required: name === "slug" });
const commonFields = ["slug", "target", "tags", "note"].map(toField);
const otherFields = [
  "domain", "enabled", "starts_at", "expires_at", "expired_target", "max_clicks", "over_target", "fallback", "status", "query", "referrer_policy",
  "max_age", "match", "priority", "macros", "rules", "split", "sticky", "fraud", "honeypot",
].map(toField);

/** automaticMapping leaves the choice of all columns to the API. chosen maps fields to columns, and skipped lists columns. */
export const automaticMapping = { chosen: {}, skipped: [] };

function HeaderNotice({ problem, onUse, onSkipOthers }) {
  const { code, choices = [] } = problem.body.advice ?? {};
  if (code === "missing-column") return html`<${Notice}>Turnout doesn't recognize these columns. Choose the ones with the slug and the destination.<//>`;
  const column = code === "misspelled-column" && choices.find(({ parameter }) => parameter === "column");
  const buttons = column ? [
    { label: `Use “${column.value}” as ${fieldLabel(column.field)}`, apply: () => onUse(column.field, column.value) },
    { label: "Ignore other columns", apply: onSkipOthers },
  ] : [];
  return html`<${Question} advice=${{ text: readAdvice(problem.body).text, choices: buttons }} onChoose=${(apply) => apply()} />`;
}

/** ColumnsCard shows how the columns of a table are read, and lets the user change the mapping. It shows nothing for other files. */
export function ColumnsCard({ result, problem, loading, mapping, onChange }) {
  const used = result?.columns ?? [];
  const header = problem?.body.header ?? [...used.map(({ name }) => name), ...(result?.skipped_columns ?? [])];
  if (header.length === 0) return null;
  // Until the new preview arrives, the columns of the previous one may contradict the mapping.
  const reserved = loading ? [...mapping.skipped, ...Object.values(mapping.chosen)] : [];
  const detected = used.filter(({ name }) => !reserved.includes(name)).toReversed().map(({ field, name }) => [field, name]);
  const value = { ...Object.fromEntries(detected), ...mapping.chosen };

  // Only the user's own choices are sent, so that the API still detects the rest.
  const change = (next, dropped = Object.values(value)) => onChange({
    chosen: Object.fromEntries(Object.entries(next).filter(([field, column]) => field in mapping.chosen || value[field] !== column)),
    skipped: [...new Set([...mapping.skipped, ...dropped])].filter((column) => !Object.values(next).includes(column)),
  });
  const mapper = (fields) => html`<${ColumnMapper} header=${header} fields=${fields} value=${value} onChange=${change} />`;
  const others = otherFields.filter(({ name }) => value[name]).map(({ label }) => label);
  const ignored = result?.skipped_columns ?? [];
  return html`
    <${Card} title="Columns" description="Choose the column of the file for each field.">
      ${problem?.body.header && html`
        <${HeaderNotice} problem=${problem} onUse=${(field, column) => change({ ...value, [field]: column })} onSkipOthers=${() => change(value, header)} />`}
      ${!value.target && !problem && result.rejected > 0 && html`<${Notice}>New links need a destination. Choose the column with the URL.<//>`}
      ${mapper(commonFields)}
      ${ignored.length > 0 && html`<p class="muted">Not imported: ${ignored.join(", ")}</p>`}
      <${Section} title="More fields" summary=${others.join(", ")}>${mapper(otherFields)}<//>
    <//>`;
}
