// These functions make a destination carry its click ID into a store's order without the shop script, by the rules of package storelink.
import { hasClickID, isWebAddress, splitURL } from "./targets.js";

const maxLandingSite = 255;
const clickIDLength = 40;

/** @param {string} target */
const isForStore = (target) => isWebAddress(target) && !/^(https:\/\/)?buy\.stripe\.com\//.test(target.trim()) && splitURL(target).pairs.some(hasClickID);

/** @param {string} target */
const lacksSource = (target) => !splitURL(target).pairs.some((pair) => /^utm_(source|medium|campaign|content|term)=./.test(pair));

/**
 * isCutOff reports whether Shopify, which keeps only the start of a landing page's path and query, drops the click ID of a destination.
 * @param {string} target
 */
export function isCutOff(target) {
  if (!isForStore(target)) return false;
  const { base, pairs } = splitURL(target);
  const path = base.replace(/^(https?:\/\/)?[^/]*/i, "");
  const text = `${path}?${pairs.slice(0, pairs.findIndex(hasClickID) + 1).join("&")}`.replace(/\{click_?id\}/gi, "0".repeat(clickIDLength));
  return text.toWellFormed().replace(/[^!-~]+/g, encodeURIComponent).length > maxLandingSite;
}

/**
 * fitStores returns a destination with a UTM parameter for WooCommerce, and with the click ID first for Shopify.
 * @param {string} target
 * @param {string[]} [kinds] the kinds of the connected stores
 */
export function fitStores(target, kinds = []) {
  if (!isForStore(target)) return target;
  const { base, pairs, fragment } = splitURL(target);
  if (kinds.includes("shopify")) pairs.unshift(...pairs.splice(pairs.findIndex(hasClickID), 1));
  if (kinds.includes("woocommerce") && lacksSource(target)) pairs.push("utm_source=affiliate");
  return `${base}?${pairs.join("&")}${fragment}`;
}

/**
 * storeProblem returns why a connected store would miss the click ID of a destination, or "".
 * @param {string} target
 * @param {string[]} [kinds] the kinds of the connected stores
 */
export function storeProblem(target, kinds = []) {
  if (kinds.includes("woocommerce") && isForStore(target) && lacksSource(target)) {
    return "Without a UTM parameter, WooCommerce keeps the landing page of the buyer's earlier visit.";
  }
  if (kinds.includes("shopify") && isCutOff(target)) return "Shopify keeps only 255 characters of the address, which leaves out the click ID.";
  return "";
}
