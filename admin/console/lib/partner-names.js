// The API identifies partners by their short names. Those who manage partners see display names instead.
import { get } from "./api.js";
import { useLoad } from "./load.js";
import { createStore } from "./store.js";

const names = createStore(new Map());

/** partnerLabel returns the text to show for the partner with a short name, or fallback if it knows none. */
export const partnerLabel = (name, fallback = name) => names.get().get(name) ?? fallback;

/** loadPartners returns the response of GET /v1/partners, and remembers the display names. Namesakes get their short names added. */
export async function loadPartners(signal) {
  const list = await get("/v1/partners", {}, { signal });
  const pairs = list.partners.map(({ name, settings }) => [name, settings.display_name ?? name]);
  const uses = new Map();
  for (const [, text] of pairs) uses.set(text, (uses.get(text) ?? 0) + 1);
  const next = pairs.map(([name, text]) => [name, uses.get(text) > 1 ? `${text} (${name})` : text]);
  if (next.some(([name, text]) => partnerLabel(name) !== text)) names.set(new Map(next));
  return list;
}

/** useDisplayNames keeps the display names current, and renders its component again when they change. */
export function useDisplayNames(user) {
  useLoad(async (signal) => (user.can.manage ? loadPartners(signal) : names.set(new Map())), [user.can.manage], { every: 300_000 });
  names.use();
}
