import { count, percent } from "../../lib/format.js";
import { html } from "../../lib/preact.js";
import { Badge, Notice } from "../../ui/page.js";
import { Table } from "../../ui/table.js";
import { Money } from "../../ui/values.js";

// variantName returns the name of a variant in a report's splits. Without a name, it is called by its target if link is given, or else by its ID.
function variantName(variant, link) {
  if (variant.removed) return `Removed variant ${variant.id}`;
  return variant.name || link?.split.find((other) => other.id === variant.id)?.target || `Variant ${variant.id}`;
}

function verdictOf(split, link) {
  const leader = split.variants.find((variant) => variant.id === split.leader);
  if (!leader) return ["info", "No variant leads in sales per click yet."];
  const name = html`<strong>${variantName(leader, link)}</strong>`;
  if (split.p_value === null) return ["warning", html`${name} leads, but the significance can't be calculated, because clicks are missing or refunds exceed sales.`];
  const p = split.p_value < 0.001 ? "p < 0.001" : `p = ${split.p_value.toFixed(3)}`;
  if (split.significant) return ["good", html`${name} sells best, and its advantage is statistically significant (${p}).`];
  return ["info", html`${name} leads, but its advantage is not statistically significant (${p}). It could be due to chance.`];
}

/** SplitVerdict states whether the leader of a split is significantly better than the other variants. With named, it starts with the link's name. */
export function SplitVerdict({ split, link, named }) {
  const [tone, text] = verdictOf(split, link);
  return html`<${Notice} tone=${tone}>${named && `${split.link}: `}${text}<//>`;
}

/** SplitResults compares the variants of a link, given its report by variant. */
export function SplitResults({ report, link }) {
  const [split] = report.splits ?? [];
  if (!split) return html`<p class="empty muted">No variant had clicks in this period.</p>`;
  const badge = html` <${Badge} tone=${split.significant ? "good" : "info"}>${split.significant ? "Winner" : "Leading"}<//>`;
  const revenueOf = (variant) => report.rows.find((row) => row.variant === String(variant.id))?.revenue;
  const columns = [
    { title: "Variant", cell: (variant) => html`${variantName(variant, link)}${variant.id === split.leader && badge}` },
    { title: "Clicks", class: "number", cell: (variant) => count(variant.clicks) },
    { title: "Sales", class: "number", cell: (variant) => count(variant.sales) },
    { title: "Sales per click", class: "number", cell: (variant) => percent(variant.sales_per_click, 2) },
    { title: "Revenue", class: "number", cell: (variant) => html`<${Money} amounts=${revenueOf(variant)} />` },
  ];
  return html`
    <${SplitVerdict} split=${split} link=${link} />
    <${Table} label="Variants" columns=${columns} rows=${split.variants} rowKey=${(variant) => variant.id} />
    <p class="note">Renewals, sales from invalid clicks, and coupon sales without a click don't count as sales here.</p>`;
}
