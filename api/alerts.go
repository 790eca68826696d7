package api

import (
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Values of [Alert.Severity].
const (
	SeverityCritical = "critical" // visitors, clicks or links are being lost, or soon will be
	SeverityWarning  = "warning"  // an operator should act
	SeverityInfo     = "info"     // nothing is wrong
)

// An Alert is a problem that currently exists. Name, Node and Subject together identify it.
type Alert struct {
	Name     string `json:"name"` // name of the condition, such as "TurnoutSinkDown"
	Title    string `json:"title"`
	Severity string `json:"severity"`
	Node     string `json:"node"`    // the affected node; empty if the problem concerns the cluster
	Subject  string `json:"subject"` // the affected sink, partner, link and so on; may be empty

	Message string    `json:"message"`
	Action  string    `json:"action"` // what the operator can do
	Since   time.Time `json:"since"`

	Pending bool `json:"pending"` // the problem is too recent to count
	Muted   bool `json:"muted"`   // the settings mute the condition

	Link   *LinkName `json:"link,omitempty"`   // the affected link
	Change string    `json:"change,omitempty"` // ID of the change that probably caused the problem
}

// Fails reports whether a makes "turnout status" fail.
func (a *Alert) Fails() bool { return a.Severity != SeverityInfo && !a.Pending && !a.Muted }

// Text returns the message, followed by the action. An action that is a sentence of its own follows a
// period, and any other a semicolon.
func (a *Alert) Text() string {
	if a.Action == "" {
		return a.Message
	}
	message := strings.TrimSuffix(a.Message, ".")
	if first, _ := utf8.DecodeRuneInString(a.Action); unicode.IsUpper(first) || strings.HasSuffix(a.Action, ".") {
		return message + ". " + a.Action
	}
	return message + "; " + a.Action
}

// An AlertList is the response to GET /v1/alerts.
type AlertList struct {
	Alerts []Alert    `json:"alerts"` // most severe first
	Nodes  []NodeLoad `json:"nodes"`
	// MissingNodes lists the members whose load and own alerts are unknown.
	MissingNodes []string      `json:"missing_nodes"`
	Webhook      WebhookStatus `json:"webhook"`
}

// A NodeLoad compares a node's load in the last few seconds with its capacity.
type NodeLoad struct {
	Node              string  `json:"node"`
	RequestsPerSecond float64 `json:"requests_per_second"` // responses to visitors
	CPUCores          float64 `json:"cpu_cores"`           // CPU seconds used per second
	CPUCapacity       float64 `json:"cpu_capacity"`        // cores that the process may use
	// MissingCores estimates how many more cores the node needs. It is 0 unless the node is
	// turning visitors away.
	MissingCores float64 `json:"missing_cores"`
}

// A WebhookStatus describes the webhook without revealing its URL.
type WebhookStatus struct {
	Configured bool   `json:"configured"`
	Format     string `json:"format"` // the format in use; empty if there is no usable webhook
}

// An AlertCondition describes one kind of alert.
type AlertCondition struct {
	Name     string `json:"name"`
	Title    string `json:"title"`
	Severity string `json:"severity"`
	Action   string `json:"action"`
}

// An AlertConditionList is the response to GET /v1/alerts/conditions.
type AlertConditionList struct {
	Conditions []AlertCondition `json:"conditions"`
}

// A WebhookTestResult is the response to POST /v1/alerts/test.
type WebhookTestResult struct {
	Delivered bool   `json:"delivered"`
	Format    string `json:"format"`
	Error     string `json:"error"` // empty if the message was delivered
}

// TopLinks is the response to GET /v1/top: the links with the most clicks in the last minute.
type TopLinks struct {
	Since  time.Time `json:"since"`
	Until  time.Time `json:"until"`
	Clicks uint64    `json:"clicks"` // of all links that the caller may see
	Links  []TopLink `json:"links"`  // busiest first

	// Complete is false if clicks are missing. Warnings then describes which.
	Complete     bool     `json:"complete"`
	MissingNodes []string `json:"missing_nodes"`
	Warnings     []string `json:"warnings"`
}

// A TopLink is a link with at least Clicks and at most Clicks+MaxError clicks.
type TopLink struct {
	Domain   string `json:"domain"`
	Match    string `json:"match"`
	Slug     string `json:"slug"`
	Number   uint64 `json:"number"`
	Clicks   uint64 `json:"clicks"`
	MaxError uint64 `json:"max_error"`
}

// Name returns the name of l.
func (l *TopLink) Name() LinkName { return LinkName{Domain: l.Domain, Match: l.Match, Slug: l.Slug} }
