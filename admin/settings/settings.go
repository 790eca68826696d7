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
