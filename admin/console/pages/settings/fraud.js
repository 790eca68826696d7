import { html } from "../../lib/preact.js";
import { Table } from "../../ui/table.js";
import { signalProperties, signals } from "./fields.js";
import { Setting, Settings, SettingsCard } from "./form.js";

// The API accepts a URL for invalid visits only while they are rerouted.
function dropUnusedTarget(body, current) {
  if (body.fraud && (body.fraud.action ?? current.fraud.action) !== "reroute") body.fraud.target = null;
}

function SignalTable({ group, policy }) {
  const has = ([name], property) => policy.signals[name]?.[property] !== undefined;
  const columns = [
    { title: group, cell: ([, label, explanation]) => html`${label}<div class="hint">${explanation}</div>` },
    ...Object.entries(signalProperties).map(([property, { label }]) => signals[group].some((signal) => has(signal, property)) && {
      title: label,
      class: `signal-${property}`,
      cell: (signal) => has(signal, property) && html`<${Setting} path="fraud.signals.${signal[0]}.${property}" hideLabel />`,
    }),
  ];
  // The points come last, so that they line up across the tables.
  columns.push(...columns.splice(1, 1));
  return html`<${Table} label="Signals: ${group}" columns=${columns} rows=${signals[group]} />`;
}

/** FraudSettings edits the fraud policy. */
export function FraudSettings({ settings }) {
  return html`
    <${SettingsCard} title="Fraud policy" adjust=${dropUnusedTarget}
      description="Each visit gets a score from 0 to 100. Invalid visits don't count as clicks. Suspect ones count, and are marked.">${(values) => html`
      <${Setting} path="fraud.enabled" />
      <${Settings} paths=${["fraud.suspect", "fraud.invalid", "fraud.action", "fraud.ban_for"]} />
      ${JSON.parse(values["fraud.action"]) === "reroute" && html`<${Setting} path="fraud.target" required />`}`}
    <//>
    <${SettingsCard} title="Lists" description="Separate the entries with commas or line breaks.">
      <${Settings} paths=${["fraud.allow", "fraud.block", "fraud.blocked_asns", "fraud.datacenter_asns", "fraud.referrers", "fraud.sub_ids"]} />
    <//>
    <${SettingsCard} title="Signals"
      description="A visit's score is the sum of the points of its signals. 0 points turn a signal off, and an empty field restores its default.">
      ${Object.keys(signals).map((group) => html`<${SignalTable} key=${group} group=${group} policy=${settings.fraud} />`)}
    <//>`;
}
