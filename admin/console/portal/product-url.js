// These functions turn what a partner pastes into a product link.
import { decode, setParameter, splitURL } from "../pages/links/targets.js";
import { withCoupon } from "../pages/partners/shop.js";

/** labelParameter returns the parameter that holds a partner's labels: the first sub-ID that doesn't identify the partner. */
export function labelParameter({ params }) {
  let number = 1;
  while (`sub${number}` in params) number++;
  return `sub${number}`;
}

// cleanLabel turns "Story 3" into "story-3", so that both are counted together.
const cleanLabel = (text) => (text.normalize("NFC").toLowerCase().match(/[\p{L}\p{M}\p{N}_]+/gu) ?? []).join("-");

// tracking matches the parameters that describe an earlier visit rather than the page, and any parameter that holds a click ID.
const tracking = /^(utm_\w+|sub\d+|cost|\w*clid|[gw]braid|srsltid|igsh(id)?|mc_[ce]id|_(ga|gl|pos|psq|sid|ss|v))(=|$)|=[0-9a-v]{40}$/i;

// namesHost reports whether the value of a parameter is an address with a host, to which a shop might redirect.
const namesHost = (pair) => /=(https?:|[/\\]{2})/i.test(decode(pair).replace(/[\s\p{Cc}]/gu, ""));

const siteOf = (url) => url.host.replace(/^(www|m)\.|\.$/g, "");

// findURL returns the address in a text, or null. The address may lack its scheme, be a path below base, or be part of a sentence.
function findURL(text, base) {
  const visible = text.replace(/[\u200b\u200e\u200f\u202a-\u202e\u2060-\u2069\ufeff]/g, "").replaceAll("&amp;", "&").trim();
  const [found] = /https?:\/\/[^\s<>"]+/i.exec(visible.split(/\?\S/)[0]) ?? /^\/\S*|[\p{L}\p{N}-]+\.[\p{L}\p{N}]/u.exec(visible) ?? [];
  if (!found) return null;
  const [word] = visible.slice(visible.indexOf(found)).split(/[\s<>"“”«»。]/);
  const address = word.replace(word.includes("(") ? /[.,;!'’]+$/ : /[.,;!'’)]+$/, "");
  const complete = /^(https?:)?\//i.test(address) ? address : `https://${address}`;
  return URL.canParse(complete, base) ? new URL(complete, base) : null;
}

/**
 * productLink returns { address, page } for a pasted address, or { problem }. Each of shops is { url, prefix }: where a shop link leads, and
 * how its addresses start. label and coupon may be empty.
 */
export function productLink(pasted, { shops, partner, label, coupon }) {
  const found = findURL(pasted, shops[0].url);
  const url = found && new URL(withCoupon(found.href, ""));
  const shop = url && shops.find((other) => siteOf(other.url) === siteOf(url) && url.pathname.startsWith(other.url.pathname));
  if (!shop) {
    const sites = [...new Set(shops.map((other) => other.url.host + other.url.pathname.slice(0, -1)))].join(" or ");
    return { problem: `${url ? `This page of ${url.host} isn't part of the shop.` : "This isn't a web address."} Paste the address of a page on ${sites}.` };
  }
  const name = cleanLabel(label);
  if (name === "other" || (label.trim() && !name)) return { problem: `“${label}” can't be a label. Choose one such as story-3.` };
  if (coupon && shop.url.pathname !== "/") return { problem: "Links to this part of the shop can't apply a coupon." };

  const query = splitURL(url.search).pairs.filter((pair) => !tracking.test(pair) && !namesHost(pair)).join("&");
  const page = `${url.pathname.replace(/\/+/g, "/")}${query && "?"}${query}${url.hash}`;
  let address = shop.prefix + withCoupon(page, coupon).slice(shop.url.pathname.length);
  for (const [parameter, value] of Object.entries({ ...partner.params, [labelParameter(partner)]: name })) address = setParameter(address, parameter, value);
  return { address, page: shop.url.origin + page };
}
