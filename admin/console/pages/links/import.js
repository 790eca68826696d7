import { post } from "../../lib/api.js";
import { plural } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { html, useEffect, useState } from "../../lib/preact.js";
import { href } from "../../lib/router.js";
import { Question, Questions } from "../../ui/advice.js";
import { Button } from "../../ui/button.js";
import { columnParams, FileDrop } from "../../ui/columns.js";
import { Doubt } from "../../ui/doubt.js";
import { CheckboxField, Section, SelectField, TextField, useForm } from "../../ui/form.js";
import { Card, Loaded, Page } from "../../ui/page.js";
import { undoChange } from "../operations/undo.js";
import { formatLabel, formats, readAdvice } from "./import-advice.js";
import { automaticMapping, ColumnsCard } from "./import-columns.js";
import { ImportResult } from "./import-result.js";

const defaultOptions = { format: "auto", domain: "", relative: false, replace: false, answers: {} };

const changedCount = (result) => result.created + result.updated + result.deleted;

// upload returns { result, problem }. A file that is refused can have both, since the API also reports what it has read so far.
async function upload(file, query, signal) {
  try {
    return { result: await post("/v1/import", file, { query, signal }) };
  } catch (problem) {
    if (!problem.status) throw problem;
    return { result: problem.body.import, problem };
  }
}

function ProblemNotice({ problem, onChoose }) {
  const messages = {
    "rejected-lines": !problem.body.advice && "To delete the links that aren't in the file, all of its rows must be valid.",
    "empty-set": "The file has no links, so it would delete all of yours.",
    "newer-links": "Nothing was imported, because someone edited links in the meantime. Try again.",
  };
  const advice = messages[problem.kind] ? { text: messages[problem.kind], choices: [] } : readAdvice({ ...problem.body, detail: problem.message });
  return html`<${Question} tone="bad" advice=${advice} onChoose=${onChoose} />`;
}

function Options({ form }) {
  // Answers to the API's questions may not be valid with other options.
  const bind = (name) => ({ value: form.values[name], onChange: (value) => form.set({ [name]: value, answers: {} }) });
  const [domain, setDomain] = useState(form.values.domain);
  useEffect(() => setDomain(form.values.domain), [form.values.domain]);
  const scope = form.values.domain ? `of ${form.values.domain}` : "of all domains";
  const summary = [formatLabel(form.values.format), form.values.domain, form.values.replace && "deletes other links"].filter(Boolean).join(", ");
  return html`
    <${Section} title="Options" summary=${summary}>
      <div class="fields wide">
        <${SelectField} label="File format" options=${[["auto", "Detect automatically"], ...formats]} ...${bind("format")} />
        <${TextField} label="Domain" placeholder="All domains" hint="Used for links that have no domain in the file." value=${domain} onChange=${setDomain}
          onBlur=${() => form.set({ domain: domain.trim() })} />
      </div>
      ${form.values.domain && html`<${CheckboxField} label="Destinations that are only a path are on this domain" ...${bind("relative")} />`}
      <${CheckboxField} label="Delete links that aren't in the file" hint="The file replaces the links ${scope}, with all their fields."
        ...${bind("replace")} />
    <//>`;
}

function Steps({ file, form, onDone }) {
  const options = form.values;
  const [mapping, setMapping] = useState(automaticMapping);
  const query = {
    ...options.answers,
    format: options.format,
    mode: options.replace ? "replace" : "merge",
    domain: options.domain,
    scheme: options.domain && options.relative && "https",
    column: columnParams(mapping.chosen),
    skip_column: mapping.skipped,
  };
  const preview = useLoad((signal) => upload(file, { ...query, dry_run: true }, signal), [JSON.stringify(query)]);
  const apply = async () => {
    const { result, problem } = await upload(file, query);
    onDone({ result: problem && options.replace ? null : result, problem }); // A failed replacement stores no links.
  };
  const answer = (parameters) => {
    const next = { chosen: { ...mapping.chosen }, skipped: [...mapping.skipped] };
    for (const { parameter, field, value } of parameters) {
      if (parameter === "column") next.chosen[field] = value;
      else if (parameter === "skip_column") next.skipped.push(value);
      else form.set({ answers: { ...options.answers, [parameter]: value } });
    }
    setMapping(next);
  };
  const render = ({ result, problem }) => {
    const changed = problem ? 0 : changedCount(result);
    const ready = !preview.loading && !problem && changed + result.settings.length > 0;
    const format = formatLabel(result?.format);
    const choose = (change) => form.set(change(options));
    // A problem with advice repeats the first of the errors.
    const messages = result && !problem?.body.advice ? [...result.errors, ...result.notices] : [];
    // Problems with advice of their own, such as a missing column, are resolved in the cards.
    const doubt = !problem?.body.advice?.choices && problem?.body.doubts?.[0];
    if (doubt) return html`<${Card} title="Check the result"><${Doubt} doubt=${doubt} onAnswer=${answer} /><//>`;
    return html`
      <${ColumnsCard} result=${result} problem=${problem} loading=${preview.loading} mapping=${mapping} onChange=${setMapping} />
      ${!problem?.body.header && html`
        <${Card} title="Preview" description="Nothing has changed yet.${format ? ` The file was read as ${format}.` : ""}">
          ${problem && html`<${ProblemNotice} problem=${problem} onChoose=${choose} />`}
          <${Questions} list=${messages.map(readAdvice)} onChoose=${choose} />
          ${result && (!problem || result.rejected > 0) && html`<${ImportResult} result=${result} />`}
          <div class="form-actions">
            ${!problem && changed + result.settings.length + result.rejected === 0 && html`<p class="muted">The file wouldn't change any links.</p>`}
            ${changed > 0 && result.rejected > 0 && html`<p class="muted">Rows with errors are skipped.</p>`}
            <${Button} kind=${result?.deleted > 0 ? "danger" : "primary"} disabled=${!ready}
              onClick=${apply}>${options.replace ? "Replace links" : changed > 0 ? `Import ${plural(changed, "link")}` : "Import"}<//>
          </div>
        <//>`}`;
  };
  return html`<${Loaded} result=${preview}>${render}<//>`;
}

function Outcome({ result, problem, onRestart }) {
  const undo = async () => (await undoChange(result.change)) && onRestart();
  return html`
    <${Card} title=${problem ? "The import failed" : "Import complete"}>
      ${problem && html`<${ProblemNotice} problem=${problem} />`}
      ${result && html`<${ImportResult} result=${result} />`}
      <div class="form-actions">
        ${result?.change && html`<${Button} onClick=${undo}>Undo import<//>`}
        <${Button} onClick=${onRestart}>Import another file<//>
        <${Button} kind="primary" href=${href("links")}>View links<//>
      </div>
    <//>`;
}

/** Import imports links from a file: it maps the columns, previews the changes, and applies them as one change. */
export default function Import() {
  const [chosen, setChosen] = useState(null); // { file, key }; the key restarts the steps for each file
  const [outcome, setOutcome] = useState(null);
  const options = useForm(defaultOptions);
  const restart = () => {
    setChosen(null);
    setOutcome(null);
    options.set(defaultOptions);
  };
  const chooseFile = (file) => {
    setChosen({ file, key: (chosen?.key ?? 0) + 1 });
    options.set({ answers: {} });
  };
  const hint = "Excel, CSV, the export of another shortener, or the redirects of a web server. A table needs columns for the slug and the destination.";
  return html`
    <${Page} title="Import links" description="You see what will change before anything is imported." back=${{ href: href("links"), label: "Links" }}>
      ${outcome ? html`<${Outcome} ...${outcome} onRestart=${restart} />` : html`
        <${Card}>
          <${FileDrop} label="File" hint=${hint} file=${chosen?.file} onChange=${chooseFile} />
          <${Options} form=${options} />
        <//>
        ${chosen && html`<${Steps} key=${chosen.key} file=${chosen.file} form=${options} onDone=${setOutcome} />`}`}
    <//>`;
}
