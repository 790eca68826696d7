package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"

	"turnout/admin/linkfile"
	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

// A requirement lists the settings that a domain must have for the imported links to behave as they
// did in the source system.
type requirement struct {
	link.DomainSettings      // nil fields are not required
	noDefault           bool // the domain must not have a default target
}

// requirements holds the requirement for each domain of a file. The domains are listed in order of
// first appearance.
type requirements struct {
	domains  []string
	byDomain map[string]*requirement
}

func (rs *requirements) get(domain string) *requirement {
	if rs.byDomain == nil {
		rs.byDomain = map[string]*requirement{}
	}
	r := rs.byDomain[domain]
	if r == nil {
		r = &requirement{}
		rs.byDomain[domain] = r
		rs.domains = append(rs.domains, domain)
	}
	return r
}

func (rs *requirements) add(domain string, s *link.DomainSettings) {
	applyTo(&rs.get(domain).DomainSettings, &requirement{DomainSettings: *s})
}

// deferSettings holds a settings item until its domain has a valid link, so that rejected lines
// cannot change a domain's settings. An item that sets a default target is not held, because it
// doesn't depend on any link.
func (in *Importer) deferSettings(it linkfile.Item) error {
	if it.Settings.DefaultTarget != nil {
		return in.requireSettings(it)
	}
	in.pendingSettings[it.Domain] = it
	return nil
}

// requireSettings adds a settings item to its domain's requirement. If the settings could make
// existing links unreachable, it adds a warning or, in a strict import, rejects the item.
func (in *Importer) requireSettings(it linkfile.Item) error {
	// Check only the first item for a domain, until its settings have been applied.
	if in.required.byDomain[it.Domain] == nil {
		warning, err := in.hiddenLinksWarning(it.Domain, it.Settings)
		switch {
		case err != nil:
			return err
		case warning != nil && in.opts.Strict:
			in.reject(it, warning)
			return nil
		case warning != nil:
			in.warn(it, warning)
		}
	}
	in.required.add(it.Domain, it.Settings)
	return nil
}

// A settingsWrite is a conditional update of the settings of the cluster or of one domain.
type settingsWrite struct {
	cluster  *link.Settings // if nil, the write applies to domain
	domain   string
	settings link.DomainSettings
	pre      raftstore.Precondition
}

// planSettings returns the settings in want that the domain does not have yet, and the writes that
// would apply them.
//
// It normally leaves the cluster's settings alone, because other domains inherit them. The
// exception is when the domain "*" must have no default target. The cluster's default target is
// then removed too, since it would serve as the fallback.
func (in *Importer) planSettings(domain string, want *requirement) (missing requirement, writes []settingsWrite) {
	cluster, clusterRevision := in.cfg.Store.SettingsWithRevision()
	own, revision, _ := in.cfg.Store.DomainWithRevision(domain)
	if missing = unmetRequirement(&own, want, &cluster); !reflect.DeepEqual(missing, requirement{}) {
		applyTo(&own, &missing)
		writes = append(writes, settingsWrite{domain: domain, settings: own, pre: unchangedSince(revision)})
	}
	if domain == link.AnyDomain && want.noDefault && cluster.DefaultTarget != nil {
		cluster.DefaultTarget, missing.noDefault = nil, true
		writes = append(writes, settingsWrite{cluster: &cluster, pre: unchangedSince(clusterRevision)})
	}
	return missing, writes
}

func unchangedSince(revision uint64) raftstore.Precondition {
	return raftstore.Precondition{IfRevision: revision, IfAbsent: revision == 0}
}

// applyRequirements writes the domain settings that the links read so far require, and then clears
// in.required.
func (in *Importer) applyRequirements() error {
	for _, domain := range in.required.domains {
		if err := in.applyRequirement(domain, in.required.byDomain[domain]); err != nil {
			return err
		}
	}
	in.required = requirements{}
	return nil
}

// maxSettingsAttempts limits the attempts to update settings that are being changed concurrently.
const maxSettingsAttempts = 10

// applyRequirement changes the domain's settings to meet want. If the domain already meets it,
// directly or through the cluster's settings, nothing is written and the client needs no permission
// to change settings.
func (in *Importer) applyRequirement(domain string, want *requirement) error {
	for attempt := 1; ; attempt++ {
		missing, writes := in.planSettings(domain, want)
		if len(writes) == 0 {
			return nil
		}
		if err := in.cfg.AuthorizeSettings(domain); err != nil {
			return err
		}
		done, err := in.writeSettings(writes)
		if errors.Is(err, raftstore.ErrConflict) && attempt < maxSettingsAttempts {
			continue // the settings changed concurrently; plan again
		}
		if done > 0 || errors.Is(err, raftstore.ErrOutcomeUnknown) {
			in.recordSettingsChange(domain, &missing, err != nil)
		}
		if err != nil {
			return fmt.Errorf("change settings of the domain %s: %w", domain, err)
		}
		return nil
	}
}

// writeSettings performs the writes in order and returns how many succeeded. It ignores
// cancellation of the import, so that the outcome of each write is known even if the client
// disconnects.
func (in *Importer) writeSettings(writes []settingsWrite) (done int, err error) {
	for _, w := range writes {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(in.ctx), in.cfg.WriteTimeout)
		var index uint64
		if w.cluster != nil {
			index, err = in.cfg.Store.PutSettings(ctx, *w.cluster, w.pre)
		} else {
			_, index, err = in.cfg.Store.PutDomain(ctx, w.domain, w.settings, w.pre)
		}
		cancel()
		if err != nil {
			return done, err
		}
		done++
		in.result.Index = max(in.result.Index, index)
	}
	return done, nil
}

// simulateSettings records in the result the settings that the import would change.
func (in *Importer) simulateSettings() {
	for _, domain := range in.required.domains {
		if missing, writes := in.planSettings(domain, in.required.byDomain[domain]); len(writes) > 0 {
			in.recordSettingsChange(domain, &missing, false)
		}
	}
}

// recordSettingsChange adds a change to the result, merging it with any earlier change to the same
// domain. If unknown is set, the write may or may not have taken effect.
func (in *Importer) recordSettingsChange(domain string, missing *requirement, unknown bool) {
	list := in.result.Settings
	for i := range list {
		if list[i].Domain == domain {
			applyTo(&list[i].Settings, missing)
			list[i].Unknown = list[i].Unknown || unknown
			return
		}
	}
	if len(list) == api.MaxListed {
		return
	}
	c := api.SettingsChange{Domain: domain, Settings: missing.DomainSettings, Unknown: unknown}
	if missing.noDefault {
		c.Cleared = []string{"default_target"}
	}
	in.result.Settings = append(list, c)
}

// unmetRequirement returns the part of want that d does not meet.
//
// A setting that d leaves unset generally counts as met if the cluster has the wanted value. There
// are two exceptions. Non-default values of Case and SlugFrom must be set on the domain, so that
// its links still match if the cluster's settings change. The default target must be set on the
// domain too, because the cluster's default target applies only after the links of "*" have been
// tried.
func unmetRequirement(d *link.DomainSettings, want *requirement, cluster *link.Settings) requirement {
	defaults := link.DefaultSettings()
	return requirement{
		DomainSettings: link.DomainSettings{
			DefaultTarget: ifDifferent(want.DefaultTarget, d.DefaultTarget),
			DefaultStatus: ifDifferent(want.DefaultStatus, cmp.Or(d.DefaultStatus, &cluster.DefaultStatus)),
			Case:          ifDifferent(want.Case, inheritIfDefault(d.Case, &cluster.Case, &defaults.Case)),
			SlugFrom:      ifDifferent(want.SlugFrom, inheritIfDefault(d.SlugFrom, &cluster.SlugFrom, &defaults.SlugFrom)),
			Prefetch:      ifDifferent(want.Prefetch, cmp.Or(d.Prefetch, &cluster.Prefetch)),
			OwnLinksOnly:  ifDifferent(want.OwnLinksOnly, cmp.Or(d.OwnLinksOnly, new(bool))),
		},
		noDefault: want.noDefault && d.DefaultTarget != nil,
	}
}

// ifDifferent returns want, or nil if current already has that value.
func ifDifferent[T comparable](want, current *T) *T {
	if want != nil && current != nil && *current == *want {
		return nil
	}
	return want
}

// inheritIfDefault returns the domain's own value of a setting, if it has one. Otherwise it returns
// the cluster's value if that equals the default def, and nil if it does not.
func inheritIfDefault[T comparable](own, cluster, def *T) *T {
	if own == nil && *cluster == *def {
		return cluster
	}
	return own
}

// applyTo updates d to meet r.
func applyTo(d *link.DomainSettings, r *requirement) {
	if r.DefaultTarget != nil || r.noDefault {
		d.DefaultTarget = r.DefaultTarget
	}
	d.DefaultStatus = cmp.Or(r.DefaultStatus, d.DefaultStatus)
	d.Case = cmp.Or(r.Case, d.Case)
	d.SlugFrom = cmp.Or(r.SlugFrom, d.SlugFrom)
	d.Prefetch = cmp.Or(r.Prefetch, d.Prefetch)
	d.OwnLinksOnly = cmp.Or(r.OwnLinksOnly, d.OwnLinksOnly)
}
