package command

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"turnout/api"
	"turnout/node/backups"
	"turnout/node/command/client"
	"turnout/node/usage"
)

func backupCommand() *cobra.Command {
	var o client.Options
	var file string
	var force, reports bool
	cmd := &cobra.Command{
		Use:   "backup -o FILE",
		Short: "Back up a running cluster's links, settings and sales to a file",
		Long: `Back up a running cluster's links, settings, tokens, sales and costs, as of a single moment, to a file for turnout restore.
It contains everything except click data, certificates and members. That includes secrets, so only its owner can read it.
If the backup fails, no file is written.

--reports adds the click data of all nodes that reports, stats and the attribution of later sales need, but not the click
log. If a node's data is unavailable, the file is written without it, and the command names the node and fails.

Nodes also make backups on a schedule: see --backup-to in turnout serve --help. Those for S3 are first written to the data
directory. Backups leave 1 GiB free on that directory's disk, or an eighth of a small disk. One that doesn't fit fails, and
earlier ones stay. An upload to S3 may take the URL's timeout plus 4 seconds per MiB.`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if file == "" {
				return usage.Errorf("-o is missing: name the file to write")
			}
			out := outputFile{path: file, mode: 0o600, replace: force}
			if err := out.check(); err != nil {
				return err
			}
			c, err := o.Client()
			if err != nil {
				return err
			}
			d := &client.Download{Client: c, Path: "/v1/backup", ErrOut: cmd.ErrOrStderr()}
			if reports {
				d.Path += "?reports=true"
				return downloadArchive(cmd.Context(), d, out)
			}
			return out.write(func(w io.Writer) error { return d.WriteTo(cmd.Context(), w) })
		},
	}
	o.Register(cmd)
	cmd.Flags().StringVarP(&file, "output", "o", "", "`file` to write")
	cmd.Flags().BoolVar(&force, "force", false, "overwrite an existing file")
	cmd.Flags().BoolVar(&reports, "reports", false, "include the data for reports, stats and attribution")
	return cmd
}

// downloadArchive writes a backup with click data to out, and verifies it on the way. If the backup
// lacks any click data, it keeps the file and returns an error.
func downloadArchive(ctx context.Context, d *client.Download, out outputFile) error {
	var missing []backups.Missing
	err := out.write(func(w io.Writer) (err error) {
		archive := pipe(ctx, d.WriteTo)
		defer archive.Close()
		missing, err = backups.CheckArchive(io.TeeReader(archive, w))
		return err
	})
	if err == nil && len(missing) > 0 {
		err = fmt.Errorf("%s was written, but lacks %s; see turnout status", out.path, backups.Describe(missing))
	}
	return err
}

// pipe calls write in a new goroutine, and returns a reader for its output and its error.
func pipe(ctx context.Context, write func(context.Context, io.Writer) error) *pipeReader {
	ctx, cancel := context.WithCancel(ctx)
	r, w := io.Pipe()
	p := &pipeReader{PipeReader: r, cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(p.done)
		w.CloseWithError(write(ctx, w))
	}()
	return p
}

// A pipeReader reads the output of a goroutine.
type pipeReader struct {
	*io.PipeReader
	cancel context.CancelFunc
	done   chan struct{} // closed when the goroutine has ended
}

// Close stops the goroutine and waits for it.
func (p *pipeReader) Close() error {
	p.cancel()
	p.PipeReader.Close()
	<-p.done
	return nil
}

func restoreCommand() *cobra.Command {
	var o client.Options
	cmd := &cobra.Command{
		Use:   "restore FILE",
		Short: "Restore a backup to a new cluster",
		Long: `Restore a file from turnout backup, or a scheduled backup, to a new cluster without links, settings or tokens. A damaged or
truncated backup changes nothing.

For a scheduled backup, name its .backup file, by path or as s3://BUCKET/PREFIX/NAME.backup with the parameters of
--backup-to. Its click data is read from the .reports file and the .chunks folder next to it. If the restore of click data
is interrupted, repeat the command.

If click data is damaged, you can restore the rest: pipe a scheduled .backup file into turnout restore -, or take the file
state.backup out of a backup made with --reports, which is a tar archive.

Earlier clicks can still convert, and no sale is booked twice. Without click data, reports have the sales and costs, and
name the clicks as missing. Postbacks to partners that were waiting when the backup was made are sent again.

The command prints the time of the backup. Statements that were paid after it are payable again, and show a warning.

On new nodes, all certificates are requested again. Set the partners' secrets and acme.external_account again: the key
that encrypts them isn't in backups.`,
		Args: client.OneFile,
		RunE: func(cmd *cobra.Command, args []string) error {
			f, err := openBackup(cmd, args[0])
			if err != nil {
				return err
			}
			defer f.Close()
			c, err := o.Client()
			if err != nil {
				return err
			}
			u := f.Upload(cmd.ErrOrStderr())
			var a api.RestoreResult
			err = c.Post(cmd.Context(), "/v1/restore", "application/octet-stream", u, &a)
			u.Progress.Finish()
			if broken, ok := errors.AsType[*client.InterruptedError](err); ok {
				return fmt.Errorf("%w\n%s", err, broken.Outcome(true))
			}
			if err != nil {
				return err
			}
			return printRestored(cmd, a)
		},
	}
	o.Register(cmd)
	return cmd
}

// openBackup opens a backup for uploading. A scheduled backup is joined with its click data.
func openBackup(cmd *cobra.Command, location string) (*client.Input, error) {
	if !backups.IsStored(location) {
		return client.OpenInput(cmd.InOrStdin(), location)
	}
	stored, err := backups.OpenStored(cmd.Context(), location)
	if err != nil {
		return nil, fmt.Errorf("%w; nothing was changed", err)
	}
	return &client.Input{ReadCloser: pipe(cmd.Context(), stored.Write), Size: -1}, nil
}

// describeBackupTime returns a phrase that follows the words "a backup".
func describeBackupTime(t time.Time, estimated bool) string {
	if t.IsZero() {
		return "of unknown age"
	}
	return "from " + formatDate(&t, "") + choose(estimated, " or later", "")
}

func printRestored(cmd *cobra.Command, a api.RestoreResult) error {
	var text string
	if !a.Resumed {
		text = fmt.Sprintf("restored: %d links, %d domains with settings of their own, %d tokens\n", a.Links, a.Domains, a.Tokens)
		fmt.Fprintf(cmd.ErrOrStderr(), "this is a backup %s; later changes, sales and payments are forgotten, so check your records before you pay a statement\n",
			describeBackupTime(a.BackupTime, a.BackupTimeEstimated))
	}
	if len(a.ReportNodes) > 0 {
		text += fmt.Sprintf("restored: the click data of %s\n", strings.Join(a.ReportNodes, ", "))
	}
	if len(a.MissingNodes) > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: the backup lacks the click data of %s, so reports don't count those clicks\n", strings.Join(a.MissingNodes, ", "))
	}
	_, err := io.WriteString(cmd.OutOrStdout(), text)
	return err
}
