package boltcheck

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"unsafe"

	"go.etcd.io/bbolt"
)

// A bbolt page consists of a header, one element for each record, and the records. A small bucket
// is stored inline as a record in its parent, and consists of a bucket header and a page.
const (
	headerSize  = 16
	elementSize = 16

	branchPage, leafPage = 1, 2 // page types
	bucketFlag           = 1    // element flag

	maxDepth = 64 // a deeper tree must contain a cycle
)

// Check returns an error wrapping [ErrDamaged] if the record count of any page is wrong. Pages have
// no checksum, so a count that is too low would silently hide records. Check detects this by
// verifying that the first record starts directly after the last element. It doesn't read the
// records, and must be called within [Guard].
func Check(tx *bbolt.Tx) error {
	info := tx.DB().Info()
	f := mappedFile{unsafe.Slice(*(**byte)(unsafe.Pointer(&info.Data)), tx.Size()), uint64(info.PageSize)}
	return f.check(uint64(tx.Cursor().Bucket().Root()), 0)
}

// A mappedFile is bbolt's memory mapping of a database.
type mappedFile struct {
	data     []byte
	pageSize uint64
}

func (f *mappedFile) check(id uint64, depth int) error {
	if id >= uint64(len(f.data))/f.pageSize || depth > maxDepth {
		return fmt.Errorf("%w: there is no page %d at depth %d", ErrDamaged, id, depth)
	}
	return f.checkPage(f.data[id*f.pageSize:], id, depth)
}

// checkPage checks the page at the start of p and all its descendants. id is the page's number in
// the file, for error messages.
func (f *mappedFile) checkPage(p []byte, id uint64, depth int) error {
	order := binary.NativeEndian
	if len(p) < headerSize {
		return fmt.Errorf("%w: page %d has a bucket that is cut off", ErrDamaged, id)
	}
	kind := order.Uint16(p[8:])
	count := int(order.Uint16(p[10:]))
	elements := p[headerSize:]
	// first is the offset of the first record. It is 0 in an empty page, because bbolt zeroes new
	// pages.
	first := 0
	switch {
	case len(elements) < elementSize:
	case kind == branchPage:
		first = int(order.Uint32(elements))
	case kind == leafPage:
		first = int(order.Uint32(elements[4:]))
	}
	if kind != branchPage && kind != leafPage || first != count*elementSize || first > len(elements) {
		return fmt.Errorf("%w: page %d of type %d says that it has %d records, and the first is at %d", ErrDamaged, id, kind, count, first)
	}
	for ; count > 0; count, elements = count-1, elements[elementSize:] {
		var err error
		if kind == branchPage {
			err = f.check(order.Uint64(elements[8:]), depth+1)
		} else if order.Uint32(elements)&bucketFlag != 0 {
			value := uint64(order.Uint32(elements[4:])) + uint64(order.Uint32(elements[8:]))
			end := value + uint64(order.Uint32(elements[12:]))
			if end > uint64(len(elements)) || end-value < headerSize {
				return fmt.Errorf("%w: page %d has a bucket from %d to %d", ErrDamaged, id, value, end)
			}
			if root := order.Uint64(elements[value:]); root != 0 {
				err = f.check(root, depth+1)
			} else {
				err = f.checkPage(elements[value+headerSize:end], id, depth+1)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// ForEach is like b.ForEach, but returns an error wrapping [ErrDamaged] if the keys are out of
// order, which happens when a branch points to the wrong page.
func ForEach(b *bbolt.Bucket, fn func(k, v []byte) error) error {
	var last []byte
	return b.ForEach(func(k, v []byte) error {
		if bytes.Compare(k, last) <= 0 {
			return fmt.Errorf("%w: key %q comes after %q", ErrDamaged, k, last)
		}
		last = k
		return fn(k, v)
	})
}
