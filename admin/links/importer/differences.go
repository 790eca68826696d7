package importer

import (
	"errors"

	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

// recordChangedFields adds the fields in which l differs from the stored link to the differences of
// a dry run. It does nothing if the link is new, or if the list is full.
func (in *Importer) recordChangedFields(l *link.Link) error {
	d := in.result.Differences
	if len(d.Fields) == api.MaxListed {
		return nil
	}
	stored, err := in.cfg.Store.Get(l.Key())
	if errors.Is(err, raftstore.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	if l = l.AssignVariantIDs(stored); !stored.Same(l) {
		d.AddFields(stored, l)
	}
	return nil
}
