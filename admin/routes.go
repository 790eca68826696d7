package admin

import (
	"turnout/admin/sso"
	"turnout/api"
)

// These are the sets of scopes that routes require. A caller needs only one scope from a set.
var (
	canReadLinks   = []api.Scope{api.ScopeLinksRead}
	canReadClicks  = []api.Scope{api.ScopeClicksRead}
	canReadReports = []api.Scope{api.ScopeReportsRead}
	canReadNode    = []api.Scope{api.ScopeLinksRead, api.ScopeClicksRead}
	canWriteLinks  = []api.Scope{api.ScopeLinksWrite}
	canManage      = []api.Scope{api.ScopeManage}
	adminOnly      = []api.Scope{api.ScopeAdmin}
)

// keyParams are the query parameters that, together with the slug, identify a link.
var keyParams = []string{"domain", "match"}

// routes lists every operation of the API. It must agree with openapi.yaml.
var routes = []route{
	{method: "GET", pattern: "/v1/links", scopes: canReadLinks, allowBound: true, partnerScopes: canReadLinks, read: true, params: linkListParams, repeatable: "slug", handle: (*Server).listLinks},
	{method: "POST", pattern: "/v1/links", scopes: canWriteLinks, leader: true, allowWait: true, body: bufferedBody, writesLink: true, handle: (*Server).createLink},
	{method: "GET", pattern: "/v1/links/{slug...}", scopes: canReadLinks, allowBound: true, partnerScopes: canReadLinks, read: true, params: append([]string{"at"}, keyParams...), handle: (*Server).getLink},
	{method: "PUT", pattern: "/v1/links/{slug...}", scopes: canWriteLinks, leader: true, allowWait: true, body: bufferedBody, params: keyParams, writesLink: true, handle: (*Server).putLink},
	{method: "PATCH", pattern: "/v1/links/{slug...}", scopes: canWriteLinks, leader: true, allowWait: true, linearize: true, body: bufferedBody, params: keyParams, writesLink: true, handle: (*Server).patchLink},
	{method: "DELETE", pattern: "/v1/links/{slug...}", scopes: canWriteLinks, leader: true, allowWait: true, params: keyParams, handle: (*Server).deleteLink},
	{method: "POST", pattern: "/v1/links/{slug...}/rename", scopes: canWriteLinks, leader: true, allowWait: true, linearize: true, body: bufferedBody, params: keyParams, handle: (*Server).renameLink},

	{method: "POST", pattern: "/v1/links/{slug...}/restore", scopes: canWriteLinks, leader: true, allowWait: true, linearize: true, params: keyParams, handle: (*Server).restoreLink},
	{method: "POST", pattern: "/v1/bulk/links", scopes: canWriteLinks, leader: true, allowWait: true, linearize: true, body: bufferedBody, maxBody: bulkBodyLimit, params: []string{"dry_run"}, timeout: undoTimeout, handle: (*Server).editLinks},
	{method: "GET", pattern: "/v1/tags", scopes: canReadLinks, allowBound: true, read: true, params: []string{"text", "limit"}, handle: (*Server).listTags},

	{method: "GET", pattern: "/v1/changes", scopes: canReadLinks, read: true, params: changeParams, handle: (*Server).listChanges},
	{method: "POST", pattern: "/v1/changes/{id}/undo", scopes: canWriteLinks, leader: true, allowWait: true, linearize: true, params: []string{"dry_run", "force"}, timeout: undoTimeout, handle: (*Server).undoChange},

	{method: "POST", pattern: "/v1/import", scopes: canWriteLinks, leader: true, allowWait: true, body: streamedBody, params: importQuery, repeatable: "column skip_column", handle: (*Server).importLinks},
	{method: "GET", pattern: "/v1/export", scopes: canReadLinks, allowBound: true, partnerScopes: canReadLinks, read: true, params: exportParams, handle: (*Server).exportLinks},
	{method: "GET", pattern: "/v1/backup", scopes: adminOnly, read: true, params: []string{"reports"}, adminPort: true, handle: (*Server).getBackup},
	{method: "POST", pattern: "/v1/restore", scopes: adminOnly, leader: true, body: streamedBody, wholeBody: true, adminPort: true, handle: (*Server).restore},

	{method: "GET", pattern: "/v1/settings", scopes: canReadLinks, read: true, handle: (*Server).getSettings},
	{method: "PUT", pattern: "/v1/settings", scopes: adminOnly, leader: true, allowWait: true, body: bufferedBody, maxBody: settingsBodyLimit, handle: (*Server).putSettings},
	{method: "PATCH", pattern: "/v1/settings", scopes: adminOnly, leader: true, allowWait: true, linearize: true, body: bufferedBody, maxBody: settingsBodyLimit, handle: (*Server).patchSettings},
	{method: "GET", pattern: "/v1/domains", scopes: canReadLinks, read: true, handle: (*Server).listDomains},
	{method: "GET", pattern: "/v1/domains/{host}", scopes: canReadLinks, read: true, handle: (*Server).getDomain},
	{method: "PUT", pattern: "/v1/domains/{host}", scopes: adminOnly, leader: true, allowWait: true, body: bufferedBody, handle: (*Server).putDomain},
	{method: "PATCH", pattern: "/v1/domains/{host}", scopes: adminOnly, leader: true, allowWait: true, linearize: true, body: bufferedBody, handle: (*Server).patchDomain},
	{method: "DELETE", pattern: "/v1/domains/{host}", scopes: adminOnly, leader: true, allowWait: true, handle: (*Server).deleteDomain},

	{method: "GET", pattern: "/v1/partners", scopes: canManage, read: true, handle: (*Server).listPartners},
	{method: "GET", pattern: "/v1/partners/{name}", scopes: canManage, read: true, handle: (*Server).getPartner},
	{method: "PUT", pattern: "/v1/partners/{name}", scopes: canManage, leader: true, allowWait: true, body: bufferedBody, handle: (*Server).putPartner},
	{method: "DELETE", pattern: "/v1/partners/{name}", scopes: canManage, leader: true, allowWait: true, handle: (*Server).deletePartner},
	{method: "GET", pattern: "/v1/partners/{name}/refused", scopes: canManage, read: true, handle: (*Server).listRefusedPostbacks},
	{method: "POST", pattern: "/v1/partners/{name}/resend", scopes: canManage, leader: true, handle: (*Server).resendPostbacks},
	{method: "POST", pattern: "/v1/partners/{name}/test", scopes: canManage, leader: true, timeout: partnerTestTimeout, handle: (*Server).testPartner},
	{method: "POST", pattern: "/v1/import/partners", scopes: canManage, leader: true, body: streamedBody, wholeBody: true, params: partnerImportParams, repeatable: "column skip_column", handle: (*Server).importPartners},

	{method: "GET", pattern: "/v1/mappings", scopes: canManage, read: true, handle: (*Server).listMappings},
	{method: "GET", pattern: "/v1/mappings/{name}", scopes: canManage, read: true, handle: (*Server).getMapping},
	{method: "PUT", pattern: "/v1/mappings/{name}", scopes: canManage, leader: true, body: bufferedBody, handle: (*Server).putMapping},
	{method: "DELETE", pattern: "/v1/mappings/{name}", scopes: canManage, leader: true, handle: (*Server).deleteMapping},

	{method: "GET", pattern: "/v1/certificates", scopes: canReadNode, read: true, handle: (*Server).listCertificates},
	{method: "POST", pattern: "/v1/certificates/{host}/renew", scopes: adminOnly, leader: true, handle: (*Server).renewCertificate},

	{method: "GET", pattern: "/v1/geoip", allowBound: true, partnerScopes: bindableScopes, handle: (*Server).getGeoIP},
	{method: "POST", pattern: "/v1/geoip/update", scopes: adminOnly, leader: true, handle: (*Server).updateGeoIP},

	{method: "GET", pattern: "/v1/tokens", scopes: canManage, read: true, handle: (*Server).listTokens},
	{method: "POST", pattern: "/v1/tokens", scopes: canManage, leader: true, body: bufferedBody, handle: (*Server).createToken},
	{method: "DELETE", pattern: "/v1/tokens/{id}", scopes: canManage, leader: true, linearize: true, handle: (*Server).deleteToken},

	{method: "GET", pattern: "/v1/bans", scopes: canReadClicks, read: true, params: []string{"prefix", "limit", "cursor"}, handle: (*Server).listBans},
	{method: "POST", pattern: "/v1/bans", scopes: adminOnly, leader: true, body: bufferedBody, handle: (*Server).createBan},
	{method: "DELETE", pattern: "/v1/bans/{prefix...}", scopes: adminOnly, leader: true, params: []string{"grace"}, handle: (*Server).liftBan},

	{method: "GET", pattern: "/v1/alerts", scopes: canReadNode, handle: (*Server).listAlerts},
	{method: "GET", pattern: "/v1/alerts/conditions", scopes: canReadNode, handle: (*Server).listAlertConditions},
	{method: "POST", pattern: "/v1/alerts/test", scopes: adminOnly, leader: true, timeout: webhookTestTimeout, handle: (*Server).testWebhook},
	{method: "GET", pattern: "/v1/top", scopes: canReadReports, allowBound: true, params: []string{"limit"}, handle: (*Server).topLinks},

	{method: "GET", pattern: "/v1/cluster", scopes: canReadNode, read: true, handle: (*Server).getCluster},
	{method: "GET", pattern: "/v1/cluster/everywhere", scopes: canReadNode, leader: true, handle: (*Server).getPropagation},
	{method: "POST", pattern: "/v1/cluster/join-tokens", scopes: adminOnly, leader: true, body: bufferedBody, adminPort: true, handle: (*Server).createJoinToken},
	{method: "POST", pattern: "/v1/cluster/join", scopes: adminOnly, body: bufferedBody, timeout: joinTimeout, adminPort: true, handle: (*Server).joinCluster},
	{method: "DELETE", pattern: "/v1/cluster/nodes/{id}", scopes: adminOnly, leader: true, removesNode: true, params: []string{"force"}, timeout: handOverTimeout + writeTimeout, adminPort: true, handle: (*Server).removeNode},
	{method: "POST", pattern: "/v1/cluster/nodes/{id}/promote", scopes: adminOnly, leader: true, adminPort: true, handle: (*Server).promoteNode},
	{method: "POST", pattern: "/v1/cluster/nodes/{id}/demote", scopes: adminOnly, leader: true, adminPort: true, handle: (*Server).demoteNode},
	{method: "POST", pattern: "/v1/cluster/transfer", scopes: adminOnly, leader: true, noRetry: true, body: bufferedBody, adminPort: true, handle: (*Server).transferLeadership},
	{method: "POST", pattern: "/v1/cluster/rotate-ca", scopes: adminOnly, leader: true, timeout: rotateTimeout, adminPort: true, handle: (*Server).rotateCA},
	{method: "GET", pattern: "/v1/clicks", scopes: canReadClicks, allowBound: true, partnerScopes: canReadClicks, params: []string{"after", "limit", "node"}, handle: (*Server).readClicks},
	{method: "GET", pattern: "/v1/clicks/id/{id}", scopes: canReadClicks, allowBound: true, handle: (*Server).readClickID},
	{method: "POST", pattern: "/v1/clicks/erase", scopes: adminOnly, body: bufferedBody, maxBody: eraseBodyLimit, timeout: eraseTimeout, handle: (*Server).eraseClicks},
	{method: "POST", pattern: "/v1/clicks/search", scopes: canReadClicks, body: bufferedBody, timeout: eraseTimeout, handle: (*Server).searchClicks},
	{method: "GET", pattern: "/v1/erasures", scopes: adminOnly, read: true, handle: (*Server).listErasures},
	{method: "GET", pattern: "/v1/erasures/{id}", scopes: adminOnly, read: true, handle: (*Server).getErasure},
	{method: "GET", pattern: "/v1/click-keys", scopes: adminOnly, read: true, handle: (*Server).listClickKeys},
	{method: "POST", pattern: "/v1/click-keys/rotate", scopes: adminOnly, leader: true, handle: (*Server).rotateClickKey},
	{method: "GET", pattern: "/v1/clicks/tail", scopes: canReadClicks, allowBound: true, partnerScopes: canReadClicks, endless: true, params: []string{"after", "node"}, handle: (*Server).tailClicks},
	{method: "GET", pattern: "/v1/stats/links/{slug...}", scopes: canReadReports, allowBound: true, partnerScopes: canReadReports, read: true, params: []string{"domain", "match", "number", "since", "step"}, handle: (*Server).linkStats},
	{method: "GET", pattern: "/v1/reports", scopes: canReadReports, allowBound: true, partnerScopes: canReadReports, read: true, params: reportQuery, repeatable: "slug", handle: (*Server).report},
	{method: "GET", pattern: "/v1/ledger", scopes: canReadClicks, params: []string{"cluster"}, handle: (*Server).getLedger},
	{method: "GET", pattern: "/v1/explain", scopes: canReadLinks, read: true, params: explainParams, repeatable: "header", handle: (*Server).explain},
	{method: "POST", pattern: "/v1/explain", scopes: canReadLinks, read: true, body: bufferedBody, params: explainParams, repeatable: "header", handle: (*Server).explainOverrides},
	{method: "POST", pattern: "/v1/import/conversions", scopes: canManage, leader: true, body: streamedBody, wholeBody: true, params: conversionImportParams, repeatable: repeatableTableParams, handle: (*Server).importConversions},
	{method: "POST", pattern: "/v1/import/costs", scopes: canManage, leader: true, body: streamedBody, wholeBody: true, params: costImportParams, repeatable: repeatableTableParams, handle: (*Server).importCosts},
	{method: "POST", pattern: "/v1/import/earnings", scopes: canManage, leader: true, body: streamedBody, wholeBody: true, params: earningImportParams, repeatable: repeatableTableParams, handle: (*Server).importEarnings},
	{method: "GET", pattern: "/v1/conversions", scopes: canReadClicks, allowBound: true, partnerScopes: canReadReports, read: true, params: conversionParams, handle: (*Server).listConversions},
	{method: "POST", pattern: "/v1/conversions", scopes: canManage, leader: true, linearize: true, body: bufferedBody, handle: (*Server).addConversion},
	{method: "GET", pattern: "/v1/conversions/{click_id}", scopes: canReadClicks, allowBound: true, partnerScopes: canReadReports, read: true, params: []string{"txid"}, handle: (*Server).getConversion},
	{method: "PATCH", pattern: "/v1/conversions/{click_id}", scopes: canManage, leader: true, linearize: true, body: bufferedBody, params: []string{"txid"}, handle: (*Server).correctConversion},
	{method: "POST", pattern: "/v1/conversions/{click_id}/review", scopes: canManage, leader: true, linearize: true, body: bufferedBody, params: []string{"txid"}, handle: (*Server).reviewConversion},
	{method: "POST", pattern: "/v1/conversions/{click_id}/credit", scopes: canManage, leader: true, linearize: true, body: bufferedBody, params: []string{"txid"}, handle: (*Server).creditConversion},
	{method: "GET", pattern: "/v1/statements", scopes: canReadReports, read: true, params: []string{"month", "format"}, handle: (*Server).listStatements},
	{method: "POST", pattern: "/v1/statements/pay", scopes: canManage, leader: true, linearize: true, body: bufferedBody, handle: (*Server).payStatements},
	{method: "GET", pattern: "/v1/statements/{partner}", scopes: canReadReports, partnerScopes: canReadReports, read: true, params: []string{"month", "held_for", "limit", "cursor", "format"}, handle: (*Server).getStatement},
	{method: "GET", pattern: "/v1/statements/{partner}/months", scopes: canReadReports, partnerScopes: canReadReports, read: true, handle: (*Server).listStatementMonths},
	{method: "POST", pattern: "/v1/statements/{partner}/pay", scopes: canManage, leader: true, linearize: true, body: bufferedBody, handle: (*Server).payStatement},
	{method: "POST", pattern: "/v1/statements/{partner}/reopen", scopes: canManage, leader: true, linearize: true, body: bufferedBody, handle: (*Server).reopenStatement},
	{method: "GET", pattern: "/v1/payouts", scopes: canManage, read: true, handle: (*Server).listPayouts},
	{method: "POST", pattern: "/v1/payouts", scopes: canManage, leader: true, linearize: true, body: bufferedBody, params: []string{"dry_run"}, handle: (*Server).createPayout},
	{method: "GET", pattern: "/v1/payouts/{id}", scopes: canManage, read: true, handle: (*Server).getPayout},
	{method: "GET", pattern: "/v1/payouts/{id}/file", scopes: canManage, linearize: true, params: []string{"currency", "decimal_comma"}, handle: (*Server).getPayoutFile},
	{method: "POST", pattern: "/v1/payouts/{id}/pay", scopes: canManage, leader: true, body: bufferedBody, handle: (*Server).payPayout},
	{method: "POST", pattern: "/v1/payouts/{id}/cancel", scopes: canManage, leader: true, handle: (*Server).cancelPayout},

	{method: "GET", pattern: "/v1/stores", scopes: canManage, handle: (*Server).listStores},
	{method: "GET", pattern: "/v1/stores/{name}", scopes: canManage, read: true, handle: (*Server).getStore},
	{method: "PUT", pattern: "/v1/stores/{name}", scopes: adminOnly, leader: true, allowWait: true, body: bufferedBody, handle: (*Server).putStore},
	{method: "DELETE", pattern: "/v1/stores/{name}", scopes: adminOnly, leader: true, allowWait: true, handle: (*Server).deleteStore},
	{method: "GET", pattern: "/v1/stores/{name}/events", scopes: canManage, params: []string{"outcome", "order", "limit"}, handle: (*Server).listStoreEvents},
	{method: "POST", pattern: "/v1/stores/{name}/credit", scopes: canManage, leader: true, linearize: true, body: bufferedBody, handle: (*Server).creditOrder},

	{method: "GET", pattern: "/v1/networks", scopes: adminOnly, handle: (*Server).listNetworks},
	{method: "GET", pattern: "/v1/postbacks", scopes: canReadClicks, allowBound: true, params: []string{"result", "click_id", "since", "limit", "node"}, handle: (*Server).listPostbacks},
	{method: "POST", pattern: "/v1/postbacks/{id}/retry", scopes: canManage, owner: postbackNode, handle: (*Server).retryPostback},
	{method: "GET", pattern: "/v1/sinks", scopes: canReadClicks, params: []string{"node"}, handle: (*Server).listSinks},
	{method: "DELETE", pattern: "/v1/sinks/{name}", scopes: adminOnly, params: []string{"node"}, handle: (*Server).forgetSink},
	{method: "POST", pattern: "/v1/sinks/{name}/pause", scopes: adminOnly, params: []string{"node"}, handle: (*Server).pauseSink},
	{method: "POST", pattern: "/v1/sinks/{name}/resume", scopes: adminOnly, params: []string{"node"}, handle: (*Server).resumeSink},
	{method: "POST", pattern: "/v1/sinks/{name}/rewind", scopes: adminOnly, body: bufferedBody, params: []string{"node"}, handle: (*Server).rewindSink},
	{method: "POST", pattern: "/v1/sinks/{name}/redrive", scopes: adminOnly, params: []string{"node"}, timeout: redriveTimeout, handle: (*Server).redriveSink},

	{method: "POST", pattern: "/v1/session", public: true, body: bufferedBody, handle: (*Server).signIn},
	{method: "GET", pattern: "/v1/session", allowBound: true, partnerScopes: bindableScopes, handle: (*Server).getSession},
	{method: "DELETE", pattern: "/v1/session", public: true, handle: (*Server).signOut},
	{method: "GET", pattern: "/v1/sessions", allowBound: true, handle: (*Server).listSessions},
	{method: "DELETE", pattern: "/v1/sessions", allowBound: true, handle: (*Server).endSessions},
	{method: "DELETE", pattern: "/v1/sessions/{id}", allowBound: true, handle: (*Server).endSessions},
	{method: "POST", pattern: "/v1/sign-in-links", allowBound: true, leader: true, handle: (*Server).createSignInLink},
	{method: "GET", pattern: "/v1/session/methods", public: true, handle: (*Server).listSignInMethods},
	{method: "GET", pattern: ssoPath, public: true, params: []string{"page"}, handle: (*Server).beginSSO},
	{method: "GET", pattern: sso.CallbackPath, public: true, anyQuery: true, handle: (*Server).finishSSO},

	{method: "GET", pattern: "/", public: true, handle: (*Server).console},
	{method: "GET", pattern: "/console/{file...}", public: true, handle: (*Server).console},
	{method: "GET", pattern: "/livez", public: true, adminPort: true, handle: (*Server).livez},
	{method: "GET", pattern: "/readyz", public: true, params: []string{"max_stale"}, adminPort: true, handle: (*Server).readyz},
	{method: "GET", pattern: "/metrics", scopes: canReadNode, anyQuery: true, adminPort: true, handle: (*Server).serveMetrics},
	{method: "GET", pattern: "/docs", public: true, handle: (*Server).reference},
	{method: "GET", pattern: "/openapi.yaml", public: true, handle: (*Server).openapi},
	{method: "GET", pattern: "/debug/pprof/", scopes: adminOnly, adminPort: true, handle: (*Server).profileIndex},
	{method: "GET", pattern: "/debug/pprof/{profile}", scopes: adminOnly, anyQuery: true, adminPort: true, handle: (*Server).profile},
}
