package admin

import (
	"errors"
	"net/http"

	"turnout/api"
	"turnout/raftstore"
)

func (s *Server) listCertificates(w *response, _ *request) error {
	return w.json(http.StatusOK, api.CertificateList{Certificates: s.opts.Certificates()})
}

func (s *Server) renewCertificate(w *response, r *request) error {
	host, err := r.host()
	if err != nil {
		return err
	}
	ctx, cancel := r.writeContext()
	defer cancel()
	index, err := s.opts.RenewCertificate(ctx, host)
	if errors.Is(err, raftstore.ErrNotFound) {
		return api.NewProblem(api.KindNotFound, "there is no automatic certificate for %q; set the domain's https to auto", host).At("host", host)
	}
	if err != nil {
		return err
	}
	return w.noContent(index)
}
