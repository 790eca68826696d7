// These parts of the partner page make product links, and show their results.
import { prefixURL } from "../lib/address.js";
import { get } from "../lib/api.js";
import { useLoad } from "../lib/load.js";
import { html, useState } from "../lib/preact.js";
import { useSettled } from "../lib/typing.js";
import { isCutOff } from "../pages/links/store-fit.js";
import { decode, splitURL, suggestSlug } from "../pages/links/targets.js";
import { shopOf } from "../pages/partners/shop.js";
import { valueLabel } from "../pages/reports/dimensions.js";
import { measures, MeasureValue } from "../pages/reports/measures.js";
import { Warnings } from "../pages/reports/notes.js";
import { refreshInterval } from "../pages/reports/summary.js";
import { Button, CopyButton } from "../ui/button.js";
import { SelectField, TextField } from "../ui/form.js";
import { Card, Empty, Loaded, Notice } from "../ui/page.js";
import { PeriodPicker } from "../ui/period.js";
import { openQRDialog, QRCode } from "../ui/qr.js";
import { Table } from "../ui/table.js";
import { labelParameter, productLink } from "./product-url.js";

const isActive = (link) => link.enabled && !(link.expires_at && new Date(link.expires_at) < Date.now());

/** useShops loads the signed-in partner's shop links, in the form that productLink takes. */
export const useShops = (user) => useLoad(async (signal) => {
  const { links } = await get("/v1/links", { text: "{+path}", sort: "newest", limit: 100 }, { signal });
  return links.filter(isActive).map((link) => ({ url: shopOf(link), prefix: prefixURL(link, user) })).filter((shop) => shop.url && shop.prefix);
});

/** ProductLinkMaker turns the address of a page in one of shops into the partner's link to it. */
export function ProductLinkMaker({ shops, user }) {
  const { partner } = user;
  const [pasted, setPasted] = useState("");
  const [label, setLabel] = useState("");
  const [coupon, setCoupon] = useState("");
  const { address, page, problem } = pasted.trim() ? productLink(pasted, { shops, partner, label, coupon }) : {};
  const typing = useSettled(pasted) !== pasted;
  const coupons = [["", "Don't apply a coupon"], ...partner.coupons.map((code) => [code, `Apply ${code} at checkout`])];
  return html`
    <${Card} title="Link to a product" description="Open any page of ${shops[0].url.host}, copy its address, and paste it here.">
      <${TextField} label="Product URL" placeholder="${shops[0].url}…" inputmode="url" autocapitalize="off" spellcheck=${false}
        value=${pasted} onChange=${setPasted} />
      <div class="fields wide">
        <${TextField} label="Label" placeholder="story-3" hint="Optional. Give each post its own label to see which one sells." maxlength="40"
          autocapitalize="off" value=${label} onChange=${setLabel} />
        ${user.coupon_links && partner.coupons.length > 0 && html`<${SelectField} label="Coupon" options=${coupons} value=${coupon} onChange=${setCoupon} />`}
      </div>
      ${problem && !typing && html`<${Notice} tone="bad">${problem}<//>`}
      ${address && user.coupon_links && !coupon && isCutOff(`${splitURL(page).base}?cid={click_id}`) && html`
        <${Notice} tone="warning">This page's address is so long that the shop may not see that you sent the buyer. Share a coupon too, or link to another page.<//>`}
      ${address && html`
        <div class="product-link">
          <div class="stack">
            <output class="copy-field" aria-label="Your product link"><code>${address}</code></output>
            <p class="note">Opens ${decode(page)}</p>
            <div class="row">
              <${CopyButton} text=${address}>Copy product link<//>
              <${Button} icon="download" onClick=${() => void openQRDialog(address, label || suggestSlug(page))}>Save QR code<//>
            </div>
          </div>
          <${QRCode} text=${address} />
        </div>`}
    <//>`;
}

/** Labels shows the partner's clicks and sales by label. */
export function Labels({ partner, period }) {
  const by = labelParameter(partner);
  const result = useLoad((signal) => get("/v1/reports", { ...period.query, by, limit: 200 }, { signal }), [period.key], { every: refreshInterval(period) });
  const measure = (name) => ({ title: measures[name].title, class: "number", cell: (row) => html`<${MeasureValue} row=${row} name=${name} />` });
  const columns = [
    { title: "Label", cell: (row) => (row[by] === "(none)" ? "No label" : valueLabel(by, row[by])) },
    ...["clicks", "sales", partner.commission ? "commission" : "revenue"].map(measure),
  ];
  const empty = html`<${Empty} title="No clicks in this period.">A label appears here after its first click.<//>`;
  return html`
    <${Card} flush title="Results by label" actions=${html`<${PeriodPicker} period=${period} />`}>
      <${Loaded} result=${result}>${(report) => html`
        <${Warnings} report=${report} />
        <${Table} scroll label="Labels" columns=${columns} rows=${report.rows} empty=${empty} />`}
      <//>
    <//>`;
}
