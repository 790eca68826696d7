package settings

import (
	"net/http"

	"turnout/admin/route"
	"turnout/api"
)

// GeoIP manages this node's country database.
type GeoIP interface {
	Status() api.GeoIP
	// RequestUpdate makes the leader contact the provider soon.
	RequestUpdate()
}

// getGeoIP is open to all tokens, because everyone who sees countries must also see their credit.
func (a *API) getGeoIP(w *route.Response, r *route.Request) error {
	status := a.GeoIP.Status()
	if !r.Caller.Meets(route.ReadNode) || !r.Caller.Binding.Empty() {
		status.Update = nil
	}
	return w.JSON(http.StatusOK, status)
}

func (a *API) updateGeoIP(w *route.Response, _ *route.Request) error {
	if settings, _ := a.Store.SettingsWithRevision(); settings.GeoIP == nil {
		return api.NewProblem(api.KindNotFound, "there is nothing to update, because the setting geoip names no provider")
	}
	a.GeoIP.RequestUpdate()
	return w.Empty(http.StatusAccepted)
}
