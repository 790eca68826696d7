import { shortURL } from "../../lib/address.js";
import { get, saveFile } from "../../lib/api.js";
import { count, linkName, plural } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { html, useEffect, useRef, useState } from "../../lib/preact.js";
import { qrCode, qrFileName, qrImage } from "../../lib/qr.js";
import { session } from "../../lib/session.js";
import { zip } from "../../lib/zip.js";
import { Button } from "../../ui/button.js";
import { Dialog } from "../../ui/dialog.js";
import { Loaded, Notice } from "../../ui/page.js";
import { PublicAddressNotice } from "../../ui/public-address.js";
import { QRCode } from "../../ui/qr.js";
import { LinkNames } from "./differences.js";

const maxCodes = 1000; // one page of the API
const maxPreviewed = 6;

// fileNames returns a different name for each link, even on systems that ignore case.
function fileNames(links) {
  const taken = new Set();
  return links.map((link) => {
    const base = qrFileName(linkName(link));
    let name = base;
    for (let n = 2; taken.has(name.toLowerCase()); n++) name = `${base}-${n}`;
    taken.add(name.toLowerCase());
    return name;
  });
}

function Codes({ links: selected }) {
  const user = session.use();
  const [progress, setProgress] = useState(null);
  const closed = useRef(false);
  useEffect(() => () => (closed.current = true), []);
  const links = selected.filter((link) => shortURL(link, user));
  const skipped = selected.filter((link) => !links.includes(link));

  const save = (format) => async () => {
    const files = [];
    for (const [i, name] of fileNames(links).entries()) {
      if (closed.current) return;
      files.push({ name: `${name}.${format}`, blob: await qrImage(qrCode(shortURL(links[i], user)), format) });
      if (i % 20 === 19) {
        setProgress(i + 1);
        await new Promise((resolve) => setTimeout(resolve)); // This lets the browser draw the progress.
      }
    }
    saveFile(`qr-codes-${format}.zip`, await zip(files));
    setProgress(null);
  };
  return html`
    ${skipped.some((link) => shortURL(link, user) === "") && html`<${PublicAddressNotice} />`}
    <p role="status">${progress ? `Created ${count(progress)} of ${count(links.length)}…` : `The ZIP file will have ${plural(links.length, "QR code")}.`}</p>
    <div class="qr-grid">
      ${links.slice(0, maxPreviewed).map((link) => html`
        <div><${QRCode} text=${shortURL(link, user)} /><small class="truncate">${linkName(link)}</small></div>`)}
    </div>
    <${LinkNames} title="Skipped, because they don't have a single short URL" links=${skipped} />
    <div class="form-actions">
      <${Button} icon="download" disabled=${links.length === 0} onClick=${save("svg")}>Download SVG<//>
      <${Button} kind="primary" icon="download" disabled=${links.length === 0} onClick=${save("png")}>Download PNG<//>
    </div>`;
}

/** BulkQRDialog saves the QR codes of many links in a ZIP file. scope is { links } or { search }. */
export function BulkQRDialog({ scope, close }) {
  const result = useLoad((signal) => (scope.links ? scope : get("/v1/links", { ...scope.search, limit: maxCodes, count: true }, { signal })));
  const tooMany = html`<${Notice} tone="warning">You can download up to ${count(maxCodes)} QR codes at a time. Narrow the selection with a filter.<//>`;
  return html`
    <${Dialog} title="QR codes" onClose=${close}>
      <${Loaded} result=${result}>${({ links, total = links.length }) => (total > maxCodes ? tooMany : html`<${Codes} links=${links} />`)}<//>
    <//>`;
}
