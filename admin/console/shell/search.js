// The search finds pages, partners, sales and links from anywhere in the console.
import { searchTextOf } from "../lib/address.js";
import { get } from "../lib/api.js";
import { amount, linkName } from "../lib/format.js";
import { useLoad } from "../lib/load.js";
import { loadPartners, partnerLabel } from "../lib/partner-names.js";
import { html, useLayoutEffect, useState } from "../lib/preact.js";
import { href, linkHref } from "../lib/router.js";
import { useSettled } from "../lib/typing.js";
import { mayOpen, pages } from "../pages.js";
import { orderName, saleHref } from "../pages/sales/table.js";
import { Dialog, openDialog } from "../ui/dialog.js";
import { Icon } from "../ui/icon.js";
import { Loaded } from "../ui/page.js";
import { searchLinks } from "../ui/pick-dialog.js";
import { fold, Picker } from "../ui/picker.js";

const maxOfKind = 8;

// Each of the following functions returns options for a Picker, whose values are addresses.

function findPages(text, user) {
  return Object.entries(pages).filter(([, page]) => page.title && mayOpen(page, user) && fold(page.title).includes(fold(text)))
    .map(([name, page]) => [href(name), page.title, "Page"]);
}

function findPartners(text, partners) {
  const matches = ({ name, settings }) => [name, settings.display_name ?? "", ...(settings.coupons ?? [])].some((word) => fold(word).includes(fold(text)));
  return partners.filter(matches).slice(0, maxOfKind).map(({ name }) => [href("partner", { name }), partnerLabel(name), "Partner"]);
}

async function findSales(text, signal) {
  const { conversions } = await get("/v1/conversions", { search: text, limit: maxOfKind }, { signal });
  return conversions.map((sale) => [saleHref(sale), orderName(sale), `Sale, ${amount(sale.payout, sale.currency)}`]);
}

async function findLinks(text, signal) {
  const links = await searchLinks(text, signal);
  const options = links.slice(0, maxOfKind).map((link) => [linkHref(link), linkName(link), "Link"]);
  return links.length > maxOfKind ? [...options, [href("links", { text }), "All matching links"]] : options;
}

function SearchDialog({ user, close }) {
  const [typed, setTyped] = useState("");
  const text = useSettled(typed);
  const [hasLinks, hasPartners, hasSales] = [pages.link, pages.partner, pages.sale].map((page) => mayOpen(page, user));
  const partners = useLoad(async (signal) => (hasPartners ? (await loadPartners(signal)).partners : []));
  const sales = useLoad(async (signal) => ({ text, options: text && hasSales ? await findSales(text, signal) : [] }), [text]);
  const links = useLoad(async (signal) => ({ text, options: text && hasLinks ? await findLinks(searchTextOf(text, user), signal) : [] }), [text]);
  const results = [partners, sales, links];
  // Enter must not open a result of an earlier text.
  const current = ({ data }) => (data?.text === typed ? data.options : []);
  const options = [...findPages(typed, user), ...findPartners(typed, (typed && partners.data) || []), ...current(sales), ...current(links)];
  const failed = results.find((result) => result.error);
  const label = ["Pages", hasLinks && "links", hasPartners && "partners", hasSales && "order numbers"].filter(Boolean).join(", ");
  return html`
    <${Dialog} title="Search" onClose=${close}>
      <${Picker} label=${label} options=${options} filtered loading=${text !== typed || results.some((result) => result.loading)}
        onSearch=${setTyped} onPick=${close} />
      ${failed && html`<${Loaded} result=${failed} />`}
    <//>`;
}

function isShortcut(event) {
  if (event.ctrlKey || event.metaKey) return event.key?.toLowerCase() === "k" && !event.shiftKey && !event.altKey;
  return event.key === "/" && !event.target.closest("input:not([type=checkbox], [type=radio]), textarea, select");
}

/** SearchButton opens the search, and so do the keys / and Ctrl+K while it is shown. It calls onOpen first. */
export function SearchButton({ user, onOpen }) {
  const open = async () => {
    onOpen();
    const address = await openDialog((close) => html`<${SearchDialog} user=${user} close=${close} />`);
    if (address) location.hash = address; // Unlike navigate, this asks about unsaved changes.
  };
  useLayoutEffect(() => {
    const handleKey = (event) => {
      if (!isShortcut(event) || document.querySelector("dialog")) return;
      event.preventDefault();
      open();
    };
    addEventListener("keydown", handleKey);
    return () => removeEventListener("keydown", handleKey);
  }, [user]);
  return html`
    <button type="button" class="quiet search-button" aria-label="Search" title="Search (/ or Ctrl+K)" aria-keyshortcuts="/ Control+K Meta+K" onClick=${open}>
      <${Icon} name="search" /><kbd aria-hidden="true">/</kbd>
    </button>`;
}
