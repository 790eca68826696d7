package copies

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// receive decodes a snapshot and returns the contents of its files by name.
func receive(b []byte) (map[string]string, error) {
	var s snapshot
	if err := s.readFrom(bufio.NewReader(bytes.NewReader(b))); err != nil {
		return nil, err
	}
	got := map[string]string{}
	return got, s.each(func(f File, r io.Reader) error {
		got[f.Name] = "unchanged"
		if r == nil {
			return nil
		}
		content, err := io.ReadAll(r)
		got[f.Name] = string(content)
		return err
	})
}

func TestSnapshotSendsOnlyChangedFiles(t *testing.T) {
	var s snapshot
	for _, name := range []string{"stats.db", "columns/same", "columns/rewritten", "clicks/grown"} {
		s.add(File{name, int64(len(name)), testNow}, io.NopCloser(strings.NewReader(name)))
	}
	s.markUnchanged([]File{{"columns/same", 12, testNow}, {"columns/rewritten", 17, testNow.Add(-time.Nanosecond)}, {"clicks/grown", 11, testNow}})
	var b bytes.Buffer
	if err := s.writeTo(&b); err != nil {
		t.Fatal(err)
	}
	got, err := receive(b.Bytes())
	want := map[string]string{"stats.db": "stats.db", "columns/same": "unchanged", "columns/rewritten": "columns/rewritten", "clicks/grown": "clicks/grown"}
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("error %v, files (-want +got):\n%s", err, diff)
	}
	if _, err := receive(b.Bytes()[:b.Len()-1]); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("a truncated snapshot gives %v, want %v", err, io.ErrUnexpectedEOF)
	}
}

func TestSnapshotRejectsFilesOutsideItsDirectory(t *testing.T) {
	for _, name := range []string{"", "..", "../stats.db", "/stats.db", "columns/../../x", "columns/.."} {
		if _, err := receive([]byte(`{"files":[{"name":"` + name + `"}]}` + "\n")); err == nil {
			t.Errorf("the file name %q was accepted", name)
		}
	}
}
