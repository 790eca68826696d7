import { del, get, isPublic, post } from "./api.js";
import { href, navigate } from "./router.js";
import { createStore } from "./store.js";

/**
 * session holds the signed-in user: the response of GET /v1/session with a role and permissions. It is null if no one is signed in, and
 * undefined until that is known.
 */
export const session = createStore(undefined);

/** invitationError holds the reason why the invitation in the address was refused, or null. */
export const invitationError = createStore(null);

// An invitation has its token in the fragment, which browsers send neither to servers nor in the Referer header.
const invitationPrefix = "#invite=";
const hasToken = () => /^#(invite|login)=/.test(location.hash);

/** consoleAddress returns the address at which other people and devices should open the console. */
export const consoleAddress = () => session.get()?.console_url ?? location.origin + location.pathname;

/** invitationURL returns a link that signs its holder in with token. base is the address of the console, or of the partner page. */
export const invitationURL = (token, base = consoleAddress()) => `${base}${invitationPrefix}${encodeURIComponent(token)}`;

/**
 * @typedef {object} PendingLink A link that was opened but not used yet. It also has the fields of the session that it would start.
 * @property {"invite" | "login"} kind
 * @property {string} token
 * @property {string} name
 * @property {string} role
 */

/** pendingLink holds the PendingLink that waits for the user's decision, or null. */
export const pendingLink = createStore(null);

function refuseLink(kind, problem) {
  const refused = kind === "invite" ? "This invitation has expired or was revoked. Ask for a new one."
    : "This sign-in link has been used or has expired. It works once, for 15 minutes.";
  invitationError.set(problem.unauthorized ? refused : `The ${kind === "invite" ? "invitation" : "link"} didn't work, so open it again. ${problem.message}`);
  pendingLink.set(null);
}

// inspectLink finds out whose token is in the address, if there is one, without using it. It first removes the token from the address bar.
async function inspectLink() {
  if (!hasToken()) return;
  const [[kind, token]] = new URLSearchParams(location.hash.slice(1));
  navigate(href(""), { replace: true });
  try {
    pendingLink.set({ ...describe(await post("/v1/session", { token, dry_run: true })), kind, token });
    invitationError.set(null);
  } catch (problem) {
    refuseLink(kind, problem);
  }
}

/**
 * acceptLink signs in with a pending link. It throws a Problem if that may work on another try.
 * @param {PendingLink} link
 */
export async function acceptLink({ kind, token }) {
  try {
    session.set(describe(await post("/v1/session", { token, remember: true })));
    pendingLink.set(null);
  } catch (problem) {
    if (!problem.unauthorized) throw problem;
    refuseLink(kind, problem);
  }
}

// Opening an invitation in a tab that already shows the console doesn't reload the page.
addEventListener("hashchange", () => hasToken() && loadSession().catch(() => location.reload()));

function describe(response) {
  const has = (...scopes) => response.scopes.some((scope) => scope === "admin" || scope === "manage" || scopes.includes(scope));
  const bound = Boolean(response.partner || response.tags?.length || response.domains?.length);
  const can = {
    admin: response.scopes.includes("admin"),
    manage: has("manage"),
    writeLinks: has("links:write"),
    readLinks: has("links:read", "links:write"),
    readClicks: has("clicks:read"),
    followClicks: has("clicks:read") && !(bound && isPublic), // Polling needs the offsets of all links' clicks.
    readReports: has("clicks:read", "reports:read"),
    readCluster: !bound && has("links:read", "links:write", "clicks:read"),
    readBans: !bound && has("clicks:read"),
    readSettings: !bound && has("links:read", "links:write"),
  };
  const role = response.partner ? "Partner" : can.admin ? "Admin" : can.manage ? "Manager" : can.writeLinks ? "Editor" : "Viewer";
  return { ...response, name: response.person?.name || response.person?.email || response.by, role, bound, can };
}

/** loadSession inspects a link in the address, and asks the node who is signed in. It throws a Problem if the node can't tell. */
export async function loadSession() {
  await inspectLink();
  try {
    session.set(describe(await get("/v1/session")));
  } catch (problem) {
    if (!problem.unauthorized) throw problem;
    session.set(null);
  }
}

/** signOut ends the session. */
export async function signOut() {
  await del("/v1/session");
  session.set(null);
}
