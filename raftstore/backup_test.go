package raftstore

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"turnout/internal/record"
	"turnout/raftstore/link"
)

// populate adds some data of every type to s.
func populate(t testing.TB, s *Store) {
	t.Helper()
	ctx := t.Context()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	set := link.DefaultSettings()
	set.DefaultStatus, set.AllowedSchemes = 301, []string{"http", "https", "myapp"}
	_, err := s.PutSettings(ctx, set, Precondition{})
	must(err)
	links := append(manyLinks(5), newLink("app", "myapp://open/{slug}"), onDomain("go.example.com", "pre/*", "https://example.com/{path}"))
	regex := newLink("^/re/([0-9]+)$", "https://example.com/re/{1}")
	regex.Match = link.Regex
	old := newLink("old", "https://example.com/old")
	old.CreatedAt = epoch
	_, err = s.PutBatch(ctx, append(links, regex, old), NotValidated)
	must(err)
	_, err = s.Delete(ctx, mustPut(t, s, "gone", "https://example.com/").Link.Key(), Precondition{}) // Its number must not be reused.
	must(err)
	set.AllowedSchemes, set.AllowedTargetHosts = []string{"http", "https"}, []string{"other.example"} // The existing links violate these settings.
	_, err = s.PutSettings(ctx, set, Precondition{})
	must(err)
	fold := link.Case(1)
	_, _, err = s.PutDomain(ctx, "go.example.com", link.DomainSettings{Case: &fold}, Precondition{})
	must(err)
	_, err = s.CreateToken(ctx, Token{ID: "t", Hash: [32]byte{7}, Scopes: []string{"admin"}, Note: "n", ExpiresAt: epoch.Add(time.Hour)})
	must(err)
}

func backup(t testing.TB, s *Store) []byte {
	t.Helper()
	var b bytes.Buffer
	before := s.AppliedIndex() // The store may write meanwhile, for example to prune.
	if index, err := s.Backup(t.Context(), &b); err != nil || index < before {
		t.Fatalf("backup: %d, %v; want at least %d", index, err, before)
	}
	return b.Bytes()
}

// backupContents returns, as text, all data that a backup must restore.
func backupContents(t testing.TB, s *Store) string {
	t.Helper()
	var out strings.Builder
	write := func(v any) { out.Write(mustJSON(v)); out.WriteByte('\n') }
	_, err := s.Export(t.Context(), ExportQuery{}, func(l *link.Link) error {
		c := *l
		c.Revision = 0
		write(c)
		write(l.Number)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	write(s.Settings())
	for _, d := range s.Domains() {
		d.Revision = 0
		write(d)
	}
	write(s.Tokens())
	return out.String()
}

func TestBackupRestore(t *testing.T) {
	t.Parallel()
	from := open(t, testOptions(t, t.TempDir()))
	populate(t, from)
	b := backup(t, from)
	dir := t.TempDir()
	to := open(t, testOptions(t, dir))
	res, err := to.Restore(t.Context(), bytes.NewReader(b))
	want := RestoreResult{Links: 9, Domains: 1, Tokens: 1, BackupIndex: from.AppliedIndex(), Index: to.AppliedIndex()}
	want.BackupTime, want.BackupTimeEstimated = res.BackupTime, true // See TestRestoreReportsTheTimeOfTheBackup.
	if err != nil || res != want {
		t.Fatalf("restore: %+v, %v; want %+v", res, err, want)
	}
	if got, want := backupContents(t, to), backupContents(t, from); got != want {
		t.Errorf("restored\n%s\nwant\n%s", got, want)
	}
	if got, ok := find(to, "/re/5"); !ok || got != "" {
		t.Errorf("a regex link is not found: %q, %v", got, ok)
	}
	for what, at := range map[string]*Store{"again": to, "into another": from} {
		if _, err := at.Restore(t.Context(), bytes.NewReader(b)); !errors.Is(err, ErrNotFresh) {
			t.Errorf("%s: %v, want ErrNotFresh", what, err)
		}
	}
	seen := visible(t, to)
	if err := to.Close(); err != nil {
		t.Fatal(err)
	}
	if again := newFSM(t, dir); visible(t, again) != seen {
		t.Error("after reopening readers see something else")
	}
}

func TestRestoreReportsTheTimeOfTheBackup(t *testing.T) {
	t.Parallel()
	o := testOptions(t, t.TempDir())
	o.Now = backupTime
	from := open(t, o)
	if err := from.UseLevel(t.Context(), levelCredit); err != nil {
		t.Fatal(err)
	}
	res, err := open(t, testOptions(t, t.TempDir())).Restore(t.Context(), bytes.NewReader(backup(t, from)))
	if err != nil || !res.BackupTime.Equal(backupTime()) || res.BackupTimeEstimated {
		t.Errorf("Restore = %+v, %v; want the exact time %v", res, err, backupTime())
	}
}

// Click IDs and reports still have the numbers of links that were created after the backup.
func TestRestoreUsesNoLinkNumberAgain(t *testing.T) {
	t.Parallel()
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	s := open(t, testOptions(t, t.TempDir()))
	populate(t, s)
	saved, used := backup(t, s), map[uint64]bool{}
	for restores := range 3 {
		for _, slug := range []string{"mia", "leo"} {
			l := newLink(slug, "https://other.example/")
			if _, err := s.Put(t.Context(), l, Precondition{}); err != nil {
				t.Fatal(err)
			}
			stored, err := s.Get(l.Key())
			if err != nil || used[stored.Number] {
				t.Fatalf("after %d restores, a new link is %+v, %v; want a new number", restores, stored, err)
			}
			used[stored.Number] = true
		}
		o, at := testOptions(t, t.TempDir()), now.Add(time.Duration(restores)*time.Minute)
		o.Now = func() time.Time { return at }
		s = open(t, o)
		if _, err := s.Restore(t.Context(), bytes.NewReader(saved)); err != nil {
			t.Fatal(err)
		}
	}
}

// A backup with valid checksums is still rejected if its contents are invalid.
func TestForgedBackupIsRefused(t *testing.T) {
	t.Parallel()
	sealed := func(b bucket, key string, body []byte) func(*streamWriter) error {
		return func(w *streamWriter) error { return w.record(b, []byte(key), record.Seal(nil, []byte(key), body)) }
	}
	linkRecord := func(number uint64, target string) func(*streamWriter) error {
		l := newLink("a", "https://example.com/")
		l.Number, l.Target = number, target
		return sealed(bucketLinks, string(link.AppendKey(nil, l.Key())), l.AppendBinary(nil))
	}
	st := state{format: formatVersion, applied: 9, term: 1, nextNumber: 5}
	good := sealed(bucketMeta, keyState, st.append(nil))
	for _, tt := range []struct {
		name    string
		records []func(*streamWriter) error
	}{
		{"a target that does not compile", []func(*streamWriter) error{good, linkRecord(1, "https://example.com/{nonsense}")}},
		{"a scheme that is never allowed", []func(*streamWriter) error{good, linkRecord(1, "javascript:alert(1)")}},
		{"a number not given yet", []func(*streamWriter) error{good, linkRecord(5, "https://example.com/")}},
		{"number 0", []func(*streamWriter) error{good, linkRecord(0, "https://example.com/")}},
		{"no state", []func(*streamWriter) error{linkRecord(1, "https://example.com/")}},
		{"a key twice", []func(*streamWriter) error{good, linkRecord(1, "https://example.com/"), linkRecord(2, "https://example.com/")}},
		{"another's key", []func(*streamWriter) error{good, sealed(bucketLinks, "*\x00\x00b", newLink("a", "https://example.com/").AppendBinary(nil))}},
		{"buckets out of order", []func(*streamWriter) error{good, linkRecord(1, "https://example.com/"), good}},
		{"a domain that is none", []func(*streamWriter) error{good, sealed(bucketDomains, "UPPER", appendWithRevision(nil, 1, link.DomainSettings{}))}},
		{"another's token", []func(*streamWriter) error{good, sealed(bucketTokens, "x", appendToken(nil, &Token{ID: "y"}))}},
		{"a bucket that backups do not have", []func(*streamWriter) error{good, sealed(bucketRequests, "x", nil)}},
		{"an unknown record", []func(*streamWriter) error{good, sealed(bucketMeta, "unknown", nil)}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			for _, counted := range []bool{false, true} {
				var b bytes.Buffer
				h := streamHeader{format: formatVersion, applied: 9, term: 1}
				// Make the header's counts match the records.
				if counted {
					h.counts = countRecords(t, tt.records)
				}
				w, err := newStreamWriter(&b, backupMagic, &h)
				for _, r := range tt.records {
					err = errors.Join(err, r(w))
				}
				if err = errors.Join(err, w.end()); err != nil {
					t.Fatal(err)
				}
				s := newFSM(t, t.TempDir())
				if _, err := s.readBackup(context.Background(), &b, func(backupItem) error { return nil }); err == nil {
					t.Fatal("it was taken for good")
				}
			}
		})
	}
}

func countRecords(t *testing.T, records []func(*streamWriter) error) (counts [256]uint64) {
	t.Helper()
	for _, r := range records {
		var b bytes.Buffer
		w, err := newStreamWriter(&b, "", &streamHeader{format: formatVersion})
		if err == nil {
			err = r(w)
		}
		if err != nil {
			t.Fatal(err)
		}
		counts[w.buf[0]]++
	}
	return counts
}

func TestBackupEnds(t *testing.T) {
	s := open(t, testOptions(t, t.TempDir()))
	if _, err := s.PutBatch(t.Context(), manyLinks(1000), NotValidated); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := s.Backup(ctx, &bytes.Buffer{}); !errors.Is(err, context.Canceled) {
		t.Errorf("cancelled: %v", err)
	}
	stop := errors.New("stop")
	if _, err := s.Backup(t.Context(), &memorySink{fail: stop}); !errors.Is(err, stop) {
		t.Errorf("a writer that fails: %v, want its error", err)
	}
}
