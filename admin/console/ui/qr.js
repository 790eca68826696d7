import { saveFile } from "../lib/api.js";
import { html, useMemo, useState } from "../lib/preact.js";
import { qrCode, qrFileName, qrImage } from "../lib/qr.js";
import { Button } from "./button.js";
import { Dialog, openDialog } from "./dialog.js";
import { TextField } from "./form.js";
import { Notice } from "./page.js";

/** QRCode draws the QR code of a text. It is black on white in both color schemes, since some scanners can't read the reverse. */
export function QRCode({ text }) {
  const code = useMemo(() => qrCode(text), [text]);
  if (!code) return html`<${Notice} tone="warning">This address is too long for a QR code.<//>`;
  return html`
    <svg class="qr" viewBox="0 0 ${code.size} ${code.size}" shape-rendering="crispEdges" role="img" aria-label="QR code of ${text}">
      <rect width=${code.size} height=${code.size} fill="#fff" /><path d=${code.path} fill="#000" />
    </svg>`;
}

/** QRDialog shows the QR code of url, and saves it as SVG or PNG. The file is named after name. */
export function QRDialog({ url, name, close }) {
  const [text, setText] = useState(url);
  const code = useMemo(() => text && qrCode(text), [text]);
  const save = (format) => async () => saveFile(`${qrFileName(name)}.${format}`, await qrImage(code, format));
  const hint = html`To count scans separately, add a parameter such as <code class="nowrap">?utm_source=poster</code>.`;
  // The focus starts on a button, because in the text field it would open a phone's keyboard over the code.
  return html`
    <${Dialog} title="QR code" onClose=${close}>
      <${QRCode} text=${text} />
      <${TextField} label="Address" hint=${hint} value=${text} onChange=${setText} />
      <div class="form-actions">
        <${Button} icon="download" disabled=${!code} onClick=${save("svg")}>Download SVG<//>
        <${Button} kind="primary" autofocus icon="download" disabled=${!code} onClick=${save("png")}>Download PNG<//>
      </div>
    <//>`;
}

/** openQRDialog opens a QRDialog. */
export const openQRDialog = (url, name) => openDialog((close) => html`<${QRDialog} url=${url} name=${name} close=${close} />`);
