import { get } from "../../lib/api.js";
import { saveCSV } from "../../lib/csv.js";
import { useLoad } from "../../lib/load.js";
import { html } from "../../lib/preact.js";
import { href, setParams } from "../../lib/router.js";
import { Button } from "../../ui/button.js";
import { SelectField } from "../../ui/form.js";
import { Card, Empty, Page } from "../../ui/page.js";
import { PeriodPicker, readPeriod } from "../../ui/period.js";
import { toast } from "../../ui/toast.js";
import { Changes, sources, useChanges } from "./change-list.js";
import { describeAction, describeLinks, fieldsOfChange } from "./describe-change.js";

const maxExportedChanges = 50_000;

async function exportChanges(query) {
  const rows = [];
  let cursor;
  do {
    const page = await get("/v1/changes", { ...query, cursor, limit: 1000 });
    for (const change of page.changes) {
      const fields = fieldsOfChange(change).map(({ label, before, after }) => `${label}: ${before === undefined ? "" : `${before} → `}${after}`);
      const links = change.links.length > 0 ? describeLinks(change.links, change.what === "link" ? 1 : change.count, change.links.length) : "";
      rows.push([change.time, change.by, sources[change.how], describeAction(change), links, fields.join("\n"), change.undone_by ? "yes" : "no"]);
    }
    cursor = page.next_cursor;
  } while (cursor && rows.length < maxExportedChanges);
  saveCSV("history.csv", [["time", "by", "source", "action", "links", "fields", "undone"], ...rows]);
  if (cursor) toast("The file has only the newest changes. Choose a shorter period to export the rest.", { tone: "bad" });
}

/** History lists who changed what. */
export default function History({ params, user }) {
  const period = readPeriod(params, "all");
  const query = { by: params.get("by"), how: params.get("how"), since: period.query.since, until: period.query.until };
  const pages = useChanges(query, 50);
  const team = useLoad((signal) => (user.can.admin ? get("/v1/tokens", {}, { signal }) : { tokens: [] })).data?.tokens ?? [];
  const editors = team.filter(({ scopes }) => ["admin", "manage", "links:write"].some((scope) => scopes.includes(scope))).map((token) => token.name);
  const people = [...new Set([query.by, user.by, ...editors, ...(pages.data?.changes ?? []).map((change) => change.by)])].filter(Boolean).sort();
  const empty = params.size > 0
    ? html`<${Empty} title="No changes match these filters." action=${html`<${Button} href=${href("changes")}>Clear filters<//>`} />`
    : html`<${Empty} title="Nothing has been changed yet.">Changes to links, settings and access appear here, and so do decisions about money.<//>`;
  const actions = html`<${Button} icon="download" onClick=${() => exportChanges(query)}>Export<//>`;
  return html`
    <${Page} title="History" description="Who changed what, and when. An undo is a change too, so you can take it back." actions=${actions}>
      <${Card} flush>
        <div class="toolbar">
          <${SelectField} label="Person" hideLabel options=${[["", "Everyone"], ...people.map((name) => [name, name])]} value=${query.by}
            onChange=${(by) => setParams({ by })} />
          <${SelectField} label="Source" hideLabel options=${[["", "All sources"], ...Object.entries(sources)]} value=${query.how}
            onChange=${(how) => setParams({ how })} />
          <${PeriodPicker} period=${period} allTime />
        </div>
        <${Changes} pages=${pages} empty=${empty} />
      <//>
    <//>`;
}
