package admin

import (
	"context"

	"turnout/admin/sso"
	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

// SettingsAPI serves settings, domains, certificates and the country database.
type SettingsAPI struct {
	Router       *Router
	Store        SettingsStore
	Node         SettingsNode
	Certificates Certificates
	GeoIP        GeoIP
	SSO          *sso.Service
}

// SettingsStore is the subset of [raftstore.Store] that this package uses; the methods are documented there.
type SettingsStore interface {
	DeleteDomain(ctx context.Context, host string, p raftstore.Precondition) (uint64, error)
	DomainWithRevision(host string) (link.DomainSettings, uint64, bool)
	Domains() []raftstore.DomainEntry
	List(q raftstore.ListQuery) (raftstore.ListPage, error)
	PutDomain(ctx context.Context, host string, d link.DomainSettings, p raftstore.Precondition) (created bool, index uint64, err error)
	PutSettings(ctx context.Context, set link.Settings, p raftstore.Precondition) (uint64, error)
	SettingsWithRevision() (link.Settings, uint64)
}

// SettingsNode is what the handlers of settings need from the node that runs them.
type SettingsNode interface {
	// PrepareSettings encrypts the secrets in the settings in place, so that they can be stored and displayed.
	PrepareSettings(ctx context.Context, v *link.Settings) error
}

// Certificates manages the certificates that the cluster obtains automatically.
type Certificates interface {
	List() []api.Certificate
	// Renew requests a new certificate for host and returns the Raft index of that write. It is called on the leader.
	Renew(ctx context.Context, host string) (index uint64, err error)
	// CheckOrder returns an error if no certificate can be ordered for host.
	CheckOrder(host string) error
}

// Routes returns the routes of this package. They must agree with openapi.yaml.
func (a *SettingsAPI) Routes() []Route {
	return []Route{{
		Pattern: "GET /v1/settings",
		Needs:   ReadLinks,
		Reach:   PublicConsole,
		Read:    true,
		Handle:  a.getSettings,
	}, {
		Pattern:    "PUT /v1/settings",
		Needs:      Admin,
		Reach:      PublicConsole,
		Runs:       OnLeader,
		ViaReplica: true,
		Wait:       true,
		Body:       JSON(settingsBodyLimit),
		Handle:     a.putSettings,
	}, {
		Pattern:    "PATCH /v1/settings",
		Needs:      Admin,
		Reach:      PublicConsole,
		Runs:       OnLeader,
		ViaReplica: true,
		Wait:       true,
		Linearize:  true,
		Body:       JSON(settingsBodyLimit),
		Handle:     a.patchSettings,
	}, {
		Pattern: "GET /v1/domains",
		Needs:   ReadLinks,
		Reach:   PublicConsole,
		Read:    true,
		Handle:  a.listDomains,
	}, {
		Pattern: "GET /v1/domains/{host}",
		Needs:   ReadLinks,
		Reach:   PublicConsole,
		Read:    true,
		Handle:  a.getDomain,
	}, {
		Pattern:    "PUT /v1/domains/{host}",
		Needs:      Admin,
		Reach:      PublicConsole,
		Runs:       OnLeader,
		ViaReplica: true,
		Wait:       true,
		Body:       JSON(MiB),
		Handle:     a.putDomain,
	}, {
		Pattern:    "PATCH /v1/domains/{host}",
		Needs:      Admin,
		Reach:      PublicConsole,
		Runs:       OnLeader,
		ViaReplica: true,
		Wait:       true,
		Linearize:  true,
		Body:       JSON(MiB),
		Handle:     a.patchDomain,
	}, {
		Pattern:    "DELETE /v1/domains/{host}",
		Needs:      Admin,
		Reach:      PublicConsole,
		Runs:       OnLeader,
		ViaReplica: true,
		Wait:       true,
		Handle:     a.deleteDomain,
	}, {
		Pattern: "GET /v1/certificates",
		Needs:   ReadNode,
		Reach:   PublicConsole,
		Read:    true,
		Handle:  a.listCertificates,
	}, {
		Pattern:    "POST /v1/certificates/{host}/renew",
		Needs:      Admin,
		Reach:      PublicConsole,
		Runs:       OnLeader,
		ViaReplica: true,
		Handle:     a.renewCertificate,
	}, {
		Pattern:      "GET /v1/geoip",
		Needs:        AnyToken,
		Bound:        true,
		PartnerNeeds: ReadAny,
		Reach:        PartnerPage,
		Handle:       a.getGeoIP,
	}, {
		Pattern:    "POST /v1/geoip/update",
		Needs:      Admin,
		Reach:      PublicConsole,
		Runs:       OnLeader,
		ViaReplica: true,
		Handle:     a.updateGeoIP,
	}}
}
