package clickids

import (
	"fmt"
	"time"

	"turnout/api"
	"turnout/clicklog/click"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

// The states of a click ID, as reported by the admin API.
const (
	Valid      = "valid"
	tooOld     = "too_old"
	forged     = "forged"
	unknownKey = "unknown_key"
	Unsigned   = "unsigned"
)

// A Reader decodes click IDs and verifies them with the cluster's keys.
type Reader struct{ Store *raftstore.Store }

// Read decodes and verifies a click ID. If text isn't a click ID, ok is false and reason describes
// the problem.
func (r Reader) Read(text string) (info api.ClickID, reason string, ok bool) {
	id, err := click.ParseID([]byte(text))
	if err != nil {
		return info, err.Error(), false
	}
	info = Describe(id, text)
	if !id.Signed {
		return info, "", true
	}
	info.Node, _ = r.Store.NodeByNumber(id.Node)
	if l, err := r.Store.LinkByNumber(id.Link); err == nil {
		info.Link = new(api.NameOf(l.Key()))
	}
	settings := r.Store.Settings()
	info.State, info.Detail = r.verify(id, settings.ConversionSettings(), time.Now())
	return info, "", true
}

// verify checks the signature and age of a signed ID, and returns its state and an explanation.
// Only a [Valid] ID can be used to report a conversion.
func (r Reader) verify(id click.ID, rules link.Conversions, now time.Time) (state, detail string) {
	key, known := r.Store.Secrets().Click(id.Key)
	switch {
	case !known:
		return unknownKey, fmt.Sprintf("no key of this cluster has the id %d: it is from another cluster, it is forged, or its key was dropped after the conversion window", id.Key)
	case !id.Verify(key):
		return forged, "this cluster did not sign it, or it was changed since"
	case now.Sub(id.Time) > rules.Window():
		return tooOld, fmt.Sprintf("this cluster signed it; its click is older than the conversion window of %d days", rules.WindowDays)
	}
	return Valid, "this cluster signed it, and not a bit of it was changed"
}

// Describe returns the information that can be decoded from a click ID without verifying it. text
// is the ID as it was given.
func Describe(id click.ID, text string) api.ClickID {
	if !id.Signed {
		return api.ClickID{ID: text, State: Unsigned, Time: id.Time,
			Detail: "it was made before the cluster had keys, and names no node and no link"}
	}
	return api.ClickID{ID: string(id.Append(nil)), Time: id.Time, NodeNumber: id.Node, LinkNumber: id.Link, KeyID: id.Key,
		State: "not verified", Detail: "only a node of its cluster can say whether it is forged: ask without --offline"}
}
