package clicklog

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"
)

// memFS is an in-memory file system that can simulate crashes and power failures. Tests can install
// a hook to make any operation fail or block.
type memFS struct {
	mu      sync.Mutex
	files   map[string]*inode // current directory entries
	durable map[string]*inode // directory entries as of the last syncDir
	dead    bool              // the process has crashed, so all operations fail
	hook    func(op string) error
	trace   []string
	read    int // total bytes read from all files

	free, total int64 // reported disk space; total is 0 if unknown
}

type inode struct {
	data, synced []byte
	changed      time.Time

	bad             [2]int64 // byte range that can't be read
	failedReadsLeft int      // failed reads until the range is readable again; 0 means never

	// poisoned is set after a failed sync. As on Linux, the dirty pages are then considered clean,
	// so later syncs succeed without writing them.
	poisoned bool
}

var (
	errDead = errors.New("this process is dead")

	// errShort makes a write store half of its data and then fail.
	errShort = errors.New("disk wrote half of it")
)

func newMemFS() *memFS {
	return &memFS{files: make(map[string]*inode), durable: make(map[string]*inode)}
}

// on installs fn as the hook that is called before each operation.
func (m *memFS) on(fn func(op string) error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.hook = fn
}

func (m *memFS) before(op string) error {
	m.mu.Lock()
	hook, dead := m.hook, m.dead
	m.trace = append(m.trace, op)
	m.mu.Unlock()
	if dead {
		return errDead
	}
	if hook == nil {
		return nil
	}
	err := hook(op)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.dead { // crashed while the hook was blocking
		return errDead
	}
	return err
}

// afterCrash returns a copy of the disk as the next process would find it. All later operations on
// m fail.
func (m *memFS) afterCrash() *memFS {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.dead = true
	n := newMemFS()
	n.free, n.total = m.free, m.total
	clones := make(map[*inode]*inode)
	clone := func(i *inode) *inode {
		if clones[i] == nil {
			clones[i] = &inode{data: bytes.Clone(i.data), synced: bytes.Clone(i.synced), changed: i.changed, poisoned: i.poisoned, bad: i.bad, failedReadsLeft: i.failedReadsLeft}
		}
		return clones[i]
	}
	for name, i := range m.files {
		n.files[name] = clone(i)
	}
	for name, i := range m.durable {
		n.durable[name] = clone(i)
	}
	return n
}

// afterPowerCut returns a copy of the disk after a power failure. Each unsynced sector is kept or
// lost at random, and the directory is either current or as of its last sync.
func (m *memFS) afterPowerCut(rnd *rand.Rand) *memFS {
	c := m.afterCrash()
	names := c.durable
	if rnd.IntN(2) == 0 {
		names = c.files
	}
	n := newMemFS()
	n.free, n.total = m.free, m.total
	for name, i := range names {
		data := tear(rnd, i.synced, i.data)
		n.files[name] = &inode{data: data, synced: bytes.Clone(data), changed: i.changed}
	}
	n.durable = maps.Clone(n.files)
	return n
}

func tear(rnd *rand.Rand, old, now []byte) []byte {
	const sector = 512
	if bytes.Equal(old, now) {
		return bytes.Clone(old)
	}
	size := len(old)
	if len(now) > len(old) {
		size += rnd.IntN(len(now) - len(old) + 1)
	} else if rnd.IntN(2) == 0 {
		size = len(now)
	}
	out := make([]byte, size)
	copy(out, old)
	for at := 0; at < size; at += sector {
		if at < len(now) && rnd.IntN(2) == 0 {
			copy(out[at:min(size, at+sector)], now[at:])
		}
	}
	return out
}

func (m *memFS) create(op, path string) (file, error) {
	if err := m.before(op); err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	i := &inode{changed: time.Now()}
	m.files[path] = i
	return &memFile{m, i, path}, nil
}

func (m *memFS) open(op, path string) (file, error) {
	if err := m.before(op); err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	i := m.files[path]
	if i == nil {
		return nil, &fs.PathError{Op: "open", Path: path, Err: fs.ErrNotExist}
	}
	return &memFile{m, i, path}, nil
}

func (m *memFS) openRW(op, path string) (file, error) { return m.open(op, path) }

func (m *memFS) rename(op, from, to string) error {
	if err := m.before(op); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.files[from] == nil {
		return &fs.PathError{Op: "rename", Path: from, Err: fs.ErrNotExist}
	}
	m.files[to] = m.files[from]
	delete(m.files, from)
	return nil
}

func (m *memFS) remove(op, path string) error {
	if err := m.before(op); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.files[path] == nil {
		return &fs.PathError{Op: "remove", Path: path, Err: fs.ErrNotExist}
	}
	delete(m.files, path)
	return nil
}

func (m *memFS) syncDir(op, _ string) error {
	if err := m.before(op); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.durable = maps.Clone(m.files)
	return nil
}

func (m *memFS) diskSpace(op, _ string) (int64, int64, error) {
	if err := m.before(op); err != nil {
		return 0, 0, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.free, m.total, nil
}

// setFree makes the disk report free bytes available out of 1 GiB.
func (m *memFS) setFree(free int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.free, m.total = free, 1<<30
}

func (m *memFS) mkdir(op, _ string) error { return m.before(op) }

func (m *memFS) list(op, dir string) ([]fs.FileInfo, error) {
	if err := m.before(op); err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	var infos []fs.FileInfo
	for _, path := range slices.Sorted(maps.Keys(m.files)) {
		if filepath.Dir(path) == dir {
			infos = append(infos, memInfo{filepath.Base(path), int64(len(m.files[path].data)), m.files[path].changed})
		}
	}
	return infos, nil
}

// segments returns the paths of all segments, in order.
func (m *memFS) segments() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m.files)), func(path string) bool {
		return filepath.Ext(path) != segmentSuffix
	})
}

func (m *memFS) content(path string) []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.files[path] == nil {
		return nil
	}
	return bytes.Clone(m.files[path].data)
}

func (m *memFS) put(path string, data []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.files[path] = &inode{data: data, synced: bytes.Clone(data), changed: time.Now()}
	m.durable[path] = m.files[path]
}

// markUnreadable makes reads of the byte range [from, to) fail the given number of times, or always
// if reads is 0.
func (m *memFS) markUnreadable(path string, from, to int64, reads int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.files[path].bad, m.files[path].failedReadsLeft = [2]int64{from, to}, reads
}

type memInfo struct {
	name    string
	bytes   int64
	changed time.Time
}

func (i memInfo) Name() string       { return i.name }
func (i memInfo) Size() int64        { return i.bytes }
func (i memInfo) Mode() fs.FileMode  { return 0o600 }
func (i memInfo) ModTime() time.Time { return i.changed }
func (i memInfo) IsDir() bool        { return false }
func (i memInfo) Sys() any           { return nil }

type memFile struct {
	m    *memFS
	i    *inode
	path string
}

func (f *memFile) ReadAt(b []byte, at int64) (int, error) {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	if at >= int64(len(f.i.data)) {
		return 0, io.EOF
	}
	n := copy(b, f.i.data[at:])
	f.m.read += n
	if i := f.i; at < i.bad[1] && at+int64(n) > i.bad[0] {
		i.failedReadsLeft--
		if i.failedReadsLeft == 0 {
			i.bad = [2]int64{}
		}
		return int(max(0, i.bad[0]-at)), syscall.EIO
	}
	if n < len(b) {
		return n, io.EOF
	}
	return n, nil
}

func (f *memFile) writeAt(op string, b []byte, at int64) error {
	err := f.m.before(op)
	if errors.Is(err, errShort) {
		f.store(b[:len(b)/2], at)
	}
	if err == nil {
		f.store(b, at)
	}
	return err
}

func (f *memFile) store(b []byte, at int64) {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	if end := int(at) + len(b); end > len(f.i.data) {
		f.i.data = append(f.i.data, make([]byte, end-len(f.i.data))...)
	}
	copy(f.i.data[at:], b)
	f.i.changed = time.Now()
}

func (f *memFile) sync(op string) error {
	err := f.m.before(op)
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	if err != nil {
		f.i.poisoned = true
	}
	if !f.i.poisoned {
		f.i.synced = bytes.Clone(f.i.data)
	}
	return err
}

func (f *memFile) truncate(op string, bytes int64) error {
	if err := f.m.before(op); err != nil {
		return err
	}
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	if int(bytes) <= len(f.i.data) {
		f.i.data = f.i.data[:bytes:bytes]
	}
	return nil
}

func (f *memFile) allocate(op string, _ int64) error { return f.m.before(op) }

func (f *memFile) size(op string) (int64, error) {
	if err := f.m.before(op); err != nil {
		return 0, err
	}
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	return int64(len(f.i.data)), nil
}

func (f *memFile) Close() error { return nil }
