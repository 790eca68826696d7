// The API's advice is written for the command line. Where the console can do the job, these texts replace it.
import { sentence } from "../../lib/format.js";
import { html } from "../../lib/preact.js";
import { href } from "../../lib/router.js";

const settings = (section) => ({ needs: "readSettings", label: "Open settings", to: () => href("settings", { section }) });
const partner = { needs: "manage", label: "Open partner", to: ({ subject }) => (subject ? href("partner", { name: subject }) : href("partners")) };
const bans = { needs: "readBans", label: "Open bans", to: () => href("bans") };

/**
 * remedies maps the name of an alert to { text, label, to(alert), needs }: the advice, and a link to the page that helps, for users with the
 * permission in needs. The text and the link are both optional.
 */
export const remedies = {
  TurnoutTargetsBroken: {
    text: "Correct the destination, or give its links a fallback URL.", needs: "readLinks", label: "Show links", to: () => href("links", { broken: true }),
  },
  TurnoutTrafficSpike: { text: "Check that the destination copes. If you didn't expect the visitors, the link's page shows where they come from." },
  TurnoutStoppedConverting: { text: "Check the edit, and undo it if it was a mistake." },
  TurnoutStoreFailing: {
    text: "Fix the cause, resend the refused events from the store, and check that its webhook is still active.",
    needs: "manage", label: "Open store", to: ({ subject }) => (subject ? href("store", { name: subject }) : href("sources")),
  },
  TurnoutPartnerNotTold: { text: "Check the partner's postback URL. A postback is dropped after three days.", ...partner },
  TurnoutPartnerRefused: { text: "Fix the cause, and then resend the refused postbacks.", ...partner },
  TurnoutWebhookFailing: { text: "Check the webhook's URL, and send a test message.", ...settings("alerts") },
  TurnoutGeoIPUpdateFailing: { text: "Check the provider's settings, and that Turnout can reach it. The previous database stays in use.", ...settings("data") },
  TurnoutBansFull: { text: "New bans replace the oldest. Shorten automatic bans, or block whole networks.", ...settings("fraud") },
  TurnoutCertificateFailing: { text: "Certificates, further down, shows what to do for each domain.", ...settings("domains") },
  TurnoutPrivateAddressBanned: bans,
  TurnoutMostVisitsInvalid: {
    text: "Live clicks shows why. If nearly all visits come from one address, it may be your load balancer: add it to the nodes' start option `--trusted-proxy`.",
    needs: "readClicks", label: "Show invalid clicks", to: () => href("clicks", { verdict: "invalid" }),
  },
  TurnoutDeadLetters: { text: "Fix the cause in the receiving system, and then choose “Retry rejected” under Sinks." },
  TurnoutCopyFailing: { text: "Click data, further down, shows which nodes hold the data. Check their disks and their sinks." },
  TurnoutNoLeader: { text: "Nodes, further down, shows which ones are unhealthy and what to do. Links keep working, but can't be changed." },
  TurnoutSinkFault: { text: "Fix the error that is shown under Sinks. Retrying won't help." },
  TurnoutClicksHaveOneCopy: { text: "Click data, further down, shows whose data it is and why. The first copy of a long history takes a while." },
  TurnoutErasureOverdue: { text: "Start the nodes that it waits for, or remove them.", ...settings("privacy"), needs: "admin" },
};

/** Advice shows advice from the API. Commands in backquotes become code. */
export function Advice({ text }) {
  return sentence(text).split("`").map((part, i) => (i % 2 ? html`<code>${part}</code>` : part));
}
