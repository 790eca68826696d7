package alerts

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"turnout/api"
	"turnout/internal/excerpt"
)

// These limits keep messages readable, and a node's report below the size limit between nodes.
const (
	maxPerCondition = 10 // further alerts of one condition and node are summarized
	maxSubject      = 300
	maxMessage      = 700
	maxAction       = 500
)

// overflowSubject is the subject of the alert that summarizes those beyond maxPerCondition.
const overflowSubject = "(more)"

// A key identifies an alert.
type key struct{ name, node, subject string }

func keyOf(a *api.Alert) key { return key{a.Name, a.Node, a.Subject} }

// A finding is a problem that a node has detected, regardless of whether it counts yet. The node
// that detects it also judges its age, so that the nodes' clocks don't have to agree.
type finding struct {
	api.Alert
	Listed bool `json:"listed"` // it appears in the API
	Due    bool `json:"due"`    // it is old enough to be posted
}

// A tracker remembers since when each problem has existed.
type tracker map[key]time.Time

// track returns the findings for the alerts that detect returns for each condition. It forgets the
// problems that no longer exist.
func (t *tracker) track(now time.Time, detect func(*Condition) []api.Alert) (findings []finding) {
	since := tracker{}
	for i := range Conditions {
		c := &Conditions[i]
		var alerts []api.Alert
		for _, a := range detect(c) {
			a.Name, a.Subject = c.Name, excerpt.Clip(a.Subject, maxSubject)
			k := keyOf(&a)
			if _, duplicate := since[k]; !duplicate {
				since[k] = cmp.Or(a.Since, (*t)[k], now)
				a.Since = since[k]
				alerts = append(alerts, a)
			}
		}
		for _, a := range summarize(c, alerts) {
			findings = append(findings, c.finding(a, now))
		}
	}
	*t = since
	return findings
}

// summarize keeps the oldest alerts, and replaces the others with one that counts them. Alerts
// about members are all kept.
func summarize(c *Condition, alerts []api.Alert) []api.Alert {
	if len(alerts) <= maxPerCondition || c.observe != nil {
		return alerts
	}
	slices.SortStableFunc(alerts, func(a, b api.Alert) int { return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.Subject, b.Subject)) })
	first := alerts[maxPerCondition]
	return append(alerts[:maxPerCondition], api.Alert{
		Name: c.Name, Node: first.Node, Subject: overflowSubject, Since: first.Since,
		Message: fmt.Sprintf("%d more like this: %s", len(alerts)-maxPerCondition, first.Message),
	})
}

// finding completes a, and judges it by its age.
func (c *Condition) finding(a api.Alert, now time.Time) finding {
	age := max(0, now.Sub(a.Since))
	a.Title = c.Title
	a.Severity = c.Severity
	a.Since = a.Since.UTC().Truncate(time.Second)
	a.Message, a.Action = excerpt.Clip(a.Message, maxMessage), excerpt.Clip(cmp.Or(a.Action, c.Action), maxAction)
	a.Pending = age < c.For && c.Timing != Immediate
	f := finding{Alert: a, Listed: !a.Pending || c.Timing == Early, Due: age >= cmp.Or(c.NotifyAfter, c.For)}
	f.Pending = f.Pending && !f.Due
	return f
}

// condition returns the condition with the given name. For a name from a later version, it returns
// a condition with default properties.
func condition(name string) *Condition {
	return cmp.Or(conditionsByName[name], &Condition{Name: name, RevealsClicks: true})
}

var severities = []string{api.SeverityCritical, api.SeverityWarning, api.SeverityInfo}

// compareAlerts orders alerts by severity, and then by age.
func compareAlerts(a, b *api.Alert) int {
	return cmp.Or(
		cmp.Compare(slices.Index(severities, a.Severity), slices.Index(severities, b.Severity)), a.Since.Compare(b.Since),
		cmp.Compare(a.Name, b.Name), cmp.Compare(a.Node, b.Node), cmp.Compare(a.Subject, b.Subject))
}
