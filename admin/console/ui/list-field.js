import { html, useState } from "../lib/preact.js";
import { Field, splitList } from "./form.js";
import { Icon } from "./icon.js";

/**
 * ListField has an array as its value, and shows each entry with a button that removes it. With options, each of which is [value, label], entries
 * are chosen. Otherwise they are typed, separated by commas or Enter; suggestions lists likely ones, and parse and format convert from and to text.
 * onUse is called when the user enters the field or types in it.
 */
export function ListField({ options, suggestions, placeholder, parse = (text) => text, format = String, onUse, ...field }) {
  const [draft, setDraft] = useState("");
  const labelOf = (entry) => options?.find(([option]) => option === entry)?.[1] ?? format(entry);
  const render = ({ props, value: entries, change }) => {
    const add = ({ target }) => {
      const added = splitList(target.value).map(parse);
      target.value = "";
      setDraft("");
      if (added.length > 0) change([...new Set([...entries, ...added])]);
    };
    const handleKey = (event) => {
      if (event.isComposing || !(event.key === "," || (event.key === "Enter" && draft))) return;
      event.preventDefault();
      add(event);
    };
    const type = ({ target }) => {
      setDraft(target.value);
      onUse?.();
    };
    const remove = (entry) => {
      change(entries.filter((other) => other !== entry));
      document.getElementById(props.id).focus();
    };
    const select = () => html`
      <select ...${props} onChange=${add}>
        <option value="">${entries.length > 0 ? "Add…" : "Choose…"}</option>
        ${options.filter(([option]) => !entries.includes(option)).map(([option, label]) => html`<option key=${option} value=${option}>${label}</option>`)}
      </select>`;
    const input = () => html`
      <input ...${props} autocomplete="off" list=${suggestions && `${props.id}-suggestions`} placeholder=${entries.length > 0 ? "" : placeholder}
        value=${draft} onInput=${type} onChange=${add} onFocus=${onUse} onBlur=${add} onKeyDown=${handleKey} />`;
    return html`
      <div class="list-field">
        <span class="list-entries">
          ${entries.map((entry) => html`
            <span class="list-entry" key=${entry}>
              ${labelOf(entry)}<button type="button" aria-label="Remove ${labelOf(entry)}" onClick=${() => remove(entry)}><${Icon} name="close" /></button>
            </span>`)}
        </span>
        ${options ? select() : input()}
        ${suggestions && html`<datalist id="${props.id}-suggestions">${suggestions.map((text) => html`<option value=${text} />`)}</datalist>`}
      </div>`;
  };
  return html`<${Field} ...${field}>${render}<//>`;
}
