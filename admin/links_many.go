package admin

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"

	"turnout/admin/bulk"
	"turnout/admin/linklist"
	"turnout/api"
	"turnout/internal/background"
	"turnout/internal/strictjson"
	"turnout/raftstore"
	"turnout/raftstore/state/history"
)

// linkListParams are the query parameters of GET /v1/links.
var linkListParams = []string{"at", "prefix", "slug", "tag", "text", "broken", "domain", "sort", "count", "limit", "cursor"}

func (s *Server) listLinks(w *response, r *request) error {
	q, err := s.parseListQuery(r)
	if err != nil {
		return err
	}
	count, err := r.bool("count")
	if err != nil {
		return err
	}
	var page linklist.Page
	if count || r.query.Get("sort") != "" || len(q.Slugs) > 0 {
		page, err = linklist.List(r.Context(), s.opts.Store, q)
	} else {
		page.ListPage, err = s.opts.Store.List(q.ListQuery)
	}
	if err == nil {
		err = s.opts.Store.WaitForTable(r.Context())
	}
	if err != nil {
		return err
	}
	out := api.LinkPage[any]{Links: make([]any, len(page.Links))}
	for i, l := range page.Links {
		out.Links[i] = l
		if q.At.IsZero() {
			out.Links[i] = s.withBroken(l, l)
		}
	}
	if page.NextCursor != "" {
		out.NextCursor = &page.NextCursor
	}
	if count {
		out.Total = &page.Total
	}
	return w.json(http.StatusOK, out)
}

func (s *Server) parseListQuery(r *request) (q linklist.Query, err error) {
	q.Tag = r.query.Get("tag")
	q.Text = r.query.Get("text")
	q.Cursor = r.query.Get("cursor")
	q.Bound = r.caller.binding
	if q.Domain, err = r.domain(); err != nil {
		return q, err
	}
	limit, err := r.number("limit", 1, 1000, 100)
	if err != nil {
		return q, err
	}
	q.Limit = int(limit)
	if q.Prefix, err = r.slugPrefix(); err != nil {
		return q, err
	}
	if q.Slugs, err = r.slugs(); err != nil {
		return q, err
	}
	if q.Prefix != "" && len(q.Slugs) > 0 {
		return q, api.NewProblem(api.KindBadParameter, "prefix: can't be combined with slug").At("prefix", q.Prefix)
	}
	if q.At, err = s.parseAt(r); err != nil {
		return q, err
	}
	q.Order = cmp.Or(linklist.Order(r.query.Get("sort")), linklist.ByName)
	if !slices.Contains(linklist.Orders, string(q.Order)) {
		return q, api.NewProblem(api.KindBadParameter, "sort: want %s", api.OneOf(linklist.Orders)).At("sort", string(q.Order))
	}
	q.Broken, err = r.bool("broken")
	return q, err
}

// maxSlugParams limits how often the parameter slug can be repeated.
const maxSlugParams = 200

// slugs returns the values of the repeatable parameter slug that are not empty.
func (r *request) slugs() ([]string, error) {
	slugs := slices.DeleteFunc(slices.Clone(r.query["slug"]), func(slug string) bool { return slug == "" })
	if len(slugs) > maxSlugParams {
		return nil, api.NewProblem(api.KindBadParameter, "slug: is given %d times; want at most %d", len(slugs), maxSlugParams).At("slug", slugs[maxSlugParams])
	}
	return slugs, nil
}

func (s *Server) listTags(w *response, r *request) error {
	limit, err := r.number("limit", 1, 1000, 100)
	if err != nil {
		return err
	}
	list, err := linklist.Tags(r.Context(), s.opts.Store, r.caller.binding, r.query.Get("text"), int(limit))
	if err != nil {
		return err
	}
	return w.json(http.StatusOK, list)
}

// bulkBodyLimit is the maximum size in bytes of a bulk edit. It allows for [api.MaxSelectedLinks] long
// slugs.
const bulkBodyLimit = 8 << 20

// No valid bulk edit has this many array elements or object members. They are counted before the body is decoded.
const (
	maxBulkElements = 2 * api.MaxSelectedLinks
	maxBulkMembers  = 10 * api.MaxSelectedLinks
)

// editLinks applies a bulk edit.
func (s *Server) editLinks(w *response, r *request) error {
	dryRun, err := r.bool("dry_run")
	if err != nil {
		return err
	}
	text, err := r.body(w)
	if err != nil {
		return err
	}
	if elements, members := strictjson.Count(text); elements > maxBulkElements || members > maxBulkMembers {
		return api.NewProblem(api.KindInvalid, "links: the body has %d values; want at most %d links, or a search", elements+members, api.MaxSelectedLinks).At("links", "")
	}
	body, err := parseObject(text)
	if err != nil {
		return err
	}
	edit, err := decodeBulkEdit(body)
	if err != nil {
		return err
	}
	ctx, cancel := r.writeContext()
	defer cancel()
	author := s.author(r)
	author.How = history.Bulk
	var res *api.BulkResult
	background.Run(func() {
		res, err = bulk.Run(raftstore.WithAuthor(ctx, author), s.opts.Store, s.opts.Partners.Partners(), edit, dryRun)
	})
	if err != nil {
		return err
	}
	w.raiseIndex(res.Index)
	return w.json(http.StatusOK, res)
}

// decodeBulkEdit decodes a bulk edit. It also rejects unknown fields in nested objects, because a
// misspelled filter would select too many links.
func decodeBulkEdit(body object) (*api.BulkEdit, error) {
	var in struct {
		api.BulkEdit
		Links   []object `json:"links"`
		Search  object   `json:"search"`
		Replace object   `json:"replace"`
	}
	if err := body.decode(&in); err != nil {
		return nil, err
	}
	e := &in.BulkEdit
	if in.Links != nil {
		e.Links = make([]api.SelectedLink, len(in.Links))
	}
	for i, l := range in.Links {
		if err := l.decodeMember(fmt.Sprintf("links[%d]", i), &e.Links[i]); err != nil {
			return nil, err
		}
	}
	if in.Search != nil {
		e.Search = new(api.LinkSearch)
		if err := in.Search.decodeMember("search", e.Search); err != nil {
			return nil, err
		}
	}
	if in.Replace != nil {
		e.Replace = new(api.TextReplacement)
		return e, in.Replace.decodeMember("replace", e.Replace)
	}
	return e, nil
}
