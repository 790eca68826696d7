import { searchTextOf, shortURL, splitShortURL } from "../../lib/address.js";
import { get, linkPath } from "../../lib/api.js";
import { count, linkName, plural } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { html, useLayoutEffect } from "../../lib/preact.js";
import { href, linkHref, setParams } from "../../lib/router.js";
import { Button, CopyButton } from "../../ui/button.js";
import { openDialog } from "../../ui/dialog.js";
import { Card, Empty, Loaded, Notice, Page } from "../../ui/page.js";
import { Pager, usePages } from "../../ui/paging.js";
import { readPeriod } from "../../ui/period.js";
import { PublicAddressNotice } from "../../ui/public-address.js";
import { openQRDialog } from "../../ui/qr.js";
import { Table } from "../../ui/table.js";
import { MeasureValue } from "../reports/measures.js";
import { Warnings } from "../reports/notes.js";
import { ExportDialog } from "./export.js";
import { ListFilters, useSearchText } from "./list-filters.js";
import { SelectionBar, useSelection } from "./list-selection.js";
import { displayName, StatusBadges, Tags } from "./status.js";

const pageSize = 50;
const rankingSize = 100;
const maxSortedByDefault = 100_000;
const linkOrders = [["newest", "Newest first"], ["edited", "Recently edited"], ["name", "By name"]];
const rankings = [["clicks", "Most clicks"], ["sales", "Most sales"]];

// defaultOrder returns "newest" unless there are so many links that sorting them would delay the page. Counting all links takes no time.
async function defaultOrder(signal) {
  const { total } = await get("/v1/links", { limit: 1, count: true }, { signal });
  return total > maxSortedByDefault ? "name" : "newest";
}

// loadPage returns a page of links with their total number, and the order that was used.
async function loadPage(query, signal) {
  const sort = query.sort ?? (await defaultOrder(signal));
  return { ...(await get("/v1/links", { ...query, sort, count: true, limit: pageSize }, { signal })), sort };
}

// loadRanking returns those of the top links by a measure that match the filters, and the report that ranks them.
async function loadRanking(filters, sort, period, signal) {
  const report = await get("/v1/reports", { by: "link", sort, limit: rankingSize, tag: filters.tag, domain: filters.domain, ...period.query }, { signal });
  const names = report.rows.slice(0, rankingSize).filter((row) => row[sort] > 0).map((row) => row.link);
  // A name is a slug, or a domain followed by a slug.
  const slugs = [...new Set(names.flatMap((name) => [name, name.slice(name.indexOf("/") + 1)]))].filter(Boolean);
  const { links } = slugs.length > 0 ? await get("/v1/links", { ...filters, slug: slugs, limit: 1000 }, { signal }) : { links: [] };
  return { links: names.flatMap((name) => links.filter((link) => linkName(link) === name)), report };
}

function LinkCell({ link, user }) {
  const extras = [link.split.length > 0 && plural(link.split.length, "variant"), link.rules.length > 0 && plural(link.rules.length, "rule")].filter(Boolean);
  const target = link.split[0]?.target ?? link.target;
  const name = displayName(link, user);
  const host = link.domain === "*" && link.slug !== "/" ? name.slice(0, -link.slug.length) : "";
  return html`
    <div class="link-cell">
      <div class="row"><a href=${linkHref(link)}><span class="common-host">${host}</span>${name.slice(host.length)}</a><${StatusBadges} link=${link} /></div>
      <span class="truncate muted" title=${target}>${[...extras, target].filter(Boolean).join(" · ")}</span>
    </div>`;
}

function LinkActions({ link, user }) {
  const address = shortURL(link, user);
  return address && html`
    <${CopyButton} text=${address} label="Copy link ${linkName(link)}" />
    <${Button} kind="quiet" icon="qr" label="QR code of ${linkName(link)}" onClick=${() => openQRDialog(address, linkName(link))} />`;
}

// listColumns returns the columns of the table. report has the numbers of the links, and is undefined until it has loaded.
function listColumns(links, report, user) {
  const rows = new Map(report?.rows.map((row) => [row.link, row]));
  const figure = (title, render, phone) => user.can.readReports && {
    title, phone, class: "number", cell: (link) => (report ? render(rows.get(linkName(link))) : ""),
  };
  return [
    { title: "Link", class: "link-column", cell: (link) => html`<${LinkCell} link=${link} user=${user} />` },
    links.some((link) => link.tags.length > 0) && { title: "Tags", phone: "hidden", cell: (link) => link.tags.length > 0 && html`<${Tags} tags=${link.tags} />` },
    figure("Clicks", (row) => count(row?.clicks ?? 0)),
    figure("Sales", (row) => count(row?.sales ?? 0)),
    figure("Revenue", (row) => html`<${MeasureValue} row=${row ?? {}} name="revenue" />`, "untitled"),
    { title: "Actions", hideTitle: true, class: "actions", phone: "end", cell: (link) => html`<${LinkActions} link=${link} user=${user} />` },
  ];
}

function NoLinks({ filters, ranked, user }) {
  if (Object.values(filters).some(Boolean) || ranked) {
    const clear = html`<${Button} onClick=${() => setParams({ text: "", tag: "", domain: "", broken: "", sort: "" })}>Show all links<//>`;
    // A search doesn't look at domains, because the text may as well be a destination.
    const { host, slug } = splitShortURL(filters.text) ?? {};
    const onDomain = /^[\w-]+(\.[\w-]+)+$/.test(host ?? "") && html`
      <${Button} onClick=${() => setParams({ text: slug, domain: host })}>Search the domain ${host}<//>`;
    const hint = filters.broken && "Destinations are checked only while “Check destinations” is on under Settings.";
    return html`<${Empty} title="No links match." action=${onDomain || clear}>${hint}<//>`;
  }
  if (!user.can.writeLinks) return html`<${Empty} title="No links yet." />`;
  const create = html`<${Button} href=${href("link")}>Create a link<//>`;
  return html`<${Empty} title="No links yet." action=${create}>Create your first link, or import a file from a spreadsheet, nginx or another shortener.<//>`;
}

/** Links lists the links with their numbers. With the parameter at, it lists them as they were at that time. */
export default function Links({ params, user }) {
  const text = searchTextOf(params.get("text") ?? "", user);
  const filters = { text, tag: params.get("tag") ?? "", domain: params.get("domain") ?? "", broken: params.has("broken") };
  const at = params.get("at");
  const orders = [...linkOrders, ...(user.can.readReports ? rankings : [])];
  const [sort] = orders.find(([order]) => order === params.get("sort")) ?? [];
  const ranked = rankings.some(([order]) => order === sort);
  const period = readPeriod(params);

  const load = (cursor, signal) => (ranked ? loadRanking(filters, sort, period, signal) : loadPage({ ...filters, at, sort, cursor }, signal));
  const pages = usePages(load, [filters, at, sort, ranked && period.key]);
  const links = pages.data?.links ?? [];
  useLayoutEffect(() => {
    if (pages.data && links.length === 0 && pages.previous) pages.previous(); // A bulk edit has emptied the last page.
  }, [pages.data]);
  // The numbers load separately, so that they don't delay the list.
  const slugs = [...new Set(links.map((link) => link.slug))];
  const numbers = useLoad((signal) => {
    if (pages.data?.report || !user.can.readReports || slugs.length === 0) return pages.data?.report;
    return get("/v1/reports", { by: "link", slug: slugs, ...period.query }, { signal });
  }, [pages.data, period.key]);
  const report = numbers.loading ? undefined : numbers.data;
  const total = pages.data?.total || undefined;
  const selection = useSelection(links, filters, ranked);
  const search = useSearchText(params);

  const exportLinks = () => openDialog((close) => html`<${ExportDialog} filters=${{ ...filters, text: searchTextOf(search.value, user), at }} close=${close} />`);
  const actions = html`
    <${Button} icon="download" onClick=${exportLinks}>Export<//>
    ${user.can.writeLinks && html`
      <${Button} icon="upload" href=${href("import")}>Import<//>
      <${Button} kind="primary" icon="plus" href=${href("link")}>New link<//>`}`;
  const table = () => html`
    <${Table} label="Links" columns=${listColumns(links, report, user)} rows=${links} rowKey=${(link) => linkPath(link)}
      selection=${at ? undefined : selection.table} empty=${html`<${NoLinks} filters=${filters} ranked=${ranked} user=${user} />`} />`;
  return html`
    <${Page} title="Links" badge=${total && html`<span class="muted">${plural(total, "link")}</span>`} actions=${actions}>
      ${at && html`<${Notice} action=${html`<${Button} href=${href("links")}>Show current links<//>`}>These are earlier versions of the links (${at}).<//>`}
      ${links.some((link) => shortURL(link, user) === "") && html`<${PublicAddressNotice} />`}
      ${report && html`<${Warnings} report=${report} />`}
      ${numbers.error && html`<${Loaded} result=${numbers} />`}
      <${Card} flush>
        <${ListFilters} filters=${filters} search=${search} sort=${sort ?? pages.data?.sort ?? "newest"} orders=${orders}
          period=${period} links=${links} user=${user} />
        ${ranked && html`<${Notice}>Only the ${rankingSize} links with the most ${sort} in this period are shown.<//>`}
        <${SelectionBar} selection=${selection} total=${total} user=${user} onChanged=${pages.reload} />
        <${Loaded} result=${pages}>${table}<//>
        <${Pager} pages=${pages} />
      <//>
    <//>`;
}
