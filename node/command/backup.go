package command

import (
	"io"

	"github.com/spf13/cobra"

	"turnout/node/command/client"
	"turnout/node/usage"
)

func backupCommand() *cobra.Command {
	var o client.Options
	var file string
	var force bool
	cmd := &cobra.Command{
		Use:   "backup -o FILE",
		Short: "Back up a running cluster's links, settings and tokens to a file",
		Long: `Back up a running cluster's links, settings and tokens, as of a single moment, to a file for turnout restore. It contains
everything except clicks, stats, certificates and members. That includes secrets, so only its owner can read it. If the
backup fails, no file is written.

Nodes also make backups on a schedule: see --backup-to in turnout serve --help. Those for S3 are first written to the data
directory. Backups leave 1 GiB free on that directory's disk, or an eighth of a small disk. One that doesn't fit fails, and
earlier ones stay. An upload to S3 may take the URL's timeout plus 4 seconds per MiB.`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if file == "" {
				return usage.Errorf("-o is missing: name the file to write")
			}
			out := outFile{path: file, mode: 0o600, replace: force}
			if err := out.check(); err != nil {
				return err
			}
			c, err := o.Client()
			if err != nil {
				return err
			}
			d := &client.Download{Client: c, Path: "/v1/backup", ErrOut: cmd.ErrOrStderr()}
			return out.write(func(w io.Writer) error { return d.WriteTo(cmd.Context(), w) })
		},
	}
	o.Register(cmd)
	cmd.Flags().StringVarP(&file, "output", "o", "", "`file` to write")
	cmd.Flags().BoolVar(&force, "force", false, "overwrite an existing file")
	return cmd
}
