package raftstore

import (
	"context"
	"encoding/binary"
	"fmt"

	"turnout/internal/record"
	"turnout/raftstore/link"
	"turnout/raftstore/state/targets"
)

// A DomainEntry holds the settings of one domain. They override the cluster settings.
type DomainEntry struct {
	Host     string
	Settings link.DomainSettings
	Revision uint64 // Raft index of the last write
}

// Settings returns the cluster settings that are active on this node. The slices and pointers in
// the result are shared, and must not be modified.
func (s *Store) Settings() link.Settings { return s.control.Load().settings }

// PartnerPageHost returns that field of [Store.Settings] without copying the others.
func (s *Store) PartnerPageHost() string { return s.control.Load().settings.PartnerPageHost }

// SettingsWithRevision returns the settings and the Raft index of their last write. The index is 0
// if the settings are still the defaults.
func (s *Store) SettingsWithRevision() (link.Settings, uint64) {
	c := s.control.Load()
	return c.settings, c.settingsRevision
}

// Domain returns the domain-specific settings for host, and reports whether there are any.
func (s *Store) Domain(host string) (link.DomainSettings, bool) {
	e, ok := s.control.Load().domains[host]
	return e.Settings, ok
}

// DomainWithRevision is like [Store.Domain], and also returns the Raft index of the last write.
func (s *Store) DomainWithRevision(host string) (link.DomainSettings, uint64, bool) {
	e, ok := s.control.Load().domains[host]
	return e.Settings, e.Revision, ok
}

// Domains returns all domains that have their own settings, sorted by host.
func (s *Store) Domains() []DomainEntry { return valuesByKey(s.control.Load().domains) }

// PutSettings validates and replaces the cluster settings, if p holds. It returns the index of the
// write, which is the new revision. It fails with a validation error, [ErrConflict] or a common
// write error (see [Store.Put]).
func (s *Store) PutSettings(ctx context.Context, set link.Settings, p Precondition) (uint64, error) {
	if err := set.Validate(); err != nil {
		return 0, err
	}
	r, err := s.propose(ctx, putSettings{settings: set, pre: p})
	return r.index, err
}

// PutDomain creates or replaces the settings of a domain, if p holds. The host must be canonical.
// It returns whether the settings were created, and the index of the write, which is the new
// revision. It fails with a validation error, [ErrConflict] or a common write error (see
// [Store.Put]).
func (s *Store) PutDomain(ctx context.Context, host string, d link.DomainSettings, p Precondition) (created bool, index uint64, err error) {
	if err := s.validateDomain(host, &d); err != nil {
		return false, 0, err
	}
	r, err := s.propose(ctx, putDomain{host: host, settings: d, pre: p})
	return r.created, r.index, err
}

func (s *Store) validateDomain(host string, d *link.DomainSettings) error {
	if canonical, err := link.CanonicalHost(host); err != nil || canonical != host {
		return &link.FieldError{Field: "domain", Problem: fmt.Sprintf("%q is not a host in canonical form", host)}
	}
	if d.OrdersCertificates() {
		if err := link.CheckCertificateName(host); err != nil {
			return err
		}
	}
	settings := s.Settings()
	return d.Validate(&settings)
}

// DeleteDomain deletes the settings of a domain, if p holds, and returns the index of the write.
// The domain's links are kept. It fails with [ErrNotFound], [ErrConflict] or a common write error
// (see [Store.Put]).
func (s *Store) DeleteDomain(ctx context.Context, host string, p Precondition) (uint64, error) {
	r, err := s.propose(ctx, deleteDomain{host: host, pre: p})
	return r.index, err
}

// putSettings replaces the cluster settings.
type putSettings struct {
	settings link.Settings
	pre      Precondition
}

func (c putSettings) AppendBody(dst []byte) []byte {
	return append(c.pre.Append(dst), mustJSON(c.settings)...)
}

func decodePutSettings(d *decoder) (putSettings, error) {
	c := putSettings{pre: d.precondition()}
	if d.Err() != nil {
		return c, d.Err()
	}
	return c, decodeJSON(d.Rest(), &c.settings)
}

func (c putSettings) apply(tx *applyTx, at stamp) (result, error) {
	if !c.pre.Holds(tx.control.settingsRevision) {
		return result{rejection: ErrConflict}, nil
	}
	if err := tx.recordConfigChange("settings", "", tx.control.settings, c.settings); err != nil {
		return result{}, err
	}
	ctl := tx.editControl()
	ctl.settings, ctl.settingsRevision = c.settings, at.Index
	if c.settings.CheckTargets == nil {
		if err := targets.Clear(targets.Of(tx), &tx.Tx); err != nil {
			return result{}, err
		}
	}
	body := appendWithRevision(nil, at.Index, c.settings)
	return result{index: at.Index}, tx.Put(bucketMeta.of(tx.Bolt), []byte(keySettings), body)
}

// putDomain creates or replaces the settings of one domain.
type putDomain struct {
	host     string
	settings link.DomainSettings
	pre      Precondition
}

func (c putDomain) AppendBody(dst []byte) []byte {
	dst = c.pre.Append(record.AppendString(dst, c.host))
	return append(dst, mustJSON(c.settings)...)
}

func decodePutDomain(d *decoder) (putDomain, error) {
	c := putDomain{host: d.Name("host"), pre: d.precondition()}
	if d.Err() != nil {
		return c, d.Err()
	}
	return c, decodeJSON(d.Rest(), &c.settings)
}

func (c putDomain) apply(tx *applyTx, at stamp) (result, error) {
	old, known := tx.control.domains[c.host]
	if !c.pre.Holds(old.Revision) {
		return result{rejection: ErrConflict}, nil
	}
	var before any
	if known {
		before = old.Settings
	}
	if err := tx.recordConfigChange("domain", c.host, before, c.settings); err != nil {
		return result{}, err
	}
	tx.editControl().domains[c.host] = DomainEntry{Host: c.host, Settings: c.settings, Revision: at.Index}
	tx.changedHosts = append(tx.changedHosts, c.host)
	body := appendWithRevision(nil, at.Index, c.settings)
	return result{index: at.Index, created: !known}, tx.Put(tx.domains, []byte(c.host), body)
}

// deleteDomain deletes the settings of one domain.
type deleteDomain struct {
	host string
	pre  Precondition
}

func (c deleteDomain) AppendBody(dst []byte) []byte {
	return c.pre.Append(record.AppendString(dst, c.host))
}

func decodeDeleteDomain(d *decoder) (deleteDomain, error) {
	c := deleteDomain{host: d.Name("host"), pre: d.precondition()}
	return c, d.Done()
}

func (c deleteDomain) apply(tx *applyTx, at stamp) (result, error) {
	old, known := tx.control.domains[c.host]
	switch {
	case !known && c.pre == Precondition{}:
		return result{rejection: ErrNotFound}, nil
	case !c.pre.Holds(old.Revision):
		return result{rejection: ErrConflict}, nil
	}
	if err := tx.recordConfigChange("domain", c.host, old.Settings, nil); err != nil {
		return result{}, err
	}
	delete(tx.editControl().domains, c.host)
	tx.changedHosts = append(tx.changedHosts, c.host)
	return result{index: at.Index}, tx.domains.Delete([]byte(c.host))
}

// appendWithRevision appends the stored form of settings: the revision, followed by v as JSON.
func appendWithRevision(dst []byte, revision uint64, v any) []byte {
	return append(binary.AppendUvarint(dst, revision), mustJSON(v)...)
}

func decodeWithRevision(key, value []byte, v any) (revision uint64, err error) {
	body, err := record.Unseal(key, value)
	if err != nil {
		return 0, err
	}
	d := newDecoder(body)
	revision = d.Uvarint("revision")
	if d.Err() != nil {
		return 0, d.Err()
	}
	return revision, decodeJSON(d.Rest(), v)
}
