import { get } from "../../lib/api.js";
import { count, linkName, plural, sentence } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { html } from "../../lib/preact.js";
import { href, linkHref } from "../../lib/router.js";
import { alerts } from "../../shell/health.js";
import { Button } from "../../ui/button.js";
import { BarList } from "../../ui/chart.js";
import { Card, Loaded, Notice, Page } from "../../ui/page.js";
import { Table } from "../../ui/table.js";
import { Time } from "../../ui/values.js";
import { Alerts } from "./alerts.js";
import { Certificates } from "./certificates.js";
import { ClickData, Load, Nodes } from "./nodes.js";
import { Sinks } from "./sinks.js";

function BusiestLinks({ user }) {
  const result = useLoad((signal) => get("/v1/top", { limit: 8 }, { signal }), [], { every: 5000 });
  const row = (link) => ({
    label: linkName(link),
    href: user.can.readLinks && linkHref(link),
    value: link.clicks,
    cells: [link.max_error > 0 ? `${count(link.clicks)}–${count(link.clicks + link.max_error)}` : count(link.clicks)],
  });
  const { clicks, complete } = result.data ?? {};
  const total = complete || clicks > 0 ? `${complete ? "" : "At least "}${plural(clicks, "click")}` : "Clicks";
  return html`
    <${Card} title="Busiest links" description="${total} in the last minute, without bots.">
      <${Loaded} result=${result}>${({ links, warnings }) => html`
        ${warnings.map((warning) => html`<${Notice} tone="warning">${sentence(warning)}<//>`)}
        ${links.length > 0 ? html`<${BarList} label="Link" columns=${["Clicks"]} rows=${links.map(row)} />` : html`<p class="empty muted">No clicks right now.</p>`}`}
      <//>
    <//>`;
}

// BrokenTargets searches all links, so it loads only when targets, which names the broken ones, changes.
function BrokenTargets({ targets }) {
  const result = useLoad((signal) => get("/v1/links", { broken: true, sort: "name", limit: 10 }, { signal }), [targets]);
  const columns = [
    { title: "Link", cell: ({ link }) => html`<a href=${linkHref(link)}>${linkName(link)}</a>` },
    { title: "Destination", cell: ({ target, reason }) => html`${target}<div class="hint">${/^\d+$/.test(reason) ? `Error ${reason}` : sentence(reason)}</div>` },
    { title: "Since", class: "nowrap", cell: ({ since }) => html`<${Time} value=${since} />` },
    { title: "Visitors go to", cell: ({ link }) => link.fallback ?? "The broken destination" },
  ];
  const all = result.data?.next_cursor && html`<${Button} href=${href("links", { broken: true })}>Show all<//>`;
  const empty = html`<p class="empty muted">No link uses a broken destination any more.</p>`;
  return html`
    <${Card} flush title="Broken destinations" actions=${all}>
      <${Loaded} result=${result}>${({ links }) => html`
        <${Table} label="Broken destinations" columns=${columns} rows=${links.flatMap((link) => link.broken.map((broken) => ({ ...broken, link })))} empty=${empty} />`}
      <//>
    <//>`;
}

/** Status shows the cluster's problems, its traffic and the state of its parts. */
export default function Status({ user }) {
  const response = alerts.use();
  const cluster = useLoad((signal) => get("/v1/cluster", {}, { signal }), [], { every: 10_000 });
  const broken = response?.alerts.filter(({ name }) => name === "TurnoutTargetsBroken").map(({ message }) => message).join("\n");
  return html`
    <${Page} title="Status" description="What needs attention, and how busy Turnout is. This page updates by itself.">
      <${Alerts} response=${response} user=${user} />
      ${broken && user.can.readLinks && html`<${BrokenTargets} targets=${broken} />`}
      <div class="grid">
        ${user.can.readReports && html`<${BusiestLinks} user=${user} />`}
        <${Load} response=${response} />
      </div>
      <${Nodes} result=${cluster} />
      <${ClickData} data=${cluster.data?.click_data} />
      <${Certificates} user=${user} />
      ${user.can.readClicks && html`<${Sinks} user=${user} />`}
    <//>`;
}
