// This is the card with a partner's links and coupons in the console.
import { prefixURL } from "../../lib/address.js";
import { get, post } from "../../lib/api.js";
import { useLoad } from "../../lib/load.js";
import { html } from "../../lib/preact.js";
import { href, linkHref } from "../../lib/router.js";
import { Button } from "../../ui/button.js";
import { Dialog, openDialog } from "../../ui/dialog.js";
import { FieldError, Form, TextField, useForm } from "../../ui/form.js";
import { Card, Loaded } from "../../ui/page.js";
import { PublicAddressNotice } from "../../ui/public-address.js";
import { toast } from "../../ui/toast.js";
import { URLField } from "../links/fields.js";
import { canOwnLinks, planOwner } from "../links/form-partner.js";
import { fitStores } from "../links/store-fit.js";
import { isWebAddress, withClickID } from "../links/targets.js";
import { Coupons, SharedLink } from "./links.js";
import { shopLinkFor, shopOf } from "./shop.js";

const maxLinks = 5;

function describeSelection({ name, settings: { tags, links, params, url, coupons } }) {
  const pairs = Object.entries(params).map(([name, value]) => `${name}=${value}`);
  const isPlain = links.length > 0 ? tags.length === 0 : tags.join() === name;
  if (isPlain && pairs.length === 0) return "Sales through these count for this partner.";
  const conditions = [
    links.length > 0 && `on ${links.join(", ")}`,
    tags.length > 0 && `on links tagged ${tags.join(" or ")}`,
    pairs.length > 0 && `with ${pairs.join(" and ")}`,
  ];
  if (conditions.some(Boolean)) return `Clicks ${conditions.filter(Boolean).join(", ")} count for this partner.`;
  return url && !coupons ? "This partner gets every click that belongs to no other partner." : "No links are assigned to this partner.";
}

// loadLinks returns the first links of a partner, optionally those that contain text. The API filters by one tag at a time.
async function loadLinks({ tags, links: slugs }, signal, text) {
  const queries = tags.length > 0 ? tags.slice(0, maxLinks).map((tag) => ({ tag })) : slugs.length > 0 ? [{}] : [];
  const pages = await Promise.all(queries.map((query) => get("/v1/links", { ...query, text, slug: slugs, sort: "newest", limit: maxLinks }, { signal })));
  return [...new Map(pages.flatMap((page) => page.links).map((link) => [linkHref(link), link])).values()].slice(0, maxLinks);
}

// ShopLinkDialog creates a shop link for the named partner. It suggests the site and the domain of example, which is one of their links, if any.
function ShopLinkDialog({ name, example, user, close }) {
  const form = useForm({ target: example?.target.match(/^https?:\/\/[^/?#{]+/)?.[0] ?? "", slug: name });
  const key = { domain: example?.domain, slug: form.values.slug.replace(/^[\s/]+|[\s/*]+$/g, "") };
  const save = async ({ target }) => {
    const address = target.trim().replace(/^(https?:\/\/)?/i, (scheme) => scheme.toLowerCase() || "https://");
    const link = isWebAddress(target) && shopLinkFor({ ...key, target: fitStores(withClickID(address), user.store_kinds), tags: [] });
    if (!link) throw new FieldError("target", `"${target}" is not the address of a shop, such as https://store.example`);
    if (!key.slug) throw new FieldError("slug", `enter a word such as ${name}`);
    const { tags, updatePartners } = await planOwner(link, name);
    const saved = await post("/v1/links", { ...link, tags }).catch((problem) => {
      throw problem.kind === "exists" ? new FieldError("slug", "this slug is already taken") : problem;
    });
    toast("The partner can now make product links on their page.");
    await updatePartners(saved);
    close(true);
  };
  const prefix = prefixURL({ ...key, slug: `${key.slug}/*` }, user) || `/${key.slug}/`;
  return html`
    <${Dialog} title="Allow product links" onClose=${close}>
      <${Form} form=${form} submit="Allow" onSubmit=${save} onCancel=${close}>
        <${URLField} name="target" label="Shop address" hint="The partner can link to any page of this site, and to no other site." required autofocus />
        <${TextField} name="slug" label="Slug" hint="Their links look like ${prefix}products/hat." autocapitalize="off" required />
      <//>
    <//>`;
}

/** Sharing shows a partner's links and coupons, and adds links. It calls onChange if the partner may have changed. */
export function Sharing({ partner, user, onChange }) {
  const { name, settings, revision } = partner;
  const links = useLoad((signal) => Promise.all([loadLinks(settings, signal), loadLinks(settings, signal, "{+path}")]), [revision]);
  const actions = settings.tags.length > 0 && html`<a href=${href("links", { tag: settings.tags[0] })}>View in Links</a>`;
  const allow = async (example) => {
    if (!(await openDialog((close) => html`<${ShopLinkDialog} name=${name} example=${example} user=${user} close=${close} />`))) return;
    links.reload();
    onChange();
  };
  return html`
    <${Card} title="Links and coupons" description=${describeSelection(partner)} actions=${actions}>
      <${Loaded} result=${links}>${([list, prefixLinks]) => html`
        ${list.length > 0 && html`
          <ul class="shared" aria-label="Links">${list.map((link) => html`<${SharedLink} link=${link} user=${user} href=${linkHref(link)} />`)}</ul>
          ${!user.public_url && html`<${PublicAddressNotice} />`}`}
        <${Coupons} codes=${(settings.coupons ?? []).slice(0, maxLinks)} />
        ${user.can.writeLinks && canOwnLinks(partner) && html`
          <div class="row">
            <${Button} icon="plus" href=${href("link", { partner: name })}>Add link<//>
            ${!prefixLinks.some(shopOf) && html`<${Button} onClick=${() => allow(list.find(shopLinkFor))}>Allow product links<//>`}
          </div>`}`}
      <//>
    <//>`;
}
