package linkfile

import (
	"errors"
	"fmt"

	"turnout/raftstore/link"
)

// A HoldError says why a format cannot hold a link. The link was left out of the
// file; the [Writer] can go on.
type HoldError struct {
	Format  Format
	Key     link.Key
	Problem string
}

func (e *HoldError) Error() string {
	return fmt.Sprintf("%s link %q of domain %s: %v cannot hold it: %s", e.Key.Match, clip(e.Key.Slug), e.Key.Domain, e.Format, e.Problem)
}

// cannotHold says what of a link a format of another system has no place for, and
// "" if there is nothing. Each format checks key and target itself.
func cannotHold(f Format, l *link.Link, o *Options) string {
	switch {
	case !l.Enabled:
		return "it is disabled"
	case l.StartsAt != nil:
		return "it has starts_at"
	case l.ExpiredTarget != nil:
		return "it has expired_target"
	case l.Query == link.QueryOverride:
		return "its query mode is override"
	case l.ReferrerPolicy != nil:
		return "it has referrer_policy"
	case l.MaxAge != nil:
		return "it has max_age"
	case len(l.Rules) > 0:
		return "it has rules"
	case len(l.Split) > 0:
		return "it has a split"
	case l.MaxClicks != nil:
		return "it has max_clicks"
	case l.Fraud != nil:
		return "it has an action for fraud"
	case l.Honeypot:
		return "it is a honeypot"
	case l.Fallback != nil:
		return "it has a fallback"
	case len(l.Tags) > 0 && !o.DropLabels:
		return "it has tags; to leave them out, set drop_labels=true"
	case l.Note != "" && !o.DropLabels && f != WorkersKV:
		return "it has a note; to leave it out, set drop_labels=true"
	case l.ExpiresAt != nil && f != WorkersKV:
		return "it has expires_at"
	}
	return ""
}

// readBack compares a link with what its entry is read as, which is the last word
// on whether the entry holds it.
func readBack(l, read *link.Link, err error, o *Options) error {
	if err == nil {
		err = canonicalize(read)
	}
	if err != nil {
		return fmt.Errorf("its entry would be rejected: %w", err)
	}
	want := *l
	want.Priority = read.Priority // an order, which is that of the entries
	if !want.Macros {             // the same, written otherwise
		want.Target, want.Macros = escapeBraces(want.Target), true
	}
	if o.DropLabels {
		want.Tags, want.Note = read.Tags, read.Note
	}
	switch {
	case read.Domain != l.Domain:
		return fmt.Errorf("the file is for the domain %s; export with domain=%s", read.Domain, l.Domain)
	case read.Status != l.Status:
		return fmt.Errorf("its status is %d, but the file has one status for all links, %d; export with status=%d", l.Status, read.Status, l.Status)
	case read.Slug != l.Slug && read.Slug == lowerASCII(l.Slug):
		return errors.New("its slug has upper-case letters, but the file's keys are read in lower case")
	case !want.Same(read):
		return errors.New("its entry would be read back as a different link")
	}
	return nil
}

// literalTarget returns the target of a link without macros.
func literalTarget(l *link.Link) (string, error) {
	pieces := cutTarget(l)
	if len(pieces) == 0 {
		return "", nil
	}
	if len(pieces) > 1 || pieces[0].macro {
		return "", errors.New("its target has macros")
	}
	return pieces[0].text, nil
}

// A targetPiece is literal text of a target, or the word between two braces.
type targetPiece struct {
	text  string
	macro bool
}

// cutTarget cuts the target of a valid link at its macros.
func cutTarget(l *link.Link) []targetPiece {
	if !l.Macros {
		return []targetPiece{{text: l.Target}}
	}
	var pieces []targetPiece
	var run []byte
	flush := func() {
		if len(run) > 0 {
			pieces = append(pieces, targetPiece{text: string(run)})
			run = nil
		}
	}
	for i := 0; i < len(l.Target); i++ {
		c := l.Target[i]
		switch {
		case c != '{' && c != '}':
			run = append(run, c)
		case i+1 < len(l.Target) && l.Target[i+1] == c:
			run = append(run, c)
			i++
		default:
			flush()
			start := i + 1
			for i < len(l.Target) && l.Target[i] != '}' {
				i++
			}
			pieces = append(pieces, targetPiece{l.Target[start:i], true})
		}
	}
	flush()
	return pieces
}
