import { useLayoutEffect, useState } from "../lib/preact.js";
import { guardLeaving } from "../lib/router.js";
import { closeDialogs, confirmDiscard } from "../ui/dialog.js";
import { hasUnsavedEdits } from "../ui/form.js";

/**
 * useUnsavedGuard asks before the user leaves a page with unsaved edits, reloads it or closes the tab. It returns how often edits were discarded. As
 * the key of the page, that number resets the forms even if the new address shows the same page.
 */
export function useUnsavedGuard() {
  const [discards, setDiscards] = useState(0);
  useLayoutEffect(() => {
    const ask = async () => {
      if (!(await confirmDiscard())) return false;
      closeDialogs();
      setDiscards((n) => n + 1);
      return true;
    };
    const warn = (event) => hasUnsavedEdits(document) && event.preventDefault();
    guardLeaving(() => hasUnsavedEdits(document) && ask());
    addEventListener("beforeunload", warn);
    return () => {
      guardLeaving(null);
      removeEventListener("beforeunload", warn);
    };
  }, []);
  return discards;
}
