// These are the kinds of fields that several parts of the link form use.
import { get } from "../../lib/api.js";
import { useLoad } from "../../lib/load.js";
import { html, useState } from "../../lib/preact.js";
import { TextField } from "../../ui/form.js";
import { ListField } from "../../ui/list-field.js";

/** URLField is a TextField for a destination. The browser doesn't validate it, since the API accepts macros and adds a missing scheme. */
export const URLField = (props) => html`<${TextField} inputmode="url" autocapitalize="off" spellcheck=${false} placeholder="https://" ...${props} />`;

const toLocal = (time) => (time ? new Date(new Date(time) - new Date(time).getTimezoneOffset() * 60_000).toISOString().slice(0, 16) : "");

/** TimeField edits an RFC 3339 time, or null, in the browser's time zone. A time that isn't edited keeps its seconds. */
export function TimeField({ value, onChange, ...props }) {
  const [typed, setTyped] = useState(null);
  const change = (text) => {
    const time = text ? new Date(text).toISOString() : null;
    setTyped({ text, time });
    onChange(time);
  };
  const text = typed && typed.time === value ? typed.text : toLocal(value);
  return html`<${TextField} type="datetime-local" max="9999-12-31T23:59" ...${props} value=${text} onChange=${change} />`;
}

/** TagsField is a ListField that suggests the most used tags. It loads them when it is first used, because counting them scans all links. */
export function TagsField(props) {
  const [used, setUsed] = useState(false);
  const { data } = useLoad((signal) => (used ? get("/v1/tags", { limit: 200 }, { signal }) : undefined), [used]);
  const suggestions = data?.tags.map(({ tag }) => tag) ?? [];
  return html`<${ListField} placeholder="Type a tag and press Enter" suggestions=${suggestions} onUse=${() => setUsed(true)} ...${props} />`;
}
