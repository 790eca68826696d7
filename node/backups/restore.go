package backups

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"

	"turnout/internal/durable"
)

// ErrNoSpace is returned if a backup doesn't fit on the disk of the node that restores it.
var ErrNoSpace = errors.New("not enough disk space")

// IsArchive reports whether a file that begins with start is an archive.
func IsArchive(start []byte) bool { return bytes.HasPrefix(start, []byte(versionEntry+"\x00")) }

// An Unpacked is a verified archive whose files are on disk.
type Unpacked struct {
	StatePath string
	StateHash string // SHA-256 hash of the state, which identifies the backup
	Datasets  []UnpackedDataset
	Missing   []Missing
}

// An UnpackedDataset is a dataset whose files are in the directory Dir.
type UnpackedDataset struct {
	Dataset
	Dir string
}

// Unpack reads an archive from r, and writes its files below the empty directory dir. The caller must
// remove dir, also after an error. The state is not verified.
func Unpack(r io.Reader, dir string) (*Unpacked, error) {
	return (&unpacker{dir: dir, space: durable.Space}).unpack(r)
}

// An unpacker writes an archive's chunks to a directory, and then joins them into files.
type unpacker struct {
	dir   string
	space func(dir string) (free, total uint64, err error) // durable.Space, except in tests

	references map[string]int // number of remaining uses of each chunk
}

func (u *unpacker) unpack(r io.Reader) (*Unpacked, error) {
	out := &Unpacked{StatePath: filepath.Join(u.dir, stateEntry)}
	hash := sha256.New()
	m, err := readArchive(r, u.writeChunk, func(state io.Reader) error {
		return durable.Replace(out.StatePath, func(f *os.File) error {
			_, err := io.Copy(io.MultiWriter(hash, &spoolWriter{f: f, checkSpace: u.checkSpace}), state)
			return err
		})
	})
	if err != nil {
		return nil, err
	}
	out.StateHash = hex.EncodeToString(hash.Sum(nil))
	out.Missing = m.Missing
	u.references = m.chunks()
	for i, d := range m.Datasets {
		dir := filepath.Join(u.dir, "dataset-"+strconv.Itoa(i))
		if err := durable.MakeDir(dir); err != nil {
			return nil, err
		}
		for _, f := range d.Files {
			if err := u.join(filepath.Join(dir, f.Name), f); err != nil {
				return nil, err
			}
		}
		out.Datasets = append(out.Datasets, UnpackedDataset{Dataset: d.Dataset, Dir: dir})
	}
	return out, nil
}

// checkSpace returns an error unless there is space for another spaceCheckBytes.
func (u *unpacker) checkSpace(uint64) error {
	free, total, err := u.space(u.dir)
	if reserve := reservedSpace(total); err == nil && free < reserve+spaceCheckBytes {
		err = fmt.Errorf("%w: the backup doesn't fit in the data directory, whose disk keeps %d MiB free for clicks and links", ErrNoSpace, reserve>>20)
	}
	return err
}

func (u *unpacker) writeChunk(name string, data []byte) error {
	if err := u.checkSpace(0); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(u.dir, name), data, 0o600)
}

// join writes f to path. It removes each chunk after its last use, so that the click data needs its
// disk space only once.
func (u *unpacker) join(path string, f storedFile) error {
	if err := durable.MakeDir(filepath.Dir(path)); err != nil {
		return err
	}
	return durable.Replace(path, func(file *os.File) error {
		w := &spoolWriter{f: file, checkSpace: u.checkSpace}
		for _, name := range f.Chunks {
			chunk := filepath.Join(u.dir, name)
			data, err := os.ReadFile(chunk)
			if err == nil {
				_, err = w.Write(data)
			}
			u.references[name]--
			if err == nil && u.references[name] == 0 {
				err = os.Remove(chunk)
			}
			if err != nil {
				return err
			}
		}
		if int64(w.size) != f.Size {
			return fmt.Errorf("%w: %s has %d bytes, want %d", ErrDamaged, f.Name, w.size, f.Size)
		}
		return nil
	})
}
