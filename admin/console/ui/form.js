// A Form holds its values in the object that useForm returns. The fields inside it find their values by name.
import { sentence } from "../lib/format.js";
import { createContext, html, useContext, useId, useLayoutEffect, useRef, useState } from "../lib/preact.js";
import { Notice } from "./page.js";
import { toast } from "./toast.js";

const FormContext = createContext(null);

/** SubmissionContext provides a function that a Form calls with the promise of each submission. */
export const SubmissionContext = createContext(null);

/** hasUnsavedEdits reports whether an element contains a guarded Form whose edits have not been submitted. */
export const hasUnsavedEdits = (element) => Boolean(element.querySelector("form[data-unsaved=true][aria-busy=false]"));

/** A FieldError is thrown by onSubmit to reject the value of a field before anything is sent. */
export class FieldError extends Error {
  constructor(field, message) {
    super(message);
    this.field = field;
  }
}

/** useForm returns the state of a form: { values, set, dirty }. set merges its argument into the values, and dirty is true while they differ from initial. */
export function useForm(initial) {
  const [values, setValues] = useState(initial);
  const first = useRef(values).current;
  return { values, set: (changes) => setValues((old) => ({ ...old, ...changes })), dirty: JSON.stringify(values) !== JSON.stringify(first) };
}

// fieldMessage rewords a message such as "ttl: want 1s to 90d" for display below the field that it names.
function fieldMessage(name, message) {
  const [, path, problem] = /^(\S+): (.*)$/s.exec(message) ?? [];
  // The path of an entry in a list is needed only if the message doesn't quote the entry.
  if (path !== name && !(path?.startsWith(name) && problem.startsWith('"'))) return message;
  return problem.replace(/^want /, "enter ").replace("; want ", ". Enter ").replace(/^(is|has|must|can't|needs) /, "this $1 ");
}

/**
 * Form calls onSubmit with the values, and shows its error. If the error's field is the name of a field, or a path inside that field,
 * the error appears there. submit is the label of the submit button, and submitKind its kind; actions are further buttons. With guarded, the
 * user is asked before leaving the page or closing the dialog discards edits.
 */
export function Form({ form, onSubmit, submit, submitKind = "primary", disabled, onCancel, actions, guarded, children }) {
  const [error, setError] = useState(null);
  const [busy, setBusy] = useState(false);
  const element = useRef();
  const onSubmission = useContext(SubmissionContext);

  const findControl = (field = "") =>
    [...element.current.elements].findLast(({ name }) => name && (field === name || field.startsWith(`${name}.`) || field.startsWith(`${name}[`)));
  const handleSubmit = async (event) => {
    event.preventDefault();
    if (busy) return;
    setBusy(true);
    setError(null);
    try {
      const submission = onSubmit(form?.values);
      onSubmission?.(submission);
      await submission;
    } catch (thrown) {
      if (thrown.status === undefined && !(thrown instanceof FieldError)) throw thrown;
      if (!element.current) {
        // The user has closed the dialog or left the page, and would otherwise assume success.
        if (!thrown.unauthorized) toast(sentence(thrown.message), { tone: "bad" });
        return;
      }
      const control = findControl(thrown.field);
      const name = control?.closest(".field")?.dataset.name;
      setError({ name, message: sentence(name ? fieldMessage(name, thrown.message) : thrown.message) });
      control?.closest("details")?.setAttribute("open", "");
      control?.focus();
    } finally {
      setBusy(false);
    }
  };
  const cancel = (event) => {
    setError(null);
    onCancel(event);
  };
  // The browser can't point at an invalid control inside a closed section.
  const reveal = (event) => event.target.closest("details")?.setAttribute("open", "");

  return html`
    <form ref=${element} class="stack" aria-busy=${busy} data-unsaved=${guarded && form.dirty} onSubmit=${handleSubmit} onInvalidCapture=${reveal}>
      <${FormContext.Provider} value=${{ ...form, error }}>${children}<//>
      ${error && !error.name && html`<${Notice} tone="bad">${error.message}<//>`}
      ${submit && html`
        <div class="form-actions">
          ${actions}
          ${onCancel && html`<button type="button" onClick=${cancel}>Cancel</button>`}
          <button class=${submitKind} disabled=${disabled} aria-busy=${busy}>${submit}</button>
        </div>`}
    </form>`;
}

/**
 * Field gives a control a label, a hint and its error. Its child is a function that receives { props, value, change } and renders the
 * control. A field that has its own value and onChange doesn't need a Form.
 */
export function Field({ name, label, hint, hideLabel, inline, value, onChange, children }) {
  const form = useContext(FormContext);
  const id = useId();
  const error = name && form?.error?.name === name && form.error.message;
  const props = { id, name, "aria-invalid": Boolean(error), "aria-describedby": [hint && `${id}-hint`, error && `${id}-error`].filter(Boolean).join(" ") || undefined };
  const control = children({ props, value: onChange ? value : form.values[name], change: onChange ?? ((next) => form.set({ [name]: next })) });
  return html`
    <div class=${inline ? "field inline" : "field"} data-name=${name}>
      ${inline && control}
      <label for=${id} class=${hideLabel ? "visually-hidden" : undefined}>${label}</label>
      ${!inline && control}
      ${hint && html`<div class="hint" id="${id}-hint">${hint}</div>`}
      ${error && html`<div class="error" id="${id}-error" role="alert">${error}</div>`}
    </div>`;
}

// splitProps separates the properties of a Field from the attributes of its control.
function splitProps({ name, label, hint, hideLabel, value, onChange, ...attributes }) {
  return [{ name, label, hint, hideLabel, value, onChange }, attributes];
}

/** TextField is an input whose value is a string, whatever its type. With rows, it has several lines. Other properties become attributes. */
export function TextField(all) {
  const [field, { autofocus, ...attributes }] = splitProps(all);
  const element = useRef();
  useLayoutEffect(() => {
    if (autofocus) element.current.focus();
  }, []);
  return html`
    <${Field} ...${field}>${({ props, value, change }) => html`
      <${attributes.rows ? "textarea" : "input"} ref=${element} autocomplete="off" autofocus=${autofocus} ...${props} ...${attributes}
        value=${value ?? ""} onInput=${(event) => change(event.target.value)} />`}
    <//>`;
}

/** SelectField chooses one of options, each of which is [value, label]. Its value is a string. */
export function SelectField({ options, ...all }) {
  const [field, attributes] = splitProps(all);
  return html`
    <${Field} ...${field}>${({ props, value, change }) => html`
      <select ...${props} ...${attributes} value=${String(value ?? "")} onChange=${(event) => change(event.target.value)}>
        ${options.filter(Boolean).map(([option, label]) => html`<option value=${option}>${label}</option>`)}
      </select>`}
    <//>`;
}

/** CheckboxField has a boolean value. */
export function CheckboxField(all) {
  const [field, attributes] = splitProps(all);
  return html`
    <${Field} inline ...${field}>${({ props, value, change }) => html`
      <input type="checkbox" ...${props} ...${attributes} checked=${Boolean(value)} onChange=${(event) => change(event.target.checked)} />`}
    <//>`;
}

/** FileField has a File as its value. */
export function FileField(all) {
  const [field, attributes] = splitProps(all);
  return html`
    <${Field} ...${field}>${({ props, change }) => html`
      <input type="file" ...${props} ...${attributes} onChange=${(event) => change(event.target.files[0])} />`}
    <//>`;
}

/** Section groups the less common fields of a form under a title that opens them. */
export function Section({ title, summary, open, children }) {
  const [initiallyOpen] = useState(open);
  return html`
    <details class="section" open=${initiallyOpen}>
      <summary>${title}${summary && html` <span class="muted">${summary}</span>`}</summary>
      <div class="stack">${children}</div>
    </details>`;
}

/** splitList returns the entries of a list that was typed with commas or line breaks. */
export const splitList = (text) => (text ?? "").split(/[,\n]/).map((entry) => entry.trim()).filter(Boolean);
