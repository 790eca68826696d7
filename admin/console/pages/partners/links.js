// These components show what a partner shares, both in the console and on the partner page.
import { shortURL } from "../../lib/address.js";
import { get } from "../../lib/api.js";
import { linkName } from "../../lib/format.js";
import { html } from "../../lib/preact.js";
import { Button, CopyButton } from "../../ui/button.js";
import { Badge, Loaded } from "../../ui/page.js";
import { Pager, usePages } from "../../ui/paging.js";
import { openQRDialog } from "../../ui/qr.js";

/** SharedLink is a list item with the address of a link, and buttons that copy it and show its QR code. With href, the address leads there. */
export function SharedLink({ link, user, href }) {
  const address = shortURL(link, user);
  const text = address ? address.replace(/^https:\/\//, "") : `${link.domain === "*" ? "/" : ""}${linkName(link)}`;
  return html`
    <li>
      <div>
        <strong>${href ? html`<a href=${href}>${text}</a>` : text}</strong> ${!link.enabled && html`<${Badge}>Disabled<//>`}
        <span class="muted truncate">${(link.target ?? "").replace(/^https?:\/\/|\?.*/g, "")}</span>
      </div>
      ${address && html`
        <${CopyButton} text=${address}>Copy link<//>
        <${Button} icon="qr" label="QR code" onClick=${() => void openQRDialog(address, link.slug)} />`}
    </li>`;
}

/** PartnerLinks lists the links of the signed-in partner. With moreHref, it shows only the first page, and links to the others. */
export function PartnerLinks({ user, limit = 25, moreHref }) {
  const pages = usePages((cursor, signal) => get("/v1/links", { sort: "newest", limit, cursor }, { signal }));
  return html`
    <${Loaded} result=${pages}>${({ links, next_cursor: more }) => html`
      ${links.length === 0
        ? html`<p class="muted">You have no links yet.</p>`
        : html`<ul class="shared" aria-label="Links">${links.map((link) => html`<${SharedLink} link=${link} user=${user} />`)}</ul>`}
      ${links.some((link) => shortURL(link, user) === "") && html`<p class="muted">Ask the person who invited you for the full address of your links.</p>`}
      ${moreHref ? more && html`<a href=${moreHref}>View all links</a>` : html`<${Pager} pages=${pages} />`}`}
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
