// These components show single values.
import { amount, dateTime, money } from "../lib/format.js";
import { html } from "../lib/preact.js";

/** None stands for a missing value. On a phone, a table omits a cell that has nothing else. */
export const None = () => html`<span class="none">–</span>`;

/** Money shows amounts by currency, such as { USD: "5", EUR: "7.5" }, each on its own line. */
export function Money({ amounts }) {
  const entries = Object.entries(amounts ?? {});
  if (entries.length === 0) return html`<${None} />`;
  return entries.map(([currency, decimal]) => html`<span class="money">${amount(decimal, currency).slice(0, -currency.length)}<small>${currency}</small></span>`);
}

/**
 * Total shows amounts by currency on one line. converted is their total in the main currency, if the API has one. Otherwise, it shows the largest
 * amount and how many others there are.
 */
export function Total({ amounts, converted }) {
  const [first, ...others] = Object.entries(converted ?? amounts ?? {}).sort(([, a], [, b]) => Math.abs(b) - Math.abs(a));
  if (!first) return "–";
  return html`
    <span class="total" title=${money(amounts)}>
      ${converted && "≈ "}<${Money} amounts=${Object.fromEntries([first])} />${others.length > 0 && html` <small>+${others.length} more</small>`}
    </span>`;
}

/** Time shows a time in the browser's time zone, or in the format of another function such as ago. */
export function Time({ value, format = dateTime }) {
  return value ? html`<time datetime=${value} title=${new Date(value).toString()}>${format(value)}</time>` : "–";
}

/** ExternalLink opens a web address in a new tab. Any other address is shown as text, since it could run code or start an app. */
export function ExternalLink({ href, children = href }) {
  return /^https?:\/\//i.test(href) ? html`<a href=${href} target="_blank" rel="noopener noreferrer">${children}</a>` : children;
}
