import { html, useId, useLayoutEffect, useRef } from "../lib/preact.js";
import { createStore } from "../lib/store.js";
import { Form, hasUnsavedEdits, SubmissionContext } from "./form.js";
import { Icon } from "./icon.js";

const openDialogs = createStore([]);

/**
 * openDialog shows the Dialog that content(close) returns. The promise resolves to the argument of close, or to undefined if the user
 * cancels or leaves the page. Canceling can't stop a form that is being submitted, so the promise then still gets the form's result.
 */
export function openDialog(content) {
  return new Promise((resolve) => {
    let submission;
    const entry = {
      content,
      onSubmission: (promise) => (submission = promise),
      abandon: () => resolve(),
      close(result) {
        openDialogs.set(openDialogs.get().filter((other) => other !== entry));
        // close may be used as an event handler.
        if (result === undefined || result instanceof Event) Promise.allSettled([submission]).then(entry.abandon);
        else resolve(result);
      },
    };
    openDialogs.set([...openDialogs.get(), entry]);
  });
}

/** closeDialogs cancels all open dialogs. */
export function closeDialogs() {
  for (const entry of openDialogs.get()) entry.abandon();
  openDialogs.set([]);
}

/** Dialogs displays the open dialogs. A page has one of these. */
export const Dialogs = () => openDialogs.use().map((entry) => html`
  <${SubmissionContext.Provider} key=${entry} value=${entry.onSubmission}>${entry.content(entry.close)}<//>`);

/** Dialog is a modal dialog. It returns the focus to where it was when it closes. */
export function Dialog({ title, wide, onClose, children }) {
  const element = useRef();
  const id = useId();
  useLayoutEffect(() => {
    const dialog = element.current;
    const opener = document.activeElement;
    dialog.showModal();
    return () => {
      dialog.close();
      opener?.focus();
    };
  }, []);
  const dismiss = async () => {
    if (!hasUnsavedEdits(element.current) || (await confirmDiscard())) onClose();
  };
  const cancel = (event) => {
    if (event.target !== element.current) return; // A file input also sends this event.
    event.preventDefault();
    dismiss();
  };
  // After repeated presses of Escape, browsers would close all dialogs without a cancelable event.
  const handleKey = (event) => {
    if (event.key !== "Escape" || event.isComposing) return;
    event.preventDefault();
    dismiss();
  };
  return html`
    <dialog ref=${element} class=${wide ? "wide" : undefined} aria-labelledby=${id} onCancel=${cancel} onKeyDown=${handleKey}>
      <h2 id=${id}>${title}</h2>
      <div class="stack">${children}</div>
      <button type="button" class="quiet dialog-close" aria-label="Close" onClick=${dismiss}><${Icon} name="close" /></button>
    </dialog>`;
}

/**
 * confirmDialog asks before an action, and then calls run. If run fails, the dialog stays open and shows the error. The promise resolves
 * to true once run has succeeded. action is the label of the button, such as "Delete link".
 */
export function confirmDialog({ title, body, action, danger, run }) {
  return openDialog((close) => {
    const confirm = async () => {
      await run();
      close(true);
    };
    return html`
      <${Dialog} title=${title} onClose=${close}>
        <${Form} submit=${action} submitKind=${danger ? "danger" : "primary"} onSubmit=${confirm} onCancel=${close}><div class="stack">${body}</div><//>
      <//>`;
  });
}

/** confirmDiscard asks whether to discard unsaved edits. The promise resolves to true if the user agrees. */
export const confirmDiscard = () => openDialog((close) => html`
  <${Dialog} title="Discard unsaved changes?" onClose=${close}>
    <p>Your changes haven't been saved yet.</p>
    <div class="form-actions">
      <button type="button" onClick=${close}>Keep editing</button>
      <button type="button" class="danger" onClick=${() => close(true)}>Discard changes</button>
    </div>
  <//>`);
