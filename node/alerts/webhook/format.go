package webhook

import (
	"fmt"
	"net/url"
	"strings"
	"time"
	"unicode"

	"turnout/api"
	"turnout/internal/excerpt"
)

// Values of [Event.Status].
const (
	Firing   = "firing"
	Resolved = "resolved"
	Test     = "test"
)

// These limits keep a message within Discord's 6,000 characters, the lowest limit of all formats.
const (
	MaxEvents = 4    // per message
	maxText   = 1250 // bytes per event
)

// A Message is one post. Its JSON encoding is the generic format.
type Message struct {
	Cluster string  `json:"cluster"` // ID of the cluster
	Sender  string  `json:"sender"`  // ID of the node that posts
	Alerts  []Event `json:"alerts"`
}

// An Event is the start or the end of an alert.
type Event struct {
	Status string `json:"status"`
	api.Alert
	Ended time.Time `json:"ended,omitzero"`
}

// FormatOf returns the format that the service at a webhook's URL expects, or "json" if the service
// is unknown.
func FormatOf(webhookURL string) string {
	u, err := url.Parse(webhookURL)
	if err != nil {
		return "json"
	}
	host := "." + strings.TrimSuffix(strings.ToLower(u.Hostname()), ".")
	for _, service := range [][2]string{
		{".hooks.slack.com", "slack"}, {".hooks.slack-gov.com", "slack"},
		{".discord.com", "discord"}, {".discordapp.com", "discord"},
		{".webhook.office.com", "teams"}, {".logic.azure.com", "teams"}, {".api.powerplatform.com", "teams"},
	} {
		if strings.HasSuffix(host, service[0]) {
			return service[1]
		}
	}
	return "json"
}

type object = map[string]any

// payload returns the value whose JSON encoding is m in the given format.
func (m *Message) payload(format string) any {
	switch format {
	case "slack":
		return m.slack()
	case "discord":
		return m.discord()
	case "teams":
		return m.teams()
	}
	return m
}

// heading returns a line such as "Critical: A node is down". It never contains users' text.
func (e *Event) heading() string {
	label := e.Severity
	if e.Status != Firing {
		label = e.Status
	}
	return capitalize(label) + ": " + e.Title
}

func capitalize(s string) string {
	if s == "" || s[0] > unicode.MaxASCII {
		return s
	}
	return strings.ToUpper(s[:1]) + s[1:]
}

// lines returns the body of e as plain text.
func (e *Event) lines() []string {
	const layout = "2006-01-02 15:04:05 MST"
	message := capitalize(printable(e.Message))
	switch e.Status {
	case Test:
		return []string{message}
	case Resolved:
		return []string{fmt.Sprintf("From %s to %s:", e.Since.UTC().Format(layout), e.Ended.UTC().Format(layout)), message}
	}
	return []string{message, "Since: " + e.Since.UTC().Format(layout), "What to do: " + printable(e.Action)}
}

func (e *Event) text() string { return excerpt.Clip(strings.Join(e.lines(), "\n"), maxText) }

// printable replaces line breaks, control characters and direction marks with spaces, so that a
// user's text can't imitate another part of the message.
func printable(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, s)
}

func (m *Message) footer() string { return "Turnout cluster " + m.Cluster + ", node " + m.Sender }

// slack returns m as Block Kit blocks. Slack finds no mentions, links or markup in plain_text.
func (m *Message) slack() object {
	plain := func(text string) object { return object{"type": "plain_text", "text": text, "emoji": false} }
	var blocks []object
	var headings []string
	for i := range m.Alerts {
		e := &m.Alerts[i]
		headings = append(headings, e.heading())
		blocks = append(blocks, object{"type": "header", "text": plain(e.heading())}, object{"type": "section", "text": plain(e.text())})
	}
	blocks = append(blocks, object{"type": "context", "elements": []object{plain(m.footer())}})
	return object{"text": strings.Join(headings, "\n"), "blocks": blocks, "unfurl_links": false, "unfurl_media": false}
}

// discord returns m as embeds. Discord has no plain text, so the text is in a code block, which it
// can't leave because its backticks are replaced.
func (m *Message) discord() object {
	var embeds []object
	for i := range m.Alerts {
		e := &m.Alerts[i]
		color := map[string]int{api.SeverityCritical: 0xd92d20, api.SeverityWarning: 0xf79009, api.SeverityInfo: 0x2e90fa}[e.Severity]
		if e.Status == Resolved {
			color = 0x12b76a
		}
		embeds = append(embeds, object{
			"title": e.heading(), "description": "```\n" + strings.ReplaceAll(e.text(), "`", "'") + "\n```",
			"color": color, "footer": object{"text": m.footer()},
		})
	}
	return object{"embeds": embeds, "allowed_mentions": object{"parse": []string{}}}
}

// teams returns m as an Adaptive Card. Unlike a TextBlock, a TextRun doesn't support Markdown.
func (m *Message) teams() object {
	paragraph := func(run object) object {
		run["type"] = "TextRun"
		return object{"type": "RichTextBlock", "inlines": []object{run}}
	}
	var body []object
	for i := range m.Alerts {
		e := &m.Alerts[i]
		color := map[string]string{api.SeverityCritical: "Attention", api.SeverityWarning: "Warning", api.SeverityInfo: "Accent"}[e.Severity]
		if e.Status == Resolved {
			color = "Good"
		}
		body = append(body, paragraph(object{"text": e.heading(), "weight": "Bolder", "size": "Medium", "color": color}))
		for _, line := range e.lines() {
			body = append(body, paragraph(object{"text": line}))
		}
	}
	body = append(body, paragraph(object{"text": m.footer(), "size": "Small", "isSubtle": true}))
	return object{"type": "message", "attachments": []object{{
		"contentType": "application/vnd.microsoft.card.adaptive",
		"content": object{
			"$schema": "http://adaptivecards.io/schemas/adaptive-card.json", "type": "AdaptiveCard", "version": "1.4",
			"body": body, "msteams": object{"width": "Full"},
		},
	}}}
}
