import { del, get, patch } from "../../lib/api.js";
import { useLoad } from "../../lib/load.js";
import { html, useState } from "../../lib/preact.js";
import { Button } from "../../ui/button.js";
import { confirmDialog, Dialog, openDialog } from "../../ui/dialog.js";
import { FieldError, Section, TextField } from "../../ui/form.js";
import { Card, Empty, Loaded, Notice } from "../../ui/page.js";
import { Table } from "../../ui/table.js";
import { toast } from "../../ui/toast.js";
import { CertificateBadge } from "../operations/certificates.js";
import { domainFields } from "./fields.js";
import { Setting, Settings, SettingsCard, SettingsForm, useEditor } from "./form.js";
import { hostName } from "./kinds.js";
import { Rows } from "./rows.js";

const domainPath = (host) => `/v1/domains/${encodeURIComponent(host)}`;
const domainName = (host) => (host === "*" ? "All domains" : host);

// DomainDialog edits a domain, or adds one if domain is undefined.
function DomainDialog({ domain, readOnly, close }) {
  const [typedHost, setHost] = useState("");
  const editor = useEditor(domainFields, domain?.settings ?? {});
  const save = async () => {
    const host = domain?.host ?? hostName(typedHost);
    const [current, headers] = domain ? [await get(domainPath(host)), {}] : [{}, { "If-None-Match": "*" }];
    try {
      await patch(domainPath(host), editor.changes(current), { headers });
    } catch (problem) {
      throw problem.status === 412 ? new FieldError("host", "This domain has already been added.") : problem;
    }
    close(host);
  };
  return html`
    <${Dialog} wide title=${domain ? domainName(domain.host) : "Add a domain"} onClose=${close}>
      <${SettingsForm} editor=${editor} readOnly=${readOnly} submit=${!readOnly && (domain ? "Save" : "Add domain")} onSubmit=${save} onCancel=${close}>
        ${!domain && html`
          <${TextField} name="host" label="Domain" placeholder="go.example.com" required autofocus value=${typedHost} onChange=${setHost}
            hint="Its DNS record must point to your Turnout servers. *.example.com covers all subdomains, and * all domains." />`}
        <${Settings} paths=${["https", "default_target"]} />
        <${Setting} path="own_links_only" />
        <${Section} title="Redirects"><${Settings} paths=${["default_status", "prefetch", "case", "slug_from"]} /><//>
        <${Section} title="HTTPS options"><${Settings} paths=${["http", "hsts_max_age"]} /><//>
        <${Section} title="Files" summary="robots.txt and app links" open=${editor.values.files.length > 0}>
          <${Rows} path="files" noun="file" blank=${{ key: "", value: "" }} hint="The domain can serve robots.txt, and files below .well-known/.">
            ${(file, bind) => html`
              <${TextField} label="Path" placeholder="robots.txt" required ...${bind("key")} />
              <${TextField} label="Content" rows="3" spellcheck=${false} ...${bind("value")} />`}
          <//>
        <//>
      <//>
    <//>`;
}

// The API rejects an account that has only one of its keys.
function dropEmptyAccount(body) {
  if (body.acme?.external_account?.key_id === null) body.acme.external_account = null;
}

/** DomainSettings lists the domains that have settings of their own, and has the certificate authority. */
export function DomainSettings({ settings, user }) {
  const result = useLoad((signal) => Promise.all(["/v1/domains", "/v1/certificates"].map((path) => get(path, {}, { signal }))), [], { every: 10_000 });
  const [{ domains = [] } = {}, { certificates = [] } = {}] = result.data ?? [];
  const edit = async (domain) => {
    const host = await openDialog((close) => html`<${DomainDialog} domain=${domain} readOnly=${!user.can.admin} close=${close} />`);
    if (!host) return;
    toast(`${domainName(host)}: saved.`);
    result.reload();
  };
  const remove = async ({ host }) => {
    const body = "Its links keep working, with the default settings. Its files are deleted, and its certificate is no longer renewed.";
    const title = `Remove ${host === "*" ? "the settings for all domains" : host}?`;
    if (await confirmDialog({ title, body, action: "Remove domain", danger: true, run: () => del(domainPath(host)) })) result.reload();
  };
  const https = ({ host }) => {
    const certificate = certificates.find(({ domain }) => domain === host);
    return certificate ? html`<${CertificateBadge} certificate=${certificate} />` : html`<span class="muted">None of its own</span>`;
  };
  const columns = [
    { title: "Domain", cell: ({ host }) => domainName(host) },
    { title: "Certificate", class: "nowrap", cell: https },
    { title: "Default redirect", cell: (domain) => domain.settings.default_target ?? "–" },
    { title: "Actions", hideTitle: true, class: "actions", cell: (domain) => html`
      <${Button} onClick=${() => edit(domain)}>${user.can.admin ? "Edit" : "View"}<//>
      ${user.can.admin && html`<${Button} kind="quiet" icon="trash" label="Remove ${domain.host}" onClick=${() => remove(domain)} />`}` },
  ];
  const empty = html`<${Empty} title="No domains have been added.">Links work on every domain that points to Turnout, even if it isn't listed here.<//>`;
  const lacksTerms = !settings.acme.accept_terms && domains.some((domain) => domain.settings.https === "auto");
  return html`
    <${Card} flush title="Domains" description="Add a domain to give it an HTTPS certificate, files or its own default redirect."
      actions=${user.can.admin && html`<${Button} kind="primary" icon="plus" onClick=${() => edit()}>Add a domain<//>`}>
      ${lacksTerms && html`<${Notice} tone="warning">No certificates are ordered until the certificate authority's terms are accepted below.<//>`}
      <${Loaded} result=${result}>${() => html`<${Table} label="Domains" columns=${columns} rows=${domains} rowKey=${({ host }) => host} empty=${empty} />`}<//>
    <//>
    <${SettingsCard} title="Certificates" description="Automatic certificates come from Let's Encrypt, unless you choose another authority." adjust=${dropEmptyAccount}>
      <${Setting} path="acme.accept_terms" />
      <${Settings} paths=${["acme.contact"]} />
      <${Section} title="Another authority">
        <${Setting} path="acme.directory" />
        <${Settings} paths=${["acme.external_account.key_id", "acme.external_account.hmac_key"]} />
      <//>
    <//>`;
}
