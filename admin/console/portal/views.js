// These are the views of the partner page. Each receives { user, params }.
import { html } from "../lib/preact.js";
import { href } from "../lib/router.js";
import { Account, Balance, ExportStatement, History, Lines, Owed, PaymentNotice, StatusBadge, useHistory, useStatement } from "../pages/partners/earnings.js";
import { Coupons, PartnerLinks } from "../pages/partners/links.js";
import { describeTerms, statementName } from "../pages/partners/terms.js";
import { Breakdown } from "../pages/reports/breakdown.js";
import { Summary } from "../pages/reports/summary.js";
import { SalesTable } from "../pages/sales/table.js";
import { Button } from "../ui/button.js";
import { Card, Empty, Loaded, Page } from "../ui/page.js";
import { PeriodPicker, readPeriod } from "../ui/period.js";
import { Labels, ProductLinkMaker, useShops } from "./products.js";

const PaymentTerms = ({ user }) => user.program_payment_terms && html`<p class="muted" dir="auto">${user.program_payment_terms}</p>`;

/** Earnings shows the partner's balance and a chart. */
export function Earnings({ user, params }) {
  const { name, commission, coupons } = user.partner;
  const history = useHistory(name);
  const period = readPeriod(params);
  const measures = commission ? ["commission", "sales", "revenue", "clicks"] : ["clicks", "sales", "revenue"];
  const share = user.can.readLinks && html`<${Button} kind="primary" href=${href("links")}>Get your links<//>`;
  return html`
    <${Page} title="Earnings" actions=${share} description=${commission && `You earn ${describeTerms(commission)}`}>
      <${Card}><${Loaded} result=${history}>${({ total }) => html`<${Balance} total=${total} />`}<//><${PaymentTerms} user=${user} /><//>
      ${!user.can.readLinks && coupons.length > 0 && html`<${Card} title="Your coupons"><${Coupons} codes=${coupons} /><//>`}
      <${Summary} title="Performance" period=${period} measures=${measures} actions=${html`<${PeriodPicker} period=${period} />`} />
    <//>`;
}

const describeCredit = (user) => (user.coupon_wins
  ? "You get credit for a sale when the buyer uses your coupon. Your link counts too, unless the buyer uses another partner's coupon."
  : "You get credit for a sale when the buyer follows your link. Your coupon counts too, unless the buyer came through another partner's link.");

/** Links has what the partner shares, and the results of their labels. */
export function Links({ user, params }) {
  const shops = useShops(user);
  return html`
    <${Page} title="Links" description=${describeCredit(user)}>
      <${Card} title="Your links and coupons"><${PartnerLinks} user=${user} /><${Coupons} codes=${user.partner.coupons} /><//>
      <${Loaded} result=${shops}>${(list) => list.length > 0 && html`
        <${ProductLinkMaker} shops=${list} user=${user} />
        ${user.can.readReports && html`<${Labels} partner=${user.partner} period=${readPeriod(params)} />`}`}
      <//>
    <//>`;
}

/** Clicks shows where the partner's clicks come from. */
export function Clicks({ params }) {
  const period = readPeriod(params);
  const breakdowns = [["Links", "link"], ["Referrers", "referrer"], ["Countries", "country"], ["Devices", "device"], ["Sources", "utm_source"]];
  return html`
    <${Page} title="Clicks" actions=${html`<${PeriodPicker} period=${period} />`}>
      <${Summary} period=${period} measures=${["clicks", "visitors", "conversion_rate"]} />
      <div class="grid">${breakdowns.map(([title, by]) => html`<${Breakdown} title=${title} by=${by} period=${period} columns=${["clicks", "sales"]} />`)}</div>
    <//>`;
}

/** Sales lists the sales that the partner is credited with. */
export function Sales({ user }) {
  const empty = html`<${Empty} title="No sales yet.">A sale appears here within a minute of the purchase.<//>`;
  return html`
    <${Page} title="Sales" description="Sales from your links and coupons. Amounts are after refunds.">
      <${Card} flush><${SalesTable} query=${{}} hide=${["Partner"]} empty=${empty} user=${user} /><//>
    <//>`;
}

function Statement({ name, month }) {
  const pages = useStatement(name, month);
  const back = { href: href("statements"), label: "Statements" };
  const badge = pages.data && html`<${StatusBadge} statement=${pages.data} />`;
  return html`
    <${Page} title=${pages.data ? statementName(month, pages.data.time_zone) : "Statement"} back=${back} badge=${badge} actions=${html`<${ExportStatement} partner=${name} month=${month} />`}>
      <${Loaded} result=${pages}>${(statement) => html`
        <${Owed} statement=${statement} hrefOf=${(other) => href("statements", { month: other })} />
        <${PaymentNotice} statement=${statement} />
        <${Card}><${Balance} total=${statement.total} /><//>
        <${Lines} pages=${pages} />
        <${Account} statement=${statement} />`}
      <//>
    <//>`;
}

function Months({ user }) {
  const history = useHistory(user.partner.name);
  const hrefOf = ({ month }) => href("statements", { month });
  return html`
    <${Page} title="Statements" description="What you earned each month, and whether it has been paid.">
      <${Loaded} result=${history}>${(data) => html`
        <${Card}><${Balance} total=${data.total} /><${PaymentTerms} user=${user} /><//>
        <${Card} flush><${History} history=${data} hrefOf=${hrefOf} /><//>`}
      <//>
    <//>`;
}

/** Statements lists the partner's months, or shows the one in the address. */
export function Statements({ user, params }) {
  return params.has("month") ? html`<${Statement} name=${user.partner.name} month=${params.get("month")} />` : html`<${Months} user=${user} />`;
}
