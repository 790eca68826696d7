import { get } from "../../lib/api.js";
import { linkName, plural, sentence } from "../../lib/format.js";
import { useLoad } from "../../lib/load.js";
import { html } from "../../lib/preact.js";
import { href, linkHref } from "../../lib/router.js";
import { alerts, needsAction } from "../../shell/health.js";
import { Button } from "../../ui/button.js";
import { Notice } from "../../ui/page.js";

const maxAlerts = 3;
const maxLinks = 3;

const isBrokenTarget = (alert) => alert.name === "TurnoutTargetsBroken";

// BrokenTargets names the links whose targets are broken. targets has the alerts about them; it is undefined if the user can't read alerts.
function BrokenTargets({ targets, user }) {
  const mayExist = user.can.readLinks && (!targets || targets.length > 0);
  const load = async (signal) => mayExist && get("/v1/links", { broken: true, count: true, limit: maxLinks }, { signal });
  const { links = [], total } = useLoad(load, [mayExist, targets?.map((alert) => alert.subject).join()]).data || {};
  if (links.length === 0 && !targets?.length) return null;
  const action = html`<${Button} href=${user.can.readLinks ? href("links", { broken: 1 }) : href("status")}>Review<//>`;
  const title = links.length > 0
    ? `${plural(total, "link has", "links have")} a broken destination:`
    : `${plural(targets.length, "destination is", "destinations are")} broken.`;
  const names = links.map((link, i) => html`${i > 0 && ", "}<a href=${linkHref(link)}>${linkName(link)}</a>`);
  return html`<${Notice} tone="warning" action=${action}><strong>${title}</strong> ${names}${total > links.length && " and more"}<//>`;
}

function AlertNotice({ alert, user }) {
  const address = alert.link && user.can.readLinks ? linkHref(alert.link) : href("status");
  return html`
    <${Notice} tone=${alert.severity === "critical" ? "bad" : "warning"} action=${html`<${Button} href=${address}>Review<//>`}>
      <strong>${alert.title}.</strong> ${sentence(alert.message)}
    <//>`;
}

/** Problems shows the alerts that need action, and the links with broken targets. */
export function Problems({ user }) {
  const response = alerts.use();
  const all = response?.alerts ?? [];
  const active = all.filter((alert) => needsAction(alert) && !isBrokenTarget(alert));
  active.sort((a, b) => (b.severity === "critical") - (a.severity === "critical"));
  return html`
    ${active.slice(0, maxAlerts).map((alert) => html`<${AlertNotice} alert=${alert} user=${user} />`)}
    ${active.length > maxAlerts && html`<a href=${href("status")}>${plural(active.length - maxAlerts, "more alert")}</a>`}
    <${BrokenTargets} targets=${user.can.readCluster ? all.filter((alert) => isBrokenTarget(alert) && !alert.muted) : undefined} user=${user} />`;
}
