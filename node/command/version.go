package command

import (
	"encoding/json"
	"fmt"
	"io"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"

	"turnout/node"
)

func versionCommand(version string) *cobra.Command {
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Print the version of this binary",
		Args:  noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if asJSON {
				return json.NewEncoder(cmd.OutOrStdout()).Encode(newBuildInfo(version))
			}
			return printVersion(cmd.OutOrStdout(), version)
		},
	}
	cmd.Flags().BoolVar(&asJSON, "json", false, "print as JSON")
	return cmd
}

// buildInfo describes how this binary was built.
type buildInfo struct {
	Version  string `json:"version"`
	Commit   string `json:"commit"`
	Go       string `json:"go"`
	Platform string `json:"platform"`
}

func newBuildInfo(version string) buildInfo {
	return buildInfo{version, node.Commit(), runtime.Version(), runtime.GOOS + "/" + runtime.GOARCH}
}

func printVersion(w io.Writer, version string) error {
	b := newBuildInfo(version)
	_, err := fmt.Fprintf(w, "turnout %s (commit %s, %s, %s)\n", b.Version, b.Commit, b.Go, b.Platform)
	return err
}

// nextRelease is the number of the release that this source leads to.
const nextRelease = "0.5.0"

// resolveVersion returns the version set by the linker, if any, and otherwise that of the module.
func resolveVersion(linked string) string {
	if linked != "" {
		return linked
	}
	recorded := ""
	if info, ok := debug.ReadBuildInfo(); ok {
		recorded = info.Main.Version
	}
	return moduleVersion(recorded)
}

// moduleVersion returns the version of a binary for which the go command has recorded the given
// module version. Only an unmodified checkout of a tag is a release. Any other build precedes
// nextRelease, and its version sorts between the last release and that one.
func moduleVersion(recorded string) string {
	if semver.IsValid(recorded) && !module.IsPseudoVersion(recorded) && semver.Build(recorded) == "" {
		return strings.TrimPrefix(recorded, "v")
	}
	return nextRelease + "-dev"
}
