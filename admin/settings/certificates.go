package settings

import (
	"errors"
	"net/http"

	"turnout/admin/route"
	"turnout/api"
	"turnout/raftstore"
)

func (a *API) listCertificates(w *route.Response, _ *route.Request) error {
	return w.JSON(http.StatusOK, api.CertificateList{Certificates: a.Certificates.List()})
}

func (a *API) renewCertificate(w *route.Response, r *route.Request) error {
	host, err := r.HostParam()
	if err != nil {
		return err
	}
	ctx, cancel := r.WriteContext()
	defer cancel()
	index, err := a.Certificates.Renew(ctx, host)
	if errors.Is(err, raftstore.ErrNotFound) {
		return api.NewProblem(api.KindNotFound, "there is no automatic certificate for %q; set the domain's https to auto", host).At("host", host)
	}
	if err != nil {
		return err
	}
	return w.NoContent(index)
}
