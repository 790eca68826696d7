package rescore

import (
	"fmt"
	"io"
	"maps"
	"slices"

	"turnout/clicklog/click"
	"turnout/node/command/table"
	"turnout/redirect/fraud"
)

// A summary counts how the verdicts of one record type have changed.
type summary struct {
	judged      uint64
	transitions [3][3]uint64         // indexed by old verdict, then new verdict
	reasons     map[string][2]uint64 // old and new count of each reason
}

// add counts one record, given its old verdict and reasons and its new judgement.
func (t *summary) add(was click.Verdict, reasons []string, now *fraud.Judgement) {
	t.judged++
	t.transitions[was][now.Verdict]++
	if t.reasons == nil {
		t.reasons = map[string][2]uint64{}
	}
	for i, list := range [2][]string{reasons, now.Reasons} {
		for _, reason := range list {
			n := t.reasons[reason]
			n[i]++
			t.reasons[reason] = n
		}
	}
}

// PrintSummary prints tables of the old and new verdicts and reasons. Conversions are listed
// separately, if there were any.
func (r *Rescorer) PrintSummary(out io.Writer) error {
	w := table.New(out)
	fmt.Fprintf(w, "%d records, %d clicks and %d conversions judged\n", r.records, r.clicks.judged, r.conversions.judged)
	if r.unidentified > 0 {
		fmt.Fprintf(w, "%d of the clicks have no address and no ip_key: rates and duplicates were not counted for them\n", r.unidentified)
	}
	r.clicks.print(w, "CLICKS")
	if r.conversions.judged > 0 {
		r.conversions.print(w, "CONVERSIONS")
	}
	return w.Flush()
}

func (t *summary) print(w io.Writer, what string) {
	verdicts := []click.Verdict{click.Valid, click.Suspect, click.Invalid}
	fmt.Fprintf(w, "\n%s\tTHEN\tNOW\tFROM valid\tFROM suspect\tFROM invalid\n", what)
	for _, now := range verdicts {
		var was, is uint64
		for _, other := range verdicts {
			was += t.transitions[now][other]
			is += t.transitions[other][now]
		}
		fmt.Fprintf(w, "%s\t%d\t%d\t%d\t%d\t%d\n", now, was, is, t.transitions[click.Valid][now], t.transitions[click.Suspect][now], t.transitions[click.Invalid][now])
	}
	words := slices.Sorted(maps.Keys(t.reasons))
	if len(words) > 0 {
		fmt.Fprintln(w, "\nREASON\tTHEN\tNOW")
	}
	for _, word := range words {
		fmt.Fprintf(w, "%s\t%d\t%d\n", word, t.reasons[word][0], t.reasons[word][1])
	}
}
