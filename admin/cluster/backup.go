package cluster

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"turnout/admin/route"
	"turnout/api"
	"turnout/raftstore"
)

// Archives writes and restores archives, which are backups that include the cluster's click data.
type Archives interface {
	// Write writes an archive to w. It calls state once to get the output of Store.Backup and its
	// size. It returns a description of the click data that the archive lacks, or "".
	Write(ctx context.Context, w io.Writer, state func() (io.Reader, int64, error)) (lacks string, err error)

	// IsArchive reports whether a file that begins with start is an archive.
	IsArchive(start []byte) bool

	// Restore restores the archive in r. It changes nothing unless it has read and verified all of r.
	Restore(ctx context.Context, r io.Reader) (api.RestoreResult, error)

	// Unrestored returns the nodes of a restored cluster whose click data hasn't been restored.
	Unrestored() []string
}

// getBackup writes a backup to a temporary file and then sends the file, so that a slow client
// cannot keep a read transaction open and errors are detected before the response starts. If the
// disk is full or read-only, getBackup streams the backup directly.
func (a *API) getBackup(w *route.Response, r *route.Request) error {
	withReports, err := r.Bool("reports")
	if err != nil {
		return err
	}
	release, err := a.Router.AcquireExportSlot()
	if err != nil {
		return err
	}
	defer release()
	const contentType = "application/octet-stream"
	if withReports {
		index := a.Store.AppliedIndex() // a lower bound
		w.RaiseIndex(index)
		return a.streamArchive(w, r, w.Attachment(a.beginDownload(r, index), contentType))
	}
	f, index, err := a.Router.Spools.Fill(func(to io.Writer) (uint64, error) { return a.Store.Backup(r.Context(), to) })
	if route.IsUnwritable(err) {
		// This index is a lower bound, because more writes may be applied before the backup starts.
		index = a.Store.AppliedIndex()
		w.RaiseIndex(index)
		_, err = a.Store.Backup(r.Context(), w.Attachment(a.beginDownload(r, index), contentType))
		return err
	}
	if err != nil {
		return err
	}
	defer f.Close()
	w.RaiseIndex(index)
	return w.File(f, a.beginDownload(r, index), contentType)
}

// recordTimeout limits how long a backup waits for its entry in the history.
const recordTimeout = 2 * time.Second

// beginDownload adds the download of the backup at index to the history, and returns the name of its file. A
// failure is only logged, because a backup is needed most when the cluster can't write.
func (a *API) beginDownload(r *route.Request, index uint64) (name string) {
	name = fmt.Sprintf("turnout-%s-%d.backup", a.Router.Now().UTC().Format("20060102T150405Z"), index)
	if r.Method == http.MethodHead {
		return name
	}
	ctx, cancel := context.WithTimeout(r.Context(), recordTimeout)
	defer cancel()
	by := a.Router.Author(r)
	if err := a.Store.RecordDownload(ctx, by, name); err != nil {
		a.Router.Logger.Warn("the download of a backup could not be added to the history", "by", by.Name, "backup", name, "error", err)
	}
	return name
}

// streamArchive writes an archive to body, the body of w. The click data can be larger than the free
// disk space, so only the replicated state is written to a temporary file. Missing click data is
// therefore reported in a trailer.
func (a *API) streamArchive(w *route.Response, r *route.Request, body io.Writer) error {
	state, err := a.Router.Spools.Open(route.SpaceCheckInterval)
	if err != nil {
		return err
	}
	defer state.Close()
	w.Header().Set("Trailer", "Turnout-Warning")
	lacks, err := a.Archives.Write(r.Context(), body, func() (io.Reader, int64, error) {
		if _, err := a.Store.Backup(r.Context(), state); err != nil {
			return nil, 0, err
		}
		size, err := state.Rewind()
		return state, size, err
	})
	if lacks != "" {
		w.Header().Set("Turnout-Warning", "the backup lacks "+lacks)
	}
	return err
}

// restore loads a backup into an empty cluster. It saves the whole body to disk before it changes
// anything.
func (a *API) restore(w *route.Response, r *route.Request) error {
	if err := r.CheckEncoding(); err != nil {
		return err
	}
	release, err := a.Router.AcquireImportSlot(r.Context())
	if err != nil {
		return err
	}
	defer release()
	res, err := a.restoreBody(r, bufio.NewReader(r.StreamBody(w)))
	switch {
	case route.IsBodyError(err):
		return api.NewProblem(api.KindIncompleteBody, "%s; nothing was changed", err)
	case errors.Is(err, raftstore.ErrCorrupt):
		return api.NewProblem(api.KindBadFile, "%s; nothing was changed", err)
	case errors.Is(err, raftstore.ErrNewerFormat):
		return api.NewProblem(api.KindNotSupported, "%s; nothing was changed", err)
	case err != nil:
		return err
	}
	if a.Archives != nil {
		res.MissingNodes = a.Archives.Unrestored()
	}
	w.RaiseIndex(res.Index)
	return w.JSON(http.StatusOK, res)
}

// restoreBody restores an archive, or a backup of only the replicated state.
func (a *API) restoreBody(r *route.Request, body *bufio.Reader) (res api.RestoreResult, err error) {
	if a.Archives != nil {
		start, err := body.Peek(32)
		if route.IsBodyError(err) {
			return res, err
		}
		if a.Archives.IsArchive(start) {
			return a.Archives.Restore(r.Context(), body)
		}
	}
	f, err := a.Router.Spools.OpenBody(r.ContentLength)
	if err != nil {
		return res, err
	}
	defer f.Close()
	if _, err := io.Copy(f, body); err != nil {
		return res, err
	}
	if _, err := f.Rewind(); err != nil {
		return res, err
	}
	res.RestoreResult, err = a.Store.Restore(r.Context(), f)
	return res, err
}
