package erasure

import (
	"bytes"
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"

	"turnout/api"
	"turnout/clicklog"
	"turnout/clicklog/click"
	"turnout/internal/urlencoded"
	"turnout/sales/state/conversions"
)

// Find returns this node's clicks that match q, including those in copies of other nodes' clicks.
// Of each dataset, it returns the newest q.Limit+1 matches. q must be valid.
func (s *Service) Find(ctx context.Context, q api.ClickSearch) (found []api.FoundClick, err error) {
	m := newMatcher(q)
	if q.Order != "" {
		ids, clicked, err := s.clicksOfOrder(ctx, q.Order)
		if err != nil {
			return nil, err
		}
		m.ids = slices.DeleteFunc(ids, func(id string) bool { return q.ClickID != "" && id != q.ClickID })
		if len(m.ids) == 0 {
			return nil, nil
		}
		// The sale identifies the click even if the click's record has expired. The placeholder of an order
		// with only a coupon is listed too, because erasing it unlinks the store's customer.
		for _, text := range m.ids {
			if q.Text+q.IP+q.Visitor == "" && !clicked[text].Before(q.Since) {
				found = append(found, api.FoundClick{ID: text, Time: clicked[text]})
			}
		}
	}
	err = s.opts.Datasets(ctx, func(d *Dataset) error {
		var c click.Click
		var newest []api.FoundClick
		err := d.Log.Scan(ctx, q.Since, func(r clicklog.Record) {
			if click.RecordType(r.Payload) != click.TypeClick || c.Decode(r.Payload) != nil || !m.matches(&c) {
				return
			}
			newest = append(newest[max(len(newest)-q.Limit, 0):], api.FoundClick{
				ID: string(c.ID), Time: c.Time, Node: d.Node, Domain: c.Domain, Slug: string(c.Slug), Visitor: string(c.Visitor),
				AddressKey: string(c.IPKey), IP: string(c.IP), UserAgent: string(c.UserAgent), Referrer: string(c.Referrer), Query: string(c.Query),
			})
		})
		found = append(found, newest...)
		return err
	})
	return found, err
}

// clicksOfOrder returns the IDs of the clicks that have a conversion with the given order number, and
// the time of each click.
func (s *Service) clicksOfOrder(ctx context.Context, order string) (ids []string, clicked map[string]time.Time, err error) {
	if state, err := conversions.Of(s.opts.Store).AwaitLedger(ctx); err != nil {
		return nil, nil, err
	} else if state != conversions.LedgerComplete {
		return nil, nil, api.NewProblem(api.KindUpgradePending, "order numbers can be searched once all nodes are upgraded and have added their sales to the ledger")
	}
	found, err := conversions.Of(s.opts.Store).ConversionsByOrder(map[string]bool{order: true})
	clicked = map[string]time.Time{}
	for _, e := range found[order] {
		ids, clicked[e.ClickID] = append(ids, e.ClickID), e.Clicked
	}
	return ids, clicked, err
}

// A matcher selects the clicks of an [api.ClickSearch].
type matcher struct {
	api.ClickSearch
	ids       []string // nil matches any ID
	addresses []string // the forms in which a record can have the address
	text      []byte   // in lower case
	decoded   []byte   // buffer for contains
}

func newMatcher(q api.ClickSearch) *matcher {
	m := &matcher{ClickSearch: q, text: []byte(strings.ToLower(q.Text))}
	if q.ClickID != "" {
		m.ids = []string{q.ClickID}
	}
	if address, err := netip.ParseAddr(q.IP); err == nil {
		address = address.Unmap().WithZone("")
		bits := 48
		if address.Is4() {
			bits = 24
		}
		network := netip.PrefixFrom(address, bits).Masked()
		m.addresses = []string{address.String(), network.Addr().String(), network.String()}
	}
	return m
}

func (m *matcher) matches(c *click.Click) bool {
	switch {
	case len(c.ID) == 0, // The click has been erased.
		c.Time.Before(m.Since),
		m.ids != nil && !slices.Contains(m.ids, string(c.ID)),
		m.Visitor != "" && m.Visitor != string(c.Visitor),
		m.IP != "" && !slices.Contains(m.addresses, string(c.IP)):
		return false
	}
	return m.Text == "" || m.contains(c.Query) || m.contains(c.Referrer) || m.contains(c.Path) || m.contains(c.Target)
}

// contains reports whether part of a URL contains the text, either as it is or percent-encoded.
func (m *matcher) contains(part []byte) bool {
	if bytes.Contains(bytes.ToLower(part), m.text) {
		return true
	}
	m.decoded = urlencoded.AppendDecoded(m.decoded[:0], part)
	return bytes.Contains(bytes.ToLower(m.decoded), m.text)
}
