import { html, useEffect, useRef, useState } from "../lib/preact.js";
import { Icon } from "./icon.js";
import { toastError } from "./toast.js";

/** Menu is a button that opens a short list of actions. Each item is { label, run }, or { label, href, download } for a link. */
export function Menu({ icon, label, items }) {
  const [open, setOpen] = useState(false);
  const [busy, setBusy] = useState(false);
  const element = useRef();
  useEffect(() => {
    const controller = new AbortController();
    const closeIfOutside = (event) => element.current?.contains(event.target) || setOpen(false);
    // Safari doesn't focus a clicked button, but the main element around it, so the focus can't tell.
    for (const type of ["pointerdown", "keyup"]) addEventListener(type, closeIfOutside, { signal: controller.signal });
    return () => controller.abort();
  }, []);
  const close = () => {
    setOpen(false);
    element.current.firstChild.focus();
  };
  const run = (item) => {
    setBusy(true);
    item.run().catch(toastError).finally(() => setBusy(false));
  };
  const choice = (item) => (item.href
    ? html`<a class="button" href=${item.href} download=${item.download}>${item.label}</a>`
    : html`<button type="button" onClick=${() => run(item)}>${item.label}</button>`);
  return html`
    <div class="menu" ref=${element} onKeyDown=${(event) => event.key === "Escape" && close()}>
      <button type="button" aria-expanded=${open} aria-busy=${busy} onClick=${() => setOpen(!open && !busy)}><${Icon} name=${icon} />${label}</button>
      <div class="menu-items" hidden=${!open} onClick=${close}>${items.map(choice)}</div>
    </div>`;
}

/** ExportMenu offers a table in each file format. action(format) returns the item of a Menu for "xlsx" or "csv", without its label. */
export function ExportMenu({ action }) {
  return html`<${Menu} icon="download" label="Export" items=${[{ label: "Excel", ...action("xlsx") }, { label: "CSV", ...action("csv") }]} />`;
}
