package admin

// ConsoleAPI serves the console, the partner page, the manual and the API reference.
type ConsoleAPI struct {
	Spec []byte // the contents of openapi.yaml
	Demo bool   // whether every page says that its data is fictional
}

// Routes returns the routes of this package. They must agree with openapi.yaml.
func (a *ConsoleAPI) Routes() []Route {
	return []Route{{
		Pattern: "GET /",
		Needs:   Anyone,
		Reach:   PartnerPage,
		Handle:  a.console,
	}, {
		Pattern: "GET /console/{file...}",
		Needs:   Anyone,
		Reach:   PartnerPage,
		Handle:  a.console,
	}, {
		Pattern: "GET /docs",
		Needs:   Anyone,
		Reach:   PublicConsole,
		Handle:  a.reference,
	}, {
		Pattern: "GET /openapi.yaml",
		Needs:   Anyone,
		Reach:   PublicConsole,
		Handle:  a.openapi,
	}}
}
