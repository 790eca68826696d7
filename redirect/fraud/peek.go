package fraud

import "turnout/raftstore/policy"

// A Finding is the result of one signal for a visit.
type Finding struct {
	Signal    string
	Triggered bool
	// Points is added to the score if the signal is triggered. It is 0 if the signal is disabled.
	Points int
	// Count is the value of the signal's counter, or nil if the signal has no counter.
	Count *int
	// Over is the threshold above which Count triggers the signal, or nil if the signal has no
	// counter.
	Over *int
	// Window is the length of the counting window, such as "5m0s". It is empty if the signal has no
	// counter.
	Window string
}

// Peek is like Judge, but does not count the visit. It returns the result of each signal, in the
// order of their codes.
//
// If candidate is not nil, it is used instead of the active policy. The existing counts are then
// used even if the candidate's windows differ. If hideBans is set, bans are ignored.
func (e *Engine) Peek(v *Visit, candidate *policy.Fraud, hideBans bool, j *Judgement) []Finding {
	p := e.program.Load()
	if candidate != nil {
		active := *p
		p = compile(candidate, p.index, p)
		p.rate = active.rate
		p.agents = active.agents
		p.sources = active.sources
	}
	var r evaluation
	if p.policy.Enabled {
		e.evaluate(p, v, &r, false)
	}
	if hideBans {
		r.triggered &^= SetOf(policy.Banned)
	}
	p.fillJudgement(&r, j)
	findings := make([]Finding, 0, policy.NumCodes)
	for c := range policy.NumCodes {
		if c == policy.FastConversion {
			continue // applies only to conversions
		}
		s := p.policy.Signals[c]
		f := Finding{Signal: c.String(), Triggered: r.triggered.Has(c), Points: s.Points}
		if s.Over > 0 {
			count, over := int(r.counts[c]), s.Over
			f.Count = &count
			f.Over = &over
			f.Window = s.Within.String()
		}
		findings = append(findings, f)
	}
	return findings
}
