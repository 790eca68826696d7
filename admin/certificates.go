package admin

import (
	"errors"
	"net/http"

	"turnout/api"
	"turnout/raftstore"
)

func (a *SettingsAPI) listCertificates(w *Response, _ *Request) error {
	return w.JSON(http.StatusOK, api.CertificateList{Certificates: a.Certificates.List()})
}

func (a *SettingsAPI) renewCertificate(w *Response, r *Request) error {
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
