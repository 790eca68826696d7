package services

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"turnout/admin/linkfile/entry"
	"turnout/internal/advice"
	"turnout/raftstore/link"
)

// A kvDecoder reads a Workers KV bulk file.
type kvDecoder struct {
	entry.Queue
	array   arrayScanner
	skipped int
}

// NewKVDecoder returns a decoder for a Workers KV bulk file.
func NewKVDecoder(o entry.Options, file *entry.Text) entry.Decoder { return newKVDecoder(o, file) }

func newKVDecoder(o entry.Options, file *entry.Text) *kvDecoder {
	k := &kvDecoder{Queue: entry.NewQueue(o, file, entry.PathCaseSettings(o.Fold)), array: arrayScanner{src: file.Reader, line: 1}}
	if o.LastSegment {
		*k.Settings.SlugFrom = link.SlugFromLastSegment
	}
	return k
}

func (k *kvDecoder) Next() (entry.Item, error) {
	return entry.Decode(&k.Queue, k.array.next, k.parseElement)
}

// Skipped returns the number of entries skipped so far because their keys lack the key prefix.
func (k *kvDecoder) Skipped() int { return k.skipped }

func (k *kvDecoder) parseElement(at *entry.Item, element []byte) error {
	p, err := decodePair(element)
	if p != nil {
		at.Slug = entry.Clip(p.Key)
		if !strings.HasPrefix(p.Key, k.Opts.KeyPrefix) {
			k.skipped++
			return nil
		}
	}
	if err != nil {
		return err
	}
	l, err := k.link(p)
	if err != nil {
		return err
	}
	if err := k.Add(*at, l, p.Key, nil); err != nil {
		return err
	}
	if len(p.unknown) > 0 {
		it := &k.Items[len(k.Items)-1]
		it.Warning = errors.Join(it.Warning, fmt.Errorf("wrangler has no property %q, so it was ignored", entry.Clip(p.unknown[0])))
	}
	return nil
}

// A kvPair is one element of a bulk file.
type kvPair struct {
	Key, Value string
	Expiration *int64 // Unix time in seconds
	TTL        *int64 // in seconds
	Metadata   json.RawMessage
	Base64     bool
	unknown    []string
}

// decodePair decodes one element. If the element is invalid but has a readable key, decodePair
// returns the pair along with the error.
func decodePair(element []byte) (*kvPair, error) {
	if !utf8.Valid(element) {
		return nil, entry.ErrInvalidUTF8
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(element, &fields); err != nil || fields == nil {
		return nil, fmt.Errorf(`the entry is not a JSON object like {"key":"…","value":"…"}`)
	}
	p := new(kvPair)
	err := p.parseString("key", fields["key"], &p.Key)
	if err != nil {
		return nil, err
	}
	for name, raw := range fields {
		err = errors.Join(err, p.set(name, raw))
	}
	slices.Sort(p.unknown)
	if _, ok := fields["value"]; !ok {
		err = errors.Join(err, errors.New(`the entry has no "value"`))
	}
	return p, err
}

func (p *kvPair) set(name string, raw json.RawMessage) error {
	switch name {
	case "key":
		return nil
	case "value":
		return p.parseString(name, raw, &p.Value)
	case "expiration":
		return p.setSeconds(name, raw, &p.Expiration)
	case "expiration_ttl":
		return p.setSeconds(name, raw, &p.TTL)
	case "metadata":
		if !bytes.Equal(raw, []byte("null")) {
			p.Metadata = raw
		}
		return nil
	case "base64":
		if json.Unmarshal(raw, &p.Base64) != nil || raw[0] == 'n' {
			return fmt.Errorf("base64 is %s, want true or false", entry.Clip(string(raw)))
		}
		return nil
	}
	p.unknown = append(p.unknown, name)
	return nil
}

// parseString decodes the JSON string raw into dst. It rejects unpaired surrogates.
func (p *kvPair) parseString(name string, raw json.RawMessage, dst *string) error {
	if len(raw) == 0 {
		return fmt.Errorf("the entry has no %q", name)
	}
	if raw[0] != '"' || json.Unmarshal(raw, dst) != nil {
		return fmt.Errorf("%s is %s, want a string", name, entry.Clip(string(raw)))
	}
	const replacement = "\ufffd" // json.Unmarshal substitutes it for an unpaired surrogate
	if strings.Contains(*dst, replacement) && !strings.Contains(string(raw), replacement) && !strings.Contains(strings.ToLower(string(raw)), `\ufffd`) {
		return fmt.Errorf("%s has an unpaired surrogate written with \\u", name)
	}
	return nil
}

func (p *kvPair) setSeconds(name string, raw json.RawMessage, dst **int64) error {
	n, err := parseSeconds(name, raw)
	*dst = &n
	return err
}

func parseSeconds(name string, raw json.RawMessage) (int64, error) {
	f, err := strconv.ParseFloat(string(raw), 64)
	n := int64(f)
	if err != nil || f != float64(n) || n <= 0 || n > 1<<38 {
		return 0, fmt.Errorf("%s is %s, want a whole number of seconds, more than 0", name, entry.Clip(string(raw)))
	}
	return n, nil
}

// minExpiry is the shortest time to expiration that Workers KV accepts.
const minExpiry = 60 * time.Second

// link converts a pair to a link.
func (k *kvDecoder) link(p *kvPair) (*link.Link, error) {
	l := link.New()
	l.Domain = k.Opts.DefaultDomain()
	l.Status = k.Opts.DefaultStatus()
	l.Query = k.Opts.Query
	var err error
	if l.Slug, err = k.slug(strings.TrimPrefix(p.Key, k.Opts.KeyPrefix)); err != nil {
		return nil, err
	}
	value := p.Value
	if p.Base64 {
		b, err := base64.StdEncoding.DecodeString(value)
		if err != nil || !utf8.Valid(b) {
			return nil, errors.New("the value isn't base64 text, although base64 is true")
		}
		value = string(b)
	}
	if l.ExpiresAt, err = k.expiry(p); err != nil {
		return nil, err
	}
	if err := k.applyValue(l, value); err != nil {
		return nil, err
	}
	if p.Metadata != nil {
		var b bytes.Buffer
		if err := json.Compact(&b, p.Metadata); err != nil {
			return nil, err
		}
		l.Note = b.String()
	}
	return l, nil
}

// slug returns the slug for a key whose key prefix has been removed. Workers see the
// percent-encoded path, so escapes in the key are decoded.
func (k *kvDecoder) slug(key string) (string, error) {
	if i := strings.IndexByte(key, '/'); i >= 0 && k.Opts.LastSegment {
		return "", fmt.Errorf("the key %q has a slash, so it can't be the last segment of a path", entry.Clip(key))
	}
	if key == "" {
		return "", errors.New("the key is empty after its prefix")
	}
	plain, err := entry.UnescapeKey(key)
	if err == nil && k.Opts.Fold {
		err = entry.CheckLowerCase(key, plain)
	}
	return k.Opts.Prefix + plain, err
}

// expiry returns the expiration time of p, or nil if it has none. As in Workers KV, expiration_ttl
// takes precedence over expiration.
func (k *kvDecoder) expiry(p *kvPair) (*time.Time, error) {
	var at time.Time
	switch {
	case p.TTL != nil && *p.TTL < int64(minExpiry/time.Second):
		return nil, fmt.Errorf("expiration_ttl is %d, but the service needs at least %.0f", *p.TTL, minExpiry.Seconds())
	case p.TTL != nil && k.Opts.AsOf.IsZero():
		return nil, errors.New("expiration_ttl counts from the upload; set its time, as in as_of=2026-11-27T00:00:00Z")
	case p.TTL != nil:
		at = k.Opts.AsOf.Add(time.Duration(min(*p.TTL, 1<<33)) * time.Second)
	case p.Expiration != nil:
		at = time.Unix(*p.Expiration, 0)
	default:
		return nil, nil
	}
	return &at, nil
}

// urlFields returns a choice for each of the first fields of a JSON object that hold a URL.
func urlFields(object string) (choices []advice.Choice) {
	const maxChoices = 5
	var fields map[string]any
	_ = json.Unmarshal([]byte(object), &fields) // A malformed object has no fields to offer.
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if text, _ := fields[name].(string); strings.Contains(text, "://") && len(choices) < maxChoices {
			choices = append(choices, advice.Set("value", "json:"+name))
		}
	}
	return choices
}

// applyValue sets the target of l from a pair's value. If the value is a JSON object, it may also
// contain fields of the Sink link shortener. Supported fields are applied to l, and unsupported
// ones cause an error.
func (k *kvDecoder) applyValue(l *link.Link, value string) error {
	field, isJSON := strings.CutPrefix(k.Opts.Value, "json:")
	if !isJSON {
		if strings.HasPrefix(strings.TrimSpace(value), "{") {
			return advice.Newf("the value is a JSON object; say which of its fields is the ").InText("target, as in value=json:url").InSummary("destination").Offer(urlFields(value)...)
		}
		l.Target = entry.EscapeBraces(value)
		return nil
	}
	var fields map[string]json.RawMessage
	var target string
	if json.Unmarshal([]byte(value), &fields) != nil {
		return fmt.Errorf("the value is not a JSON object with a field %q", field)
	}
	if raw, ok := fields[field]; !ok || raw[0] != '"' || json.Unmarshal(raw, &target) != nil {
		return fmt.Errorf("the value has no field %q that is a string", field)
	}
	l.Target = entry.EscapeBraces(target)
	delete(fields, field)
	for _, other := range unsupportedSinkFields {
		if isSet(fields[other.field]) {
			return fmt.Errorf("the value has a field %q, which %s", other.field, other.what)
		}
	}
	return applySinkFields(l, fields)
}

var arrayOfObjects = regexp.MustCompile(`^\s*\[\s*\{`)

var kvKey = regexp.MustCompile(`[{,]\s*"key"\s*:`)

var kvValue = regexp.MustCompile(`[{,]\s*"value"\s*:`)

// IsWorkersKV reports whether a file looks like a JSON array of objects with a "key" or "value"
// field.
func IsWorkersKV(h *entry.Head) bool {
	return arrayOfObjects.Match(h.Data) && (kvKey.Match(h.Data) || kvValue.Match(h.Data))
}
