package s3

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"turnout/clicklog/sink/address"
)

// Bucket URLs match the documentation of Amazon and other providers.
func TestBucketURL(t *testing.T) {
	t.Setenv("AWS_REGION", "")
	t.Setenv("AWS_DEFAULT_REGION", "")
	for text, want := range map[string]string{
		"s3://clicks":                                         "https://clicks.s3.us-east-1.amazonaws.com/",
		"s3://clicks/in?region=eu-central-1":                  "https://clicks.s3.eu-central-1.amazonaws.com/",
		"s3://clicks?region=cn-north-1":                       "https://clicks.s3.cn-north-1.amazonaws.com.cn/",
		"s3://go.clicks?region=eu-west-1":                     "https://s3.eu-west-1.amazonaws.com/go.clicks/",
		"s3://clicks?region=eu-west-1&path_style=on":          "https://s3.eu-west-1.amazonaws.com/clicks/",
		"s3://clicks?endpoint=http://127.0.0.1:9000":          "http://127.0.0.1:9000/clicks/",
		"s3://clicks?endpoint=https://h&path_style=off":       "https://clicks.h/",
		"s3://clicks?endpoint=https://storage.googleapis.com": "https://clicks.storage.googleapis.com/",
	} {
		a, err := address.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		c, err := parse(a)
		if err != nil {
			t.Fatal(err)
		}
		if got := c.bucketURL(); got.String() != want {
			t.Errorf("%s: bucket at %s, want %s", text, &got, want)
		}
	}
}

// An error response yields a useful message, whatever its body contains.
func TestRefusal(t *testing.T) {
	elsewhere := http.Header{"X-Amz-Bucket-Region": {"eu-west-3"}}
	for _, test := range []struct {
		status int
		header http.Header
		body   string
		want   string
	}{
		{403, nil, "<Error><Code>SignatureDoesNotMatch</Code><Message>The request signature\nwe calculated</Message></Error>", "answer 403 SignatureDoesNotMatch: The request signature we calculated"},
		{404, nil, "<html>not a store", "answer 404: not found"},
		{301, elsewhere, "", "answer 301: moved permanently: the bucket is in the region eu-west-3"},
		{500, nil, "<Error><Message>" + strings.Repeat("x", 1000) + "</Message></Error>", "answer 500: " + strings.Repeat("x", 300)},
	} {
		r := newResponseError(&http.Response{StatusCode: test.status, Header: test.header}, []byte(test.body))
		if got := r.Error(); got != test.want {
			t.Errorf("%d %q: told as %q, want %q", test.status, test.body, got, test.want)
		}
	}
}

// A request is retried if the store closes the idle connection just as it is reused.
func TestIdleConnectionClosed(t *testing.T) {
	var mu sync.Mutex // guards the following variables
	requests := 0
	var stored []string
	store := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		requests++
		if requests == 2 {
			panic(http.ErrAbortHandler) // closes the connection without a response
		}
		b, err := io.ReadAll(r.Body)
		if err != nil || r.Header["Idempotency-Key"] != nil {
			t.Errorf("request %d: %v, header %v", requests, err, r.Header)
		}
		stored = append(stored, string(b))
		w.Header().Set("ETag", `"x"`)
	}))
	defer store.Close()
	a, err := address.Parse("s3://key:secret@clicks?endpoint=" + store.URL)
	if err != nil {
		t.Fatal(err)
	}
	config, err := parse(a)
	if err != nil {
		t.Fatal(err)
	}
	c, err := config.open(config.credentials())
	if err != nil {
		t.Fatal(err)
	}
	defer c.close()
	for _, body := range []string{"first", "second"} {
		if err := c.put(t.Context(), body, []byte(body)); err != nil {
			t.Errorf("put %s: %v", body, err)
		}
	}
	if !slices.Equal(stored, []string{"first", "second"}) {
		t.Errorf("stored %q", stored)
	}
}
