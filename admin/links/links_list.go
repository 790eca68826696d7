package links

import (
	"cmp"
	"net/http"
	"slices"

	"turnout/admin/links/linklist"
	"turnout/admin/route"
	"turnout/api"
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
