import { Problem } from "../lib/api.js";
import { pendingLoads, useLoad } from "../lib/load.js";
import { useDisplayNames } from "../lib/partner-names.js";
import { html, useLayoutEffect, useRef, useState } from "../lib/preact.js";
import { href, manualHref, navigate, route } from "../lib/router.js";
import { formerNames, mayOpen, pages } from "../pages.js";
import { Button } from "../ui/button.js";
import { closeDialogs, Dialogs } from "../ui/dialog.js";
import { Icon } from "../ui/icon.js";
import { Empty, HelpContext, Page } from "../ui/page.js";
import { Toasts } from "../ui/toast.js";
import { ConnectionNotice, useHealthPolling } from "./health.js";
import { Brand, Navigation } from "./navigation.js";
import { SearchButton } from "./search.js";
import { useUnsavedGuard } from "./unsaved.js";
import { InvitationNotice } from "./signin.js";

async function importPage(page) {
  try {
    return { View: (await import(`../pages/${page.module}`)).default };
  } catch (error) {
    throw error instanceof TypeError ? new Problem(0, {}) : error;
  }
}

// CurrentPage loads the module of a page when it is first opened.
function CurrentPage({ page, params, user }) {
  const { data, error } = useLoad(() => importPage(page));
  if (error) {
    // Browsers don't repeat a failed import, so only a reload helps.
    const reload = html`<${Button} onClick=${() => location.reload()}>Reload<//>`;
    return html`<${Page} title="This page couldn't be loaded"><${Empty} title="Check your connection, and then reload." action=${reload} /><//>`;
  }
  const help = page.help ?? pages[page.parent]?.help;
  return data && html`<${HelpContext.Provider} value=${help && manualHref(help)}><${data.View} params=${params} user=${user} /><//>`;
}

function Content({ name, params, user }) {
  const page = Object.hasOwn(pages, name) && pages[name];
  if (!page) return html`<${Page} title="Page not found" description="Choose a page from the navigation." />`;
  if (!mayOpen(page, user)) return html`<${Page} title="No access" description="Your role doesn't have access to this page. An admin can change that." />`;
  return html`<${CurrentPage} key=${name} page=${page} params=${params} user=${user} />`;
}

// Main is a component of its own, so that counting the loads doesn't render the page again.
function Main({ element, children }) {
  return html`<main id="main" ref=${element} tabindex="-1" aria-busy=${pendingLoads.use() > 0}>${children}</main>`;
}

/** Shell is the navigation and the current page of a signed-in user. */
export function Shell({ user }) {
  const { name: requested, params } = route.use();
  const name = Object.hasOwn(formerNames, requested) ? formerNames[requested] : requested;
  const [menuOpen, setMenuOpen] = useState(false);
  const main = useRef();
  const discards = useUnsavedGuard();
  useHealthPolling(user);
  useDisplayNames(user);

  useLayoutEffect(() => {
    const first = Object.keys(pages).find((other) => pages[other].group && mayOpen(pages[other], user));
    if (name === "" && first) navigate(href(first), { replace: true });
    closeDialogs();
    scrollTo(0, 0);
    main.current.focus({ preventScroll: true });
  }, [name]);

  const skip = (event) => {
    event.preventDefault(); // The fragment of the address names the page.
    main.current.focus();
  };
  return html`
    <div class="shell">
      <header class=${menuOpen ? "sidebar open" : "sidebar"} onKeyDown=${(event) => event.key === "Escape" && setMenuOpen(false)}>
        <a class="skip" href="#main" onClick=${skip}>Skip to content</a>
        <div class="sidebar-header">
          <${Brand} />
          <${SearchButton} user=${user} onOpen=${() => setMenuOpen(false)} />
          <button type="button" class="quiet menu-button" aria-label="Menu" aria-expanded=${menuOpen} onClick=${() => setMenuOpen(!menuOpen)}>
            <${Icon} name=${menuOpen ? "close" : "menu"} />
          </button>
        </div>
        <div class="sidebar-body" onClick=${(event) => event.target.closest("a") && setMenuOpen(false)}>
          <${Navigation} user=${user} current=${pages[name]?.parent ?? name} />
        </div>
      </header>
      <${Main} element=${main}>
        <${ConnectionNotice} />
        <${InvitationNotice} />
        <${Content} key=${discards} name=${name} params=${params} user=${user} />
        <${Dialogs} />
        <${Toasts} />
      <//>
    </div>`;
}
