package links

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"time"

	"turnout/admin/links/bulk"
	"turnout/admin/links/linklist"
	"turnout/admin/route"
	"turnout/api"
	"turnout/internal/background"
	"turnout/internal/strictjson"
	"turnout/raftstore"
	"turnout/raftstore/state/history"
)

// linkListParams are the query parameters of GET /v1/links.
var linkListParams = []string{"at", "prefix", "slug", "tag", "text", "broken", "domain", "sort", "count", "limit", "cursor"}

func (a *API) listLinks(w *route.Response, r *route.Request) error {
	q, err := a.parseListQuery(r)
	if err != nil {
		return err
	}
	count, err := r.Bool("count")
	if err != nil {
		return err
	}
	var page linklist.Page
	if count || r.Query.Get("sort") != "" || len(q.Slugs) > 0 {
		page, err = linklist.List(r.Context(), a.Store, q)
	} else {
		page.ListPage, err = a.Store.List(q.ListQuery)
	}
	if err == nil {
		err = a.Store.WaitForTable(r.Context())
	}
	if err != nil {
		return err
	}
	out := api.LinkPage[any]{Links: make([]any, len(page.Links))}
	for i, l := range page.Links {
		out.Links[i] = l
		if q.At.IsZero() {
			out.Links[i] = a.withBroken(l, l)
		}
	}
	if page.NextCursor != "" {
		out.NextCursor = &page.NextCursor
	}
	if count {
		out.Total = &page.Total
	}
	return w.JSON(http.StatusOK, out)
}

func (a *API) parseListQuery(r *route.Request) (q linklist.Query, err error) {
	q.Tag = r.Query.Get("tag")
	q.Text = r.Query.Get("text")
	q.Cursor = r.Query.Get("cursor")
	q.Bound = r.Caller.Binding
	if q.Domain, err = r.Domain(); err != nil {
		return q, err
	}
	limit, err := r.Number("limit", 1, 1000, 100)
	if err != nil {
		return q, err
	}
	q.Limit = int(limit)
	if q.Prefix, err = route.PrefixParam(r); err != nil {
		return q, err
	}
	if q.Slugs, err = route.SlugParams(r); err != nil {
		return q, err
	}
	if q.Prefix != "" && len(q.Slugs) > 0 {
		return q, api.NewProblem(api.KindBadParameter, "prefix: can't be combined with slug").At("prefix", q.Prefix)
	}
	if q.At, err = a.parseAt(r); err != nil {
		return q, err
	}
	q.Order = cmp.Or(linklist.Order(r.Query.Get("sort")), linklist.ByName)
	if !slices.Contains(linklist.Orders, string(q.Order)) {
		return q, api.NewProblem(api.KindBadParameter, "sort: want %s", api.OneOf(linklist.Orders)).At("sort", string(q.Order))
	}
	q.Broken, err = r.Bool("broken")
	return q, err
}

func (a *API) listTags(w *route.Response, r *route.Request) error {
	limit, err := r.Number("limit", 1, 1000, 100)
	if err != nil {
		return err
	}
	list, err := linklist.Tags(r.Context(), a.Store, r.Caller.Binding, r.Query.Get("text"), int(limit))
	if err != nil {
		return err
	}
	return w.JSON(http.StatusOK, list)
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

// bulkTimeout limits a bulk edit, which may change millions of links.
const bulkTimeout = 15 * time.Minute
