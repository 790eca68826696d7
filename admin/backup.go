package admin

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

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
func (s *Server) getBackup(w *response, r *request) error {
	withReports, err := r.bool("reports")
	if err != nil {
		return err
	}
	release, err := s.acquireExportSlot()
	if err != nil {
		return err
	}
	defer release()
	const contentType = "application/octet-stream"
	if withReports {
		index := s.opts.Store.AppliedIndex() // a lower bound
		w.raiseIndex(index)
		return s.streamArchive(w, r, w.attachment(s.beginDownload(r, index), contentType))
	}
	f, index, err := s.spools.fill(func(to io.Writer) (uint64, error) { return s.opts.Store.Backup(r.Context(), to) })
	if isUnwritable(err) {
		// This index is a lower bound, because more writes may be applied before the backup starts.
		index = s.opts.Store.AppliedIndex()
		w.raiseIndex(index)
		_, err = s.opts.Store.Backup(r.Context(), w.attachment(s.beginDownload(r, index), contentType))
		return err
	}
	if err != nil {
		return err
	}
	defer f.Close()
	w.raiseIndex(index)
	return w.file(f, s.beginDownload(r, index), contentType)
}

// recordTimeout limits how long a backup waits for its entry in the history.
const recordTimeout = 2 * time.Second

// beginDownload adds the download of the backup at index to the history, and returns the name of its file. A
// failure is only logged, because a backup is needed most when the cluster can't write.
func (s *Server) beginDownload(r *request, index uint64) (name string) {
	name = fmt.Sprintf("turnout-%s-%d.backup", s.opts.Now().UTC().Format("20060102T150405Z"), index)
	if r.Method == http.MethodHead {
		return name
	}
	ctx, cancel := context.WithTimeout(r.Context(), recordTimeout)
	defer cancel()
	by := s.author(r)
	if err := s.opts.Store.RecordDownload(ctx, by, name); err != nil {
		s.opts.Logger.Warn("the download of a backup could not be added to the history", "by", by.Name, "backup", name, "error", err)
	}
	return name
}

// streamArchive writes an archive to body, the body of w. The click data can be larger than the free
// disk space, so only the replicated state is written to a temporary file. Missing click data is
// therefore reported in a trailer.
func (s *Server) streamArchive(w *response, r *request, body io.Writer) error {
	state, err := s.spools.open(spaceCheckInterval)
	if err != nil {
		return err
	}
	defer state.Close()
	w.Header().Set("Trailer", "Turnout-Warning")
	lacks, err := s.opts.Archives.Write(r.Context(), body, func() (io.Reader, int64, error) {
		if _, err := s.opts.Store.Backup(r.Context(), state); err != nil {
			return nil, 0, err
		}
		size, err := state.rewind()
		return state, size, err
	})
	if lacks != "" {
		w.Header().Set("Turnout-Warning", "the backup lacks "+lacks)
	}
	return err
}

// restore loads a backup into an empty cluster. It saves the whole body to disk before it changes
// anything.
func (s *Server) restore(w *response, r *request) error {
	if err := r.checkEncoding(); err != nil {
		return err
	}
	release, err := s.acquireImportSlot(r.Context())
	if err != nil {
		return err
	}
	defer release()
	res, err := s.restoreBody(r, bufio.NewReader(&uploadBody{body: r.Body, rc: http.NewResponseController(w)}))
	switch {
	case isBodyError(err):
		return api.NewProblem(api.KindIncompleteBody, "%s; nothing was changed", err)
	case errors.Is(err, raftstore.ErrCorrupt):
		return api.NewProblem(api.KindBadFile, "%s; nothing was changed", err)
	case errors.Is(err, raftstore.ErrNewerFormat):
		return api.NewProblem(api.KindNotSupported, "%s; nothing was changed", err)
	case err != nil:
		return err
	}
	if s.opts.Archives != nil {
		res.MissingNodes = s.opts.Archives.Unrestored()
	}
	w.raiseIndex(res.Index)
	return w.json(http.StatusOK, res)
}

// restoreBody restores an archive, or a backup of only the replicated state.
func (s *Server) restoreBody(r *request, body *bufio.Reader) (res api.RestoreResult, err error) {
	if s.opts.Archives != nil {
		start, err := body.Peek(32)
		if isBodyError(err) {
			return res, err
		}
		if s.opts.Archives.IsArchive(start) {
			return s.opts.Archives.Restore(r.Context(), body)
		}
	}
	f, err := s.spools.openBody(r.ContentLength)
	if err != nil {
		return res, err
	}
	defer f.Close()
	if _, err := io.Copy(f, body); err != nil {
		return res, err
	}
	if _, err := f.rewind(); err != nil {
		return res, err
	}
	res.RestoreResult, err = s.opts.Store.Restore(r.Context(), f)
	return res, err
}
