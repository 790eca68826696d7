// This is the entry point of the partner page on its public host. That host serves only the files that index.html loads, directly or through
// static imports.
import { unauthorizedAt } from "../lib/api.js";
import { useLoad } from "../lib/load.js";
import { html, render, useLayoutEffect } from "../lib/preact.js";
import { invitationError, loadSession, pendingLink, session } from "../lib/session.js";
import { closeDialogs } from "../ui/dialog.js";
import { LinkPrompt } from "../ui/link-prompt.js";
import { Loaded, Notice } from "../ui/page.js";
import { closeToast } from "../ui/toast.js";
import { Portal } from "./portal.js";

function SignedOut() {
  const error = invitationError.use();
  return html`
    <main class="centered">
      <div class="card">
        <h1>Partner page</h1>
        ${error && html`<${Notice} tone="bad">${error}<//>`}
        <p class="muted">To see your links and earnings, open the invitation link that you were sent. If you no longer have it, ask for a new one.</p>
      </div>
    </main>`;
}

function App() {
  const user = session.use();
  const link = pendingLink.use();
  const result = useLoad(loadSession, [unauthorizedAt.use()]);
  useLayoutEffect(() => {
    if (user) return;
    closeDialogs();
    closeToast();
  }, [user]);
  if (link && user !== undefined) return html`<${LinkPrompt} link=${link} />`;
  if (user) return html`<${Portal} user=${user} />`;
  if (user === null) return html`<${SignedOut} />`;
  return html`<main class="centered"><h1 class="visually-hidden">Partner page</h1><${Loaded} result=${result} /></main>`;
}

const root = document.getElementById("app");
root.replaceChildren();
render(html`<${App} />`, root);
