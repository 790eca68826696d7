// Turnout is a redirect server for affiliate and vanity links. It serves links from memory, logs
// every click, and ships the clicks to analytics systems.
//
// The source tree is organized as follows:
//
//	node/       opens, runs and stops a node; node/command is the command line
//	admin/      the admin HTTP API and the web console
//	redirect/   answers visitors' requests and produces click records
//	clicklog/   stores, counts and ships clicks
//	sales/      turns postbacks and orders into commissions and statements
//	raftstore/  links and all other replicated state
//	internal/   utility packages
package main

import (
	"context"
	"os"
	"os/signal"
	"runtime"
	"syscall"

	"turnout/internal/background"
	"turnout/node/command"
)

// version is the release version, set by the linker. If it is empty, the version is taken from the
// Go build information.
var version string

func main() {
	// Use more Ps (logical processors) than cores, so that one stays available for visitors during
	// CPU-bound work such as an import.
	if os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(background.Processors(runtime.GOMAXPROCS(0)))
	}
	background.RelaxTimers()
	os.Exit(command.Run(signalContext(), version, os.Args[1:], os.Stdout, os.Stderr))
}

// signalContext returns a context that is canceled by the first SIGINT or SIGTERM. The handler is
// then removed, so a second signal terminates the process immediately.
func signalContext() context.Context {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	context.AfterFunc(ctx, stop)
	return ctx
}
