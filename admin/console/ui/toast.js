import { sentence } from "../lib/format.js";
import { html } from "../lib/preact.js";
import { createStore } from "../lib/store.js";
import { Icon } from "./icon.js";

const current = createStore(null);
let timer;

/**
 * toast briefly shows a message. action is an optional button, { label, run }. A toast with an action or the tone "bad" stays until it is
 * closed or replaced.
 */
export function toast(message, { action, tone = "" } = {}) {
  clearTimeout(timer);
  current.set({ message, action, tone });
  if (!action && tone !== "bad") timer = setTimeout(() => current.set(null), 6000);
}

/** closeToast removes the current toast. */
export const closeToast = () => current.set(null);

/** toastError shows why a request failed. It throws any other error again. */
export function toastError(error) {
  if (error.status === undefined) throw error;
  toast(sentence(error.message), { tone: "bad" });
}

/** Toasts displays the current toast. A page has one of these. */
export function Toasts() {
  const shown = current.use();
  const act = async () => {
    closeToast();
    try {
      await shown.action.run();
    } catch (error) {
      toastError(error);
    }
  };
  return html`
    <div class="toasts" role="status">
      ${shown && html`
        <div class="toast ${shown.tone}">
          <span>${shown.message}</span>
          ${shown.action && html`<button type="button" onClick=${act}>${shown.action.label}</button>`}
          <button type="button" class="quiet" aria-label="Dismiss" onClick=${closeToast}><${Icon} name="close" /></button>
        </div>`}
    </div>`;
}
