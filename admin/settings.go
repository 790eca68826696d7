package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"

	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

func (s *Server) getSettings(w *response, r *request) error {
	v, revision := s.opts.Store.SettingsWithRevision()
	return w.versioned(r, revision, v.WithDefaults())
}

func (s *Server) putSettings(w *response, r *request) error {
	body, err := r.object(w)
	if err != nil {
		return err
	}
	v, err := link.DecodeSettings(body.bytes())
	if err != nil {
		return body.annotate(err)
	}
	p, err := r.precondition(func() (uint64, error) {
		_, revision := s.opts.Store.SettingsWithRevision()
		return revision, nil
	})
	if err != nil {
		return err
	}
	ctx, cancel := r.writeContext()
	defer cancel()
	before, _ := s.opts.Store.SettingsWithRevision()
	index, err := s.writeSettings(ctx, r, &v, p)
	if err != nil {
		return body.annotate(err)
	}
	s.reportDropped(w, r, body, before.WithDefaults(), v.WithDefaults())
	w.raiseIndex(index)
	w.setRevision(index)
	return w.json(http.StatusOK, v.WithDefaults())
}

// writeSettings encrypts the secrets in v and stores it.
func (s *Server) writeSettings(ctx context.Context, r *request, v *link.Settings, p raftstore.Precondition) (index uint64, err error) {
	if err := s.checkPartnerPageHost(v.PartnerPageHost); err != nil {
		return 0, err
	}
	if err := s.prepareSettings(ctx, r, v); err != nil {
		return 0, err
	}
	return s.opts.Store.PutSettings(ctx, *v, p)
}

// prepareSettings checks that the caller may store v, and encrypts its secrets.
func (s *Server) prepareSettings(ctx context.Context, r *request, v *link.Settings) error {
	if v.SSO != nil {
		v.SSO = new(*v.SSO)
		s.opts.SSO.PrepareChange(v.SSO)
	}
	if err := s.checkSSOChange(r, v.SSO); err != nil {
		return err
	}
	return s.opts.EncryptSecrets(ctx, v)
}

// checkPartnerPageHost returns an error if moving the partner page to host would hide links.
func (s *Server) checkPartnerPageHost(host string) error {
	if current, _ := s.opts.Store.SettingsWithRevision(); host == "" || host == current.PartnerPageHost {
		return nil
	}
	page, err := s.opts.Store.List(raftstore.ListQuery{Domain: host, Limit: 1})
	if err == nil && len(page.Links) > 0 {
		return &link.FieldError{Field: "partner_page_host", Problem: host + " has links, which would stop working; choose a host name that is used for nothing else"}
	}
	return err
}

// writeDomain stores d. It fails if d enables automatic certificates but no certificate can be
// ordered for host.
func (s *Server) writeDomain(ctx context.Context, host string, d *link.DomainSettings, p raftstore.Precondition) (created bool, index uint64, err error) {
	if d.OrdersCertificates() {
		if err := s.opts.CheckOrder(host); err != nil {
			return false, 0, &link.FieldError{Field: "https", Problem: err.Error()}
		}
	}
	return s.opts.Store.PutDomain(ctx, host, *d, p)
}

func (s *Server) listDomains(w *response, _ *request) error {
	out := api.DomainList{Domains: []api.Domain{}}
	for _, d := range s.opts.Store.Domains() {
		out.Domains = append(out.Domains, api.Domain{Host: d.Host, Settings: api.Encode(d.Settings), Revision: d.Revision})
	}
	return w.json(http.StatusOK, out)
}

func (s *Server) getDomain(w *response, r *request) error {
	host, err := r.host()
	if err != nil {
		return err
	}
	d, revision, ok := s.opts.Store.DomainWithRevision(host)
	if !ok {
		return domainNotFound(raftstore.ErrNotFound, host)
	}
	return w.versioned(r, revision, d)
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
func (s *Server) domainPrecondition(r *request, host string) (raftstore.Precondition, error) {
	return r.precondition(func() (uint64, error) {
		_, revision, _ := s.opts.Store.DomainWithRevision(host)
		return revision, nil
	})
}

func (s *Server) putDomain(w *response, r *request) error {
	host, err := r.host()
	if err != nil {
		return err
	}
	body, err := r.object(w)
	if err != nil {
		return err
	}
	d, err := link.DecodeDomainSettings(body.bytes())
	if err != nil {
		return body.annotate(err)
	}
	p, err := s.domainPrecondition(r, host)
	if err != nil {
		return err
	}
	ctx, cancel := r.writeContext()
	defer cancel()
	before, _, _ := s.opts.Store.DomainWithRevision(host)
	created, index, err := s.writeDomain(ctx, host, d, p)
	if err != nil {
		return body.annotate(err)
	}
	s.reportDropped(w, r, body, before, d)
	w.raiseIndex(index)
	w.setRevision(index)
	return w.upserted(created, d)
}

// reportDropped sets a response header that lists the settings that a PUT has reset by omitting
// them. Such a reset usually means that the client should have used PATCH. The old values are
// logged so that they can be restored.
func (s *Server) reportDropped(w *response, r *request, body object, before, after any) {
	var old, now object
	if json.Unmarshal(api.Encode(before), &old) != nil || json.Unmarshal(api.Encode(after), &now) != nil {
		return // unreachable: settings always encode as objects
	}
	maps.DeleteFunc(old, func(name string, value json.RawMessage) bool {
		_, given := body[name]
		return given || bytes.Equal(value, now[name])
	})
	if len(old) == 0 {
		return
	}
	w.Header().Set(droppedHeader, strings.Join(slices.Sorted(maps.Keys(old)), ", "))
	values := old.bytes() // truncated below, since a fraud policy's lists can be long
	s.opts.Logger.Warn("settings were reset because the body did not include them", "path", r.URL.EscapedPath(), "by", r.caller.id, "dropped", string(values[:min(len(values), 4<<10)]))
}

// droppedHeader lists the settings that a PUT reset by omitting them.
const droppedHeader = "Turnout-Dropped"

func (s *Server) deleteDomain(w *response, r *request) error {
	host, err := r.host()
	if err != nil {
		return err
	}
	p, err := s.domainPrecondition(r, host)
	if err != nil {
		return err
	}
	ctx, cancel := r.writeContext()
	defer cancel()
	index, err := s.opts.Store.DeleteDomain(ctx, host, p)
	if err != nil {
		return domainNotFound(err, host)
	}
	return w.noContent(index)
}

// patchSettings applies a JSON merge patch (RFC 7396) to the cluster's settings; null resets a
// field to its default.
func (s *Server) patchSettings(w *response, r *request) error {
	var v link.Settings
	patch := settingsPatch{
		get: func() (any, uint64) { return s.opts.Store.SettingsWithRevision() },
		put: func(ctx context.Context, body object, p raftstore.Precondition) (index uint64, err error) {
			if v, err = link.DecodeSettings(body.bytes()); err != nil {
				return 0, err
			}
			return s.writeSettings(ctx, r, &v, p)
		},
	}
	if err := patch.apply(w, r); err != nil {
		return err
	}
	return w.json(http.StatusOK, v.WithDefaults())
}

// patchDomain applies a JSON merge patch to a domain's settings, creating them if necessary; null
// removes the domain's override of a field.
func (s *Server) patchDomain(w *response, r *request) error {
	host, err := r.host()
	if err != nil {
		return err
	}
	var d *link.DomainSettings
	created := false
	patch := settingsPatch{
		get: func() (any, uint64) {
			own, revision, _ := s.opts.Store.DomainWithRevision(host)
			return own, revision
		},
		put: func(ctx context.Context, body object, p raftstore.Precondition) (index uint64, err error) {
			if d, err = link.DecodeDomainSettings(body.bytes()); err != nil {
				return 0, err
			}
			created, index, err = s.writeDomain(ctx, host, d, p)
			return index, err
		},
	}
	if err := patch.apply(w, r); err != nil {
		return err
	}
	return w.upserted(created, d)
}

// A settingsPatch is a read-modify-write of the cluster's or a domain's settings.
type settingsPatch struct {
	get func() (settings any, revision uint64)
	put func(context.Context, object, raftstore.Precondition) (index uint64, err error)
}

// apply merges the request body into the settings. Unless the request has a precondition, it
// retries if the settings are modified concurrently.
func (s *settingsPatch) apply(w *response, r *request) error {
	changes, err := r.object(w)
	if err != nil {
		return err
	}
	want, err := r.precondition(func() (uint64, error) { _, revision := s.get(); return revision, nil })
	if err != nil {
		return err
	}
	ctx, cancel := r.writeContext()
	defer cancel()
	for {
		now, revision := s.get()
		if !want.Holds(revision) {
			return raftstore.ErrConflict
		}
		body, err := mergeObject(api.Encode(now), changes)
		if err != nil {
			return err
		}
		index, err := s.put(ctx, body, raftstore.Precondition{IfRevision: revision, IfAbsent: revision == 0})
		if errors.Is(err, raftstore.ErrConflict) {
			if err = checkRetryDeadline(ctx); err == nil {
				continue // read again and recheck the client's precondition
			}
		}
		if err != nil {
			return body.annotate(err)
		}
		w.raiseIndex(index)
		w.setRevision(index)
		return nil
	}
}
