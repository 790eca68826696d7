import { get } from "../../lib/api.js";
import { useLoad } from "../../lib/load.js";
import { html, useState } from "../../lib/preact.js";
import { setParams } from "../../lib/router.js";
import { useTypingPause } from "../../lib/typing.js";
import { Button } from "../../ui/button.js";
import { Chip } from "../../ui/chip.js";
import { Dialog, openDialog } from "../../ui/dialog.js";
import { SelectField, TextField } from "../../ui/form.js";
import { PeriodPicker } from "../../ui/period.js";
import { pick } from "../../ui/pick-dialog.js";
import { Picker } from "../../ui/picker.js";

/** useSearchText returns { value, onChange } for the search field. The text moves to the address when the user pauses. */
export function useSearchText(params) {
  const [typed, setTyped] = useState(null); // null once the address has the text
  useTypingPause(typed, () => {
    if (typed === null) return;
    setParams({ text: typed }, { replace: true });
    setTyped(null);
  });
  return { value: typed ?? params.get("text") ?? "", onChange: setTyped };
}

// DomainPicker offers the domains that have settings or appear in the list. Links can have other domains too, so it also offers what is typed.
function DomainPicker({ links, user, close }) {
  const [typed, setTyped] = useState("");
  const { data, loading } = useLoad((signal) => (user.can.readSettings ? get("/v1/domains", {}, { signal }) : null));
  const hosts = new Set(["*", ...(data?.domains ?? []).map(({ host }) => host), ...links.map(({ domain }) => domain), ...(typed.includes(".") ? [typed] : [])]);
  const options = [...hosts].map((host) => [host, domainLabel(host)]);
  return html`<${Picker} label="Search domains" options=${options} loading=${loading} onSearch=${setTyped} onPick=${close} />`;
}

/** domainLabel names a value of the domain filter. */
export const domainLabel = (domain) => (domain === "*" ? "No specific domain" : domain);

// FilterButton sets a filter to the value that choose resolves to, or shows the filter's text.
function FilterButton({ name, label, text, choose }) {
  if (text) return html`<${Chip} title=${label} label=${text} onRemove=${() => setParams({ [name]: "" })} />`;
  const set = async () => {
    const value = await choose();
    if (value) setParams({ [name]: value });
  };
  return html`<${Button} icon="filter" onClick=${set}>${label}<//>`;
}

/** ListFilters is the toolbar of the list. search is a result of useSearchText, orders are the options for sorting, and links are those on the page. */
export function ListFilters({ filters, search, sort, orders, period, links, user }) {
  const chooseTag = async () => (await pick("tag"))?.params.tag;
  const chooseDomain = () => openDialog((close) => html`
    <${Dialog} title="Choose a domain" onClose=${close}><${DomainPicker} links=${links} user=${user} close=${close} /><//>`);
  return html`
    <div class="toolbar">
      <${TextField} type="search" label="Search links" hideLabel placeholder="Search links" ...${search} />
      ${user.can.readReports && html`<${PeriodPicker} period=${period} />`}
      <${FilterButton} name="tag" label="Tag" text=${filters.tag} choose=${chooseTag} />
      <${FilterButton} name="domain" label="Domain" text=${domainLabel(filters.domain)} choose=${chooseDomain} />
      <${SelectField} label="Show" hideLabel options=${[["", "All links"], ["true", "Broken links"]]} value=${filters.broken || ""}
        onChange=${(broken) => setParams({ broken })} />
      <${SelectField} label="Sort by" hideLabel options=${orders} value=${sort} onChange=${(order) => setParams({ sort: order })} />
    </div>`;
}
