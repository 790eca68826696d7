package localdb

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"go.etcd.io/bbolt"
)

// A tree holds the contents of a bucket.
type tree struct {
	Sequence uint64
	Records  map[string]string
	Buckets  map[string]tree
}

func writeTree(b *bbolt.Bucket, contents tree) error {
	err := b.SetSequence(contents.Sequence)
	for key, value := range contents.Records {
		err = errors.Join(err, b.Put([]byte(key), []byte(value)))
	}
	for name, nested := range contents.Buckets {
		child, createErr := b.CreateBucket([]byte(name))
		if createErr != nil {
			return createErr
		}
		err = errors.Join(err, writeTree(child, nested))
	}
	return err
}

func readTree(b Bucket) (tree, error) {
	contents := tree{Sequence: b.Sequence, Records: map[string]string{}, Buckets: map[string]tree{}}
	record := func(key, value []byte) error {
		contents.Records[string(key)] = string(value)
		return nil
	}
	child := func(c Bucket) (err error) {
		contents.Buckets[string(c.Name)], err = readTree(c)
		return err
	}
	return contents, b.Each(record, child)
}

// The page format is private to bbolt. If this test fails after an update of bbolt, adapt pages.go and package
// boltcheck, and make sure that they still read the files of earlier releases.
func TestPagesAreInTheFormatThatBboltWrites(t *testing.T) {
	t.Parallel()
	const pageSize = 4096
	many := map[string]string{}
	for i := range 2000 {
		many[fmt.Sprintf("%0200d", i)] = fmt.Sprint(i)
	}
	want := tree{Sequence: 7, Buckets: map[string]tree{
		"branches": {Sequence: 8, Records: many},
		"overflow": {Sequence: 9, Records: map[string]string{"long": strings.Repeat("x", 3*pageSize)}},
		"inline":   {Sequence: 10, Records: map[string]string{"a": "1", "b": ""}},
		"empty":    {},
	}}

	path := filepath.Join(t.TempDir(), "db")
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{PageSize: pageSize})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	// The two meta pages describe these two commits, and only the newer one has the contents.
	err = db.Update(func(tx *bbolt.Tx) error {
		_, err := tx.CreateBucket(testBucket)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := db.Update(func(tx *bbolt.Tx) error { return writeTree(tx.Bucket(testBucket), want) }); err != nil {
		t.Fatal(err)
	}

	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	remains := readRemains(f)
	if remains.Outdated {
		t.Error("a meta page can't be read")
	}
	got, err := readTree(remains.Root.Bucket(testBucket))
	if err != nil {
		t.Error(err)
	}
	if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("contents (-written +read):\n%s", diff)
	}
}
