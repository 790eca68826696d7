// These components show what a partner shares, both in the console and on the partner page.
import { prefixURL, shortURL } from "../../lib/address.js";
import { get } from "../../lib/api.js";
import { linkName } from "../../lib/format.js";
import { html } from "../../lib/preact.js";
import { Button, CopyButton } from "../../ui/button.js";
import { Badge, Loaded } from "../../ui/page.js";
import { Pager, usePages } from "../../ui/paging.js";
import { openQRDialog } from "../../ui/qr.js";
import { couponOf, shopOf, withCoupon } from "./shop.js";

function describeDestination(link) {
  const [shop, coupon] = [shopOf(link), couponOf(link.target ?? "")];
  if (shop) return `Any page of ${shop.host}`;
  const page = withCoupon(link.target ?? "", "").replace(/^https?:\/\/|\?.*/g, "");
  return coupon ? `${page} with ${coupon}` : page;
}

/** SharedLink is a list item with the address of a link, and buttons that copy it and show its QR code. With href, the address leads there. */
export function SharedLink({ link, user, href }) {
  const address = shortURL(link, user);
  const shown = shopOf(link) ? prefixURL(link, user)?.replace(/\/$/, "/…") : address;
  const text = shown ? shown.replace(/^https:\/\//, "") : `${link.domain === "*" ? "/" : ""}${linkName(link)}`;
  return html`
    <li>
      <div>
        <strong>${href ? html`<a href=${href}>${text}</a>` : text}</strong> ${!link.enabled && html`<${Badge}>Disabled<//>`}
        <span class="muted truncate">${describeDestination(link)}</span>
      </div>
      ${address && html`
        <${CopyButton} text=${address}>Copy link<//>
        <${Button} icon="qr" label="QR code" onClick=${() => void openQRDialog(address, link.slug)} />`}
    </li>`;
}

/** PartnerLinks lists the links of the signed-in partner, except for shop links, which can't be shared as they are. */
export function PartnerLinks({ user }) {
  const pages = usePages((cursor, signal) => get("/v1/links", { sort: "newest", limit: 10, cursor }, { signal }));
  return html`
    <${Loaded} result=${pages}>${({ links }) => html`
      ${links.length === 0
        ? html`<p class="muted">You have no links yet.</p>`
        : html`<ul class="shared" aria-label="Links">${links.filter((link) => !shopOf(link)).map((link) => html`<${SharedLink} link=${link} user=${user} />`)}</ul>`}
      ${links.some((link) => shortURL(link, user) === "") && html`<p class="muted">Ask the person who invited you for the full address of your links.</p>`}
      <${Pager} pages=${pages} />`}
    <//>`;
}

/** Coupons lists coupon codes with buttons that copy them. */
export function Coupons({ codes }) {
  return codes.length > 0 && html`
    <ul class="shared" aria-label="Coupons">
      ${codes.map((code) => html`
        <li><div><strong>${code}</strong><span class="muted truncate">Coupon</span></div><${CopyButton} text=${code}>Copy code<//></li>`)}
    </ul>`;
}
