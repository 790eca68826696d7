package admin

import (
	"net/http"

	"turnout/api"
)

// GeoIP manages this node's country database.
type GeoIP interface {
	Status() api.GeoIP
	// RequestUpdate makes the leader contact the provider soon.
	RequestUpdate()
}

// getGeoIP is open to all tokens, because everyone who sees countries must also see their credit.
func (s *Server) getGeoIP(w *response, r *request) error {
	status := s.opts.GeoIP.Status()
	if !r.caller.hasAnyScope(canReadNode) || !r.caller.binding.Empty() {
		status.Update = nil
	}
	return w.json(http.StatusOK, status)
}

func (s *Server) updateGeoIP(w *response, _ *request) error {
	if settings, _ := s.opts.Store.SettingsWithRevision(); settings.GeoIP == nil {
		return api.NewProblem(api.KindNotFound, "there is nothing to update, because the setting geoip names no provider")
	}
	s.opts.GeoIP.RequestUpdate()
	return w.empty(http.StatusAccepted)
}
