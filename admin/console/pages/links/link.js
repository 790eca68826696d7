import { shortURL } from "../../lib/address.js";
import { get, linkKey, linkPath } from "../../lib/api.js";
import { dateTime, linkName } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { html } from "../../lib/preact.js";
import { href, hrefWith, linkHref } from "../../lib/router.js";
import { Button, CopyButton } from "../../ui/button.js";
import { openDialog } from "../../ui/dialog.js";
import { Card, Empty, Loaded, Notice, Page, Tabs } from "../../ui/page.js";
import { PublicAddressNotice } from "../../ui/public-address.js";
import { openQRDialog } from "../../ui/qr.js";
import { ChangeList } from "../operations/change-list.js";
import { LinkStats } from "../reports/link-stats.js";
import { SalesTable } from "../sales/table.js";
import { deleteLink, renameLink, restoreLink } from "./actions.js";
import { describeMessage } from "./describe.js";
import { LinkForm } from "./form.js";
import { newLink } from "./form-values.js";
import { Routing } from "./routing.js";
import { displayName, StatusBadges, Tags } from "./status.js";
import { TestDialog } from "./test-dialog.js";

const back = { href: href("links"), label: "Links" };
const changesQuery = (link) => ({ slug: link.slug, ...linkKey(link) });

function History({ link, user, onUndone }) {
  return html`<${Card} flush><${ChangeList} version=${link.revision} query=${changesQuery(link)} user=${user} limit=${20} onUndone=${onUndone} /><//>`;
}

function MissingLink({ link, user, reload }) {
  const changes = useLoad((signal) => (user.can.readSettings ? get("/v1/changes", { ...changesQuery(link), limit: 1 }, { signal }) : { changes: [] }));
  const restore = user.can.writeLinks && html`<${Button} kind="primary" onClick=${() => restoreLink(link).then(reload)}>Restore<//>`;
  const deleted = html`
    <${Card}><${Empty} title="This link was deleted or renamed." action=${restore} /><//>
    <${History} link=${link} user=${user} onUndone=${reload} />`;
  const unknown = html`<${Card}><${Empty} title="Link not found.">Check the address, or search the list of links.<//><//>`;
  return html`<${Page} title=${linkName(link)} back=${back}><${Loaded} result=${changes}>${(page) => (page.changes.length > 0 ? deleted : unknown)}<//><//>`;
}

function BrokenNotice({ link, broken }) {
  const reason = /^\d+$/.test(broken.reason) ? `error ${broken.reason}` : broken.reason;
  const redirect = link.fallback ? `Visitors go to ${link.fallback} instead.` : "Visitors are still sent there.";
  const effect = broken.target === link.fallback ? "This is the fallback URL." : redirect;
  return html`<${Notice} tone="bad"><strong>Broken since ${dateTime(broken.since)}:</strong> ${broken.target} (${reason}). ${effect}<//>`;
}

function Summary({ link, user }) {
  const test = () => openDialog((close) => html`<${TestDialog} link=${link} user=${user} close=${close} />`);
  const actions = html`
    ${user.can.readSettings && html`<${Button} kind="quiet" onClick=${test}>Test<//>`}
    ${user.can.writeLinks && html`
      <${Button} kind="quiet" onClick=${() => renameLink(link)}>Rename<//>
      <${Button} kind="quiet" href=${linkHref(link, { duplicate: 1 })}>Duplicate<//>
      <${Button} kind="quiet" onClick=${() => deleteLink(link)}>Delete<//>`}`;
  return html`
    <${Card} title="Destination" actions=${actions}>
      ${!link.enabled && html`<${Notice} tone="warning">This link is disabled, so all visitors see an error page.<//>`}
      <${Routing} link=${link} />
      <div class="row">
        ${link.tags.length > 0 && html`<${Tags} tags=${link.tags} />`}
        <small class="muted">Created ${dateTime(link.created_at)}${link.updated_at !== link.created_at && `, edited ${dateTime(link.updated_at)}`}</small>
      </div>
    <//>`;
}

function LinkDetails({ link, params, user, reload }) {
  const address = shortURL(link, user);
  const noSales = html`<${Empty} title="No sales yet.">A sale appears here when a store or network reports one that came from this link.<//>`;
  const tabs = [
    user.can.readReports && { name: "", label: "Statistics", content: html`<${LinkStats} link=${link} params=${params} user=${user} />` },
    user.can.readClicks && {
      name: "sales",
      label: "Sales",
      content: html`<${Card} flush><${SalesTable} query=${{ slug: link.slug, domain: link.domain }} hide=${["Link"]} empty=${noSales} user=${user} /><//>`,
    },
    user.can.readSettings && { name: "history", label: "History", content: html`<${History} link=${link} user=${user} onUndone=${reload} />` },
  ].filter(Boolean);
  const current = tabs.find((tab) => tab.name === params.get("tab")) ?? tabs[0];
  const actions = html`
    ${address && html`
      <${CopyButton} text=${address}>Copy link<//>
      <${Button} icon="qr" onClick=${() => openQRDialog(address, linkName(link))}>QR code<//>`}
    ${user.can.writeLinks && html`<${Button} kind="primary" href=${linkHref(link, { edit: 1 })}>Edit<//>`}`;
  return html`
    <${Page} title=${displayName(link, user)} description=${link.note} back=${back} badge=${html`<${StatusBadges} link=${link} />`} actions=${actions}>
      ${link.broken?.map((broken) => html`<${BrokenNotice} link=${link} broken=${broken} />`)}
      ${link.notices?.map((notice) => html`<${Notice} tone="warning">${describeMessage(notice)}<//>`)}
      ${address === "" && html`<${PublicAddressNotice} />`}
      <${Summary} link=${link} user=${user} />
      ${tabs.length > 1 && html`<${Tabs} label="Link" tabs=${tabs.map((tab) => ({ ...tab, href: hrefWith({ tab: tab.name }), current: tab === current }))} />`}
      ${current?.content}
    <//>`;
}

// copyOf returns the initial values for a duplicate. Its variants get new IDs.
function copyOf(link) {
  return { ...link, slug: link.match === "exact" ? `${link.slug}-copy` : link.slug, split: link.split.map((variant) => ({ ...variant, id: null })) };
}

function StoredLink({ identity, mode, params, user }) {
  const load = (signal) => get(linkPath(identity), {}, { signal }).catch((problem) => (problem.kind === "not-found" ? null : Promise.reject(problem)));
  const result = useLoad(load);
  const link = result.data;
  if (link === undefined) return html`<${Page} title=${linkName(identity)} back=${back}><${Loaded} result=${result} /><//>`;
  if (link === null) return html`<${MissingLink} link=${identity} user=${user} reload=${result.reload} />`;
  if (mode === "edit") return html`<${LinkForm} link=${link} user=${user} />`;
  if (mode === "duplicate") return html`<${LinkForm} link=${copyOf(link)} isNew user=${user} />`;
  return html`<${LinkDetails} link=${link} params=${params} user=${user} reload=${result.reload} />`;
}

/** Link shows the link that params identify, or its form. Without a slug, it is the form for a new link, which gets the tags and the partner in params. */
export default function Link({ params, user }) {
  const identity = { slug: params.get("slug"), domain: params.get("domain") || "*", match: params.get("match") };
  if (identity.slug) {
    const mode = user.can.writeLinks && ["edit", "duplicate"].find((name) => params.has(name));
    return html`<${StoredLink} key=${linkHref(identity, { mode })} identity=${identity} mode=${mode} params=${params} user=${user} />`;
  }
  if (!user.can.writeLinks) return html`<${Page} title="No access" description="Your role can't create links. An admin can change that." back=${back} />`;
  return html`<${LinkForm} link=${{ ...newLink, domain: identity.domain, tags: params.getAll("tag"), partner: params.get("partner") }} isNew user=${user} />`;
}
