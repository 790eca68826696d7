import { get, post } from "../../lib/api.js";
import { dateTime, day, sentence } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { html } from "../../lib/preact.js";
import { href } from "../../lib/router.js";
import { Button } from "../../ui/button.js";
import { Badge, Card, Loaded } from "../../ui/page.js";
import { Table } from "../../ui/table.js";
import { toast } from "../../ui/toast.js";
import { Advice } from "./advice.js";

const states = { ordered: ["info", "Ordered"], failed: ["bad", "Failed"], valid: ["good", "Valid"], expired: ["bad", "Expired"], kept: ["", "Not renewed"] };

/** CertificateBadge shows the state of an automatic certificate. */
export function CertificateBadge({ certificate: { state, problem } }) {
  const [tone, label] = state === "valid" && problem ? ["warning", "Renewal failed"] : states[state];
  return html`<${Badge} tone=${tone}>${label}<//>`;
}

function describe({ problem, action, needs_terms: needsTerms, next_try: nextTry, renew_at: renewal, issuer }) {
  if (!problem) return [issuer && `Issued by ${issuer}.`, renewal && `Renews on ${day(renewal)}.`].filter(Boolean).join(" ");
  const advice = needsTerms ? "Accept the certificate authority's terms under Settings, Domains." : action ?? "";
  return html`${sentence(problem)}<div class="hint"><${Advice} text=${advice} />${nextTry && ` Next try: ${dateTime(nextTry)}.`}</div>`;
}

/** Certificates lists the automatic certificates. It shows nothing if there are none. */
export function Certificates({ user }) {
  const result = useLoad((signal) => get("/v1/certificates", {}, { signal }), [], { every: 15_000 });
  if (!result.error && !result.data?.certificates.length) return null;
  const renew = async ({ domain }) => {
    await post(`/v1/certificates/${encodeURIComponent(domain)}/renew`);
    toast(`Turnout is requesting a certificate for ${domain}.`);
    result.reload();
  };
  const button = (certificate) => (certificate.needs_terms
    ? html`<${Button} href=${href("settings", { section: "domains" })}>Open settings<//>`
    : html`<${Button} onClick=${() => renew(certificate)}>${certificate.problem ? "Try now" : "Renew"}<//>`);
  const columns = [
    { title: "Domain", class: "nowrap", cell: (certificate) => certificate.domain },
    { title: "Status", class: "nowrap", cell: (certificate) => html`<${CertificateBadge} certificate=${certificate} />` },
    { title: "Valid until", class: "nowrap", cell: (certificate) => day(certificate.not_after) },
    { title: "Details", cell: describe },
    user.can.admin && { title: "Actions", hideTitle: true, class: "actions", cell: (certificate) => certificate.state !== "kept" && button(certificate) },
  ];
  return html`
    <${Card} flush title="Certificates">
      <${Loaded} result=${result}>${({ certificates }) => html`<${Table} label="Certificates" columns=${columns} rows=${certificates} />`}<//>
    <//>`;
}
