// A role is a name for a usual set of a token's scopes.

/** roles lists the roles, from the least to the most powerful. */
export const roles = [
  { name: "Viewer", scopes: ["links:read", "reports:read"], description: "Can see links and reports." },
  { name: "Editor", scopes: ["links:write", "reports:read"], description: "Can create, change and delete links, and see reports." },
  { name: "Manager", scopes: ["manage"], description: "Can run links, partners, sales and payments, but not settings or the team." },
  { name: "Admin", scopes: ["admin"], description: "Can do everything, including sales, partners, settings and the team." },
];

/** scopeLabels describes what each scope allows. */
export const scopeLabels = {
  "links:read": "See links",
  "links:write": "Edit links",
  "reports:read": "See reports",
  "clicks:read": "See single clicks and sales",
  postback: "Report sales",
  manage: "Run links, partners, sales and payments",
  admin: "Do everything",
};

/** roleOf returns the role that has exactly these scopes, or undefined. */
export const roleOf = (scopes) => roles.find((role) => role.scopes.length === scopes.length && role.scopes.every((scope) => scopes.includes(scope)));

/** describeScopes returns the name of the role with these scopes, or else lists what they allow. */
export const describeScopes = (scopes) => roleOf(scopes)?.name ?? scopes.map((scope) => scopeLabels[scope] ?? scope).join(", ");
