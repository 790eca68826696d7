package command

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"turnout/clicklog"
	"turnout/clicklog/stats"
	"turnout/internal/charset"
	"turnout/node/command/client"
	"turnout/node/command/rescore"
	"turnout/node/command/table"
	"turnout/node/datadir"
	"turnout/node/usage"
	"turnout/raftstore/policy"
)

func clicksCommand() *cobra.Command {
	return groupCommand("clicks", "Read the click log, from a running node or its data directory",
		clicksTailCommand(), clicksDumpCommand(), clicksCheckCommand(), clicksIDCommand(), clicksRescoreCommand(), clicksRecountCommand(),
		clicksFindCommand(), clicksEraseCommand(), clicksErasuresCommand())
}

// oneDir requires exactly one argument, a data directory.
func oneDir(cmd *cobra.Command, args []string) error {
	if len(args) != 1 {
		return usage.Errorf("%s wants one argument, a data directory; it got %d", cmd.CommandPath(), len(args))
	}
	return nil
}

// clickLogDir returns the click log directory within the data directory dir. It also accepts the
// log directory itself.
func clickLogDir(dir string) (string, error) {
	if sub := filepath.Join(datadir.Resolve(dir), "clicks"); isDir(sub) {
		return sub, nil
	}
	for _, name := range []string{"*.seg", "state*"} {
		files, err := filepath.Glob(filepath.Join(dir, name))
		if err != nil || len(files) > 0 {
			return dir, err
		}
	}
	return "", fmt.Errorf("%s has no click log: want a data directory", dir)
}

func isDir(path string) bool {
	fi, err := os.Stat(path)
	return err == nil && fi.IsDir()
}

func clicksDumpCommand() *cobra.Command {
	var from uint64
	cmd := &cobra.Command{
		Use:   "dump DIR",
		Short: "Print the clicks in a data directory as NDJSON, even while the node is running",
		Args:  oneDir,
		RunE: func(cmd *cobra.Command, args []string) error {
			dir, err := clickLogDir(args[0])
			if err != nil {
				return err
			}
			out := bufio.NewWriterSize(cmd.OutOrStdout(), 1<<20)
			if err := dumpClicks(cmd.Context(), out, dir, clicklog.Offset(from)); err != nil {
				return errors.Join(err, out.Flush())
			}
			return out.Flush()
		},
	}
	cmd.Flags().Uint64Var(&from, "from", 0, "start at this `offset` (default: the oldest)")
	return cmd
}

func dumpClicks(ctx context.Context, out io.Writer, dir string, from clicklog.Offset) error {
	var line []byte
	return clicklog.Dump(dir, from, func(r clicklog.Record, node string) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		line = r.AppendJSON(line[:0], node)
		_, err := out.Write(line)
		return err
	})
}

func clicksCheckCommand() *cobra.Command {
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "check DIR",
		Short: "Read every record in a data directory and say what is damaged or missing",
		Args:  oneDir,
		RunE: func(cmd *cobra.Command, args []string) error {
			dir, err := clickLogDir(args[0])
			if err != nil {
				return err
			}
			report, err := clicklog.Check(cmd.Context(), dir)
			if err != nil {
				return err
			}
			if asJSON {
				err = json.NewEncoder(cmd.OutOrStdout()).Encode(report)
			} else {
				err = printCheckReport(cmd.OutOrStdout(), report)
			}
			if err == nil && !report.OK() {
				err = errors.New("the click log is damaged or records are missing; intact records are still delivered")
			}
			return err
		},
	}
	cmd.Flags().BoolVar(&asJSON, "json", false, "print as JSON")
	return cmd
}

func printCheckReport(out io.Writer, r clicklog.Report) error {
	w := table.New(out)
	fmt.Fprintln(w, "FILE\tBYTES\tRECORDS\tFIRST\tLAST\tSTATE")
	for _, f := range r.Files {
		state := "open"
		if f.Sealed {
			state = "sealed"
		}
		if f.Packed {
			state += ", compressed"
		}
		if len(f.Problems) > 0 {
			state = "damaged"
		}
		fmt.Fprintf(w, "%s\t%d\t%d\t%d\t%d\t%s\n", f.Name, f.Bytes, f.Records, f.First, f.Last, state)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	for _, f := range r.Files {
		for _, p := range f.Problems {
			fmt.Fprintf(out, "%s: byte %d: %s\n", f.Name, p.Byte, p.What)
		}
		for _, p := range f.Notes {
			fmt.Fprintf(out, "%s: byte %d: note: %s\n", f.Name, p.Byte, p.What)
		}
	}
	for _, g := range r.Gaps {
		fmt.Fprintf(out, "records %d to %d are missing\n", g[0], g[1])
	}
	_, err := fmt.Fprintf(out, "%d records from %d to %d, %d missing, %d more in the ring\n", r.Records, r.First, r.Last, r.Missing, r.InRing)
	return err
}

func clicksRecountCommand() *cobra.Command {
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "recount DIR",
		Short: "Recount the clicks in a stopped node's data directory, and compare them with its stats",
		Long: `Recount the clicks in a data directory, and compare them with its stats.

Stop the node first. Nothing is changed. Hours before the start of the log can't be compared.

To rebuild the stats, move stats.db (links) or columns/ (reports) away and start the node. It counts the clicks that are
still in the log, and takes older counts from the copy on another node. Without a copy, they are gone.

The same happens to the damaged parts of stats.db, which the node sets aside as stats.db.broken.`,
		Args: oneDir,
		RunE: func(cmd *cobra.Command, args []string) error {
			dir, err := clickLogDir(args[0])
			if err != nil {
				return err
			}
			r, err := stats.RecountLog(cmd.Context(), dir, filepath.Join(filepath.Dir(dir), datadir.StatsFile))
			if err != nil {
				return fmt.Errorf("recount clicks (is the node stopped?): %w", err)
			}
			if asJSON {
				err = json.NewEncoder(cmd.OutOrStdout()).Encode(r)
			} else {
				err = printRecount(cmd.OutOrStdout(), r)
			}
			if err == nil && r.Different > 0 {
				err = errors.New("the stats don't match the log")
			}
			return err
		},
	}
	cmd.Flags().BoolVar(&asJSON, "json", false, "print as JSON")
	return cmd
}

func printRecount(out io.Writer, r *stats.Recount) error {
	for _, d := range r.Differences {
		link := fmt.Sprintf("link number %d", d.Number)
		if d.Number == 0 {
			link = fmt.Sprintf("link %s of %s", client.Printable(d.Slug), d.Domain)
		}
		fmt.Fprintf(out, "%s, %s:\n  stats:   %+v\n  recount: %+v\n", d.Hour.Format(time.RFC3339), link, d.Counted, d.Recounted)
	}
	_, err := fmt.Fprintf(out, "records %d to %d counted again: %d tallies of an hour and a link since %s, %d different\n",
		r.From, r.To, r.Tallies, r.Since.Format(time.RFC3339), r.Different)
	return err
}

func clicksRescoreCommand() *cobra.Command {
	var policyFile string
	cmd := &cobra.Command{
		Use:   "rescore DIR|-",
		Short: "Score recorded clicks and conversions again with another fraud policy",
		Long: `Score recorded clicks and conversions again, and print all records as NDJSON with their new score, verdict and reasons.
A summary of the changes goes to standard error. The stored records don't change.

DIR is a data directory, even of a running node; - reads NDJSON from standard input, as written by clicks dump and sinks.
Records are scored in order, so sort records from several nodes by time.

Headers, honeypots and bans count as they did at the time of the click. If only part of the address was kept, lists work
only for networks of at least an IPv4 /24 or an IPv6 /48, and a visitor who changes their address within an IPv6 /64
counts as several. A load balancer that doesn't pass on visitors' addresses is scored as one visitor.`,
		Args: oneDir,
		RunE: func(cmd *cobra.Command, args []string) error {
			p, err := readPolicy(policyFile)
			if err != nil {
				return err
			}
			out := bufio.NewWriterSize(cmd.OutOrStdout(), 1<<20)
			r := rescore.New(p, out)
			err = rescoreAll(cmd, r, args[0])
			return errors.Join(err, out.Flush(), r.PrintSummary(cmd.ErrOrStderr()))
		},
	}
	cmd.Flags().StringVar(&policyFile, "policy", "", "`file` with the fraud policy, as JSON like \"fraud\" in the settings (default: the default policy)")
	return cmd
}

// rescoreAll rescores the click log in the data directory source, or standard input if source is
// "-".
func rescoreAll(cmd *cobra.Command, r *rescore.Rescorer, source string) error {
	if source == "-" {
		return r.NDJSON(cmd.InOrStdin())
	}
	dir, err := clickLogDir(source)
	if err != nil {
		return err
	}
	return r.Log(cmd.Context(), dir)
}

// readPolicy reads and validates a fraud policy. If name is empty, it returns the default policy.
func readPolicy(name string) (*policy.Fraud, error) {
	p := policy.Default()
	if name == "" {
		return &p, nil
	}
	b, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(charset.StripBOM(b), &p); err != nil {
		return nil, fmt.Errorf("read policy %s: %w", name, err)
	}
	if err := p.Validate(); err != nil {
		return nil, fmt.Errorf("read policy %s: %w", name, err)
	}
	return &p, nil
}
