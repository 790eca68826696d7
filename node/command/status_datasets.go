package command

import (
	"fmt"
	"io"
	"strings"
	"time"

	"turnout/api"
)

// printClickData prints which click data has only one copy, is missing, or waits for a sink.
func printClickData(w io.Writer, c *api.Cluster) {
	if c.ClickData == nil { // the node runs an older version
		return
	}
	var lines []string
	if c.ClickData.Protected {
		lines = append(lines, "all click data has two copies")
	}
	for _, d := range c.ClickData.Datasets {
		if d.HasOneCopy() {
			lines = append(lines, fmt.Sprintf("the click data of %s has only one copy: %s", d.Node, d.Detail))
		}
		for _, gap := range d.Gaps {
			period := api.Period(gap.From, gap.To)
			if gap.From.IsZero() {
				period = "before " + gap.To.UTC().Format(time.RFC3339)
			}
			if d.State == api.DatasetLost {
				period += ": " + d.Detail
			}
			lines = append(lines, fmt.Sprintf("clicks of %s are missing %s", d.Node, period))
		}
		for _, u := range d.Unshipped {
			lines = append(lines, fmt.Sprintf("%d records of %s wait on %s for the sink %s", u.Records, d.Node, d.Owner, u.Sink))
		}
	}
	fmt.Fprintf(w, "\n%s\n", strings.Join(lines, "\n"))
}
