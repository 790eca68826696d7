import { download } from "../../lib/api.js";
import { html } from "../../lib/preact.js";
import { Dialog } from "../../ui/dialog.js";
import { Form, SelectField, useForm } from "../../ui/form.js";
import { Details, Notice } from "../../ui/page.js";
import { domainLabel } from "./list-filters.js";

/** ExportDialog saves the links that match the filters as a file. */
export function ExportDialog({ filters: { broken, ...filters }, close }) {
  const form = useForm({ format: "xlsx" });
  const save = async ({ format }) => {
    await download(`links.${format}`, "/v1/export", { ...filters, format });
    close();
  };
  const items = [["Search", filters.text], ["Tag", filters.tag], ["Domain", domainLabel(filters.domain)]];
  const filtered = items.some(([, value]) => value);
  return html`
    <${Dialog} title="Export links" onClose=${close}>
      <${Form} form=${form} submit="Download" onSubmit=${save} onCancel=${close}>
        <p>The file contains ${filtered ? "the links that match these filters" : "all links"}. You can edit it and import it again.</p>
        ${filtered && html`<${Details} items=${items} />`}
        ${broken && html`<${Notice} tone="warning">The filter for broken links doesn't apply, so the file also includes working links.<//>`}
        <${SelectField} name="format" label="Format" options=${[["xlsx", "Excel"], ["csv", "CSV"], ["ndjson", "JSON Lines"]]} />
      <//>
    <//>`;
}
