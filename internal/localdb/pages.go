package localdb

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"hash/fnv"
	"io"
	"os"
	"syscall"

	"turnout/internal/boltcheck"
)

// This file reads bbolt's format without bbolt, whose cursors can't get past a damaged page. A page
// consists of a header, one element for each record, and the records. The value of a bucket is its
// root page and its sequence number. If the root page is 0, the bucket's only page follows.
const (
	headerSize       = 16
	elementSize      = 16
	bucketHeaderSize = 16

	branchPage, leafPage = 1, 2 // page types
	bucketFlag           = 1    // element flag

	// Positions in the first two pages, each of which describes a commit.
	metaPageSizeAt, metaRootAt, metaTxAt, metaChecksumAt, metaSize = 24, 32, 64, 72, 80

	minPageSize, maxPageSize = 1 << 10, 64 << 10

	maxDepth = 64 // a deeper tree must contain a cycle
)

var native = binary.NativeEndian

// A pageFile is a database file that may be damaged.
type pageFile struct {
	file           io.ReaderAt
	pageSize, size int64
	summed         bool // whether the buckets have checksums
}

// read returns the page with the given number, including the pages into which it overflows.
func (f *pageFile) read(id uint64) ([]byte, error) {
	for pages := uint64(1); ; {
		if total := uint64(f.size / f.pageSize); id >= total || pages > total-id {
			return nil, damagedf("page %d is beyond the end of the file", id)
		}
		p := make([]byte, int64(pages)*f.pageSize)
		switch _, err := f.file.ReadAt(p, int64(id)*f.pageSize); {
		case errors.Is(err, io.EOF) || errors.Is(err, syscall.EIO):
			return nil, damagedf("read page %d: %v", id, err)
		case err != nil:
			return nil, err
		case native.Uint64(p) != id:
			return nil, damagedf("page %d has the number %d", id, native.Uint64(p))
		}
		want := 1 + uint64(native.Uint32(p[12:]))
		if want == pages {
			return p, nil
		}
		pages = want
	}
}

// Remains gives access to what is left of a damaged database.
type Remains struct {
	Root Bucket            // holds the top-level buckets, as of the newest commit that can be read
	Raw  *io.SectionReader // the whole file
	// Outdated is true if the record of a commit is damaged, so that Root may lack the last changes.
	Outdated bool
}

// readRemains finds the newest commit in f, which may be nil.
func readRemains(f *os.File) Remains {
	pages := &pageFile{file: f, pageSize: findPageSize(f)}
	if info, err := f.Stat(); err == nil {
		pages.size = info.Size()
	}
	r := Remains{Root: Bucket{file: pages}, Raw: io.NewSectionReader(f, 0, pages.size)}
	var newest uint64
	for page := range int64(2) {
		if meta, ok := readMeta(f, page*pages.pageSize); !ok {
			r.Outdated = true
		} else if tx := native.Uint64(meta[metaTxAt:]); tx >= newest {
			newest, r.Root.page = tx, native.Uint64(meta[metaRootAt:])
		}
	}
	pages.summed = r.Root.Bucket(checksumsBucket).Sequence == newest
	return r
}

// readMeta returns the description of a commit at the given position, and reports whether it is intact.
func readMeta(f *os.File, at int64) (meta []byte, ok bool) {
	meta, sum := make([]byte, metaSize), fnv.New64a()
	_, _ = f.ReadAt(meta, at) // After a failure, the checksum doesn't match.
	sum.Write(meta[headerSize:metaChecksumAt])
	return meta, sum.Sum64() == native.Uint64(meta[metaChecksumAt:])
}

// findPageSize returns the page size of f, which is that of the machine that created it. If both of
// the first two pages are damaged, it returns that of this machine.
func findPageSize(f *os.File) int64 {
	for at := int64(0); at <= maxPageSize; at = max(2*at, minPageSize) {
		if meta, ok := readMeta(f, at); ok {
			return max(int64(native.Uint32(meta[metaPageSizeAt:])), minPageSize)
		}
	}
	return int64(os.Getpagesize())
}

// A Bucket reads a bucket that may be damaged.
type Bucket struct {
	Name     []byte
	Sequence uint64

	file   *pageFile
	page   uint64
	inline []byte // the bucket's only page, if page is 0
	depth  int
}

// Bucket returns the named child of b. If there is none, reading the result reports damage.
func (b Bucket) Bucket(name []byte) Bucket {
	found := Bucket{Name: name, file: b.file}
	_ = b.Each(nil, func(child Bucket) error { // Damage to the other children doesn't matter.
		if bytes.Equal(child.Name, name) {
			found = child
		}
		return nil
	})
	return found
}

// Verify returns an error that wraps [boltcheck.ErrDamaged] if b or a bucket below it is damaged.
func (b Bucket) Verify(ctx context.Context) error {
	return b.Each(func(_, _ []byte) error { return ctx.Err() }, func(child Bucket) error { return child.Verify(ctx) })
}

// Each calls record for each record of b that can be read, and child for each bucket in b. Either
// function may be nil, and may keep its arguments. Each continues after an error that wraps
// [boltcheck.ErrDamaged], and returns it at the end. Any record may then have been wrong.
func (b Bucket) Each(record func(key, value []byte) error, child func(Bucket) error) error {
	w := walker{file: b.file, record: record, child: child, sum: hash(b.Name, nil)}
	if err := cmp.Or(w.walk(b.page, b.inline, nil, b.depth), w.damage); err != nil {
		return err
	}
	if b.Name == nil && w.sum != hash(nil, nil) {
		return damagedf("a bucket has turned into a record")
	}
	if b.file.summed && b.Name != nil && !bytes.Equal(b.Name, checksumsBucket) && w.sum != b.Sequence {
		return damagedf("the checksum of bucket %q doesn't match", b.Name)
	}
	return nil
}

// A walker holds the state of [Bucket.Each].
type walker struct {
	file   *pageFile
	record func(key, value []byte) error
	child  func(Bucket) error

	last   []byte // the previous key
	sum    uint64
	damage error // the first damage that was skipped
}

// walk visits the page with the given number, or else p, and the pages below it. first is the key
// under which the page is listed in its parent, if it has one.
func (w *walker) walk(id uint64, p, first []byte, depth int) (err error) {
	if id != 0 {
		if p, err = w.file.read(id); err != nil {
			return err
		}
	}
	if len(p) < headerSize || depth > maxDepth {
		return damagedf("a bucket is missing")
	}
	kind, count := native.Uint16(p[8:]), int(native.Uint16(p[10:]))
	end := uint64(headerSize + count*elementSize) // of the previous record
	if kind != branchPage && kind != leafPage || end > uint64(len(p)) || count == 0 && len(bytes.Trim(p[headerSize:], "\x00")) > 0 {
		return damagedf("page %d has the type %d and %d records", id, kind, count)
	}
	for i := range count {
		at := headerSize + i*elementSize
		field := func(n int) uint64 { return uint64(native.Uint32(p[at+4*n:])) }
		start := uint64(at) + field(1)
		keySize := field(2)
		valueSize := field(3)
		if kind == branchPage {
			start, keySize, valueSize = uint64(at)+field(0), field(1), 0
		}
		if start != end || start+keySize+valueSize > uint64(len(p)) {
			return damagedf("record %d of page %d is misplaced", i, id)
		}
		end = start + keySize + valueSize
		key, value := p[start:start+keySize], p[start+keySize:end]
		if bytes.Compare(key, w.last) <= 0 || i == 0 && first != nil && !bytes.Equal(key, first) {
			w.damage = cmp.Or(w.damage, damagedf("record %d of page %d is out of order", i, id))
			if kind == branchPage {
				continue // It may lead to pages that were visited before.
			}
		}
		if kind == branchPage {
			err = w.walk(native.Uint64(p[at+8:]), nil, key, depth+1)
		} else {
			err = w.visit(key, value, field(0)&bucketFlag != 0, depth)
		}
		if err != nil && !boltcheck.IsDamaged(err) {
			return err
		}
		w.damage = cmp.Or(w.damage, err)
	}
	return nil
}

func (w *walker) visit(key, value []byte, isBucket bool, depth int) error {
	switch w.last = key; {
	case !isBucket:
		w.sum += hash(key, value)
		if w.record != nil {
			return w.record(key, value)
		}
	case len(value) < bucketHeaderSize:
		return damagedf("bucket %q is cut off", key)
	case w.child != nil:
		return w.child(Bucket{Name: key, Sequence: native.Uint64(value[8:]), file: w.file, page: native.Uint64(value), inline: value[bucketHeaderSize:], depth: depth + 1})
	}
	return nil
}
