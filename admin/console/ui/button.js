import { html, useState } from "../lib/preact.js";
import { Icon } from "./icon.js";
import { toast, toastError } from "./toast.js";

/**
 * Button runs onClick, which may be asynchronous. It ignores clicks until that has finished, and shows a toast if a request fails. With
 * href, it is a link instead. kind is "primary", "danger" or "quiet". A button with only an icon needs a label.
 */
export function Button({ kind, icon, label, href, onClick, disabled, autofocus, children }) {
  const [busy, setBusy] = useState(false);
  const content = html`${icon && html`<${Icon} name=${icon} />`}${children}`;
  if (href) return html`<a class="button ${kind ?? ""}" href=${href} aria-label=${label} title=${label}>${content}</a>`;
  const click = async (event) => {
    if (busy) return;
    setBusy(true);
    try {
      await onClick(event);
    } catch (error) {
      toastError(error);
    } finally {
      setBusy(false);
    }
  };
  // A disabled button would lose the keyboard focus, so a busy button is only marked.
  return html`
    <button type="button" class=${kind} aria-label=${label} title=${label} aria-busy=${busy} disabled=${disabled} autofocus=${autofocus}
      onClick=${click}>${content}</button>`;
}

// copyBySelection copies text on pages that were loaded over plain HTTP, which have no clipboard API.
function copyBySelection(text, button) {
  const area = Object.assign(document.createElement("textarea"), { value: text, className: "visually-hidden" });
  button.after(area); // Elements outside an open dialog can't be selected.
  area.select();
  const copied = document.execCommand("copy");
  area.remove();
  button.focus();
  return copied;
}

/** CopyButton puts text on the clipboard. Without children, it shows only an icon. */
export function CopyButton({ text, label = "Copy", children }) {
  const [copied, setCopied] = useState(false);
  const copy = async (event) => {
    const button = event.currentTarget;
    const done = (await navigator.clipboard?.writeText(text).then(() => true, () => false)) || copyBySelection(text, button);
    toast(done ? "Copied to the clipboard." : "The browser doesn't allow copying. Select the text and copy it by hand.");
    setCopied(done);
    setTimeout(setCopied, 2000, false);
  };
  return html`<${Button} kind=${children ? undefined : "quiet"} icon=${copied ? "check" : "copy"} label=${children ? undefined : label} onClick=${copy}>${children}<//>`;
}

/** CopyField shows a value, such as a URL or a secret, with a button that copies it. label names the value. */
export function CopyField({ label, value }) {
  return html`<div class="copy-field"><code>${value}</code><${CopyButton} text=${value} label="Copy ${label}" /></div>`;
}
