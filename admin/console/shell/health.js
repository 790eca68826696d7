// The shell polls the node, so that every page shows the cluster's alerts and notices a lost connection.
import { connectionLostAt, get, unauthorizedAt } from "../lib/api.js";
import { clock, day, plural } from "../lib/format.js";
import { html, useEffect } from "../lib/preact.js";
import { href } from "../lib/router.js";
import { createStore } from "../lib/store.js";
import { Notice } from "../ui/page.js";

const pollInterval = 5000;
const pollTimeout = 15_000;

/** alerts holds the latest response of GET /v1/alerts. It is null if the latest request failed, and undefined before the first. */
export const alerts = createStore(undefined);

/** needsAction reports whether an alert is a problem that someone must look into. */
export const needsAction = (alert) => alert.severity !== "info" && !alert.pending && !alert.muted;

const refreshes = createStore(0);

/** refreshAlerts polls at once, for example after an action that should end an alert. */
export const refreshAlerts = () => refreshes.set(refreshes.get() + 1);

/**
 * useHealthPolling keeps alerts and connectionLostAt current. Hidden tabs send no requests. The node responds without asking the
 * other nodes, so more tabs cause no more traffic within the cluster.
 */
export function useHealthPolling(user) {
  useEffect(() => {
    let timer;
    let stopped = false;
    async function poll() {
      const response = await get(user.can.readCluster ? "/v1/alerts" : "/v1/session", {}, { signal: AbortSignal.timeout(pollTimeout) }).catch((error) => {
        if (error.unauthorized) unauthorizedAt.set(new Date()); // request doesn't do this for /v1/session
        return null;
      });
      if (stopped) return;
      if (user.can.readCluster) alerts.set(response);
      timer = setTimeout(() => !document.hidden && poll(), pollInterval);
    }
    if (!document.hidden) poll();
    document.addEventListener("visibilitychange", refreshAlerts);
    return () => {
      stopped = true;
      clearTimeout(timer);
      document.removeEventListener("visibilitychange", refreshAlerts);
    };
  }, [user.can.readCluster, refreshes.use()]);
  useEffect(() => () => alerts.set(undefined), []);
}

function summarize(response) {
  if (response === undefined) return ["", "Checking…"];
  if (response === null) return ["warning", "Status unknown"];
  const problems = response.alerts.filter(needsAction);
  if (problems.length > 0) return [problems.some((alert) => alert.severity === "critical") ? "bad" : "warning", plural(problems.length, "alert")];
  if (response.missing_nodes.length > 0) return ["warning", "Status incomplete"];
  const pending = response.alerts.filter((alert) => alert.pending && !alert.muted);
  return pending.length > 0 ? ["", plural(pending.length, "pending alert")] : ["good", "All systems normal"];
}

/** HealthIndicator summarizes the alerts, and links to them. */
export function HealthIndicator() {
  const response = alerts.use();
  const [tone, text] = connectionLostAt.use() ? ["bad", "Connection lost"] : summarize(response);
  return html`<a class="health ${tone}" href=${href("status")}>${text}</a>`;
}

/** ConnectionNotice appears while the node doesn't respond. */
export function ConnectionNotice() {
  const since = connectionLostAt.use();
  if (!since) return null;
  const time = day(since) === day(new Date()) ? clock(since, { second: "2-digit" }) : `${day(since)} ${clock(since)}`;
  return html`<${Notice} tone="bad"><strong>Connection lost since ${time}.</strong> This page may be out of date. Trying to reconnect…<//>`;
}
