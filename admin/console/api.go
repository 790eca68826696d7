// Package console serves the console, the partner page, the manual and the API reference.
package console

import (
	"turnout/admin/route"
)

// API has the dependencies of the handlers. All fields are required unless their comment states otherwise.
type API struct {
	Spec []byte // the contents of openapi.yaml
	Demo bool   // whether every page says that its data is fictional
}

// Routes returns the routes of this package. They must agree with openapi.yaml.
func (a *API) Routes() []route.Route {
	return []route.Route{{
		Pattern: "GET /",
		Needs:   route.Anyone,
		Reach:   route.PartnerPage,
		Handle:  a.console,
	}, {
		Pattern: "GET /console/{file...}",
		Needs:   route.Anyone,
		Reach:   route.PartnerPage,
		Handle:  a.console,
	}, {
		Pattern: "GET /docs",
		Needs:   route.Anyone,
		Reach:   route.PublicConsole,
		Handle:  a.reference,
	}, {
		Pattern: "GET /openapi.yaml",
		Needs:   route.Anyone,
		Reach:   route.PublicConsole,
		Handle:  a.openapi,
	}}
}
