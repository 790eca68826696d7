import { get, patch } from "../../lib/api.js";
import { html } from "../../lib/preact.js";
import { Dialog, openDialog } from "../../ui/dialog.js";
import { CheckboxField, Form, TextField, useForm } from "../../ui/form.js";
import { toast } from "../../ui/toast.js";

function HostDialog({ settings, close }) {
  const form = useForm({ partner_page_host: settings.partner_page_host ?? "", accept: false });
  const save = async (values) => {
    const changes = { partner_page_host: values.partner_page_host.trim() || null, acme: values.accept ? { accept_terms: true } : undefined };
    const saved = await patch("/v1/settings", changes);
    toast(saved.partner_page_host ? `The partner page is at https://${saved.partner_page_host}.` : "The public partner page is turned off.");
    close(true);
  };
  const authority = settings.acme?.directory && !settings.acme.directory.includes("letsencrypt.org") ? "your certificate authority" : "Let's Encrypt";
  return html`
    <${Dialog} title="Address of the partner page" onClose=${close}>
      <${Form} form=${form} submit="Save" onSubmit=${save} onCancel=${close}>
        <p>Partners see their own links and earnings at this address, over HTTPS on port 443. They can't reach the console or anyone else's data.</p>
        <${TextField} name="partner_page_host" label="Host name" placeholder="partners.example.com" inputmode="url" autofocus
          hint="Point it at the same servers as your links. Use a separate name, because links don't work on it. Leave it empty to turn the page off." />
        ${!settings.acme?.accept_terms && html`
          <${CheckboxField} name="accept" label="Get a certificate automatically"
            hint="You accept the terms of ${authority}. This isn't needed if a proxy or your own certificate provides HTTPS." />`}
      <//>
    <//>`;
}

/** openPartnerHostDialog changes the public host of the partner page. The promise resolves to true once that is saved. */
export async function openPartnerHostDialog() {
  const settings = await get("/v1/settings");
  return openDialog((close) => html`<${HostDialog} settings=${settings} close=${close} />`);
}
