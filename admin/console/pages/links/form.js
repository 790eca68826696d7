import { shortURL } from "../../lib/address.js";
import { get, linkPath, patch, post } from "../../lib/api.js";
import { linkName, plural } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { partnerLabel } from "../../lib/partner-names.js";
import { html, useId, useState } from "../../lib/preact.js";
import { href, linkHref, navigate } from "../../lib/router.js";
import { CheckboxField, FieldError, Form, Section, TextField, useForm } from "../../ui/form.js";
import { Card, Details, Notice, Page } from "../../ui/page.js";
import { toast } from "../../ui/toast.js";
import { describeMessage, describeValue, fieldLabel } from "./describe.js";
import { TagsField } from "./fields.js";
import { AttributionNotice, DestinationField, UTMSection } from "./form-destination.js";
import { AdvancedSection, FraudSection, LimitsSection } from "./form-options.js";
import { assignPartner, PartnerFields } from "./form-partner.js";
import { RulesEditor } from "./form-rules.js";
import { SplitEditor } from "./form-split.js";
import { changedFields, toFields, toKey, toValues } from "./form-values.js";
import { suggestSlug } from "./targets.js";

function KeyFields({ form, user, onSlugChange }) {
  const id = useId();
  const { data } = useLoad((signal) => (user.can.readSettings ? get("/v1/domains", {}, { signal }) : null));
  const key = toKey(form.values);
  const isRegex = key.match === "regex";
  const hint = isRegex ? "A regular expression that is matched against the path." : (key.slug && shortURL(key, user)) || "Leave it empty for a random slug.";
  return html`
    <div class="fields wide">
      <${TextField} name="slug" label="Slug" hint=${hint} required=${Boolean(key.match)} autocapitalize="off"
        value=${form.values.slug} onChange=${onSlugChange} />
      <${TextField} name="domain" label="Domain" placeholder="All domains" list=${id} autocapitalize="off" />
    </div>
    <datalist id=${id}>${data?.domains.filter(({ host }) => host !== "*").map(({ host }) => html`<option value=${host} />`)}</datalist>`;
}

function ConflictNotice({ conflict: { current, theirs, mine } }) {
  const warning = (field) => (mine.includes(field) ? " (saving replaces this with your value)" : "");
  const item = (field) => [fieldLabel(field), describeValue(field, current[field]) + warning(field)];
  return html`
    <${Notice} tone="warning"><strong>Their changes:</strong><${Details} items=${theirs.map(item)} /><//>`;
}

// explain rewords the API's objections, and attaches them to the fields of the form.
function explain(problem) {
  if (problem.kind === "exists") return new FieldError("slug", "This slug is already taken.");
  if (!problem.field || problem instanceof FieldError) return problem;
  const field = problem.field === "split" ? "split[0].weight" : problem.field.replace(/\[\d+\]$/, "");
  return new FieldError(field, problem.message.replace(`${problem.field}: `, `${field}: `));
}

/** LinkForm is the page that edits link. With isNew, it creates a link instead, and link has the initial values. */
export function LinkForm({ link, isNew, user }) {
  const form = useForm(() => toValues(link));
  const [base, setBase] = useState(link); // the version that the edits are based on
  const [conflict, setConflict] = useState(null);
  const [slugChosen, setSlugChosen] = useState(Boolean(link.slug));
  const { values } = form;
  const origin = link.partner ? { href: href("partner", { name: link.partner }), label: partnerLabel(link.partner) } : { href: href("links"), label: "Links" };
  const back = isNew ? origin : { href: linkHref(link), label: linkName(link) };

  // rebase moves the user's edits to the current version of the link.
  async function rebase() {
    const current = await get(linkPath(base));
    const mine = Object.keys(changedFields(base, values));
    const theirs = Object.keys(changedFields(base, toValues(current)));
    form.set({ ...toValues(current), ...Object.fromEntries(mine.map((field) => [field, values[field]])) });
    setBase(current);
    setConflict(theirs.length > 0 ? { current, theirs, mine } : null);
  }
  async function update(edited) {
    const changes = changedFields(base, edited);
    if (Object.keys(changes).length === 0) return base;
    try {
      return await patch(linkPath(base), changes, { headers: { "If-Match": `"${base.revision}"` } });
    } catch (problem) {
      if (problem.status !== 412) throw problem;
      await rebase();
      throw new FieldError("", "Nothing was saved, because someone else has edited this link. The form now has both sets of changes. Check it and save again.");
    }
  }
  async function save() {
    try {
      const { edited, updatePartners } = await assignPartner(values);
      const saved = isNew ? await post("/v1/links", { ...toKey(edited), ...toFields(edited) }) : await update(edited);
      toast([isNew ? "Link created." : "Link saved.", ...(saved.notices ?? []).map(describeMessage)].join(" "));
      await updatePartners(saved);
      navigate(link.partner ? back.href : linkHref(saved), { replace: true });
    } catch (problem) {
      throw explain(problem);
    }
  }

  const slugFor = (target) => [values.partner, suggestSlug(target)].filter(Boolean).join("-");
  const setTarget = (target) => form.set(slugChosen || values.match !== "exact" ? { target } : { target, slug: slugFor(target) });
  const setSlug = (slug) => {
    setSlugChosen(true);
    form.set({ slug });
  };
  const counted = (list, noun) => list.length > 0 && plural(list.length, noun);
  return html`
    <div class="link-form">
      <${Page} title=${isNew ? "New link" : "Edit link"} back=${back}>
        <${Card}>
          <${Form} form=${form} guarded submit=${isNew ? "Create link" : "Save"} onSubmit=${save} onCancel=${() => navigate(back.href)}>
            <${DestinationField} values=${values} autofocus=${isNew} onChange=${setTarget} />
            ${!(values.partner && values.macros) && html`<${AttributionNotice} form=${form} />`}
            ${isNew && html`<${KeyFields} form=${form} user=${user} onSlugChange=${setSlug} />`}
            <${PartnerFields} form=${form} user=${user} />
            <div class="fields wide">
              <${TagsField} name="tags" label="Tags" />
              <${TextField} name="note" label="Note" placeholder="Only your team sees this" rows="1" />
            </div>
            <${CheckboxField} name="enabled" label="Enabled" />
            <${UTMSection} form=${form} />
            <${Section} title="Rules" summary=${counted(values.rules, "rule")} open=${values.rules.length > 0}>
              <${RulesEditor} rules=${values.rules} onChange=${(rules) => form.set({ rules })} />
            <//>
            <${Section} title="Split test" summary=${counted(values.split, "variant")} open=${values.split.length > 0}><${SplitEditor} form=${form} /><//>
            <${LimitsSection} form=${form} />
            <${FraudSection} form=${form} />
            <${AdvancedSection} form=${form} isNew=${isNew} />
            ${conflict && html`<${ConflictNotice} conflict=${conflict} />`}
          <//>
        <//>
      <//>
    </div>`;
}
