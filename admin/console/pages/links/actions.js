// These are the actions on a single link.
import { del, linkPath, post } from "../../lib/api.js";
import { linkName } from "../../lib/format.js";
import { html } from "../../lib/preact.js";
import { href, linkHref, navigate } from "../../lib/router.js";
import { confirmDialog, Dialog, openDialog } from "../../ui/dialog.js";
import { CheckboxField, FieldError, Form, TextField, useForm } from "../../ui/form.js";
import { toast } from "../../ui/toast.js";
import { cleanSlug } from "./form-values.js";

function RenameDialog({ link, close }) {
  const mayKeep = !link.max_clicks; // Each of the two links would allow that many clicks.
  const form = useForm({ slug: link.slug, keep_old: mayKeep });
  const rename = async (values) => {
    const slug = cleanSlug(values.slug, link.match);
    if (slug === link.slug) return close();
    try {
      close(await post(linkPath(link, "/rename"), { ...values, slug }));
    } catch (problem) {
      throw problem.kind === "exists" ? new FieldError("slug", "This slug is already taken.") : problem;
    }
  };
  const hint = mayKeep ? "The old address stays as a separate link with the same settings." : "This isn't possible for a link with a click limit.";
  return html`
    <${Dialog} title="Rename link" onClose=${close}>
      <${Form} form=${form} submit="Rename" onSubmit=${rename} onCancel=${close}>
        <${TextField} name="slug" label="Slug" hint="The link keeps its clicks and sales." required autofocus />
        <${CheckboxField} name="keep_old" label="Keep the old address working" hint=${hint} disabled=${!mayKeep} />
      <//>
    <//>`;
}

/** renameLink asks for a new slug, and then opens the renamed link. */
export async function renameLink(link) {
  const renamed = await openDialog((close) => html`<${RenameDialog} link=${link} close=${close} />`);
  if (!renamed) return;
  toast("Link renamed.");
  navigate(linkHref(renamed), { replace: true });
}

/** restoreLink restores a deleted link. */
export async function restoreLink(link) {
  await post(linkPath(link, "/restore"));
  toast("Link restored, with its clicks and sales.");
}

/** deleteLink asks before it deletes a link, and then opens the list. */
export async function deleteLink(link) {
  const deleted = await confirmDialog({
    title: `Delete ${linkName(link)}?`,
    body: "The link stops working at once. You can restore it for as long as the deletion is listed under History.",
    action: "Delete link",
    danger: true,
    run: () => del(linkPath(link)),
  });
  if (!deleted) return;
  navigate(href("links"));
  toast("Link deleted.", { action: { label: "Undo", run: () => restoreLink(link).then(() => navigate(linkHref(link))) } });
}
