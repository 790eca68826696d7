// These tables describe every setting by its path in the API, for the forms and for the history. Each entry is { label, kind, hint, initial }
// and attributes of the control. initial is the value of a setting that the API omits while it has its default.
import { plural } from "../../lib/format.js";
import { choice, duration, flag, grants, hosts, list, map, networkNumbers, number, secret, text } from "./kinds.js";

/** signals lists the fraud signals in groups. Each is [name, label, explanation]. */
export const signals = {
  "Lists": [
    ["banned", "Banned address", "The address is on the Bans page."],
    ["blocklist", "Blocked address", "The address is on your block list."],
    ["asn", "Blocked network", "The visitor's provider is on your list."],
    ["datacenter", "Data center", "The visit comes from a hosting provider."],
    ["referrer", "Blocked referrer", "The visitor comes from a site on your list."],
  ],
  "Bots": [
    ["ua_empty", "No browser name", "The visit has no user agent."],
    ["ua_bot", "Known bot", "A crawler, monitor or email scanner."],
    ["ua_library", "Script", "A program such as curl."],
    ["ua_preview", "Link preview", "A messenger or social network builds a preview."],
    ["no_browser_headers", "Fake browser", "The headers that every browser sends are missing."],
    ["honeypot", "Honeypot", "The address followed a link that people can't find."],
  ],
  "Unusual behavior": [
    ["rate_ip", "Flood from one address", "Counts the visits to all links."],
    ["rate_ip_link", "Flood on one link", "Counts the visits from one address to one link."],
    ["rate_net", "Flood from one network", "Counts the visits from neighboring addresses."],
    ["duplicate", "Repeated clicks", "The same person keeps clicking the same link."],
    ["ua_churn", "Changing browsers", "Counts the different browsers of one address."],
    ["subid_flood", "Flood from one source", "A sub-ID sends many clicks from few addresses."],
    ["fast_conversion", "Instant sale", "A sale follows its click too soon. It is still booked."],
  ],
};

/** signalProperties describes the properties of a signal. A signal has only those that apply to it. */
export const signalProperties = {
  points: { label: "Points", kind: number, min: 0, max: 100 },
  over: { label: "More than", kind: number, min: 1, max: 10000 },
  within: { label: "Within", kind: duration },
  bans: { label: "Ban", kind: flag },
};

const signalFields = Object.values(signals).flat().flatMap(([name, label]) =>
  Object.entries(signalProperties).map(([property, field]) => [`fraud.signals.${name}.${property}`, { ...field, label: `${label}: ${field.label}` }]));

const redirectFields = {
  default_target: { label: "Default redirect", kind: text, placeholder: "https://example.com/", hint: "Where visitors go if no link matches. Without it, they get a 404." },
  default_status: {
    label: "Default redirect type",
    kind: choice([[302, "Temporary (302)"], [301, "Permanent (301)"], [303, "See other (303)"], [307, "Temporary, same method (307)"],
      [308, "Permanent, same method (308)"]]),
    hint: "For links that don't choose their own. Browsers may remember a permanent redirect.",
  },
  case: { label: "Upper and lower case", kind: choice([["fold", "Ignore: /Sale opens /sale"], ["exact", "Must match exactly"]]) },
  slug_from: { label: "Find links by", kind: choice([["path", "The whole path"], ["last_segment", "The last part of the path"]]) },
  prefetch: {
    label: "When a browser preloads a link",
    kind: choice([["deny", "Wait for the real click"], ["serve", "Redirect right away"]]),
    hint: "Redirecting right away is faster, but the click may not be counted.",
  },
};

// spellAlertName turns "TurnoutTwoVoters" into "Two voters".
const spellAlertName = (name) => name.replace(/^Turnout/, "").replace(/(?<=.)[A-Z](?=[a-z])/g, (letter) => ` ${letter.toLowerCase()}`);

/** clusterFields describes the cluster's settings. */
export const clusterFields = {
  public_url: { label: "Public address", kind: text, placeholder: "https://go.example.com", hint: "The domain's DNS record must point to your Turnout servers." },
  public_console: {
    label: "Publish the console at /_/console/", kind: flag, initial: false,
    hint: "Your team can then sign in from anywhere, over HTTPS. If you turn this off, the console is only on the server's admin port.",
  },
  public_partner_page: { label: "Publish the partner page at /_/partner/", kind: flag, initial: false },
  program_name: { label: "Program name", kind: text, maxlength: 100, placeholder: "Friends of Example Shop" },
  program_payment_terms: { label: "When you pay", kind: text, maxlength: 500, placeholder: "We pay by PayPal on the 5th of each month." },
  partner_page_host: {
    label: "Partner page", kind: text, placeholder: "partners.example.com",
    hint: "Use a separate host name, because links don't work on it. It needs HTTPS, from an automatic certificate or a proxy.",
  },
  history_days: { label: "Days to keep changes", kind: number, initial: 90, min: 0, max: 3650, hint: "0 deletes the history and turns off undo." },
  private_networks: { label: "Allowed private networks", kind: list, placeholder: "10.0.0.0/8, 192.168.1.0/24" },

  ...redirectFields,
  allowed_target_hosts: { label: "Allowed domains", kind: hosts, rows: 2, placeholder: "example.com, *.example.com", hint: "Leave this empty to allow any domain." },
  allowed_schemes: { label: "Allowed schemes", kind: list, hint: "Add mailto, tel or an app's scheme to link to them. http and https are always allowed." },
  check_targets: {
    label: "Check destinations",
    kind: choice([[null, "Never"], ["1h", "Every hour"], ["6h", "Every 6 hours"], ["24h", "Every day"], ["168h", "Every week"]],
      (value) => `Every ${duration.describe(value)}`),
    hint: "A shop or network that doesn't filter bots may count a check as a click.",
  },

  "conversions.window_days": { label: "Attribution window in days", kind: number, initial: 90, min: 1, max: 400, hint: "How long after its click a sale is accepted." },
  "conversions.coupon_wins": {
    label: "A coupon wins over another partner's link", kind: flag, hint: "Otherwise, the partner with the link gets such an order. A change applies only to new orders.",
  },
  "conversions.add_up": {
    label: "Add up a click's sales that have no order number", kind: flag, hint: "Otherwise, each such sale replaces the click's previous one.",
  },
  "conversions.allowed_sources": {
    label: "Addresses that may report sales without a token", kind: list, rows: 2, placeholder: "198.51.100.0/24", hint: "For networks that can't send a token.",
  },
  "conversions.default_currency": {
    label: "Main currency", kind: { ...text, fromForm: (input) => text.fromForm(input.toUpperCase()) }, maxlength: 3, hint: "Also used for sales that name no currency.",
  },
  "conversions.exchange_rates": { label: "Exchange rates", kind: map((key) => key.trim().toUpperCase(), (value) => value.trim()) },
  statement_time_zone: {
    label: "Time zone of statements",
    kind: choice([[null, "UTC"], ...Intl.supportedValuesOf("timeZone").filter((zone) => zone !== "UTC").map((zone) => [zone, zone.replaceAll("_", " ")])]),
    hint: "Unpaid sales move to the month that they have in the new zone. Paid statements don't change.",
  },

  "fraud.enabled": { label: "Detect invalid traffic", kind: flag, hint: "If this is off, every visit is valid." },
  "fraud.suspect": { label: "Suspect from score", kind: number, min: 1, max: 100 },
  "fraud.invalid": { label: "Invalid from score", kind: number, min: 1, max: 100 },
  "fraud.action": {
    label: "Invalid visits", kind: choice([["flag", "Redirect, but don't count"], ["block", "Block"], ["reroute", "Send to another URL"]]), hint: "A link can override this.",
  },
  "fraud.target": { label: "URL for invalid visits", kind: text, placeholder: "https://example.com/" },
  "fraud.ban_for": { label: "Length of automatic bans", kind: duration },
  "fraud.allow": { label: "Trusted addresses", kind: list, rows: 2, placeholder: "203.0.113.7, 198.51.100.0/24", hint: "Their visits are always valid." },
  "fraud.block": { label: "Blocked addresses", kind: list, rows: 2, placeholder: "203.0.113.7, 198.51.100.0/24" },
  "fraud.referrers": { label: "Blocked referrers", kind: hosts, rows: 2, placeholder: "spam.example", hint: "Their subdomains are included." },
  "fraud.blocked_asns": { label: "Blocked networks", kind: networkNumbers, rows: 2, placeholder: "AS64496", hint: "AS numbers. The nodes need a network database for this." },
  "fraud.datacenter_asns": { label: "Data center networks", kind: networkNumbers, rows: 2, hint: "AS numbers. The nodes need a network database for this." },
  "fraud.sub_ids": { label: "Parameters that name a traffic source", kind: list },
  ...Object.fromEntries(signalFields),

  "alerts.webhook": { label: "Webhook URL", kind: secret, placeholder: "https://hooks.slack.com/services/…" },
  "alerts.format": {
    label: "Message format",
    kind: choice([["auto", "Detect from the URL"], ["slack", "Slack"], ["discord", "Discord"], ["teams", "Microsoft Teams"], ["json", "JSON"]]),
    initial: "auto",
  },
  "alerts.mute": {
    label: "Muted alerts",
    kind: { toForm: (value) => value ?? [], fromForm: (names) => names, describe: (names) => list.describe(names.map(spellAlertName)) },
  },

  "sso.issuer": { label: "Issuer URL", kind: text, required: true, placeholder: "https://accounts.google.com", hint: "Exactly as your provider reports it." },
  "sso.client_id": { label: "Client ID", kind: text, required: true },
  "sso.client_secret": { label: "Client secret", kind: secret, required: true },
  "sso.console_url": { label: "Console address", kind: text, required: true, placeholder: "https://go.example.com/_/console", hint: "Where people open this console." },
  "sso.label": { label: "Name on the button", kind: text, placeholder: "SSO", maxlength: 64 },
  "sso.grants": { label: "Who may sign in", kind: grants },
  "sso.session_hours": { label: "Session length in hours", kind: number, initial: 12, min: 1, max: 720 },
  "sso.groups_claim": { label: "Groups claim", kind: text, placeholder: "groups", hint: "Dots select nested members, as in realm_access.roles." },
  "sso.extra_scopes": { label: "Extra OAuth scopes", kind: list, hint: "Requested in addition to openid, profile and email." },

  "geoip.provider": { label: "Download updates from", kind: choice([[null, "Don't download"], ["db-ip", "DB-IP (free)"], ["maxmind", "MaxMind (needs an account)"]]) },
  "geoip.account_id": { label: "MaxMind account ID", kind: { ...number, describe: String }, required: true, min: 1 },
  "geoip.license_key": { label: "MaxMind license key", kind: secret, required: true },
  "geoip.edition": { label: "Database edition", kind: text, hint: "Leave this empty for the free country database." },
  "geoip.url": { label: "Mirror URL", kind: text, hint: "Leave this empty to download from the provider." },
  copy_clicks: {
    label: "Keep a copy on a second node", kind: flag, initial: true,
    hint: "Turning this off deletes the copies. Reports then lack a node's clicks while it is down, and for good if its disk is lost.",
  },

  "acme.accept_terms": { label: "I accept the certificate authority's terms", kind: flag, hint: "No certificates are ordered until you do." },
  "acme.contact": { label: "Contact email", kind: text, type: "email", hint: "Optional. The authority may write to this address." },
  "acme.directory": { label: "ACME directory URL", kind: text, hint: "Leave this empty for Let's Encrypt." },
  "acme.external_account.key_id": { label: "Account key ID", kind: text, hint: "Only if the authority requires an account, as ZeroSSL does." },
  "acme.external_account.hmac_key": { label: "Account HMAC key", kind: secret },
};

/** losses describes, by path, the data that changing a setting deletes for good. Each function returns false if the change deletes nothing. */
export const losses = {
  history_days: (before, after) => after < before && `${after ? `Changes older than ${plural(after, "day")}` : "All changes"} are deleted from the history.`,
  "conversions.window_days": (before, after) => after < before &&
    `New sales are refused for clicks older than ${plural(after, "day")}, and the details that sales need from those clicks are deleted.`,
};

const inherit = (kind) => choice([[null, "Use the default"], ...kind.options]);
const day = 86400;

/** domainFields describes the settings of a domain. */
export const domainFields = {
  ...Object.fromEntries(Object.entries(redirectFields).map(([path, field]) => [path, field.kind.options ? { label: field.label, kind: inherit(field.kind) } : field])),
  default_target: { ...redirectFields.default_target, hint: "Where this domain's visitors go if no link matches." },
  own_links_only: { label: "Serve only this domain's own links", kind: flag, hint: "Otherwise, the links for all domains work here too." },
  https: {
    label: "HTTPS certificate", kind: choice([[null, "Use the default"], ["auto", "Get and renew automatically"], ["off", "Don't get one"]]),
    hint: "By default, there is none, unless a wildcard domain covers this one.",
  },
  http: { label: "Visits without HTTPS", kind: inherit(choice([["redirect", "Switch to HTTPS first"], ["answer", "Redirect right away"]])) },
  hsts_max_age: {
    label: "Browsers insist on HTTPS (HSTS)",
    kind: choice([[null, "Use the default"], [0, "Never"], [day, "For 1 day"], [30 * day, "For 30 days"], [365 * day, "For 1 year"], [730 * day, "For 2 years"]],
      (seconds) => `For ${plural(seconds, "second")}`),
  },
  files: { label: "Files", kind: map((key) => key.trim().replace(/^\//, "")) },
};
