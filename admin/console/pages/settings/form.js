// A settings form sends only the fields that the user has edited, so it never overwrites what someone else has changed in the meantime.
import { get, patch } from "../../lib/api.js";
import { createContext, html, useContext, useState } from "../../lib/preact.js";
import { confirmDialog } from "../../ui/dialog.js";
import { CheckboxField, FieldError, Form, SelectField, TextField } from "../../ui/form.js";
import { Card } from "../../ui/page.js";
import { toast } from "../../ui/toast.js";
import { clusterFields, losses } from "./fields.js";
import { describeDurations } from "./kinds.js";

/** SettingsContext provides { settings, user, onSaved } to the cards of the page. */
export const SettingsContext = createContext(null);

const EditorContext = createContext(null);

/** valueAt returns the value at a path such as "fraud.action". */
export const valueAt = (object, path) => path.split(".").reduce((parent, key) => parent?.[key], object);

function setAt(object, path, value) {
  const keys = path.split(".");
  keys.slice(0, -1).reduce((parent, key) => (parent[key] ??= {}), object)[keys.at(-1)] = value;
}

const same = (a, b) => JSON.stringify(a ?? null) === JSON.stringify(b ?? null);

/**
 * useEditor returns the state of a form for the stored settings, which fields describes. It can be passed to SettingsForm, and has:
 *
 * - values and set, as in the result of useForm
 * - dirty, which is true if a value was edited, and reset, which discards the edits
 * - changes(current), which returns the edits as a merge patch. It throws a FieldError if one is invalid, or if current, the latest
 *   version of the settings, has another value than the one that the user began to edit.
 */
export function useEditor(fields, stored) {
  const [edits, setEdits] = useState({});
  const toForm = (path, value) => fields[path].kind.toForm(value ?? fields[path].initial);
  const differs = ([path, { input, original }]) => !same(input, toForm(path, original));
  const edited = Object.entries(edits).filter(differs);
  const values = {};
  for (const path of Object.keys(fields)) values[path] = path in edits ? edits[path].input : toForm(path, valueAt(stored, path));

  function set(inputs) {
    setEdits((old) => {
      const next = { ...old };
      for (const [path, input] of Object.entries(inputs)) next[path] = { input, original: path in old ? old[path].original : valueAt(stored, path) };
      return Object.fromEntries(Object.entries(next).filter(differs));
    });
  }

  function changes(current) {
    const body = {};
    for (const [path, { input, original }] of edited) {
      const { kind, label } = fields[path];
      const latest = valueAt(current, path);
      if (!same(latest, original)) {
        setEdits((old) => ({ ...old, [path]: { input, original: latest } }));
        const now = kind.describe && !kind.secret && (latest ?? "") !== "" ? ` to “${kind.describe(latest).slice(0, 200)}”` : "";
        throw new FieldError(path, `Someone has just changed “${label}”${now}. Save again to replace that.`);
      }
      if (kind.secret && !input.trim()) continue;
      try {
        setAt(body, path, kind.fromForm(input, original));
      } catch (error) {
        throw error instanceof RangeError ? new FieldError(path, error.message) : error;
      }
    }
    return body;
  }

  return { fields, stored, values, set, changes, dirty: edited.length > 0, reset: () => setEdits({}) };
}

/** SettingsForm is a Form for the result of useEditor. With readOnly, its controls are disabled. */
export function SettingsForm({ editor, readOnly, children, ...form }) {
  return html`
    <${Form} form=${editor} guarded ...${form}>
      <${EditorContext.Provider} value=${editor}><fieldset class="stack" disabled=${readOnly}>${children}</fieldset><//>
    <//>`;
}

/** useCurrentEditor returns the result of useEditor for the surrounding form. */
export const useCurrentEditor = () => useContext(EditorContext);

/** Setting is the control for the setting at path. Other properties are passed on to the field. */
export function Setting({ path, ...overrides }) {
  const { fields, stored, values } = useCurrentEditor();
  const { kind, ...field } = { ...fields[path], initial: undefined, name: path, ...overrides };
  if (kind.checkbox) return html`<${CheckboxField} ...${field} />`;
  if (kind.options) {
    const options = kind.options.map(([value, label]) => [kind.toForm(value), label]);
    if (!options.some(([value]) => value === values[path])) options.push([values[path], kind.describe(kind.fromForm(values[path]))]);
    return html`<${SelectField} ...${field} options=${options} />`;
  }
  if (!kind.secret) return html`<${TextField} type=${field.min === undefined ? undefined : "number"} spellcheck=${false} ...${field} />`;
  const saved = valueAt(stored, path) ? { required: false, placeholder: "Saved. Type to replace it." } : {};
  return html`<${TextField} type="password" autocomplete="new-password" hint="It is stored encrypted, and never shown again." ...${field} ...${saved} />`;
}

/** Settings puts the controls for several settings side by side. */
export const Settings = ({ paths }) => html`<div class="settings-columns">${paths.map((path) => html`<${Setting} key=${path} path=${path} />`)}</div>`;

// confirmLosses asks before a merge patch that deletes data. The promise resolves to true if the patch may be sent.
async function confirmLosses(body, current) {
  const texts = Object.entries(losses).map(([path, describe]) => {
    const { initial } = clusterFields[path];
    return valueAt(body, path) !== undefined && describe(valueAt(current, path) ?? initial, valueAt(body, path) ?? initial);
  }).filter(Boolean);
  const warning = `${texts.join(" ")} Changing the setting back doesn't restore them.`;
  return texts.length === 0 || confirmDialog({ title: "Delete older data?", body: warning, action: "Save and delete", danger: true, run() {} });
}

/**
 * SettingsCard is a group of the cluster's settings with its own Save button. Its children may be a function of the form's values.
 * adjust(body, current) may complete the merge patch before it is sent, or throw a FieldError; current is the latest version of the settings.
 * actions are further buttons for admins. They act on the saved settings, so they are hidden while there are edits. onCancel is called
 * when the user discards the edits.
 */
export function SettingsCard({ title, description, adjust, actions, onCancel, children }) {
  const { settings, user, onSaved } = useContext(SettingsContext);
  const editor = useEditor(clusterFields, settings);
  const save = async () => {
    const current = await get("/v1/settings");
    await onSaved(current); // If there is a conflict, Cancel then shows the other person's value.
    const body = editor.changes(current);
    adjust?.(body, current);
    if (!(await confirmLosses(body, current))) return;
    const saved = await patch("/v1/settings", body).catch((problem) => {
      problem.message = describeDurations(problem.message);
      throw problem;
    });
    editor.reset();
    await onSaved(saved);
    toast(`${title}: saved.`);
  };
  const cancel = () => {
    editor.reset();
    onCancel?.();
  };
  return html`
    <${Card} title=${title} description=${description}>
      <${SettingsForm} editor=${editor} readOnly=${!user.can.admin} submit=${user.can.admin && "Save"} submitKind=${editor.dirty ? "primary" : ""}
        disabled=${!editor.dirty} onSubmit=${save} onCancel=${editor.dirty && cancel} actions=${!editor.dirty && actions}>
        ${typeof children === "function" ? children(editor.values) : children}
      <//>
    <//>`;
}
