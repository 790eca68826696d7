// Package table aligns the columns of the tables that commands print.
package table

import (
	"io"
	"text/tabwriter"
)

// New returns a writer for rows whose cells are separated by tabs. It writes to out when it is flushed, with two
// spaces between the columns.
func New(out io.Writer) *tabwriter.Writer { return tabwriter.NewWriter(out, 0, 0, 2, ' ', 0) }
