// A report's filters are in the address as the API takes them: slug, domain, tag and prefix select links, and filter lists conditions on clicks.
import { get } from "../../lib/api.js";
import { countryOptions } from "../../lib/countries.js";
import { linkName, plural } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { html, useState } from "../../lib/preact.js";
import { setParams } from "../../lib/router.js";
import { useSettled } from "../../lib/typing.js";
import { Button } from "../../ui/button.js";
import { Chip } from "../../ui/chip.js";
import { Dialog, openDialog } from "../../ui/dialog.js";
import { Form, TextField, useForm } from "../../ui/form.js";
import { Loaded } from "../../ui/page.js";
import { searchLinks } from "../../ui/pick-dialog.js";
import { Picker } from "../../ui/picker.js";
import { toastError } from "../../ui/toast.js";
import { dimensionOptions, dimensions, isSelectable, isTime, possibleSlugs, valueLabel } from "./dimensions.js";
import { CountryCredit } from "./notes.js";

const prefixTitle = "Link starts with";

/** readFilters returns the filters in the parameters of an address, as a query for the API. */
export const readFilters = (params) => Object.fromEntries(["slug", "domain", "tag", "prefix", "filter"].map((name) => [name, params.get(name) ?? ""]));

/** conditionsOf returns the conditions on clicks, each as [dimension, value]. */
export const conditionsOf = (filters) => filters.filter.split(",").filter(Boolean).map((text) => text.split(/:(.*)/s, 2));

/** withFilter returns filters with a value for a dimension, or without that dimension if the value is empty. A link is given by its slug. */
export function withFilter(filters, name, value) {
  if (name === "link") return { ...filters, slug: value };
  if (["tag", "domain", "prefix"].includes(name)) return { ...filters, [name]: value };
  const conditions = [...conditionsOf(filters).filter(([other]) => other !== name), ...(value ? [[name, value]] : [])];
  return { ...filters, filter: conditions.map((condition) => condition.join(":")).join() };
}

// withLink returns filters that select the link with a name from a report. Only the API can tell whether the name starts with a domain.
async function withLink(filters, name, period) {
  const [slug, rest] = possibleSlugs(name);
  const isSlug = !rest || (await get("/v1/reports", { ...period.query, by: "link", domain: "*", slug })).rows.length > 0;
  return { ...filters, ...(isSlug ? { domain: "*", slug } : { domain: name.slice(0, -rest.length - 1), slug: rest }) };
}

function ValuePicker({ name, filters, period, user, close }) {
  const [text, setText] = useState("");
  const others = withFilter(name === "link" && filters.slug ? { ...filters, domain: "" } : filters, name, "");
  const result = useLoad((signal) => get("/v1/reports", { ...others, ...period.query, by: name, limit: 500 }, { signal }));
  const rows = result.data?.rows ?? [];
  const hasMore = rows.some((row) => row[name] === "other");
  const searchesLinks = name === "link" && hasMore && user.can.readLinks && text !== "";
  const linkText = useSettled(searchesLinks ? text : "");
  const found = useLoad((signal) => (linkText ? searchLinks(linkText, signal) : []), [linkText]);

  const options = new Map();
  const addOption = (value, label, detail) => !options.has(value) && isSelectable(name, value) && options.set(value, [value, label, detail]);
  for (const row of rows) addOption(row[name], valueLabel(name, row[name]), plural(row.clicks, "click"));
  if (name === "country" && text) for (const [code, country] of countryOptions) addOption(code, country);
  for (const link of found.data ?? []) addOption(linkName(link), linkName(link));
  if (hasMore && text && !searchesLinks) addOption(text, text, "exactly this");

  const pick = async (value) => {
    if (name !== "link") return close(withFilter(filters, name, value));
    const link = found.data?.find((candidate) => linkName(candidate) === value);
    return link ? close({ ...filters, domain: link.domain, slug: link.slug }) : withLink(filters, value, period).then(close, toastError);
  };
  if (result.error) return html`<${Loaded} result=${result} />`;
  return html`
    <${Picker} label="Search" options=${[...options.values()]} loading=${result.loading || (searchesLinks && (linkText !== text || found.loading))}
      onSearch=${setText} onPick=${pick} />
    ${name === "country" && html`<${CountryCredit} />`}`;
}

function PrefixForm({ filters, close }) {
  const form = useForm({ prefix: filters.prefix });
  return html`
    <${Form} form=${form} submit="Apply" onSubmit=${({ prefix }) => close({ ...filters, prefix: prefix.trim() })} onCancel=${close}>
      <${TextField} name="prefix" label=${prefixTitle} placeholder="summer/" required autofocus />
    <//>`;
}

function FilterDialog(props) {
  const { filters, subIDs, close } = props;
  const [name, setName] = useState("");
  const [text, setText] = useState("");
  const options = [
    ...dimensionOptions(subIDs).filter(([key]) => !isTime(key)).toSpliced(3, 0, ["prefix", prefixTitle]),
    ...(text.length > 1 ? countryOptions.map(([code, country]) => [code, country, "Country"]) : []),
  ];
  const pick = (value) => (dimensions.has(value) || value === "prefix" ? setName(value) : close(withFilter(filters, "country", value)));
  return html`
    <${Dialog} title=${dimensions.has(name) ? `Filter: ${dimensions.get(name).title}` : "Add a filter"} onClose=${close}>
      ${name === "" && html`<${Picker} label="Search filters and countries" options=${options} onSearch=${setText} onPick=${pick} />`}
      ${name === "prefix" && html`<${PrefixForm} filters=${filters} close=${close} />`}
      ${dimensions.has(name) && html`<${ValuePicker} name=${name} ...${props} />`}
    <//>`;
}

/** Filters shows the active filters, and a button that adds one. subIDs is as for dimensionOptions. */
export function Filters({ filters, period, subIDs, user }) {
  const add = async () => {
    const changed = await openDialog((close) => html`<${FilterDialog} filters=${filters} period=${period} subIDs=${subIDs} user=${user} close=${close} />`);
    if (changed) setParams(changed);
  };
  const chip = ([name, value = ""]) => html`
    <${Chip} title=${name === "prefix" ? prefixTitle : (dimensions.get(name)?.title ?? name)} label=${isTime(name) ? value : valueLabel(name, value)}
      onRemove=${() => setParams(withFilter(filters, name, ""))} />`;
  const ofLinks = ["tag", "prefix", !filters.slug && "domain"].filter((name) => filters[name]).map((name) => [name, filters[name]]);
  return html`
    <${Button} icon="filter" onClick=${add}>Filter<//>
    ${filters.slug && html`<${Chip} title="Link" label=${linkName(filters)} onRemove=${() => setParams({ slug: "", domain: "" })} />`}
    ${[...ofLinks, ...conditionsOf(filters)].map(chip)}`;
}
