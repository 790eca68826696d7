// Package docs embeds the manual, so that the console can show the pages of its own version without a network.
package docs

import "embed"

// Manual holds the Markdown pages and their diagrams, but not the screenshots.
//
//go:embed *.md */*.md *.svg
var Manual embed.FS
