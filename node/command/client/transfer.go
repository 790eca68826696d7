package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"

	"github.com/spf13/cobra"

	"turnout/api"
	"turnout/node/usage"
)

// A Download is a request for a file, with progress displayed on ErrOut.
type Download struct {
	Client *Client
	Path   string
	ErrOut io.Writer
}

// WriteTo downloads the file to w. It returns an error if the response is truncated.
func (d *Download) WriteTo(ctx context.Context, w io.Writer) error {
	req, err := d.Client.Request(ctx, http.MethodGet, d.Path, nil)
	if err != nil {
		return err
	}
	res, err := d.Client.Do(req)
	if err != nil {
		return d.reportError(err)
	}
	defer res.Body.Close()
	progress := StartProgress(d.ErrOut, "bytes received", max(res.ContentLength, 0))
	n, err := io.Copy(&countingWriter{w, progress}, res.Body)
	progress.Finish()
	if err != nil {
		return fmt.Errorf("the file is cut off after %d bytes: %w", n, err)
	}
	if skipped, _ := strconv.Atoi(res.Header.Get("Turnout-Skipped")); skipped > 0 {
		fmt.Fprintf(d.ErrOut, "left out, as the format cannot hold them: %d\n", skipped)
	}
	PrintWarnings(d.ErrOut, res.Header.Values(api.WarningHeader), res.Header.Values(api.NoticeHeader))
	return nil
}

// PrintWarnings prints the warnings and notices of a response, one per line.
func PrintWarnings(w io.Writer, warnings, notices []string) {
	for _, text := range notices {
		fmt.Fprintln(w, "note:", Printable(text))
	}
	for _, text := range warnings {
		fmt.Fprintln(w, "warning:", Printable(text))
	}
}

// reportError prints the links listed in a problem, and returns the error that the command should
// fail with.
func (d *Download) reportError(err error) error {
	p, ok := errors.AsType[*Problem](err)
	if !ok {
		return err
	}
	PrintLinks(d.ErrOut, "", p.Links, p.Total)
	if p.HasKind(api.KindCannotHold) {
		return errors.New("the format can't hold all of the links; use --skip to leave those out")
	}
	return AsUsage(err)
}

// A countingWriter reports the bytes written to a Progress.
type countingWriter struct {
	w        io.Writer
	progress *Progress
}

func (c *countingWriter) Write(b []byte) (int, error) {
	n, err := c.w.Write(b)
	c.progress.Add(int64(n))
	return n, err
}

// An Upload is a request body that displays its progress and tracks how much has been sent.
type Upload struct {
	src      io.Reader
	name     string // name of the file without its directory; empty for standard input
	size     int64  // in bytes, or -1 if unknown
	Progress *Progress

	sent atomic.Int64
	// complete is set once src has been read to the end. The node may then have received the whole
	// body.
	complete atomic.Bool
}

func (u *Upload) Read(b []byte) (int, error) {
	n, err := u.src.Read(b)
	sent := u.sent.Add(int64(n))
	if errors.Is(err, io.EOF) || sent == u.size {
		u.complete.Store(true)
	}
	u.Progress.Add(int64(n))
	return n, err
}

// Post uploads u and decodes the response into v. If the connection fails after part of the body
// was sent, the error is an *[InterruptedError].
func (c *Client) Post(ctx context.Context, path, contentType string, u *Upload, v any) error {
	req, err := c.Request(ctx, http.MethodPost, path, u)
	if err != nil {
		return err
	}
	req.ContentLength = u.size
	req.Header.Set("Content-Type", contentType)
	if u.name != "" {
		req.Header.Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": u.name}))
	}
	res, err := c.Do(req)
	if err == nil {
		defer res.Body.Close()
		err = json.NewDecoder(res.Body).Decode(v)
	}
	if _, answered := errors.AsType[*Problem](err); err == nil || answered || u.sent.Load() == 0 {
		return err
	}
	return &InterruptedError{err: err, complete: u.complete.Load()}
}

// An InterruptedError reports that an upload got no response after some or all of its body was
// sent.
type InterruptedError struct {
	err      error
	complete bool // the whole body was sent
}

func (e *InterruptedError) Error() string { return e.err.Error() }

func (e *InterruptedError) Unwrap() error { return e.err }

// Outcome returns a message that explains whether the node may have changed anything. If
// allOrNothing is true, the operation has no effect unless the whole body arrives.
func (e *InterruptedError) Outcome(allOrNothing bool) string {
	if allOrNothing && !e.complete {
		return "the file was not sent completely, so nothing was changed"
	}
	return "the outcome is unknown: the file may have been applied, in part or in full; check before you repeat the command"
}

// OneFile requires exactly one argument, a file name or "-".
func OneFile(cmd *cobra.Command, args []string) error {
	if len(args) != 1 {
		return usage.Errorf("%s wants one argument, a file, or - for standard input; it got %d", cmd.CommandPath(), len(args))
	}
	return nil
}

// An Input is a file, or standard input, that a command uploads.
type Input struct {
	io.ReadCloser
	Name string // name to use in messages
	Path string // empty for standard input
	Size int64  // in bytes, or -1 if unknown
}

// OpenInput opens the file at path, or stdin if path is "-".
func OpenInput(stdin io.Reader, path string) (*Input, error) {
	if path == "-" {
		return &Input{io.NopCloser(stdin), "stdin", "", -1}, nil
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	switch {
	case err == nil && info.IsDir():
		err = fmt.Errorf("%s is a directory, want a file", path)
	case err == nil && info.Mode().IsRegular():
		return &Input{f, path, path, info.Size()}, nil
	case err == nil:
		return &Input{f, path, path, -1}, nil
	}
	return nil, errors.Join(err, f.Close())
}

// BaseName returns the name of the file without its directory, or "" for standard input.
func (i *Input) BaseName() string {
	_, name := filepath.Split(i.Path)
	return name
}

// Upload returns the input as a request body and starts displaying progress on errOut. The caller
// must call Progress.Finish on the result. A regular file can be uploaded more than once.
func (i *Input) Upload(errOut io.Writer) *Upload {
	var src io.Reader = i
	if f, ok := i.ReadCloser.(*os.File); ok && i.Size >= 0 {
		// An upload that the node has refused may still be reading when the file is sent again.
		src = io.NewSectionReader(f, 0, i.Size)
	}
	return &Upload{src: src, name: i.BaseName(), size: i.Size, Progress: StartProgress(errOut, "bytes sent", max(i.Size, 0))}
}

// Rewindable returns the input as a seekable file. If the input is not a regular file, Rewindable
// copies it to a temporary file, and i reads from that copy afterwards.
func (i *Input) Rewindable() (*os.File, error) {
	if f, ok := i.ReadCloser.(*os.File); ok && i.Size >= 0 {
		return f, nil
	}
	f, err := TempFile()
	if err != nil {
		return nil, err
	}
	size, err := io.Copy(f, i)
	err = errors.Join(err, i.Close())
	if err == nil {
		_, err = f.Seek(0, io.SeekStart)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("keep %s to read it twice: %w", i.Name, err), f.Close())
	}
	i.ReadCloser, i.Size = f, size
	return f, nil
}

// TempFile creates a temporary file and unlinks it, so that it disappears when it is closed or the
// process exits.
func TempFile() (*os.File, error) {
	f, err := os.CreateTemp("", "turnout-*")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(f.Name()); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}
