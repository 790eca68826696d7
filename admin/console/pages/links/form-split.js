import { html } from "../../lib/preact.js";
import { Button } from "../../ui/button.js";
import { CheckboxField, TextField } from "../../ui/form.js";
import { fieldLabel, variantShare } from "./describe.js";
import { URLField } from "./fields.js";
import { withKey } from "./form-values.js";

function Variant({ split, index, onChange, onRemove }) {
  const variant = split[index];
  const bind = (field) => ({ name: `split[${index}].${field}`, value: variant[field], onChange: (value) => onChange({ ...variant, [field]: value }) });
  return html`
    <fieldset class="editor" aria-label="Variant ${index + 1}">
      <div class="row spread">
        <span><strong>Variant ${index + 1}</strong> <span class="muted">${variantShare(variant, split)} of visitors</span></span>
        <${Button} kind="quiet" icon="trash" label="Remove variant ${index + 1}" onClick=${onRemove} />
      </div>
      <div class="variant-fields">
        <${TextField} label="Name" maxlength="100" placeholder="Optional" ...${bind("name")} />
        <${URLField} label="URL" required ...${bind("target")} />
        <${TextField} label="Weight" type="number" min="0" max="1000000" required ...${bind("weight")} />
      </div>
    </fieldset>`;
}

/** SplitEditor edits the variants of a link. A stored variant keeps its ID, and therefore its statistics and its visitors. */
export function SplitEditor({ form }) {
  const { split, target } = form.values;
  const variant = (url) => withKey({ name: "", target: url, weight: split.at(-1)?.weight ?? 50 });
  const add = () => form.set({ split: [...(split.length > 0 ? split : [variant(target)]), variant("")] });
  const remove = (i) => {
    const rest = split.toSpliced(i, 1);
    // A split needs two variants, so the last one becomes the destination.
    form.set(rest.length > 1 ? { split: rest } : { split: [], target: rest[0].target || target });
  };
  return html`
    <p class="muted">Divide visitors between several pages to see which sells best. Visitors who match a rule aren't included.</p>
    ${split.map(({ key }, i) => html`
      <${Variant} key=${key} split=${split} index=${i} onChange=${(next) => form.set({ split: split.with(i, next) })} onRemove=${() => remove(i)} />`)}
    <div><${Button} icon="plus" onClick=${add}>${split.length > 0 ? "Add variant" : "Start a split test"}<//></div>
    ${split.length > 0 && html`<${CheckboxField} name="sticky" label=${fieldLabel("sticky")} />`}`;
}
