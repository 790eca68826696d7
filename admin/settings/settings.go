package settings

import (
	"context"
	"errors"
	"net/http"
	"reflect"

	"turnout/admin/route"
	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

func (a *API) getSettings(w *route.Response, r *route.Request) error {
	v, revision := a.Store.SettingsWithRevision()
	return w.Versioned(r, revision, v.WithDefaults())
}

func (a *API) putSettings(w *route.Response, r *route.Request) error {
	body, err := r.Object(w)
	if err != nil {
		return err
	}
	v, err := link.DecodeSettings(body.Bytes())
	if err != nil {
		return body.Annotate(err)
	}
	p, err := r.Precondition(func() (uint64, error) {
		_, revision := a.Store.SettingsWithRevision()
		return revision, nil
	})
	if err != nil {
		return err
	}
	ctx, cancel := r.WriteContext()
	defer cancel()
	before, _ := a.Store.SettingsWithRevision()
	index, err := a.writeSettings(ctx, r, &v, p)
	if err != nil {
		return body.Annotate(err)
	}
	a.Router.ReportDropped(w, r, body, before.WithDefaults(), v.WithDefaults())
	w.RaiseIndex(index)
	w.SetRevision(index)
	return w.JSON(http.StatusOK, v.WithDefaults())
}

// writeSettings encrypts the secrets in v and stores it.
func (a *API) writeSettings(ctx context.Context, r *route.Request, v *link.Settings, p raftstore.Precondition) (index uint64, err error) {
	if err := a.checkPartnerPageHost(v.PartnerPageHost); err != nil {
		return 0, err
	}
	if err := a.PrepareSettings(ctx, r, v); err != nil {
		return 0, err
	}
	return a.Store.PutSettings(ctx, *v, p)
}

// PrepareSettings checks that the caller may store v, and encrypts its secrets.
func (a *API) PrepareSettings(ctx context.Context, r *route.Request, v *link.Settings) error {
	if v.SSO != nil {
		v.SSO = new(*v.SSO)
		a.SSO.PrepareChange(v.SSO)
	}
	if err := a.checkSSOChange(r, v.SSO); err != nil {
		return err
	}
	return a.Node.PrepareSettings(ctx, v)
}

// checkPartnerPageHost returns an error if moving the partner page to host would hide links.
func (a *API) checkPartnerPageHost(host string) error {
	if current, _ := a.Store.SettingsWithRevision(); host == "" || host == current.PartnerPageHost {
		return nil
	}
	page, err := a.Store.List(raftstore.ListQuery{Domain: host, Limit: 1})
	if err == nil && len(page.Links) > 0 {
		return &link.FieldError{Field: "partner_page_host", Problem: host + " has links, which would stop working; choose a host name that is used for nothing else"}
	}
	return err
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

// patchSettings applies a JSON merge patch (RFC 7396) to the cluster's settings; null resets a
// field to its default.
func (a *API) patchSettings(w *route.Response, r *route.Request) error {
	var v link.Settings
	patch := settingsPatch{
		get: func() (any, uint64) { return a.Store.SettingsWithRevision() },
		put: func(ctx context.Context, body route.Object, p raftstore.Precondition) (index uint64, err error) {
			if v, err = link.DecodeSettings(body.Bytes()); err != nil {
				return 0, err
			}
			return a.writeSettings(ctx, r, &v, p)
		},
	}
	if err := patch.apply(w, r); err != nil {
		return err
	}
	return w.JSON(http.StatusOK, v.WithDefaults())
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

// A settingsPatch is a read-modify-write of the cluster's or a domain's settings.
type settingsPatch struct {
	get func() (settings any, revision uint64)
	put func(context.Context, route.Object, raftstore.Precondition) (index uint64, err error)
}

// apply merges the request body into the settings. Unless the request has a precondition, it
// retries if the settings are modified concurrently.
func (s *settingsPatch) apply(w *route.Response, r *route.Request) error {
	changes, err := r.Object(w)
	if err != nil {
		return err
	}
	want, err := r.Precondition(func() (uint64, error) { _, revision := s.get(); return revision, nil })
	if err != nil {
		return err
	}
	ctx, cancel := r.WriteContext()
	defer cancel()
	for {
		now, revision := s.get()
		if !want.Holds(revision) {
			return raftstore.ErrConflict
		}
		body, err := route.MergeObject(api.Encode(now), changes)
		if err != nil {
			return err
		}
		index, err := s.put(ctx, body, raftstore.Precondition{IfRevision: revision, IfAbsent: revision == 0})
		if errors.Is(err, raftstore.ErrConflict) {
			if err = route.CheckRetryDeadline(ctx); err == nil {
				continue // read again and recheck the client's precondition
			}
		}
		if err != nil {
			return body.Annotate(err)
		}
		w.RaiseIndex(index)
		w.SetRevision(index)
		return nil
	}
}

// checkSSOChange returns a problem if a replica has forwarded a change of the sso setting. Like a new
// token, such a change could grant rights that outlast the replica's membership.
func (a *API) checkSSOChange(r *route.Request, next *link.SSO) error {
	current, _ := a.Store.SettingsWithRevision()
	from := r.Caller.ForwardedBy
	if from == "" || a.Router.IsVoter(from) || reflect.DeepEqual(next, current.SSO) {
		return nil
	}
	return api.NewProblem(api.KindForbidden, "the setting sso changes permissions, and node %q is a replica: make the call on a voter", from)
}

// settingsBodyLimit is the maximum size in bytes of the cluster's settings, which can contain long
// lists of networks.
const settingsBodyLimit = 4 << 20
