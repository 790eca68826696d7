/**
 * pages lists the console's pages by the name in their address. Each is the default export of its module, and receives
 * { params, user }. A page with a group appears in the navigation, and one with a parent highlights that page instead. needs lists
 * permissions from lib/session.js, any of which opens the page; without it, everyone may. help is the part of the manual that explains the
 * page, and defaults to that of its parent.
 */
export const pages = {
  "": { title: "Overview", icon: "home", group: "Marketing", needs: ["readReports"], module: "overview/overview.js", help: "console.md#read-the-numbers" },
  links: { title: "Links", icon: "link", group: "Marketing", needs: ["readLinks"], module: "links/list.js", help: "links.md" },
  link: { parent: "links", needs: ["readLinks"], module: "links/link.js" },
  find: { parent: "links", needs: ["readLinks"], module: "reports/find-link.js" },
  import: { parent: "links", needs: ["writeLinks"], module: "links/import.js", help: "moving-in/README.md" },
  reports: {
    title: "Reports", icon: "chart", group: "Marketing", needs: ["readReports"], module: "reports/reports.js",
    help: "stats.md#what-the-figures-mean",
  },
  clicks: { title: "Live clicks", icon: "live", group: "Marketing", needs: ["followClicks"], module: "reports/clicks.js", help: "records.md" },

  sales: { title: "Sales", icon: "sale", group: "Money", needs: ["readClicks"], module: "sales/list.js", help: "owners.md#follow-the-sales" },
  sale: { parent: "sales", needs: ["readClicks"], module: "sales/sale.js", help: "conversions.md#listing-and-correcting" },
  postbacks: { parent: "sales", needs: ["readClicks"], module: "sales/postbacks.js", help: "conversions.md#missing-sales" },
  "import-sales": { parent: "sales", needs: ["manage"], module: "sales/import-sales.js", help: "imports.md#sales" },
  "import-earnings": { parent: "sales", needs: ["manage"], module: "sales/import-earnings.js", help: "imports.md#earnings-without-click-ids" },
  sources: { title: "Stores and networks", icon: "store", group: "Money", needs: ["manage"], module: "sales/sources.js", help: "stores.md" },
  store: { parent: "sources", needs: ["manage"], module: "sales/store.js" },
  costs: { title: "Costs", icon: "card", group: "Money", needs: ["manage"], module: "sales/costs.js", help: "stats.md#what-clicks-cost" },
  "import-costs": { parent: "costs", needs: ["manage"], module: "sales/import-costs.js", help: "imports.md#costs" },
  partners: { title: "Partners", icon: "people", group: "Money", needs: ["manage"], module: "partners/list.js", help: "partners.md" },
  partner: { parent: "partners", needs: ["manage"], module: "partners/partner.js" },
  "partner-import": { parent: "partners", needs: ["manage"], module: "partners/import.js", help: "partners.md#import-many-partners" },
  statements: { title: "Statements", icon: "file", group: "Money", needs: ["manage"], module: "partners/statements.js", help: "partners.md#see-what-you-owe" },
  statement: { parent: "statements", needs: ["manage"], module: "partners/statement.js" },
  payout: { parent: "statements", needs: ["manage"], module: "partners/payout.js", help: "payouts.md" },

  status: {
    title: "Status", icon: "server", group: "Operations", needs: ["readCluster"], module: "operations/status.js",
    help: "console.md#when-something-is-wrong",
  },
  changes: { title: "History", icon: "history", group: "Operations", needs: ["readSettings"], module: "operations/changes.js", help: "history.md" },
  bans: { title: "Bans", icon: "ban", group: "Operations", needs: ["readBans"], module: "operations/bans.js", help: "bans.md" },
  tokens: { title: "Team", icon: "key", group: "Operations", needs: ["admin"], module: "operations/team.js", help: "sign-in.md" },
  settings: {
    title: "Settings", icon: "settings", group: "Operations", needs: ["readSettings"], module: "settings/settings.js",
    help: "commands.md#settings-of-the-cluster-and-its-domains",
  },

  devices: { title: "Your devices", module: "operations/devices.js", help: "sign-in.md#sign-in-links-and-sessions" },
  manual: { module: "manual/manual.js" },
};

/** formerNames maps the addresses of earlier versions to the current pages, so that bookmarks keep working. */
export const formerNames = { conversions: "sales", conversion: "sale", cluster: "status" };

/** mayOpen reports whether the user has a permission that the page needs. */
export const mayOpen = (page, user) => !page.needs || page.needs.some((permission) => user.can[permission]);
