import { count, plural } from "../../lib/format.js";
import { html } from "../../lib/preact.js";
import { RowErrors } from "../../ui/columns.js";
import { Sample } from "../../ui/doubt.js";
import { Section } from "../../ui/form.js";
import { Notice, Stats } from "../../ui/page.js";
import { domainFields } from "../settings/fields.js";
import { FieldChanges, LinkNames } from "./differences.js";
import { GivenLinks } from "./given-links.js";
import { readAdvice } from "./import-advice.js";

function describeSettings({ domain, settings, cleared = [] }) {
  const label = (name) => `“${domainFields[name]?.label ?? name.replaceAll("_", " ")}”`;
  const describe = (name, value) => domainFields[name]?.kind.describe?.(value) ?? value;
  const changed = Object.entries(settings).filter(([, value]) => value !== null).map(([name, value]) => `${label(name)} becomes ${describe(name, value)}`);
  const changes = [...changed, ...cleared.map((name) => `${label(name)} is removed`)];
  return `The import also changes the settings of ${domain === "*" ? "all domains" : domain}: ${changes.join(", ")}.`;
}

/** ImportResult shows what an import has changed, or for a dry run, what it would change. */
export function ImportResult({ result }) {
  const { differences } = result;
  const figure = (label, n) => ({ label, value: count(n) });
  const figures = [
    figure("New", result.created),
    figure("Updated", result.updated),
    figure("Unchanged", result.unchanged),
    result.deleted > 0 && figure("Deleted", result.deleted),
    result.rejected > 0 && figure("Rows with errors", result.rejected),
  ];
  // The step that maps the columns already names the skipped ones.
  const notes = result.notices.filter(({ advice }) => advice?.code !== "skipped-columns");
  // Each entry of gives_links is a notice too, so the notes may have nothing to add.
  const hasNotes = notes.length > (result.gives_links?.length ?? 0);
  const toRow = (row) => ({ ...row, error: `${readAdvice(row).text}${row.times > 1 ? ` (${count(row.times)} times)` : ""}` });
  const rows = (title, errors, total, open) => total > 0 && html`
    <${Section} key=${title} title=${title} summary=${count(total)} open=${open}>
      <${RowErrors} label=${title} errors=${errors.map(toRow)} total=${total} />
    <//>`;
  return html`
    <${Stats} items=${figures} />
    <${Sample} rows=${result.sample} />
    ${differences && result.deleted > 0 && html`<${Notice} tone="warning">${plural(result.deleted, "link")} will be deleted.<//>`}
    <${GivenLinks} result=${result} />
    ${result.settings.map((change) => html`<${Notice} tone="warning">${describeSettings(change)}<//>`)}
    ${differences && html`
      <${LinkNames} title="Deleted links" links=${differences.deleted} total=${result.deleted} stored />
      <${LinkNames} title="New links" links=${differences.created} total=${result.created} />
      <${LinkNames} title="Updated links" links=${differences.updated} total=${result.updated} stored />
      <${FieldChanges} fields=${differences.fields} />`}
    ${rows("Errors", result.errors, result.rejected, true)}
    ${rows("Warnings", result.warnings, result.warned, true)}
    ${hasNotes && rows("Notes", notes, notes.length, notes.length <= 3)}`;
}
