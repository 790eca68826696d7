// Mail scanners open links and run their scripts, so a sign-in link or an invitation has no effect until someone clicks.
import { html, useLayoutEffect } from "../lib/preact.js";
import { acceptLink, pendingLink, session } from "../lib/session.js";
import { Button } from "./button.js";
import { closeDialogs } from "./dialog.js";

/**
 * LinkPrompt asks whether to sign in with the link that was opened.
 * @param {{link: import("../lib/session.js").PendingLink}} props
 */
export function LinkPrompt({ link }) {
  const current = session.use();
  useLayoutEffect(() => { closeDialogs(); }, []);
  return html`
    <main class="centered">
      <div class="card link-prompt">
        <h1>${link.kind === "invite" ? "You're invited" : "Sign in"}</h1>
        <p class="muted">This link signs you in with the role ${link.role}.${current && ` That ends your session as ${shownName(current)} in this browser.`}</p>
        <${Button} kind="primary" onClick=${() => acceptLink(link)}>Sign in as ${shownName(link)}<//>
        ${current && html`<${Button} onClick=${() => pendingLink.set(null)}>Stay signed in as ${shownName(current)}<//>`}
      </div>
    </main>`;
}

/** @param {{name: string, partner?: {name: string, display_name?: string}}} user */
function shownName({ name, partner }) {
  return partner?.display_name || partner?.name || name;
}
