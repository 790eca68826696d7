// This dialog picks a partner, link, tag or store, for example as a filter.
import { get, linkPath } from "../lib/api.js";
import { linkName, plural } from "../lib/format.js";
import { useLoad } from "../lib/load.js";
import { loadPartners, partnerLabel } from "../lib/partner-names.js";
import { html, useState } from "../lib/preact.js";
import { useSettled } from "../lib/typing.js";
import { Dialog, openDialog } from "./dialog.js";
import { Loaded } from "./page.js";
import { Picker } from "./picker.js";

/** searchLinks returns the first links that contain a text. Matches in destinations, tags and notes can't crowd out the slugs that start with it. */
export async function searchLinks(text, signal) {
  // Without sort, the API would search only as many links as one page may read.
  const load = (query) => get("/v1/links", { ...query, sort: "name", limit: 50 }, { signal });
  const pages = await Promise.all([text && load({ prefix: text }), load({ text })].filter(Boolean));
  return [...new Map(pages.flatMap((page) => page.links).map((link) => [linkPath(link), link])).values()];
}

// Each list loads its choices as { label, detail, params }. A list that is too long to load at once is searched by the API.
const lists = {
  partner: {
    async load(text, signal) {
      const { partners } = await loadPartners(signal);
      return partners.map(({ name, settings }) => ({
        label: partnerLabel(name), keywords: settings.coupons?.join(", "), params: { partner: name },
      }));
    },
  },
  link: {
    searches: true,
    async load(text, signal) {
      const links = await searchLinks(text, signal);
      return links.map((link) => ({ label: linkName(link), params: { slug: link.slug, domain: link.domain ?? "*" }, regex: link.match === "regex" }));
    },
  },
  tag: {
    searches: true,
    async load(text, signal) {
      const { tags } = await get("/v1/tags", { text, limit: 100 }, { signal });
      return tags.map(({ tag, links }) => ({ label: tag, detail: plural(links, "link"), params: { tag } }));
    },
  },
  store: {
    async load(text, signal) {
      const { stores } = await get("/v1/stores", {}, { signal });
      return stores.map(({ name }) => ({ label: name, params: { store: name } }));
    },
  },
};

function PickDialog({ kind, extra, close }) {
  const list = lists[kind];
  const [typed, setTyped] = useState("");
  const text = useSettled(typed);
  const result = useLoad((signal) => list.load(text, signal), [text]);
  const choices = [...(result.data ?? []), ...extra];
  // The keywords are part of the label, so that a partner can be found by a coupon.
  const options = choices.map((choice, i) => [`#${i}`, choice.keywords ? `${choice.label} (${choice.keywords})` : choice.label, choice.detail]);
  return html`
    <${Dialog} title="Choose a ${kind}" onClose=${close}>
      ${result.error && html`<${Loaded} result=${result} />`}
      <${Picker} label="Search ${kind}s" options=${options} loading=${result.loading || text !== typed} onSearch=${list.searches ? setTyped : undefined}
        onPick=${(value) => close(choices[value.slice(1)])} />
    <//>`;
}

/**
 * pick lets the user choose a "partner", "link", "tag" or "store". extra lists further choices. The promise resolves to { label, params }, where params
 * selects the choice in the API, or to undefined if the user cancels.
 */
export const pick = (kind, extra = []) => openDialog((close) => html`<${PickDialog} kind=${kind} extra=${extra} close=${close} />`);
