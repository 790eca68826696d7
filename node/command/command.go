// Package command implements the turnout command line.
//
// Each command is in the file named after it or after its group; large groups are split, as in
// clicks_tail.go for "turnout clicks tail". The helpers in resource.go, flags.go and help.go are shared.
// Commands talk to a running node through package client, using the types of package api.
package command

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"turnout/node/logqueue"
	"turnout/node/usage"
)

// Run executes one command line and returns its exit status. It does not exit the process or
// install the handlers for SIGINT and SIGTERM, so tests can use it to run several nodes at once.
func Run(ctx context.Context, version string, args []string, stdout, stderr io.Writer) int {
	cmd := Root(version)
	cmd.SetArgs(args)
	cmd.SetOut(stdout)
	cmd.SetErr(stderr)
	addCompletion(cmd)
	err := cmd.ExecuteContext(ctx)
	if err == nil {
		return exitOK
	}
	// Write through a queue, so that the process exits even if nothing reads stderr.
	out := logqueue.New(stderr, func(int64) {})
	fmt.Fprintf(out, "turnout: %v\n", err)
	out.Close()
	if _, ok := errors.AsType[*usage.Error](err); ok {
		return exitUsage
	}
	if errors.Is(err, errDrift) {
		return exitDrift
	}
	return exitFailure
}

// Exit statuses.
const (
	exitOK      = 0
	exitFailure = 1
	exitUsage   = 2
	exitDrift   = 3
)

// Root returns the root command with all of its subcommands. version is the release version, or ""
// to take it from the build information.
func Root(version string) *cobra.Command {
	version = resolveVersion(version)
	var showVersion bool
	root := &cobra.Command{
		Use:   "turnout",
		Short: "Track links, clicks, sales and commissions on your own servers",
		Long: `Turnout is a link tracker that you run yourself. It redirects visitors, records every click, matches clicks with
your store's orders, and shows what you owe each partner. To look around, run: turnout demo

Links, stores, partners and domains have the same commands: list, show, set (to create or change) and rm.`,
		SilenceUsage:  true,
		SilenceErrors: true,
		Args:          noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if showVersion {
				return printVersion(cmd.OutOrStdout(), version)
			}
			return cmd.Help()
		},
	}
	root.Flags().BoolVar(&showVersion, "version", false, "print the version of this binary")
	root.SetFlagErrorFunc(flagError)
	root.SetUsageFunc(printUsage)
	addSection(root, "Get started", setupCommand(systemNetwork()), loginCommand(), demoCommand(version), serveCommand(version), statusCommand())
	addSection(root, "Links and clicks",
		linksCommand(), statsCommand(), reportCommand(), topCommand(), explainCommand(), changesCommand(), undoCommand(), clicksCommand())
	addSection(root, "Sales and partners", storesCommand(), partnersCommand(), conversionsCommand(), statementsCommand(), payoutsCommand(), accountsCommand(), postbacksCommand())
	addSection(root, "Import and export",
		importCommand(), exportCommand(), formatsCommand(), verifyCommand(version), mappingsCommand(), clickHouseCommand())
	addSection(root, "Domains and access", domainsCommand(), certificatesCommand(), tokensCommand(), tokenCommand())
	addSection(root, "Nodes and clusters",
		alertsCommand(), backupCommand(), restoreCommand(), configCommand(), readyCommand(), joinTokenCommand(), joinCommand(), recoverCommand())
	root.AddCommand(versionCommand(version))
	return root
}

// addCompletion adds cobra's shell completion command, and makes it reject arguments that it would
// otherwise ignore. It must be called after SetOut, because cobra captures the output writer when
// it creates the command.
func addCompletion(root *cobra.Command) {
	root.InitDefaultCompletionCmd()
	c, _, err := root.Find([]string{"completion"})
	if err != nil {
		return
	}
	c.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
	for _, shell := range append(c.Commands(), c) {
		shell.Args = noArgs
	}
}

// argsBetween returns a validator that accepts minArgs to maxArgs arguments. The first argument
// must not be empty. want describes the arguments in the error message.
func argsBetween(minArgs, maxArgs int, want string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) < minArgs || len(args) > maxArgs || len(args) > 0 && args[0] == "" {
			return usage.Errorf("%s wants %s; it got %d arguments; see: %s --help", cmd.CommandPath(), want, len(args), cmd.CommandPath())
		}
		return nil
	}
}

// groupCommand returns a command that only groups subcommands. When run without a subcommand, it
// prints its help.
func groupCommand(use, short string, subcommands ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{
		Use:   use,
		Short: short,
		Args:  noArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(subcommands...)
	return cmd
}
