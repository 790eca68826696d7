// Package settings is the area of the admin API for settings, domains, certificates and the country database.
package settings

import (
	"context"

	"turnout/admin/route"
	"turnout/admin/sso"
	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

// API has the dependencies of the handlers. All fields are required unless their comment states otherwise.
type API struct {
	Router       *route.Router
	Store        Store
	Node         Node
	Certificates Certificates
	GeoIP        GeoIP
	SSO          *sso.Service
}

// Store is the subset of [raftstore.Store] that this package uses; the methods are documented there.
type Store interface {
	DeleteDomain(ctx context.Context, host string, p raftstore.Precondition) (uint64, error)
	DomainWithRevision(host string) (link.DomainSettings, uint64, bool)
	Domains() []raftstore.DomainEntry
	List(q raftstore.ListQuery) (raftstore.ListPage, error)
	PutDomain(ctx context.Context, host string, d link.DomainSettings, p raftstore.Precondition) (created bool, index uint64, err error)
	PutSettings(ctx context.Context, set link.Settings, p raftstore.Precondition) (uint64, error)
	SettingsWithRevision() (link.Settings, uint64)
}

// Node is what the handlers of settings need from the node that runs them.
type Node interface {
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
func (a *API) Routes() []route.Route {
	return []route.Route{{
		Pattern: "GET /v1/settings",
		Needs:   route.ReadLinks,
		Reach:   route.PublicConsole,
		Read:    true,
		Handle:  a.getSettings,
	}, {
		Pattern:    "PUT /v1/settings",
		Needs:      route.Admin,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Wait:       true,
		Body:       route.JSON(settingsBodyLimit),
		Handle:     a.putSettings,
	}, {
		Pattern:    "PATCH /v1/settings",
		Needs:      route.Admin,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Wait:       true,
		Linearize:  true,
		Body:       route.JSON(settingsBodyLimit),
		Handle:     a.patchSettings,
	}, {
		Pattern: "GET /v1/domains",
		Needs:   route.ReadLinks,
		Reach:   route.PublicConsole,
		Read:    true,
		Handle:  a.listDomains,
	}, {
		Pattern: "GET /v1/domains/{host}",
		Needs:   route.ReadLinks,
		Reach:   route.PublicConsole,
		Read:    true,
		Handle:  a.getDomain,
	}, {
		Pattern:    "PUT /v1/domains/{host}",
		Needs:      route.Admin,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Wait:       true,
		Body:       route.JSON(route.MiB),
		Handle:     a.putDomain,
	}, {
		Pattern:    "PATCH /v1/domains/{host}",
		Needs:      route.Admin,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Wait:       true,
		Linearize:  true,
		Body:       route.JSON(route.MiB),
		Handle:     a.patchDomain,
	}, {
		Pattern:    "DELETE /v1/domains/{host}",
		Needs:      route.Admin,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Wait:       true,
		Handle:     a.deleteDomain,
	}, {
		Pattern: "GET /v1/certificates",
		Needs:   route.ReadNode,
		Reach:   route.PublicConsole,
		Read:    true,
		Handle:  a.listCertificates,
	}, {
		Pattern:    "POST /v1/certificates/{host}/renew",
		Needs:      route.Admin,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Handle:     a.renewCertificate,
	}, {
		Pattern:      "GET /v1/geoip",
		Needs:        route.AnyToken,
		Bound:        true,
		PartnerNeeds: route.ReadAny,
		Reach:        route.PartnerPage,
		Handle:       a.getGeoIP,
	}, {
		Pattern:    "POST /v1/geoip/update",
		Needs:      route.Admin,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Handle:     a.updateGeoIP,
	}}
}
