package admin

import (
	_ "embed"
	"slices"
)

//go:embed openapi.yaml
var openapiYAML []byte

// Options has the router's options and the areas of the API. [New] connects the areas to the router and to each
// other; the caller sets their other fields.
type Options struct {
	Router RouterOptions

	Access   *AccessAPI
	Links    *LinksAPI
	History  *HistoryAPI
	Clicks   *ClicksAPI
	Sales    *SalesAPI
	Partners *PartnersAPI
	Settings *SettingsAPI
	Cluster  *ClusterAPI
	Console  *ConsoleAPI
}

// New returns a router on which all areas are mounted.
func New(o Options) (*Router, error) {
	router := NewRouter(o.Router)
	o.Access.Router = router
	o.Links.Router = router
	o.History.Router = router
	o.Clicks.Router = router
	o.Sales.Router = router
	o.Partners.Router = router
	o.Settings.Router = router
	o.Cluster.Router = router
	o.History.Settings = o.Settings
	o.Console.Spec = openapiYAML
	return router, router.Mount(o.Access, o.routes())
}

// routes returns the routes of all areas.
func (o *Options) routes() []Route {
	return slices.Concat(
		o.Access.Routes(),
		o.Links.Routes(),
		o.History.Routes(),
		o.Clicks.Routes(),
		o.Sales.Routes(),
		o.Partners.Routes(),
		o.Settings.Routes(),
		o.Cluster.Routes(),
		o.Console.Routes(),
	)
}
