// An invitation is a token that is bound to a partner, in the fragment of the partner page's address.
import { del, get, isPublic, patch, post } from "../../lib/api.js";
import { saveCSV } from "../../lib/csv.js";
import { ago, day } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { partnerLabel } from "../../lib/partner-names.js";
import { html } from "../../lib/preact.js";
import { invitationURL, session } from "../../lib/session.js";
import { Button, CopyField } from "../../ui/button.js";
import { confirmDialog, Dialog, openDialog } from "../../ui/dialog.js";
import { Card, Loaded, Notice } from "../../ui/page.js";
import { toast } from "../../ui/toast.js";
import { openPartnerHostDialog } from "./host.js";

// The note distinguishes invitations from the tokens that a partner's own programs use.
const note = "Invitation to the partner page";

/** loadTokens returns the tokens that are bound to a partner. */
const loadTokens = async (name, signal) => (await get("/v1/tokens", {}, { signal })).tokens.filter((token) => token.partner === name);

/** revokeTokens deletes tokens. */
const revokeTokens = (tokens) => Promise.all(tokens.map(({ id }) => del(`/v1/tokens/${id}`)));

/** partnerPageAddress returns the public address of the partner page, if it has one. */
export function partnerPageAddress(settings) {
  if (settings?.partner_page_host) return `https://${settings.partner_page_host}/`;
  return settings?.public_partner_page ? `${settings.public_url}/_/partner/` : undefined;
}

// createInvitation returns a new invitation link. It doesn't allow reading single clicks, which contain the addresses of visitors.
async function createInvitation(name, address) {
  const { token } = await post("/v1/tokens", { name, partner: name, note, scopes: ["links:read", "reports:read"] });
  return invitationURL(token, address ?? location.origin + (isPublic ? "/_/partner/" : location.pathname));
}

/** saveInvitations creates an invitation for each imported partner, whose short URL is in link, and saves them as a file for a mail merge. */
export async function saveInvitations(rows, address) {
  const table = [["Partner", "Link", "Coupons", "Invitation", "Name", "Email"]];
  for (const { name, link, coupons, label, email } of rows) table.push([name, link, coupons.join(", "), await createInvitation(name, address), label, email]);
  saveCSV("invitations.csv", table);
}

/** HostNotice warns that the partner page has no public address. It calls onChange once one is set. */
export function HostNotice({ onChange }) {
  if (!session.get().can.admin) return html`<${Notice}>The partner page has no public address yet. Ask an admin to publish it.<//>`;
  if (session.get().console_url) {
    const publish = html`<${Button} onClick=${() => patch("/v1/settings", { public_partner_page: true }).then(onChange)}>Publish it<//>`;
    return html`<${Notice} action=${publish}>The partner page isn't published yet, so partners can't open their invitations.<//>`;
  }
  const action = html`<${Button} onClick=${async () => (await openPartnerHostDialog()) && onChange()}>Set address<//>`;
  return html`<${Notice} action=${action}>The partner page has no public address yet, so invitations only work for people who can reach this console.<//>`;
}

const showInvitation = (name, link) => openDialog((close) => html`
  <${Dialog} title="Invitation for ${partnerLabel(name)}" onClose=${close}>
    <p>Send this link to the partner. Anyone who has it can see the partner's links, sales and earnings. It won't be shown again.</p>
    <${CopyField} label="invitation link" value=${link} />
    <div class="form-actions"><${Button} kind="primary" onClick=${() => close()}>Done<//></div>
  <//>`);

function describeUse(invitations) {
  const latest = (field) => invitations.map((token) => token[field]).filter(Boolean).sort().at(-1);
  return `Invited on ${day(latest("created_at"))}. ${latest("last_used_at") ? `Last opened ${ago(latest("last_used_at"))}.` : "Not opened yet."}`;
}

/** Invitation is a card that creates, renews and revokes a partner's invitation link. */
export function Invitation({ name }) {
  const result = useLoad((signal) => Promise.all([loadTokens(name, signal), get("/v1/settings", {}, { signal })]), [name]);
  const invitations = result.data?.[0].filter((token) => token.note === note) ?? [];
  const address = partnerPageAddress(result.data?.[1]);
  const invite = async () => {
    const link = await createInvitation(name, address);
    result.reload();
    showInvitation(name, link);
  };
  const revoke = async (action, then) => {
    const body = "The current link stops working, and everyone who has opened it is signed out.";
    const run = () => revokeTokens(invitations).finally(result.reload);
    const title = `${action} ${partnerLabel(name)}'s invitation?`;
    if (await confirmDialog({ title, body, action: `${action} invitation`, danger: action === "Revoke", run })) await then();
  };
  const actions = result.data && (invitations.length === 0 ? html`<${Button} kind="primary" onClick=${invite}>Create invitation link<//>` : html`
    <${Button} onClick=${() => revoke("Renew", invite)}>Renew<//>
    <${Button} onClick=${() => revoke("Revoke", () => toast("Invitation revoked."))}>Revoke<//>`);
  return html`
    <${Card} title="Partner page" actions=${actions}>
      <${Loaded} result=${result}>${() => html`
        <p class="muted">${invitations.length > 0 ? describeUse(invitations) : "Invite the partner to see their own clicks, sales and earnings."}</p>
        ${!address && html`<${HostNotice} onChange=${result.reload} />`}`}
      <//>
    <//>`;
}
