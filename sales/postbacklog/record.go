package postbacklog

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"strconv"
	"strings"
	"time"

	"turnout/internal/redact"
	"turnout/redirect"
	"turnout/redirect/postback"
	"turnout/sales/salesapi"
)

// A queuedPostback is a postback that has not been written yet.
type queuedPostback struct {
	id       int64 // arrival time in Unix microseconds, made unique
	form     *postback.Form
	p        redirect.Postback
	response redirect.PostbackResponse
	retryOf  string // ID of the refused postback that this one retries
}

// A record is the stored form of a postback, one JSON object per line. Fields such as the click ID
// and payout are parsed from Query when the record is read.
type record struct {
	ID        string `json:"id"`
	Client    string `json:"client"`
	Relayed   bool   `json:"relayed"`
	Token     string `json:"token"`
	TokenHash string `json:"token_hash"` // set for refused postbacks and their retries
	Query     string `json:"query"`
	Result    string `json:"result"`
	Status    int    `json:"answer"`
	Currency  string `json:"currency"`
	Parameter string `json:"parameter"`
	Reason    string `json:"reason"`
	RetryOf   string `json:"retry_of"`

	// Done is set only in marker lines. It is the ID of a refused postback that was later retried
	// successfully.
	Done string `json:"done"`
}

// newRecord converts a postback to its stored form. A token's secret is never stored. If the
// postback was refused, the hash of the secret is stored, so that a retry can be authorized.
func (l *Log) newRecord(r *queuedPostback) *record {
	p, a := &r.p, &r.response
	v := &record{
		ID: l.node + "." + strconv.FormatInt(r.id, 36), Relayed: p.Relayed, Result: a.Result, Status: a.Status, Currency: a.Currency,
		Parameter: a.Parameter, Reason: a.Detail, RetryOf: r.retryOf,
	}
	if a.Status != 200 {
		v.Result = salesapi.PostbackRefused
	}
	if p.Client.IsValid() {
		v.Client = p.Client.String()
	}
	v.Query, _ = r.form.Encode()
	id, secret, _ := strings.Cut(strings.TrimPrefix(p.Token, "al_"), "_")
	switch {
	case p.TokenHash != [32]byte{}:
		v.Token, v.TokenHash = p.Token, hex.EncodeToString(p.TokenHash[:])
	case secret != "" && strings.HasPrefix(p.Token, "al_"):
		v.Token = id
		if v.Result == salesapi.PostbackRefused {
			hash := sha256.Sum256([]byte(secret))
			v.TokenHash = hex.EncodeToString(hash[:])
		}
	case p.Token != "":
		v.Token = "unknown"
	}
	return v
}

// appendJSON appends rec to dst as a line of JSON, omitting empty fields. It avoids reflection
// because there can be thousands of postbacks per second.
func (rec *record) appendJSON(dst []byte) []byte {
	dst = append(dst, `{"answer":`...)
	dst = strconv.AppendInt(dst, int64(rec.Status), 10)
	if rec.Relayed {
		dst = append(dst, `,"relayed":true`...)
	}
	for _, f := range [...]struct{ name, text string }{
		{"id", rec.ID}, {"client", rec.Client}, {"token", rec.Token}, {"token_hash", rec.TokenHash}, {"query", rec.Query}, {"result", rec.Result},
		{"currency", rec.Currency}, {"parameter", rec.Parameter}, {"reason", rec.Reason}, {"retry_of", rec.RetryOf}, {"done", rec.Done},
	} {
		if f.text == "" {
			continue
		}
		dst = append(append(append(dst, `,"`...), f.name...), `":`...)
		if isJSONSafe(f.text) {
			dst = append(append(append(dst, '"'), f.text...), '"')
			continue
		}
		text, _ := json.Marshal(f.text) // encoding a string cannot fail
		dst = append(dst, text...)
	}
	return append(dst, '}', '\n')
}

// isJSONSafe reports whether s is ASCII text that needs no escaping in JSON.
func isJSONSafe(s string) bool {
	for i := range len(s) {
		if c := s[i]; c < ' ' || c > '~' || c == '"' || c == '\\' {
			return false
		}
	}
	return true
}

// parse parses the stored query string.
func (rec *record) parse() (f *postback.Form, r postback.Report, err error) {
	f = &postback.Form{}
	f.ReadQuery([]byte(rec.Query))
	r, err = f.Report()
	return f, r, err
}

// timeOf returns the arrival time that is encoded in the ID of a postback.
func timeOf(id string) time.Time {
	micros, _ := strconv.ParseInt(id[strings.LastIndexByte(id, '.')+1:], 36, 64)
	return time.UnixMicro(micros).UTC()
}

// toAPI converts rec to the form that the admin API returns. It redacts tokens, which earlier
// releases stored if they were in an unexpected parameter.
func (rec *record) toAPI(node string, retried bool) salesapi.PostbackRecord {
	_, r, _ := rec.parse() // an invalid query still yields the fields that could be parsed
	p := salesapi.PostbackRecord{
		ID: rec.ID, Node: node, Time: timeOf(rec.ID), Client: rec.Client, Token: rec.Token, Query: redact.String(rec.Query), Result: rec.Result, Answer: rec.Status,
		Parameter: redact.String(rec.Parameter), Reason: redact.String(rec.Reason), ClickID: strings.ToLower(r.ClickID), TxID: r.TxID, Status: r.Status,
		Payout: string(r.Payout), Currency: r.Currency, RetryOf: rec.RetryOf, Retried: retried,
	}
	if rec.Currency != "" {
		p.Currency = rec.Currency
	}
	return p
}
