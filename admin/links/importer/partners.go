package importer

import (
	"errors"

	"turnout/admin/linkfile"
	"turnout/admin/links/linkowner"
	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

// countGivenLink notes if an item gives an existing link, or its visitors, to a partner. It must be called before the item is written.
func (in *Importer) countGivenLink(it linkfile.Item) error {
	if !in.given.Selects(it.Link) {
		return nil
	}
	stored, err := in.cfg.Store.Get(it.Link.Key())
	if errors.Is(err, raftstore.ErrNotFound) {
		in.given.AddTaken(linkowner.Serving(in.cfg.Store, it.Link.Key()), it.Link)
		return nil
	} else if err != nil {
		return err
	}
	l := &link.Link{Domain: stored.Domain, Match: stored.Match, Slug: stored.Slug, Tags: it.Link.Tags}
	if it.KeepStored != nil {
		it.KeepStored(l, stored)
	}
	in.given.Add(stored, l)
	return nil
}

// noticeGivenLinks adds the links that partners gain to the result, unless the import has written none.
func (in *Importer) noticeGivenLinks() {
	r := &in.result
	if r.Created+r.Updated == 0 {
		return
	}
	r.GivesLinks = in.given.Given()
	for _, g := range r.GivesLinks {
		r.Notices = append(r.Notices, api.Notice{Notice: g.Notice(), Times: 1})
	}
}
