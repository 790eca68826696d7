// An edit of tags or of a partner can give existing links to that partner. The API reports those in gives_links.
import { count, plural } from "../../lib/format.js";
import { partnerLabel } from "../../lib/partner-names.js";
import { html } from "../../lib/preact.js";
import { Notice } from "../../ui/page.js";

/** describeGivenLinks returns a sentence for each partner that gains links, in the result of a write or of a dry run. */
export const describeGivenLinks = ({ gives_links: given = [] }) => given.map(({ partner, links, examples }) => {
  const names = `${examples.join(", ")}${links > examples.length ? ` and ${count(links - examples.length)} more` : ""}`;
  return `This gives ${plural(links, "existing link")} to the partner ${partnerLabel(partner)}, who then earns on ${links === 1 ? "its" : "their"} sales: ${names}.`;
});

/** GivenLinks shows the sentences of describeGivenLinks as warnings. */
export const GivenLinks = ({ result }) => describeGivenLinks(result).map((text) => html`<${Notice} tone="warning">${text}<//>`);
