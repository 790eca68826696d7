import { del, get } from "../../lib/api.js";
import { ago, day, money } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { partnerLabel } from "../../lib/partner-names.js";
import { html, useEffect } from "../../lib/preact.js";
import { describeScopes, roles } from "../../lib/roles.js";
import { href, setParams } from "../../lib/router.js";
import { Button } from "../../ui/button.js";
import { confirmDialog } from "../../ui/dialog.js";
import { Badge, Card, Empty, Loaded, Notice, Page } from "../../ui/page.js";
import { Table } from "../../ui/table.js";
import { Time } from "../../ui/values.js";
import { openInviteDialog } from "./invite.js";

const nameOf = (token) => token.name || token.note || token.partner || `Unnamed (${token.id})`;
const isTeamMember = (token) => !token.partner && token.scopes.some((scope) => scope !== "postback");

function describeAccess({ partner, ...token }) {
  if (partner) return html`<a href=${href("partner", { name: partner })}>${partnerLabel(partner)}</a>`;
  const { tags, domains, sources, max_payout: maxPayout } = token.postback ?? token;
  const limits = [
    tags && `tagged ${tags.join(" or ")}`,
    domains && `on ${domains.join(" or ")}`,
  ].filter(Boolean);
  return html`
    ${limits.length > 0 ? `Links ${limits.join(", ")}` : "All links"}
    ${sources && html`<div class="hint">Only from ${sources.join(", ")}</div>`}
    ${maxPayout && html`<div class="hint">Up to ${money(maxPayout)} per sale</div>`}`;
}

function Expiry({ time }) {
  if (!time) return "Never";
  return new Date(time) < Date.now() ? html`<${Badge} tone="warning">Expired ${day(time)}<//>` : html`<${Time} value=${time} format=${day} />`;
}

const roleColumns = [{ title: "Role", cell: (role) => role.name }, { title: "Rights", cell: (role) => role.description }];

/** Team lists who has access. The parameter invite opens the dialog for a new invitation. */
export default function Team({ params, user }) {
  const result = useLoad((signal) => get("/v1/tokens", {}, { signal }));
  const invite = () => openInviteDialog(result.reload);
  useEffect(() => {
    if (!params.has("invite")) return;
    setParams({ invite: "" }, { replace: true });
    invite();
  }, [params.has("invite")]);

  const revoke = async (token) => {
    const own = [token.name, token.id].includes(user.by) ? " If this is the access that you are using, you are signed out too." : "";
    const revoked = await confirmDialog({
      title: `Revoke the access of ${nameOf(token)}?`,
      body: `Their link and token stop working at once. This can't be undone, but you can invite them again.${own}`,
      action: "Revoke access",
      danger: true,
      run: () => del(`/v1/tokens/${token.id}`),
    });
    if (revoked) result.reload();
  };
  const columns = [
    { title: "Name", cell: (token) => html`${nameOf(token)}${token.name && token.note && html`<div class="hint">${token.note}</div>`}` },
    { title: "Role", class: "team-role", cell: (token) => (token.partner ? "Partner" : describeScopes(token.scopes)) },
    { title: "Access to", cell: describeAccess },
    { title: "Added", class: "nowrap", cell: (token) => html`<${Time} value=${token.created_at} format=${day} />` },
    { title: "Last used", class: "nowrap", cell: (token) => (token.last_used_at ? html`<${Time} value=${token.last_used_at} format=${ago} />` : "Not yet") },
    { title: "Expires", class: "nowrap", cell: (token) => html`<${Expiry} time=${token.expires_at} />` },
    { title: "Actions", hideTitle: true, class: "actions", cell: (token) => html`<${Button} onClick=${() => revoke(token)}>Revoke<//>` },
  ];
  const table = (label, tokens) => html`
    <${Table} label=${label} columns=${columns} rows=${tokens.toSorted((a, b) => nameOf(a).localeCompare(nameOf(b)))} rowKey=${(token) => token.id}
      empty=${html`<${Empty} title="No one has been invited yet.">Give each person their own invitation, so that the history shows who changed what.<//>`} />`;
  return html`
    <${Page} title="Team" description="The people and programs that have access." actions=${html`<${Button} kind="primary" icon="plus" onClick=${invite}>Invite someone<//>`}>
      <${Loaded} result=${result}>${({ tokens, missing_nodes: missing }) => html`
        ${missing && html`<${Notice} tone="warning">The last use may be later than shown, because these nodes didn't respond: ${missing.join(", ")}<//>`}
        <${Card} flush>${table("Team", tokens.filter(isTeamMember))}<//>
        ${!tokens.every(isTeamMember) && html`
          <${Card} flush title="Partners and networks" description="Partners see only their own page. Networks can only report sales.">
            ${table("Partners and networks", tokens.filter((token) => !isTeamMember(token)))}
          <//>`}`}
      <//>
      <${Card} flush title="Roles" description="People who are limited to some links see only those links and their reports.">
        <${Table} label="Roles" columns=${roleColumns} rows=${roles} rowKey=${(role) => role.name} />
      <//>
      <p class="muted">People who use <a href=${href("settings", { section: "sign-in" })}>single sign-on</a> need no invitation, and aren't listed here.</p>
    <//>`;
}
