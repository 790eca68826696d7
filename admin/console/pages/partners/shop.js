// A shop link is a prefix link, such as mia/*, that leads to the same path in a shop. A partner's product links are addresses below it, so
// making one stores nothing.
import { decode, getParameter, setParameter, splitURL } from "../links/targets.js";

/** shopOf returns the URL below which a shop link leads, or null for any other link. */
export function shopOf({ match, query, macros, target }) {
  const [, base] = /^(https?:\/\/[^{}?#]+\/)\{\+path\}(\?|$)/.exec(target) ?? [];
  return match === "prefix" && macros && query !== "drop" && URL.canParse(base) ? new URL(base) : null;
}

/**
 * shopLinkFor returns the shop link that goes with a link to one page, as the import of partners does. It keeps the parameters for tracking. It
 * returns null unless the destination is a web site with a click ID in its query, other than a payment link.
 */
export function shopLinkFor({ domain, slug, target, tags }) {
  const { base, pairs } = splitURL(target);
  const [origin] = /^https?:\/\/[^/{]+/.exec(base) ?? [];
  const query = pairs.filter((pair) => /^utm_|\{click_id\}/.test(pair)).join("&");
  if (!origin || origin === "https://buy.stripe.com" || !query.includes("{click_id}")) return null;
  return { domain, slug: `${slug.replace(/\/$/, "")}/*`, target: `${origin}/{+path}?${query}`, query: "append", tags };
}

const splitPath = (target) => /^((?:https?:\/\/)?[^/?#]*)([^?#]*)(.*)$/is.exec(target.trim()).slice(1);

/** couponOf returns the code that a Shopify discount URL applies, or "" for any other address. */
export const couponOf = (target) => decode(/^\/discount\/([^/]+)$/.exec(splitPath(target)[1])?.[1] ?? "");

// pageOf returns the address of the page that a Shopify discount URL opens.
function pageOf(target) {
  const [origin] = splitPath(target);
  const page = splitURL(getParameter(target, "redirect"));
  const outer = splitURL(setParameter(target, "redirect", ""));
  const query = [...page.pairs, ...outer.pairs].join("&");
  return `${origin}${page.base.replace(/^\/*/, "/")}${query && "?"}${query}${page.fragment || outer.fragment}`;
}

/**
 * withCoupon returns the Shopify URL that applies a code and then opens the page of target. Shopify passes the other parameters on to that page.
 * Without a code, it returns the address of the page itself.
 */
export function withCoupon(target, code) {
  const [origin, path, rest] = splitPath(couponOf(target) ? pageOf(target) : target);
  if (!code) return origin + path + rest;
  // A path that starts with two slashes would name a host.
  const query = setParameter(rest, "redirect", path.replace(/^[/\\]*/, "/"));
  return `${origin}/discount/${encodeURIComponent(code)}${query}`;
}
