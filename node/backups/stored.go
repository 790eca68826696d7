package backups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// These are the suffixes of a scheduled backup's state and manifest, and of the folder of chunks.
const (
	stateSuffix    = ".backup"
	manifestSuffix = ".reports"
	folderSuffix   = ".chunks"
)

// manifestName returns the name of the manifest that belongs to the state with the given name.
func manifestName(state string) string {
	return strings.TrimSuffix(state, stateSuffix) + manifestSuffix
}

// scheduledName matches the name of a scheduled backup's state. Its group is the name of the folder
// of chunks, without the suffix.
var scheduledName = regexp.MustCompile(`^(` + namePrefix + `.+)-\d{8}T\d{6}Z\.backup$`)

// IsStored reports whether location is an s3:// URL, or the path of a scheduled backup with a manifest
// next to it. Such a backup must be read with [OpenStored].
func IsStored(location string) bool {
	if strings.HasPrefix(location, "s3://") {
		return true
	}
	_, err := os.Stat(manifestName(location))
	return !errors.Is(err, fs.ErrNotExist) && scheduledName.MatchString(filepath.Base(location))
}

// A Stored is a scheduled backup that is opened for restoring.
type Stored struct {
	target, folder Target
	name           string
	manifest       *manifest // nil if the backup has no click data
}

// OpenStored opens the scheduled backup whose state is at location, which is a path or an s3:// URL.
// It returns an error if any chunk is missing.
func OpenStored(ctx context.Context, location string) (*Stored, error) {
	s, err := locate(location)
	if err != nil {
		return nil, err
	}
	match := scheduledName.FindStringSubmatch(s.name)
	if match == nil {
		return nil, fmt.Errorf("%q is not the name of a scheduled backup, want %sCLUSTER-TIME%s", s.name, namePrefix, stateSuffix)
	}
	if s.manifest, err = readManifest(ctx, s.target, s.name); errors.Is(err, fs.ErrNotExist) {
		// Report a mistyped name now, and not in the middle of an upload.
		if err := s.target.Get(ctx, s.name, func(int64, io.Reader) error { return nil }); err != nil {
			return nil, fmt.Errorf("read %s: %w", s.name, err)
		}
		return s, nil
	} else if err != nil {
		return nil, err
	}
	s.folder = s.target.Folder(match[1]+folderSuffix, 0)
	names, err := s.folder.List(ctx)
	if err != nil {
		return nil, err
	}
	absent := s.manifest.chunks()
	total := len(absent)
	for _, name := range names {
		delete(absent, name)
	}
	if len(absent) > 0 {
		return nil, fmt.Errorf("%w: %d of its %d chunks of click data are not in the folder %s next to it", ErrDamaged, len(absent), total, match[1]+folderSuffix)
	}
	return s, nil
}

// locate splits location into a target and a name.
func locate(location string) (s *Stored, err error) {
	s = new(Stored)
	var dir string
	if strings.HasPrefix(location, "s3://") {
		object, query, hasQuery := strings.Cut(location, "?")
		dir, s.name = path.Split(object)
		if hasQuery {
			dir += "?" + query
		}
	} else {
		if _, err := os.Stat(location); err != nil {
			return nil, err
		}
		if dir, err = filepath.Abs(filepath.Dir(location)); err != nil {
			return nil, err
		}
		s.name = filepath.Base(location)
	}
	s.target, err = Open(dir, "")
	return s, err
}

// readManifest returns the manifest of the backup whose state has the given name. The error wraps
// [fs.ErrNotExist] if there is none.
func readManifest(ctx context.Context, t Target, state string) (m *manifest, err error) {
	err = t.Get(ctx, manifestName(state), func(_ int64, r io.Reader) (err error) {
		m, err = decodeManifest(r)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", manifestName(state), err)
	}
	return m, nil
}

// Write writes the backup to w: as an archive if it has click data, and otherwise as a plain state.
func (s *Stored) Write(ctx context.Context, w io.Writer) error {
	if s.manifest == nil {
		return s.target.Get(ctx, s.name, func(_ int64, r io.Reader) error {
			_, err := io.Copy(w, r)
			return err
		})
	}
	archive, err := newArchiveWriter(w)
	if err != nil {
		return err
	}
	add := func(from Target, name, entry string) error {
		if err := from.Get(ctx, name, func(size int64, r io.Reader) error { return archive.add(entry, size, r) }); err != nil {
			return fmt.Errorf("read %s: %w", name, err)
		}
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(s.manifest.chunks())) {
		if err := add(s.folder, name, chunkPrefix+name); err != nil {
			return err
		}
	}
	if err := archive.addManifest(s.manifest); err != nil {
		return err
	}
	if err := add(s.target, s.name, stateEntry); err != nil {
		return err
	}
	return archive.Close()
}
