package copies

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"turnout/internal/durable"
	"turnout/node/datadir"
	"turnout/raftstore/state/datasets"
)

// errSeedTooLarge is returned if a snapshot doesn't fit on this node's disk.
var errSeedTooLarge = errors.New("the data doesn't fit")

// noSpaceDelay is the delay after errSeedTooLarge. It is long, because the donor writes a temporary
// copy of its databases for each attempt.
const noSpaceDelay = 5 * time.Minute

// seedRetryDelay returns how long to wait after seeding has failed with err.
func seedRetryDelay(err error) time.Duration {
	if errors.Is(err, errSeedTooLarge) {
		return noSpaceDelay
	}
	return reopenDelay
}

// seed replaces the copy with a snapshot of the donor's files, and opens it. The previous copy, if
// any, remains usable until the new one is complete.
func (w *worker) seed(d datasets.Dataset, donor string) error {
	// The donor must first repair its own files, for which it may need the previous copy.
	if w.source != nil {
		if err := w.m.checkVerifiedOn(w.m.ctx, donor, d, fmt.Sprint("seed after ", w.source.Log.Durable())); err != nil {
			return err
		}
	}
	select {
	case w.m.seeding <- struct{}{}:
		defer func() { <-w.m.seeding }()
	case <-w.m.ctx.Done():
		return w.m.ctx.Err()
	}
	began, dir := time.Now(), w.m.path(w.id)+seedSuffix
	p, err := w.download(dir, donor)
	if err != nil {
		return err
	}
	// If the dataset was taken over or moved in the meantime, others may already rely on the
	// previous copy.
	if now, _ := w.m.o.Registry.Dataset(w.id); now.Owner != d.Owner {
		return errors.New("the data got another owner during the transfer")
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.closeLocked()
	w.needsSeed = false
	if err := w.m.install(w.id, dir, copyState{Revision: d.Revision, progress: p}); err != nil {
		return err
	}
	w.m.inspections.Delete(w.id)
	w.m.metrics.seeds.Inc()
	w.logger.Info("copied the click data of another node", "from", donor, "duration", time.Since(began).Round(time.Millisecond))
	return w.openLocked(d)
}

// download fills dir with a snapshot from the donor and syncs it. It keeps the files from an earlier
// attempt that are still current.
func (w *worker) download(dir, donor string) (progress, error) {
	if err := w.m.checkDiskSpace(0); err != nil {
		return progress{}, err
	}
	for _, path := range []string{w.m.o.Dir, dir, filepath.Join(dir, datadir.ClicksDir), filepath.Join(dir, datadir.ColumnsDir)} {
		if err := durable.MakeDir(path); err != nil {
			return progress{}, err
		}
	}
	have, err := listFiles(dir)
	if err != nil {
		return progress{}, err
	}
	s, err := w.m.fetchSnapshot(w.m.ctx, donor, request{Dataset: w.id, Records: true, LogBytes: w.m.logRetention().MaxBytes, Have: have})
	if err != nil {
		return progress{}, err
	}
	defer s.close()
	kept, size := map[string]bool{}, int64(0)
	for _, f := range s.Files {
		kept[f.Name] = f.Unchanged
		if !f.Unchanged {
			size += f.Size
		}
	}
	for _, f := range slices.DeleteFunc(have, func(f File) bool { return kept[f.Name] }) {
		if err := os.Remove(filepath.Join(dir, f.Name)); err != nil {
			return progress{}, err
		}
		size -= f.Size
	}
	if err := w.m.checkDiskSpace(size); err != nil {
		return progress{}, fmt.Errorf("%w: %w", errSeedTooLarge, err)
	}
	err = s.each(func(f File, r io.Reader) error {
		if r == nil {
			return nil
		}
		return receiveFile(filepath.Join(dir, f.Name), f, r)
	})
	if err != nil {
		return progress{}, err
	}
	return s.Progress, nil
}

// receiveFile durably writes the content of f to path, and gives the file the time of f.
func receiveFile(path string, f File, r io.Reader) error {
	err := durable.Replace(path, func(out *os.File) error {
		// Syncing in steps keeps the syncs of this node's click log from waiting for the whole file.
		for left := f.Size; left > 0; left -= receiveSyncBytes {
			if _, err := io.CopyN(out, r, min(left, receiveSyncBytes)); err != nil {
				return err
			}
			if left > receiveSyncBytes {
				if err := out.Sync(); err != nil {
					return err
				}
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return os.Chtimes(path, time.Time{}, f.ModTime)
}

// receiveSyncBytes is the amount of data that receiveFile writes between syncs.
const receiveSyncBytes = 4 << 20

// listFiles returns the files below dir.
func listFiles(dir string) (files []File, err error) {
	err = fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		info, err := e.Info()
		if err == nil {
			files = append(files, File{Name: name, Size: info.Size(), ModTime: info.ModTime()})
		}
		return err
	})
	return files, err
}
