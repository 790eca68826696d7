package reporting

import (
	"slices"
	"time"

	"turnout/api"
)

// A Dataset is the click data of one current or former node, and the places where it is stored.
type Dataset struct {
	// Name identifies the dataset in the cluster. It equals Node, unless the dataset was restored
	// from another cluster's backup.
	Name string
	Node string // ID of the node that served the clicks
	// Sources lists the members that have the data, in order of preference. It is empty if the data
	// no longer exists.
	Sources []string
	// Gaps lists the periods in which clicks were lost for good. From is zero if the start of a
	// period is unknown.
	Gaps []api.ReportGap
}

// A Response is the result of a query on one dataset. Value and Body are both nil if no source
// responded.
type Response struct {
	Dataset
	Value any    // the result, if this node computed it
	Body  []byte // the result as JSON, if another node computed it
	// MissingSince is non-zero if the result comes from a copy, which may lack the clicks from that
	// time on.
	MissingSince time.Time
	Damaged      bool // whether the result comes from files that await a repair
}

// AddGaps adds the gaps that r doesn't have yet.
func (r *Response) AddGaps(gaps []api.ReportGap) {
	for _, gap := range gaps {
		if !slices.ContainsFunc(r.Gaps, func(g api.ReportGap) bool { return g.From.Equal(gap.From) && g.To.Equal(gap.To) }) {
			r.Gaps = append(slices.Clip(r.Gaps), gap) // The responses of a dataset share its slice.
		}
	}
}

// GapsIn returns the periods that overlap [since, until) and for which the response may lack
// clicks.
func (r *Response) GapsIn(since, until time.Time) (gaps []api.ReportGap) {
	for _, gap := range r.Gaps {
		if gap.From.IsZero() {
			gap.From = since.UTC()
		}
		if gap.To.After(since) && gap.From.Before(until) {
			gaps = append(gaps, gap)
		}
	}
	if !r.MissingSince.IsZero() && r.MissingSince.Before(until) {
		gaps = append(gaps, api.ReportGap{Node: r.Node, From: r.MissingSince.UTC().Truncate(time.Second), To: until.UTC()})
	}
	return gaps
}

// Decode returns the result in r: either its Value, or its Body as decoded by parse. It reports
// whether there is a valid result.
func Decode[T any](r *Response, parse func([]byte) (T, error)) (T, bool) {
	if v, ok := r.Value.(T); ok {
		return v, true
	}
	v, err := parse(r.Body)
	return v, err == nil
}
