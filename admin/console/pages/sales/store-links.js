// This is the warning about partners' links that don't work with a store.
import { get, linkPath, patch } from "../../lib/api.js";
import { linkName, plural, sentence } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { html } from "../../lib/preact.js";
import { linkHref } from "../../lib/router.js";
import { Button } from "../../ui/button.js";
import { confirmDialog } from "../../ui/dialog.js";
import { Notice } from "../../ui/page.js";
import { toast } from "../../ui/toast.js";
import { storePath } from "./store-setup.js";

const maxNamed = 5;

/** @param {string} target */
const hostOf = (target) => target.split("/")[2];

/**
 * StoreLinksNotice lists the partners' links whose click IDs the named store would miss, and offers to correct them.
 * @param {{ name: string, user: any }} props
 */
export function StoreLinksNotice({ name, user }) {
  const result = useLoad((signal) => (user.can.readLinks ? get(`${storePath(name)}/links`, {}, { signal }) : null), [name]);
  if (!result.data?.total) return null;
  const { links, total } = result.data;
  const correctable = links.filter((link) => link.correction);
  const correct = async () => {
    const remaining = [...correctable];
    const done = await confirmDialog({
      title: `Correct ${plural(correctable.length, "link")}?`,
      body: `Only the parameters of their destinations on ${[...new Set(correctable.map((link) => hostOf(link.target)))].join(", ")} change. The short links stay the same.`,
      action: "Correct links",
      async run() {
        for (; remaining.length > 0; remaining.shift()) {
          await patch(linkPath(remaining[0]), remaining[0].correction, { headers: { "If-Match": `"${remaining[0].revision}"` } });
        }
      },
    });
    if (done) toast(`${plural(correctable.length, "link was", "links were")} corrected.`);
    result.reload();
  };
  const action = user.can.writeLinks && correctable.length > 0 && html`<${Button} onClick=${correct}>Correct links…<//>`;
  return html`
    <${Notice} tone="warning" action=${action}>
      <strong>${plural(total, "partner link", "partner links")} can lose sales in this store, unless it has the script.</strong>
      <ul>
        ${links.slice(0, maxNamed).map((link) => html`<li><a href=${linkHref(link)}>${linkName(link)}</a>: ${sentence(link.problem)}.</li>`)}
      </ul>
    <//>`;
}
