import { count } from "../lib/format.js";
import { html, useId, useLayoutEffect, useRef, useState } from "../lib/preact.js";

const maxShown = 100;

/** fold removes the case and the accents of a text, for searching. */
export const fold = (text) => text.normalize("NFD").replace(/\p{M}/gu, "").toLowerCase().trim();

// search returns the options that contain text. Exact matches come first, and then labels that start with the text.
function search(options, text) {
  const wanted = fold(text);
  if (!wanted) return options;
  const rank = (label, value) => (label === wanted || value === wanted ? 1 : label.startsWith(wanted) ? 2 : label.includes(wanted) ? 3 : 0);
  const ranked = options.map((option) => ({ option, rank: rank(fold(option[1]), fold(option[0])) }));
  return ranked.filter((entry) => entry.rank > 0).sort((a, b) => a.rank - b.rank).map((entry) => entry.option);
}

/**
 * Picker is a searchable list. Each option is [value, label, detail], and onPick receives the value. onSearch receives the search text, so that the
 * caller can load more options. With filtered, the caller does the searching, and all options are shown.
 */
export function Picker({ label, options, onPick, onSearch, loading, filtered }) {
  const [text, setText] = useState("");
  const [position, setPosition] = useState(0);
  const id = useId();
  const input = useRef();
  const matches = filtered ? options : search(options, text);
  const shown = matches.slice(0, maxShown);
  const active = Math.min(position, shown.length - 1);
  useLayoutEffect(() => input.current.focus(), []);

  const type = (event) => {
    setText(event.target.value);
    setPosition(0);
    onSearch?.(event.target.value.trim());
  };
  const handleKey = (event) => {
    const move = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (event.isComposing || (!move && event.key !== "Enter")) return;
    event.preventDefault();
    if (shown.length === 0) return;
    if (move) {
      const next = (active + move + shown.length) % shown.length;
      setPosition(next);
      document.getElementById(`${id}-${next}`).scrollIntoView({ block: "nearest" });
    } else {
      onPick(shown[active][0]);
    }
  };
  const status = loading ? "Loading…" : shown.length === 0 ? "No matches." : matches.length > maxShown && `Type to search all ${count(matches.length)}.`;
  return html`
    <div class="picker">
      <input ref=${input} role="combobox" autocomplete="off" autofocus aria-label=${label} placeholder=${label} aria-controls=${id} aria-autocomplete="list"
        aria-expanded=${shown.length > 0} aria-activedescendant=${active < 0 ? undefined : `${id}-${active}`}
        value=${text} onInput=${type} onKeyDown=${handleKey} />
      <ul id=${id} role="listbox" aria-label="Matches" hidden=${shown.length === 0}>
        ${shown.map(([value, name, detail], i) => html`
          <li id="${id}-${i}" role="option" aria-selected=${i === active} onClick=${() => onPick(value)}>
            <span class="truncate">${name}</span>${detail && html` <span class="muted nowrap">${detail}</span>`}
          </li>`)}
      </ul>
      <p class="muted" role="status">${status}</p>
    </div>`;
}
