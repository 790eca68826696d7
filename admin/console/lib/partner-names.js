// The API identifies partners by their short names. Those who manage partners see display names instead.
import { get } from "./api.js";
import { useLoad } from "./load.js";
import { createStore } from "./store.js";

const names = createStore(null); // display names by short name; null until they are loaded
const refreshes = createStore(0);
const missed = new Set(); // unknown short names that have caused a refresh; those of deleted partners stay unknown

/** refreshDisplayNames loads the display names again, even if the user leaves the current page meanwhile. */
export const refreshDisplayNames = () => refreshes.set(refreshes.get() + 1);

/** partnerLabel returns the text to show for the partner with a short name. For an unknown name, it returns fallback and starts a refresh. */
export function partnerLabel(name, fallback = name) {
  if (name && names.get()?.has(name) === false && !missed.has(name)) {
    missed.add(name);
    queueMicrotask(refreshDisplayNames); // A component may be rendering.
  }
  return names.get()?.get(name) ?? fallback;
}

/** loadPartners returns the response of GET /v1/partners, and remembers the display names. Namesakes get their short names added. */
export async function loadPartners(signal) {
  const list = await get("/v1/partners", {}, { signal });
  const pairs = list.partners.map(({ name, settings }) => [name, settings.display_name ?? name]);
  const uses = new Map();
  for (const [, text] of pairs) uses.set(text, (uses.get(text) ?? 0) + 1);
  const next = pairs.map(([name, text]) => [name, uses.get(text) > 1 ? `${text} (${name})` : text]);
  const known = names.get();
  if (!known || next.some(([name, text]) => known.get(name) !== text)) names.set(new Map(next));
  return list;
}

/** useDisplayNames keeps the display names current, and renders its component again when they change. */
export function useDisplayNames(user) {
  useLoad(async (signal) => (user.can.manage ? loadPartners(signal) : names.set(null)), [user.can.manage, refreshes.use()], { every: 300_000 });
  names.use();
}
