package linkfile_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"turnout/admin/linkfile"
	"turnout/raftstore/link"
)

// open returns a Reader for text.
func open(t testing.TB, f linkfile.Format, text string, o linkfile.Options) *linkfile.Reader {
	t.Helper()
	r, err := linkfile.Open(f, strings.NewReader(text), o)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// readItems returns all items of r and the error that ended the file, or nil for io.EOF.
func readItems(r *linkfile.Reader) ([]linkfile.Item, error) {
	var items []linkfile.Item
	for {
		it, err := r.Next()
		if errors.Is(err, io.EOF) {
			return items, nil
		}
		if err != nil {
			return items, err
		}
		items = append(items, it)
	}
}

// summarize reads r and describes each item on one line. It omits domain settings, except for
// default targets.
func summarize(t testing.TB, r *linkfile.Reader) string {
	t.Helper()
	items, err := readItems(r)
	var b strings.Builder
	for _, it := range items {
		checkItem(t, it)
		if it.Settings != nil && it.Settings.DefaultTarget == nil {
			continue
		}
		if it.File != "" {
			b.WriteString(it.File + ":")
		}
		switch {
		case it.Settings != nil:
			fmt.Fprintf(&b, "%d default of %s -> %s %d\n", it.Line, it.Domain, *it.Settings.DefaultTarget, *it.Settings.DefaultStatus)
		case it.Err != nil:
			fmt.Fprintf(&b, "%d refused: %v\n", it.Line, it.Err)
		default:
			fmt.Fprintf(&b, "%d %s\n", it.Line, describeLink(it.Link))
		}
		if it.Warning != nil {
			fmt.Fprintf(&b, "  warning: %v\n", it.Warning)
		}
	}
	if err != nil {
		fmt.Fprintf(&b, "end: %v\n", err)
	}
	return b.String()
}

// describeLink formats the key and target of l, and any other fields that differ from their
// defaults.
func describeLink(l *link.Link) string {
	s := l.Slug
	if l.Domain != link.AnyDomain {
		s = l.Domain + " " + s
	}
	if l.Match != link.Exact {
		s = l.Match.String() + " " + s
	}
	if l.Priority != 0 {
		s = fmt.Sprintf("%d %s", l.Priority, s)
	}
	s += " -> " + l.Target
	if !l.Enabled {
		s += "gone"
	}
	if l.Query != link.QueryDrop {
		s += " " + l.Query.String()
	}
	if l.Status != 302 {
		s += fmt.Sprintf(" %d", l.Status)
	}
	if l.ExpiresAt != nil {
		s += " until " + l.ExpiresAt.Format("2006-01-02T15:04:05Z07:00")
	}
	if l.Note != "" {
		s += " // " + l.Note
	}
	for i, r := range l.Rules {
		s += ","
		if i == 0 {
			s = strings.TrimSuffix(s, ",")
		}
		if r.When.Country != nil {
			s += fmt.Sprint(" country ", r.When.Country)
		}
		if r.When.Language != nil {
			s += fmt.Sprint(" language ", r.When.Language)
		}
		if r.When.Query != nil {
			s += " query"
			for _, name := range slices.Sorted(maps.Keys(r.When.Query)) {
				s += " " + name + "=" + r.When.Query[name][0]
			}
		}
		s += " -> " + r.Target
	}
	return s
}

// checkItem checks the invariants of an Item.
func checkItem(t testing.TB, it linkfile.Item) {
	t.Helper()
	n := 0
	for _, found := range []bool{it.Link != nil, it.Settings != nil, it.Err != nil} {
		if found {
			n++
		}
	}
	if n != 1 || it.Line < 1 || it.Settings != nil && it.Domain == "" {
		t.Errorf("item %+v has not exactly one of link, settings and error, or no line", it)
	}
}

// matches reports whether each line of got equals the corresponding line of want, in which "…"
// matches any text.
func matches(got, want string) bool {
	g, w := strings.Split(got, "\n"), strings.Split(want, "\n")
	if len(g) != len(w) {
		return false
	}
	for i := range g {
		rest := g[i]
		for j, part := range strings.Split(w[i], "…") {
			at := strings.Index(rest, part)
			if at < 0 || j == 0 && at > 0 {
				return false
			}
			rest = rest[at+len(part):]
		}
		if rest != "" && !strings.HasSuffix(w[i], "…") {
			return false
		}
	}
	return true
}

// A readTest is an input file and the summary expected from reading it.
type readTest struct {
	name string
	in   string
	want string
	o    linkfile.Options
}

func (tt readTest) run(t *testing.T, f linkfile.Format) {
	t.Run(tt.name, func(t *testing.T) {
		got := summarize(t, open(t, f, tt.in, tt.o))
		if want := strings.TrimLeft(tt.want, "\n"); !matches(got, want) {
			t.Errorf("%s\nis read as\n%swant\n%s", tt.in, got, want)
		}
	})
}

// A noticeTest is a readTest whose expected summary ends with the file's notices.
type noticeTest readTest

func (tt noticeTest) run(t *testing.T, f linkfile.Format) {
	t.Run(tt.name, func(t *testing.T) {
		r := open(t, f, tt.in, tt.o)
		got := summarize(t, r)
		for _, n := range r.Notices() {
			got += fmt.Sprintf("%d note: %s\n", n.Line, n.Text)
		}
		if want := strings.TrimLeft(tt.want, "\n"); !matches(got, want) {
			t.Errorf("%s\nis read as\n%swant\n%s", tt.in, got, want)
		}
	})
}

func fileName(s string) func(*linkfile.Options) { return func(o *linkfile.Options) { o.FileName = s } }

func opts(change ...func(*linkfile.Options)) (o linkfile.Options) {
	for _, f := range change {
		f(&o)
	}
	return o
}

func source(s string) func(*linkfile.Options) { return func(o *linkfile.Options) { o.Source = s } }
func prefix(s string) func(*linkfile.Options) { return func(o *linkfile.Options) { o.Prefix = s } }
func domain(s string) func(*linkfile.Options) { return func(o *linkfile.Options) { o.Domain = s } }
func status(n int) func(*linkfile.Options)    { return func(o *linkfile.Options) { o.Status = n } }

func scheme(s string) func(*linkfile.Options) { return func(o *linkfile.Options) { o.Scheme = s } }
func asOf(seconds int64) func(*linkfile.Options) {
	return func(o *linkfile.Options) { o.AsOf = time.Unix(seconds, 0) }
}
func appending(o *linkfile.Options)                { o.Query = link.QueryAppend }
func mapNamed(name string) func(*linkfile.Options) { return func(o *linkfile.Options) { o.Map = name } }

// writeLinks writes links in format f, and returns the file and the links that were accepted. It
// fails the test on any error other than a HoldError.
func writeLinks(t testing.TB, f linkfile.Format, o linkfile.Options, links []*link.Link) (file []byte, written []*link.Link) {
	t.Helper()
	var b bytes.Buffer
	w, err := linkfile.Create(f, &b, o)
	if err != nil {
		t.Fatal(err)
	}
	for _, l := range links {
		var holdErr *linkfile.HoldError
		switch err := w.Write(l); {
		case err == nil:
			written = append(written, l)
		case !errors.As(err, &holdErr) || holdErr.Key != l.Key() || holdErr.Format != f || holdErr.Problem == "":
			t.Fatalf("%v: %v is no HoldError of it", l.Key(), err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes(), written
}
