import { pendingLoads } from "../lib/load.js";
import { html, useLayoutEffect } from "../lib/preact.js";
import { href, navigate, route } from "../lib/router.js";
import { invitationError, signOut } from "../lib/session.js";
import { Button } from "../ui/button.js";
import { closeDialogs, confirmDialog, Dialogs } from "../ui/dialog.js";
import { Notice, Page, Tabs } from "../ui/page.js";
import { Toasts } from "../ui/toast.js";
import { Clicks, Earnings, Links, Sales, Statements } from "./views.js";

// views lists the parts of the page by the name in their address. needs is a permission from lib/session.js.
const views = {
  "": { title: "Earnings", View: Earnings, needs: "readReports" },
  links: { title: "Links", View: Links, needs: "readLinks" },
  clicks: { title: "Clicks", View: Clicks, needs: "readReports" },
  orders: { title: "Sales", View: Sales, needs: "readReports" },
  statements: { title: "Statements", View: Statements, needs: "readReports" },
};

const leave = () => confirmDialog({
  title: "Sign out?",
  body: "You'll need your invitation link to sign in again.",
  action: "Sign out",
  run: () => signOut().then(() => navigate(href(""), { replace: true })),
});

// Main is a component of its own, so that counting the loads doesn't render the view again.
const Main = ({ children }) => html`<main id="main" aria-busy=${pendingLoads.use() > 0}>${children}</main>`;

/** Portal is the page of a signed-in partner, on the public host and on the admin port. */
export function Portal({ user }) {
  const { name: requested, params } = route.use();
  const names = Object.keys(views).filter((name) => user.can[views[name].needs]);
  const current = names.includes(requested) ? requested : names[0];
  const { View } = views[current] ?? { View: () => html`<${Page} title="No access" description="Ask the person who invited you for a new link." />` };
  const error = invitationError.use();
  useLayoutEffect(() => {
    closeDialogs();
    scrollTo(0, 0);
  }, [current, params.get("month")]);
  return html`
    <div class="portal">
      <header>
        <div class="portal-account">
          <div>
            <strong class="truncate"><bdi>${user.program_name ?? "Partner program"}</bdi></strong>
            <span class="muted truncate"><bdi>${user.partner.display_name || user.partner.name}</bdi></span>
          </div>
          <${Button} kind="quiet" icon="logout" label="Sign out" onClick=${() => void leave()} />
        </div>
        <${Tabs} label="Main" tabs=${names.map((name) => ({ label: views[name].title, href: href(name), current: name === current }))} />
      </header>
      <${Main}>
        ${error && html`<${Notice} tone="bad">${error}<//>`}
        <${View} key=${current} user=${user} params=${params} />
        <${Dialogs} />
        <${Toasts} />
      <//>
    </div>`;
}
