import { get, linkKey, post } from "../../lib/api.js";
import { linkName, plural, sentence } from "../../lib/format.js";
import { refreshDisplayNames } from "../../lib/partner-names.js";
import { html, useState } from "../../lib/preact.js";
import { loadSession } from "../../lib/session.js";
import { Dialog, openDialog } from "../../ui/dialog.js";
import { CheckboxField, Form } from "../../ui/form.js";
import { Details, Notice } from "../../ui/page.js";
import { toast } from "../../ui/toast.js";
import { changedFields, describeAction, describeCounts, describeLinks } from "./describe-change.js";
import { FieldChanges } from "./field-changes.js";

// maxDetailedLinks is the number of links whose later edits are looked up for the preview.
const maxDetailedLinks = 5;

const undo = (id, query) => post(`/v1/changes/${id}/undo`, undefined, { query });
const reverted = (result) => result.created + result.updated + result.deleted + result.settings.length;
const skipped = (result) => result.left_total + result.settings_left.length;

// loadLinkLosses returns { name, note, fields } for a link that was edited after the change: what undoing the change would discard.
async function loadLinkLosses(id, link) {
  const { changes } = await get("/v1/changes", { slug: link.slug, ...linkKey(link), limit: 1000 });
  const [own, current] = [changes.find((change) => change.id === id), changes[0]?.after];
  const name = linkName(link);
  if (!own) return { name, note: "All of its later edits are lost." };
  if (!current) return { name, note: "It was deleted or renamed later, and comes back." };
  if (!own.before) return { name, note: "It is deleted, along with its later edits." };
  const fields = changedFields("link", current, own.before);
  return { name, fields, note: changedFields("link", current, own.after).length === 0 && "No later edit is lost." };
}

// loadObjectLosses is like loadLinkLosses for the settings, a domain or another object.
async function loadObjectLosses(change) {
  const name = change.name ?? "Settings";
  if (!change.before) return { name, note: "It is deleted, along with its later changes." };
  const { changes } = await get("/v1/changes", { since: change.time, limit: 1000 });
  // Each change has only the top-level fields that it modified, and lacks those in after that it removed.
  const current = {};
  for (const later of changes.filter(({ what, name: other }) => what === change.what && other === change.name).reverse()) {
    for (const field of Object.keys({ ...later.before, ...later.after })) current[field] = later.after?.[field];
  }
  const affected = Object.keys({ ...change.before, ...change.after }).map((field) => [field, current[field]]);
  return { name, fields: changedFields(change.what, Object.fromEntries(affected), change.before) };
}

function Preview({ plan, change }) {
  const names = (kind) => plan.differences && describeLinks(plan.differences[kind], plan[kind], 20);
  const counts = describeCounts(plan, ["restores", "reverts", "deletes"]);
  const single = change?.before && change.after && reverted(plan) === 1 && skipped(plan) === 0;
  return html`
    ${counts && html`<p>Undoing it ${counts}.</p>`}
    ${plan.differences && counts && html`<${Details} items=${[["To restore", names("created")], ["To revert", names("updated")], ["To delete", names("deleted")]]} />`}
    ${plan.settings.length > 0 && html`<p>${describeReversal(plan, change)}</p>`}
    ${single && html`<${FieldChanges} fields=${changedFields(change.what, change.after, change.before)} />`}`;
}

function describeReversal(plan, change) {
  if (!change) return `Undoing it reverts: ${plan.settings.join(", ")}.`;
  if (change.what === "token") return "Undoing it revokes the access for good.";
  if (!change.before) return `Undoing it deletes ${change.name}.`;
  return change.after ? "Undoing it restores the earlier values:" : `Undoing it restores ${change.name}.`;
}

function Conflicts({ plan, losses }) {
  const noun = { costs: "cost", earnings: "earnings record", conversions: "sale" }[plan.what] ?? "link";
  const subject = plan.left_total > 0 ? `${plural(plan.left_total, noun)} ${plan.left_total === 1 ? "was" : "were"}` : "This was";
  return html`
    <${Notice} tone="warning">
      <div class="stack">
        <p><strong>${subject} changed again later.</strong> Undoing ${plan.left_total > 1 ? "them" : "it"} also discards the later changes.</p>
        ${losses.map(({ name, note, fields = [] }) => html`<div><strong>${name}</strong> ${note}<${FieldChanges} fields=${fields} /></div>`)}
        ${plan.left.length > maxDetailedLinks && html`<p>Also: ${describeLinks(plan.left.slice(maxDetailedLinks), plan.left_total - maxDetailedLinks, 20)}</p>`}
      </div>
    <//>`;
}

function UndoDialog({ id, change, plan, losses, close }) {
  const onlyConflicts = reverted(plan) === 0;
  const [force, setForce] = useState(onlyConflicts);
  const author = change && `${change.by} ${describeAction(change)}${change.what === "link" ? ` ${linkName(change.links[0])}` : ""}.`;
  return html`
    <${Dialog} title="Undo this change?" onClose=${close}>
      <${Form} submit=${onlyConflicts ? "Undo anyway" : "Undo change"} submitKind=${force ? "danger" : "primary"} onCancel=${close}
        onSubmit=${async () => close(await undo(id, { force }))}>
        ${author && html`<p class="muted">${author}</p>`}
        <${Preview} plan=${plan} change=${change} />
        ${skipped(plan) > 0 && html`<${Conflicts} plan=${plan} losses=${losses} />`}
        ${skipped(plan) > 0 && !onlyConflicts && html`
          <${CheckboxField} label="Also undo what was changed again" hint="Otherwise, that stays as it is now." value=${force} onChange=${setForce} />`}
      <//>
    <//>`;
}

/**
 * undoChange previews the undo of a change in a dialog, and carries it out if the user agrees. change is its entry in the history, if the
 * caller has it. The promise resolves to true if something was undone. It rejects with a Problem if the preview can't be loaded.
 */
export async function undoChange(id, change) {
  const plan = await undo(id, { dry_run: true });
  if (reverted(plan) + skipped(plan) === 0) return toast("There is nothing to undo. Everything is already as it was before.");
  const losses = await Promise.all([
    ...plan.left.slice(0, maxDetailedLinks).map((link) => loadLinkLosses(id, link)),
    ...(change && plan.settings_left.length > 0 ? [loadObjectLosses(change)] : []),
  ]);
  const result = await openDialog((close) => html`<${UndoDialog} id=${id} change=${change} plan=${plan} losses=${losses} close=${close} />`);
  if (!result) return undefined;
  if (reverted(result) === 0) return toast("Nothing was undone, because it has just been changed again.", { tone: "bad" });
  toast(skipped(result) > 0 ? sentence(`the change was undone, except for ${skipped(result)} that changed again later`) : "The change was undone.");
  if (result.settings.length > 0) refreshDisplayNames();
  if (result.settings.length > 0) await loadSession(); // It has the public address.
  return true;
}
