package fraud

import (
	"turnout/clicklog/click"
	"turnout/raftstore/policy"
)

// sharedAddressSignals are the signals that real visitors can trigger by sharing a few addresses,
// as in an office or behind a mobile carrier. They are strongly correlated, because they all
// measure the number of clicks from one place.
const sharedAddressSignals = Set(1<<policy.RateNet | 1<<policy.Duplicate | 1<<policy.UAChurn | 1<<policy.SubIDFlood)

// crowdSignals is used instead of sharedAddressSignals for an address that many people appear to
// share.
const crowdSignals = sharedAddressSignals | 1<<policy.RateIP | 1<<policy.RateIPLink

// score returns the total points of the triggered signals. The combined points of the
// shared-address signals are capped just below the threshold for an invalid visit. If one of those
// signals reaches the threshold alone, its points are the cap instead.
func (p *program) score(triggered Set, crowd bool) int {
	shared := sharedAddressSignals
	if crowd {
		shared = crowdSignals
	}
	others := 0
	sharedSum := 0
	sharedMax := 0
	for c := range triggered.all() {
		if points := p.policy.Signals[c].Points; shared.Has(c) {
			sharedSum, sharedMax = sharedSum+points, max(sharedMax, points)
		} else {
			others += points
		}
	}
	return min(others+min(sharedSum, max(sharedMax, p.policy.Invalid-1)), policy.MaxScore)
}

// fillJudgement sets j to the score, verdict and action that result from r.
func (p *program) fillJudgement(r *evaluation, j *Judgement) {
	j.Score = 0
	j.Verdict = click.Valid
	j.Banned = false
	j.Action, j.Target = policy.Flag, nil
	n := 0
	if r.triggered != 0 {
		for c := range r.triggered.all() {
			j.reasonBuf[n] = c.String()
			n++
		}
		j.Score = p.score(r.triggered, r.crowd)
	}
	j.Reasons = j.reasonBuf[:n]
	j.Banned = r.triggered.Has(policy.Banned)
	switch {
	case j.Score >= p.policy.Invalid:
		j.Verdict = click.Invalid
		j.Action = p.policy.Action
		j.Target = p.target
	case j.Score >= p.policy.Suspect:
		j.Verdict = click.Suspect
	}
}
