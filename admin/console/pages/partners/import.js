import { shortURL } from "../../lib/address.js";
import { get, post } from "../../lib/api.js";
import { saveCSV } from "../../lib/csv.js";
import { plural } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { refreshDisplayNames } from "../../lib/partner-names.js";
import { html, useEffect, useState } from "../../lib/preact.js";
import { href } from "../../lib/router.js";
import { useSettled } from "../../lib/typing.js";
import { adviceReader } from "../../ui/advice.js";
import { Button } from "../../ui/button.js";
import { ColumnMapper, columnParams, FileDrop, RowErrors } from "../../ui/columns.js";
import { Doubt } from "../../ui/doubt.js";
import { CheckboxField, Form, Section, TextField } from "../../ui/form.js";
import { Badge, Card, Loaded, Notice, Page } from "../../ui/page.js";
import { Table } from "../../ui/table.js";
import { FirstCouponQuestion } from "./coupon-rule.js";
import { HostNotice, partnerPageAddress, saveInvitations } from "./invitation.js";
import { describePayout } from "./person.js";
import { rateOf } from "./terms.js";

const fields = [
  { name: "name", label: "Name", required: true },
  { name: "coupon", label: "Coupon" },
  { name: "commission", label: "Commission" },
  { name: "target", label: "Destination URL" },
  { name: "slug", label: "Slug", hint: "By default, the name." },
  { name: "hold_days", label: "Holding period" },
  { name: "email", label: "Email" },
  { name: "paypal", label: "PayPal address" },
  { name: "wise", label: "Wise address" },
  { name: "payout_method", label: "Payout method" },
  { name: "payout_details", label: "Payout details" },
  { name: "account_holder", label: "Account holder" },
  { name: "note", label: "Note" },
];
const readAdvice = adviceReader((name) => fields.find((field) => field.name === name)?.label ?? name);

const example = [
  ["Name", "Coupon", "Commission", "Destination URL", "Email", "PayPal"],
  ["Mia", "MIA10", "10%", "https://store.example/", "mia@example.com", "mia@example.com"],
];

// preview returns the result of a dry run. If the columns or a default value are refused, it returns { problem, doubts, header } instead.
async function preview(file, query, signal) {
  try {
    return await post("/v1/import/partners", file, { query: { ...query, dry_run: true }, signal });
  } catch (problem) {
    if (problem.status !== 400) throw problem;
    const needsName = problem.body.advice?.code === "missing-column";
    const { doubts, header } = problem.body;
    return needsName ? { problem: "Choose the column that has the partners' names.", header } : { problem: readAdvice(problem.body).text, doubts, header };
  }
}

const isNew = (row) => !row.unchanged && !row.updated;

function PartnerRows({ partners }) {
  const columns = [
    { title: "Partner", cell: (row) => html`${row.label} ${!isNew(row) && html`<${Badge}>${row.updated ? "Update" : "Already exists"}<//>`}` },
    { title: "Coupons", cell: (row) => row.coupons.join(", ") || "–" },
    { title: "Commission", class: "number", cell: (row) => rateOf(row.commission) },
    { title: "Held for", class: "number", cell: (row) => (row.commission?.hold_days ? plural(row.commission.hold_days, "day") : "–") },
    { title: "Link", cell: (row) => (row.slug ? `/${row.slug}` : "–") },
    { title: "Destination", cell: (row) => row.target || "–" },
    partners.some((row) => row.payout) && { title: "Payout details", cell: (row) => describePayout(row.payout) ?? "–" },
  ].filter(Boolean);
  return partners.length > 0 && html`<${Table} label="Partners to import" columns=${columns} rows=${partners} />`;
}

function Preview({ result, stale, onImport }) {
  const { created, updated = 0, rejected, partners, errors, notices } = result;
  const changed = created + updated;
  const unpaid = partners.filter((row) => !row.commission && isNew(row)).length;
  const submit = changed > 0 ? `Import ${plural(changed, "partner")}` : "Import";
  return html`
    <${Card} title="Preview" description="Each link is set up to track sales.">
      <${Form} submit=${submit} disabled=${stale || rejected > 0 || changed + notices.length === 0} onSubmit=${onImport}>
        ${rejected > 0 && html`<${Notice} tone="bad">${plural(rejected, "row")} can't be imported. Nothing is created until all rows are valid.<//>`}
        <${RowErrors} errors=${errors.map((row) => ({ ...row, error: readAdvice(row).text }))} />
        ${unpaid > 0 && html`<${Notice} tone="warning">${plural(unpaid, "partner")} would earn no commission.<//>`}
        ${changed + rejected === 0 && html`<${Notice}>All of these partners already exist.<//>`}
        ${notices.map((note) => html`<${Notice}>${readAdvice(note).text}<//>`)}
        ${result.skipped_columns && html`<${Notice}>Not imported: ${result.skipped_columns.join(", ")}<//>`}
        ${partners.some((row) => row.coupons.length > 0) && html`<${FirstCouponQuestion} />`}
        <${PartnerRows} partners=${partners} />
      <//>
    <//>`;
}

function Mapping({ file, onDone }) {
  const [chosen, setChosen] = useState(null); // { header, columns }, once the user has changed a column
  const [typed, setTyped] = useState({ commission: "", target: "", hold_days: "", product_links: true });
  const defaults = useSettled(typed);
  const [answers, setAnswers] = useState([]); // the parameters with which the user has answered doubts
  const confirmed = Object.fromEntries(answers.filter(({ field }) => field).map(({ field, value }) => [field, value]));
  const declined = answers.filter(({ field }) => !field).map(({ value }) => value);
  const skipped = chosen?.header.filter((name) => !Object.values(chosen.columns).includes(name)) ?? [];
  const named = chosen?.header.length ? chosen.columns : { ...chosen?.columns, ...confirmed };
  const query = { ...defaults, query: "append", column: columnParams(named), skip_column: [...skipped, ...declined] };
  const result = useLoad((signal) => preview(file, query, signal), [file, JSON.stringify(query)]);
  const header = result.data?.header ?? chosen?.header;
  const found = Object.fromEntries((result.data?.columns ?? []).map((column) => [column.field, column.name]));
  // While the file is refused, the choice of one column shouldn't skip the others that the API recognizes.
  const choose = (columns) => {
    setChosen({ header: result.data.problem && !chosen?.header.length ? [] : header, columns });
    setAnswers((old) => old.filter(({ field }) => !field));
  };
  const columns = chosen?.header.length ? chosen.columns : { ...found, ...named };
  const field = (name) => ({ value: typed[name], onChange: (value) => setTyped((old) => ({ ...old, [name]: value })) });
  const run = async () => {
    onDone(await post("/v1/import/partners", file, { query }));
    refreshDisplayNames();
  };
  return html`
    <${Loaded} result=${result}>${(data) => html`
      <${Card} title="Columns">
        ${header?.length > 0 && html`<${ColumnMapper} header=${header} fields=${fields} value=${columns} onChange=${choose} />`}
        <${Section} title="Values for empty cells">
          <div class="fields">
            <${TextField} label="Default commission" placeholder="10% or 5.00 USD" ...${field("commission")} />
            <${TextField} label="Default destination URL" placeholder="https://store.example/" inputmode="url" ...${field("target")} />
            <${TextField} label="Default holding period in days" type="number" min="0" max="365" placeholder="0" ...${field("hold_days")} />
          </div>
        <//>
        <${CheckboxField} label="Allow product links" hint="Partners can link to any page of their destination's site." ...${field("product_links")} />
        ${data.problem && !data.doubts && html`<${Notice} tone="warning">${data.problem}<//>`}
        ${data.doubts?.map((doubt) => html`<${Doubt} key=${doubt.question} doubt=${doubt} onAnswer=${(more) => setAnswers((old) => [...old, ...more])} />`)}
      <//>
      ${!data.problem && html`<${Preview} result=${data} stale=${result.loading || typed !== defaults} onImport=${run} />`}`}
    <//>`;
}

function Done({ result, user }) {
  const settings = useLoad((signal) => get("/v1/settings", {}, { signal }));
  const address = partnerPageAddress(settings.data);
  const rows = result.partners.filter((row) => !row.unchanged).map((row) => ({ ...row, link: row.slug && (shortURL(row, user) || `/${row.slug}`) }));
  return html`
    <${Notice} tone="good">${plural(result.created + (result.updated ?? 0), "partner")} imported.<//>
    ${result.notices.map((note) => html`<${Notice}>${readAdvice(note).text}<//>`)}
    <${Card} title="Invite them" description="Download a file with each partner's name, email, link, coupons and invitation link, for a mail merge.">
      <${Loaded} result=${settings}>${() => !address && html`<${HostNotice} onChange=${settings.reload} />`}<//>
      <div class="row">
        <${Button} icon="download" disabled=${!settings.data} onClick=${() => saveInvitations(rows, address)}>Download invitations<//>
        <${Button} kind="primary" href=${href("partners")}>View partners<//>
      </div>
    <//>`;
}

/** ImportPartners creates partners and their links from a spreadsheet or from pasted rows. */
export default function ImportPartners({ user }) {
  const [text, setText] = useState("");
  const [source, setSource] = useState(null); // { file, key }; the key resets the columns
  const [result, setResult] = useState(null);
  const pasted = useSettled(text);
  useEffect(() => {
    // The final newline keeps the API from warning that the file may be truncated.
    if (pasted.trim()) setSource({ file: new Blob([pasted.replace(/\n?$/, "\n")]), key: pasted.split("\n")[0] });
    else setSource((old) => (old?.file instanceof File ? old : null));
  }, [pasted]);
  const chooseFile = (file) => {
    setText("");
    setSource({ file, key: file });
  };
  const actions = !result && html`<${Button} icon="download" onClick=${() => saveCSV("partners.csv", example)}>Download a template<//>`;
  const description = "Each row becomes a partner with their own link, coupon and commission.";
  return html`
    <${Page} title="Import partners" description=${description} actions=${actions} back=${{ href: href("partners"), label: "Partners" }}>
      ${result ? html`<${Done} result=${result} user=${user} />` : html`
        <${Card}>
          <div class="grid">
            <${FileDrop} label="Spreadsheet" hint="Excel or CSV" accept=".xlsx,.csv,.tsv,.txt"
              file=${source?.file instanceof File && source.file} onChange=${chooseFile} />
            <${TextField} label="Or paste rows from a spreadsheet" rows="5" wrap="off" spellcheck=${false} value=${text} onChange=${setText}
              placeholder=${example.map((row) => row.join(", ")).join("\n")} />
          </div>
        <//>
        ${source && html`<${Mapping} key=${source.key} file=${source.file} onDone=${setResult} />`}`}
    <//>`;
}
