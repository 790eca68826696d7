// The console is a Preact application without a build step. pages.js lists its pages; CONTRIBUTING.md describes the folders.
import { unauthorizedAt } from "./lib/api.js";
import { useLoad } from "./lib/load.js";
import { html, render, useLayoutEffect } from "./lib/preact.js";
import { loadSession, pendingLink, session } from "./lib/session.js";
import { Shell } from "./shell/shell.js";
import { SignIn } from "./shell/signin.js";
import { closeDialogs } from "./ui/dialog.js";
import { LinkPrompt } from "./ui/link-prompt.js";
import { Loaded } from "./ui/page.js";
import { closeToast } from "./ui/toast.js";

// PartnerPage loads the partners' own page, which other users don't need.
function PartnerPage({ user }) {
  const { data } = useLoad(() => import("./portal/portal.js"));
  return data && html`<${data.Portal} user=${user} />`;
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
  if (user?.partner) return html`<${PartnerPage} user=${user} />`;
  if (user) return html`<${Shell} user=${user} />`;
  if (user === null) return html`<${SignIn} />`;
  return html`<main class="centered"><h1 class="visually-hidden">Turnout</h1><${Loaded} result=${result} /></main>`;
}

const root = document.getElementById("app");
root.replaceChildren();
render(html`<${App} />`, root);
