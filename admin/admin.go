package admin

import (
	_ "embed"
	"slices"

	"turnout/admin/access"
	"turnout/admin/clicks"
	"turnout/admin/cluster"
	"turnout/admin/console"
	"turnout/admin/history"
	"turnout/admin/links"
	"turnout/admin/partners"
	"turnout/admin/route"
	"turnout/admin/sales"
	"turnout/admin/settings"
)

//go:embed openapi.yaml
var openapiYAML []byte

// Options has the router's options and the areas of the API. [New] connects the areas to the router and to each
// other; the caller sets their other fields.
type Options struct {
	Router route.Options

	Access   *access.API
	Links    *links.API
	History  *history.API
	Clicks   *clicks.API
	Sales    *sales.API
	Partners *partners.API
	Settings *settings.API
	Cluster  *cluster.API
	Console  *console.API
}

// New returns a router on which all areas are mounted.
func New(o Options) (*route.Router, error) {
	router := route.New(o.Router)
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
func (o *Options) routes() []route.Route {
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
