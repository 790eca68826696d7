package links

import (
	"fmt"
	"net/http"
	"time"

	"turnout/admin/links/bulk"
	"turnout/admin/route"
	"turnout/api"
	"turnout/internal/background"
	"turnout/internal/strictjson"
	"turnout/raftstore"
	"turnout/raftstore/state/history"
)

// bulkTimeout limits a bulk edit, which may change millions of links.
const bulkTimeout = 15 * time.Minute

// bulkBodyLimit is the maximum size in bytes of a bulk edit. It allows for [api.MaxSelectedLinks] long
// slugs.
const bulkBodyLimit = 8 << 20

// No valid bulk edit has this many array elements or object members. They are counted before the body is decoded.
const (
	maxBulkElements = 2 * api.MaxSelectedLinks
	maxBulkMembers  = 10 * api.MaxSelectedLinks
)

// editLinks applies a bulk edit.
func (a *API) editLinks(w *route.Response, r *route.Request) error {
	dryRun, err := r.Bool("dry_run")
	if err != nil {
		return err
	}
	text, err := r.ReadBody(w)
	if err != nil {
		return err
	}
	if elements, members := strictjson.Count(text); elements > maxBulkElements || members > maxBulkMembers {
		return api.NewProblem(api.KindInvalid, "links: the body has %d values; want at most %d links, or a search", elements+members, api.MaxSelectedLinks).At("links", "")
	}
	body, err := route.ParseObject(text)
	if err != nil {
		return err
	}
	edit, err := decodeBulkEdit(body)
	if err != nil {
		return err
	}
	ctx, cancel := r.WriteContext()
	defer cancel()
	author := a.Router.Author(r)
	author.How = history.Bulk
	var res *api.BulkResult
	background.Run(func() {
		res, err = bulk.Run(raftstore.WithAuthor(ctx, author), a.Store, a.Partners.Partners(), edit, dryRun)
	})
	if err != nil {
		return err
	}
	w.RaiseIndex(res.Index)
	return w.JSON(http.StatusOK, res)
}

// decodeBulkEdit decodes a bulk edit. It also rejects unknown fields in nested objects, because a
// misspelled filter would select too many links.
func decodeBulkEdit(body route.Object) (*api.BulkEdit, error) {
	var in struct {
		api.BulkEdit
		Links   []route.Object `json:"links"`
		Search  route.Object   `json:"search"`
		Replace route.Object   `json:"replace"`
	}
	if err := body.Decode(&in); err != nil {
		return nil, err
	}
	e := &in.BulkEdit
	if in.Links != nil {
		e.Links = make([]api.SelectedLink, len(in.Links))
	}
	for i, l := range in.Links {
		if err := l.DecodeMember(fmt.Sprintf("links[%d]", i), &e.Links[i]); err != nil {
			return nil, err
		}
	}
	if in.Search != nil {
		e.Search = new(api.LinkSearch)
		if err := in.Search.DecodeMember("search", e.Search); err != nil {
			return nil, err
		}
	}
	if in.Replace != nil {
		e.Replace = new(api.TextReplacement)
		return e, in.Replace.DecodeMember("replace", e.Replace)
	}
	return e, nil
}
