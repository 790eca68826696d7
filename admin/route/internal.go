package route

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"net/url"
)

// GetInternally serves a GET request on behalf of the node itself, and decodes the response into v.
func (rt *Router) GetInternally(ctx context.Context, path string, query url.Values, v any) error {
	hr, err := http.NewRequestWithContext(ctx, http.MethodGet, path+"?"+query.Encode(), http.NoBody)
	if err != nil {
		return err
	}
	r := &Request{Request: hr, Query: query, Caller: Caller{ID: RootID, Scopes: Admin.Scopes}}
	if r.Route, r.Param, err = rt.Find(hr); err != nil {
		return err
	}
	buffer := &responseBuffer{header: http.Header{}}
	if err := rt.handle(&Response{ResponseWriter: buffer}, r); err != nil {
		return err
	}
	return json.Unmarshal(buffer.Bytes(), v)
}

// A responseBuffer is an [http.ResponseWriter] that keeps the body in memory.
type responseBuffer struct {
	bytes.Buffer
	header http.Header
}

func (b *responseBuffer) Header() http.Header { return b.header }

func (b *responseBuffer) WriteHeader(int) {}
