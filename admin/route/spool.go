package route

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"syscall"

	"turnout/internal/durable"
)

const (
	// maxSpool is the maximum size in bytes of a spooled request body.
	maxSpool = 8 << 30

	// ReservedSpace is the number of bytes that temporary files and imports leave free, so that
	// links can always be changed and deleted. A small file system reserves its size divided by
	// reservedDivisor instead. The click log leaves at least twice as much free, so it cannot use
	// up the space that an import needs.
	ReservedSpace   = 128 << 20
	reservedDivisor = 40

	// SpaceCheckInterval is the number of bytes written between checks of the free space.
	SpaceCheckInterval = 8 << 20
)

// A SpoolDir creates temporary files (spools) and enforces their size limits.
type SpoolDir struct {
	dir     string
	MaxBody int64                                            // maximum size of one request body in bytes
	Space   func(dir string) (free, total uint64, err error) // returns the available and total bytes
}

func newSpoolDir(dir string) SpoolDir {
	return SpoolDir{dir: dir, MaxBody: maxSpool, Space: durable.Space}
}

// A spaceError reports that an operation would use the reserved disk space.
type spaceError struct{ free, reserved, need uint64 }

func (e *spaceError) Error() string {
	const mib = 1 << 20
	return fmt.Sprintf("the data directory's file system has %d MiB free, of which %d MiB are kept for deletes and small changes; this needs %d MiB",
		e.free/mib, e.reserved/mib, (e.need+mib-1)/mib)
}

// IsUnwritable reports whether err means that no file can be written at the moment, because the
// disk is full, over quota or read-only.
func IsUnwritable(err error) bool {
	var space *spaceError
	return errors.As(err, &space) || errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) || errors.Is(err, syscall.EROFS)
}

// A Spool is a temporary file for data that is too large for memory. The file is unlinked as soon
// as it is created, so it disappears when it is closed or the process is killed. If a request body
// is too large, Write returns an *[http.MaxBytesError]. All other errors are the server's fault.
type Spool struct {
	f         *os.File
	dir       *SpoolDir
	limit     int64 // maximum size in bytes; 0 means limited only by free space
	size      int64
	checkedAt int64 // size at the last check of the free space
}

// Fill creates a spool and calls write to fill it. It returns the spool and the Raft index returned
// by write.
func (s *SpoolDir) Fill(write func(io.Writer) (uint64, error)) (f *Spool, index uint64, err error) {
	if f, err = s.Open(SpaceCheckInterval); err != nil {
		return nil, 0, err
	}
	if index, err = write(f); err != nil {
		return nil, 0, errors.Join(err, f.Close())
	}
	return f, index, nil
}

// Open creates a spool. It fails unless need bytes of disk space are available.
func (s *SpoolDir) Open(need uint64) (*Spool, error) {
	if err := s.CheckSpace(need); err != nil {
		return nil, err
	}
	f, err := os.CreateTemp(s.dir, "spool-*") // mode 0600
	if err != nil {
		return nil, fmt.Errorf("open spool: %w", err)
	}
	if err := os.Remove(f.Name()); err != nil {
		return nil, fmt.Errorf("open spool: %w", errors.Join(err, f.Close()))
	}
	return &Spool{f: f, dir: s}, nil
}

// OpenBody creates a spool for a request body of the given length, which is -1 if unknown.
func (s *SpoolDir) OpenBody(length int64) (*Spool, error) {
	if length > s.MaxBody {
		return nil, &http.MaxBytesError{Limit: s.MaxBody}
	}
	need := uint64(SpaceCheckInterval)
	if length >= 0 {
		need = uint64(length)
	}
	sp, err := s.Open(need)
	if err == nil {
		sp.limit = s.MaxBody
	}
	return sp, err
}

// CheckSpace returns a *spaceError if writing need bytes would use the reserved space.
func (s *SpoolDir) CheckSpace(need uint64) error {
	free, total, err := s.Space(s.dir)
	if reserved := min(ReservedSpace, total/reservedDivisor); err == nil && free < reserved+need {
		err = &spaceError{free, reserved, need}
	}
	return err
}

// Read implements [io.Reader].
func (s *Spool) Read(b []byte) (int, error) {
	n, err := s.f.Read(b)
	if err != nil && !errors.Is(err, io.EOF) {
		err = fmt.Errorf("read spool: %w", err)
	}
	return n, err
}

// ReadAt implements [io.ReaderAt].
func (s *Spool) ReadAt(b []byte, at int64) (int, error) { return s.f.ReadAt(b, at) }

// Write appends b to the file. It fails if the spool would exceed its limit, or if too little disk space is left.
func (s *Spool) Write(b []byte) (int, error) {
	if s.limit > 0 && s.size+int64(len(b)) > s.limit {
		return 0, &http.MaxBytesError{Limit: s.limit}
	}
	if s.size-s.checkedAt >= SpaceCheckInterval {
		if err := s.dir.CheckSpace(SpaceCheckInterval); err != nil {
			return 0, err
		}
		s.checkedAt = s.size
	}
	n, err := s.f.Write(b)
	s.size += int64(n)
	if err != nil {
		err = fmt.Errorf("write spool: %w", err)
	}
	return n, err
}

// Seek implements [io.Seeker].
func (s *Spool) Seek(offset int64, whence int) (int64, error) {
	at, err := s.f.Seek(offset, whence)
	if err != nil {
		err = fmt.Errorf("seek in spool: %w", err)
	}
	return at, err
}

// Rewind seeks to the start of the file and returns its size.
func (s *Spool) Rewind() (size int64, err error) {
	_, err = s.Seek(0, io.SeekStart)
	return s.size, err
}

// Close closes the file.
func (s *Spool) Close() error { return s.f.Close() }
