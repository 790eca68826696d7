// A link doesn't store its partner. Partners select links by tag or by slug, so choosing one edits the link's tags or the partner's slugs.
import { useLoad } from "../../lib/load.js";
import { loadPartners, partnerLabel } from "../../lib/partner-names.js";
import { html } from "../../lib/preact.js";
import { session } from "../../lib/session.js";
import { Button } from "../../ui/button.js";
import { FieldError, SelectField } from "../../ui/form.js";
import { Notice } from "../../ui/page.js";
import { toast } from "../../ui/toast.js";
import { savePartner } from "../partners/form.js";
import { couponOf, withCoupon } from "../partners/shop.js";
import { mapDestinations, toKey } from "./form-values.js";
import { fitStores, storeProblem } from "./store-fit.js";
import { isWebAddress, splitURL, withClickID } from "./targets.js";

const conditions = ({ tags, links }) => Math.min(tags.length, 1) + Math.min(links.length, 1);

/** canOwnLinks reports whether a partner can be given a link. That excludes those who select clicks by parameter, or get all clicks. */
export const canOwnLinks = ({ settings }) => Object.keys(settings.params).length === 0 && (conditions(settings) > 0 || !settings.url || settings.coupons?.length > 0);

function selects({ settings: { tags, links } }, link) {
  const hasTag = tags.some((tag) => link.tags.includes(tag));
  return links.length > 0 ? links.includes(link.slug) && (hasTag || tags.length === 0) : hasTag;
}

// ownerOf returns the partner who gets a link's clicks: of those who select it, the first with the most conditions.
const ownerOf = (partners, link) => partners.filter((partner) => selects(partner, link)).sort((a, b) => conditions(b.settings) - conditions(a.settings))[0];

const loadOwners = async (signal) => (await loadPartners(signal)).partners.filter(canOwnLinks);

/**
 * planOwner prepares giving a link to the named partner, or to none. It returns the link's new tags, and the function updatePartners, which
 * must be called with the saved link. It throws a FieldError if that would not have the intended result.
 */
export async function planOwner(link, name) {
  const partners = await loadOwners();
  const chosen = partners.find((partner) => partner.name === name);
  if (name && !chosen) throw new FieldError("partner", `${partnerLabel(name)} has been deleted, or can't be given links. Choose another partner.`);
  if (chosen === ownerOf(partners, link)) return { tags: link.tags, updatePartners() {} };

  const previous = partners.filter((partner) => partner !== chosen && selects(partner, link));
  const tags = link.tags.filter((tag) => !previous.some(({ settings }) => settings.tags.includes(tag)));
  const ownTags = chosen?.settings.tags ?? [];
  if (ownTags.length > 0 && !ownTags.some((tag) => tags.includes(tag))) tags.push(ownTags.includes(name) ? name : ownTags[0]);

  // slugsOf returns the list of slugs that a partner needs.
  const slugsOf = (partner, slug) => {
    const { links, tags: selected } = partner.settings;
    if (partner === chosen) return links.length > 0 || selected.length === 0 ? [...new Set([...links, slug])] : links;
    return selected.length === 0 ? links.filter((other) => other !== slug) : links;
  };
  const planned = partners.map((partner) => ({ ...partner, settings: { ...partner.settings, links: slugsOf(partner, link.slug) } }));
  const widened = planned.find((partner) => !canOwnLinks(partner));
  if (widened) throw new FieldError("partner", `Without this link, ${partnerLabel(widened.name)} would get the clicks of all links. Edit or delete that partner first.`);
  const owner = ownerOf(planned, { ...link, tags });
  if (owner && owner.name !== name) throw new FieldError("partner", `The link would go to ${partnerLabel(owner.name)}, who has the same tag. Edit one of the partners first.`);

  async function updatePartners({ slug }) {
    try {
      for (const partner of partners) {
        const links = slugsOf(partner, slug);
        if (links.length !== partner.settings.links.length) await savePartner(partner, { links });
      }
    } catch (problem) {
      toast(`The link was saved, but not its partner. Edit the link, and choose the partner again. ${problem.message}`, { tone: "bad" });
    }
  }
  return { tags, updatePartners };
}

/** assignPartner applies the form's choice of a partner, if there is one. It returns the values to save, and updatePartners as planOwner does. */
export async function assignPartner(values) {
  if (typeof values.partner !== "string") return { edited: values, updatePartners() {} };
  const { tags, updatePartners } = await planOwner({ ...values, ...toKey(values) }, values.partner);
  const destinations = values.partner && values.macros ? mapDestinations(values, (url) => fitStores(withClickID(url), session.get().store_kinds)) : {};
  return { edited: { ...values, ...destinations, tags }, updatePartners };
}

// StoreNotice warns if a connected store would miss the click ID of a partner's link, and offers a correction if there is one.
function StoreNotice({ form, kinds }) {
  const { values } = form;
  const fit = (url) => fitStores(url, kinds);
  const typed = [values, ...values.rules, ...values.split].map((row) => row.target);
  const saved = values.partner ? typed.map((url) => fit(withClickID(url))) : typed;
  const broken = saved.find((url) => storeProblem(url, kinds));
  if (!broken || !values.macros) return null;
  const action = !storeProblem(fit(broken), kinds) && html`<${Button} onClick=${() => form.set(mapDestinations(values, fit))}>Correct destination<//>`;
  return html`
    <${Notice} tone="warning" action=${action}>
      <strong>This link can lose sales, unless your store has the script.</strong> ${storeProblem(broken, kinds)}
    <//>`;
}

/** PartnerFields chooses the link's partner and, for Shopify, the coupon that it applies. */
export function PartnerFields({ form, user }) {
  const { values } = form;
  const { data: partners = [] } = useLoad((signal) => (user.can.manage ? loadOwners(signal) : []));
  if (partners.length === 0) return null;
  const name = values.partner ?? ownerOf(partners, { ...values, ...toKey(values) })?.name ?? "";
  const own = partners.find((partner) => partner.name === name)?.settings.coupons ?? [];
  const coupon = couponOf(values.target);
  const codes = [...new Set([...own, coupon])].filter(Boolean);

  // A macro in the path would let visitors choose where Shopify redirects them.
  const takesCoupon = (url) => isWebAddress(url) && !splitURL(url).base.includes("{");
  const hostOf = (url) => url.trim().replace(/^https?:\/\//i, "").split(/[/?#]/)[0];
  const applying = (code) => mapDestinations(values, (url) => (takesCoupon(url) && hostOf(url) === hostOf(values.target) ? withCoupon(url, code) : url));
  const choose = (partner) => form.set({ partner, ...(own.includes(coupon) ? applying("") : {}) });
  return html`
    <div class="fields wide">
      <${SelectField} name="partner" label="Partner" options=${[["", "No partner"], ...partners.map((partner) => [partner.name, partnerLabel(partner.name)])]}
        hint=${values.partner && "The destination gets the click ID, so that sales are credited."} value=${name} onChange=${choose} />
      ${user.coupon_links && codes.length > 0 && html`
        <${SelectField} label="Coupon" options=${[["", "Don't apply a coupon"], ...codes.map((code) => [code, `Apply ${code} at checkout`])]}
          hint="For a destination in your Shopify store." disabled=${!takesCoupon(values.target)} value=${coupon} onChange=${(code) => form.set(applying(code))} />`}
    </div>
    ${name && html`<${StoreNotice} form=${form} kinds=${user.store_kinds} />`}`;
}
