package settings

import (
	"context"
	"errors"
	"net/http"

	"turnout/admin/route"
	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

func (a *API) listDomains(w *route.Response, _ *route.Request) error {
	out := api.DomainList{Domains: []api.Domain{}}
	for _, d := range a.Store.Domains() {
		out.Domains = append(out.Domains, api.Domain{Host: d.Host, Settings: api.Encode(d.Settings), Revision: d.Revision})
	}
	return w.JSON(http.StatusOK, out)
}

func (a *API) getDomain(w *route.Response, r *route.Request) error {
	host, err := r.HostParam()
	if err != nil {
		return err
	}
	d, revision, ok := a.Store.DomainWithRevision(host)
	if !ok {
		return domainNotFound(raftstore.ErrNotFound, host)
	}
	return w.Versioned(r, revision, d)
}

// domainNotFound converts [raftstore.ErrNotFound] to a problem that names the domain. It returns
// other errors unchanged.
func domainNotFound(err error, host string) error {
	if errors.Is(err, raftstore.ErrNotFound) {
		return api.NewProblem(api.KindNotFound, "the domain %q has no settings of its own", host).At("host", host)
	}
	return err
}

// domainPrecondition returns the precondition for a write to the settings of host.
func (a *API) domainPrecondition(r *route.Request, host string) (raftstore.Precondition, error) {
	return r.Precondition(func() (uint64, error) {
		_, revision, _ := a.Store.DomainWithRevision(host)
		return revision, nil
	})
}

func (a *API) putDomain(w *route.Response, r *route.Request) error {
	host, err := r.HostParam()
	if err != nil {
		return err
	}
	body, err := r.Object(w)
	if err != nil {
		return err
	}
	d, err := link.DecodeDomainSettings(body.Bytes())
	if err != nil {
		return body.Annotate(err)
	}
	p, err := a.domainPrecondition(r, host)
	if err != nil {
		return err
	}
	ctx, cancel := r.WriteContext()
	defer cancel()
	before, _, _ := a.Store.DomainWithRevision(host)
	created, index, err := a.writeDomain(ctx, host, d, p)
	if err != nil {
		return body.Annotate(err)
	}
	a.Router.ReportDropped(w, r, body, before, d)
	w.RaiseIndex(index)
	w.SetRevision(index)
	return w.Upserted(created, d)
}

// patchDomain applies a JSON merge patch to a domain's settings, creating them if necessary; null
// removes the domain's override of a field.
func (a *API) patchDomain(w *route.Response, r *route.Request) error {
	host, err := r.HostParam()
	if err != nil {
		return err
	}
	var d *link.DomainSettings
	created := false
	patch := settingsPatch{
		get: func() (any, uint64) {
			own, revision, _ := a.Store.DomainWithRevision(host)
			return own, revision
		},
		put: func(ctx context.Context, body route.Object, p raftstore.Precondition) (index uint64, err error) {
			if d, err = link.DecodeDomainSettings(body.Bytes()); err != nil {
				return 0, err
			}
			created, index, err = a.writeDomain(ctx, host, d, p)
			return index, err
		},
	}
	if err := patch.apply(w, r); err != nil {
		return err
	}
	return w.Upserted(created, d)
}

func (a *API) deleteDomain(w *route.Response, r *route.Request) error {
	host, err := r.HostParam()
	if err != nil {
		return err
	}
	p, err := a.domainPrecondition(r, host)
	if err != nil {
		return err
	}
	ctx, cancel := r.WriteContext()
	defer cancel()
	index, err := a.Store.DeleteDomain(ctx, host, p)
	if err != nil {
		return domainNotFound(err, host)
	}
	return w.NoContent(index)
}

// writeDomain stores d. It fails if d enables automatic certificates but no certificate can be
// ordered for host.
func (a *API) writeDomain(ctx context.Context, host string, d *link.DomainSettings, p raftstore.Precondition) (created bool, index uint64, err error) {
	if d.OrdersCertificates() {
		if err := a.Certificates.CheckOrder(host); err != nil {
			return false, 0, &link.FieldError{Field: "https", Problem: err.Error()}
		}
	}
	return a.Store.PutDomain(ctx, host, *d, p)
}
