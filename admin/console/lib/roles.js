// A role is a name for a usual set of a token's scopes.

/** roles lists the roles, from the least to the most powerful. */
export const roles = [
  { name: "Viewer", scopes: ["links:read", "reports:read"], description: "Can see links, reports and costs, and partners' statements with their orders and rates." },
  { name: "Editor", scopes: ["links:write", "reports:read"], description: "Can see what a Viewer sees, and create, change and delete links." },
  { name: "Manager", scopes: ["manage"], description: "Can also see single clicks and sales, and partners' payout details. Can run links, partners, sales and payments, but not settings or the team." },
  { name: "Admin", scopes: ["admin"], description: "Can do everything, including sales, partners, settings and the team." },
];

/** scopeLabels describes what each scope allows. */
export const scopeLabels = {
  "links:read": "See links",
  "links:write": "Edit links",
  "reports:read": "See reports and statements",
  "clicks:read": "See single clicks and sales",
  postback: "Report sales",
  manage: "Run links, partners, sales and payments",
  admin: "Do everything",
};

/** roleOf returns the role that has exactly these scopes, or undefined. */
export const roleOf = (scopes) => roles.find((role) => role.scopes.length === scopes.length && role.scopes.every((scope) => scopes.includes(scope)));

/** describeScopes returns the name of the role with these scopes, or else lists what they allow. */
export const describeScopes = (scopes) => roleOf(scopes)?.name ?? scopes.map((scope) => scopeLabels[scope] ?? scope).join(", ");
