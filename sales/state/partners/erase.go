package partners

import (
	"bytes"
	"context"
	"encoding/binary"
	"maps"
	"slices"
	"strings"

	"turnout/internal/record"
	"turnout/raftstore/module"
	"turnout/sales/state/conversions"
)

// EraseClicks removes the details of the given clicks from all waiting and refused postbacks. The
// postbacks themselves are kept, so partners are still notified of the conversions.
func (p *Partners) EraseClicks(ctx context.Context, ids []string) error {
	if len(p.Partners()) == 0 {
		return nil
	}
	for batch := range slices.Chunk(ids, maxItems) {
		if _, _, err := p.log.Submit(ctx, Erase{node: p.log.NodeID(), clicks: batch}); err != nil {
			return err
		}
	}
	return nil
}

// Erase is the command that removes click details from postbacks.
type Erase struct {
	node   string
	clicks []string
}

// Proposer implements [module.MemberCommand].
func (c Erase) Proposer() string { return c.node }

// AppendBody implements [module.Command].
func (c Erase) AppendBody(dst []byte) []byte {
	dst = binary.AppendUvarint(record.AppendString(dst, c.node), uint64(len(c.clicks)))
	for _, id := range c.clicks {
		dst = record.AppendString(dst, id)
	}
	return dst
}

// DecodeErase decodes a command written by [Erase.AppendBody].
func DecodeErase(d *record.Decoder) (Erase, error) {
	c := Erase{node: d.Name("node id")}
	for range d.Count("number of clicks") {
		c.clicks = append(c.clicks, d.String("click"))
	}
	return c, d.Done()
}

// Apply scans the waiting and refused postbacks, and clears Origin in the postbacks of the given
// clicks.
func (c Erase) Apply(p *Partners, tx *module.Tx, at module.Stamp) (module.Result, error) {
	_, err := erasePostbacks(p, tx, c.clicks, false)
	return module.Result{Index: at.Index}, err
}

// eraseClicks is like [Erase.Apply], and also removes the bodies of the partners' responses to these
// postbacks, because a response may quote the request.
func eraseClicks(tx *module.Tx, clickIDs []string) error {
	p := Of(tx.State)
	affected, err := erasePostbacks(p, tx, clickIDs, true)
	if err != nil {
		return err
	}
	t := begin(p, tx)
	for _, partner := range affected {
		n, err := t.countsFor(partner)
		if err != nil {
			return err
		}
		n.Problem = WithoutBody(n.Problem)
	}
	_, err = t.finish(module.Stamp{})
	return err
}

// WithoutBody returns only the HTTP status of a partner's response, such as [Counts.Problem]. It
// returns the description of a network error unchanged.
func WithoutBody(response string) string {
	if response != "" && '0' <= response[0] && response[0] <= '9' {
		response, _, _ = strings.Cut(response, ":")
	}
	return response
}

// erasePostbacks clears Origin in the postbacks of the given clicks, and returns the sorted names
// of their partners. If responses is true, it also removes the bodies of the stored responses.
func erasePostbacks(store *Partners, tx *module.Tx, clickIDs []string, responses bool) (partners []string, err error) {
	tx.AfterCommit(store.notify)
	clicks := make(map[string]bool, len(clickIDs))
	for _, id := range clickIDs {
		clicks[id] = true
	}
	b := tx.Bolt.Bucket([]byte(DeliveriesBucket))
	// The changes are written after the scan, because a write invalidates the cursor.
	changed := map[string][]byte{}
	cursor := b.Cursor()
	for k, v := cursor.Seek([]byte{keyWaiting}); k != nil && k[0] <= keyRefused; k, v = cursor.Next() {
		body, err := record.Unseal(k, v)
		if err != nil {
			return nil, err
		}
		var r Refusal
		if k[0] == keyRefused {
			r, err = decodeRefusal(k, body)
		} else {
			r.Postback, err = decodePostback(k, body)
		}
		if err != nil {
			return nil, err
		}
		if !clicks[r.ClickID] {
			continue
		}
		r.Origin = nil
		if responses {
			r.Response = WithoutBody(r.Response)
		}
		changed[string(k)] = r.Postback.append(nil)
		if k[0] == keyRefused {
			changed[string(k)] = r.append(nil)
		}
		partner, _, _ := bytes.Cut(k[1:], []byte{0})
		partners = append(partners, string(partner))
	}
	for _, k := range slices.Sorted(maps.Keys(changed)) {
		if err := tx.Put(b, []byte(k), changed[k]); err != nil {
			return nil, err
		}
	}
	slices.Sort(partners)
	return slices.Compact(partners), nil
}

// impersonalDimensions lists the dimensions that a sale keeps when its click is erased. The list
// affects how commands are applied, so it must never change.
var impersonalDimensions = []string{"country", "device", "os", "browser", "variant"}

// PersonalFilter implements [conversions.Partners]. Like the clicks themselves, sales and costs keep the
// parameters that identify a partner.
func (p *Partners) PersonalFilter(tx *module.Tx) (func(conversions.Dimension) bool, error) {
	entries, err := partnerType.ReadAll(tx.Bolt)
	kept := map[conversions.Dimension]bool{}
	for _, e := range entries {
		for name, value := range e.Value.Params {
			kept[conversions.Dimension{Name: strings.ToLower(name), Value: value}] = true
		}
	}
	return func(d conversions.Dimension) bool {
		return !slices.Contains(impersonalDimensions, d.Name) && !kept[conversions.Dimension{Name: strings.TrimPrefix(d.Name, "query."), Value: d.Value}]
	}, err
}
