import { html } from "../lib/preact.js";
import { Icon } from "./icon.js";

function Heading({ column, sort, onSort }) {
  const title = column.hideTitle ? html`<span class="visually-hidden">${column.title}</span>` : column.title;
  if (!column.sortKey || !onSort) return html`<th scope="col" class=${column.class}>${title}</th>`;
  const active = sort?.key === column.sortKey;
  const descending = active ? !sort.descending : column.class === "number";
  return html`
    <th scope="col" class=${column.class} aria-sort=${active ? (sort.descending ? "descending" : "ascending") : undefined}>
      <button type="button" onClick=${() => onSort({ key: column.sortKey, descending })}>
        ${title}${active && html`<${Icon} name=${sort.descending ? "down" : "up"} />`}
      </button>
    </th>`;
}

/**
 * Table shows rows. Each column is { title, cell(row), class, sortKey, hideTitle, phone }; columns that are false are skipped. The class is
 * "number", "nowrap" or "actions".
 *
 * On a phone, the first cell is the heading of its row, and the others follow below it in small print, each after its title. A column's phone
 * changes that: "end" puts it at the end of the heading's line, "untitled" omits the title, and "hidden" omits the column. With scroll, the table
 * scrolls sideways instead, which suits many numbers.
 *
 * total is a row for the footer, and empty replaces a table without rows. sort is { key, descending }. selection is
 * { keys, onChange, describe(row) }, where keys is a Set of the selected rows' keys.
 */
export function Table({ label, columns: all, rows, rowKey = (row, i) => i, total, empty, scroll, sort, onSort, selection }) {
  if (rows.length === 0) return empty ?? html`<p class="empty muted">No data for this period.</p>`;
  const columns = all.filter(Boolean);
  const keys = rows.map(rowKey);
  const select = (changed, on) => selection.onChange(new Set(on ? [...selection.keys, ...changed] : [...selection.keys].filter((key) => !changed.includes(key))));
  const checkbox = (name, own) => html`
    <input type="checkbox" aria-label=${name} checked=${own.every((key) => selection.keys.has(key))} onChange=${(event) => select(own, event.target.checked)} />`;
  const cells = (row) => columns.map((column) => html`
    <td class=${column.class} data-phone=${column.phone} data-title=${column.hideTitle || column.phone ? undefined : column.title}>${column.cell(row)}</td>`);
  return html`
    <div class="table-frame" tabindex=${scroll ? 0 : undefined} role=${scroll ? "region" : undefined} aria-label=${scroll ? label : undefined}>
      <table class=${scroll ? undefined : "stacking"} aria-label=${label}>
        <thead>
          <tr>
            ${selection && html`<td class="select">${checkbox("Select all", keys)}</td>`}
            ${columns.map((column) => html`<${Heading} column=${column} sort=${sort} onSort=${onSort} />`)}
          </tr>
        </thead>
        <tbody>
          ${rows.map((row, i) => html`
            <tr key=${keys[i]} class=${selection?.keys.has(keys[i]) ? "selected" : undefined}>
              ${selection && html`<td class="select">${checkbox(`Select ${selection.describe(row)}`, [keys[i]])}</td>`}
              ${cells(row)}
            </tr>`)}
        </tbody>
        ${total && html`<tfoot><tr>${selection && html`<td class="select" />`}${cells(total)}</tr></tfoot>`}
      </table>
    </div>`;
}
