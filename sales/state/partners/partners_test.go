package partners

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"turnout/internal/money"
	"turnout/internal/record"
	"turnout/raftstore/collection"
	"turnout/raftstore/module"
	"turnout/raftstore/module/moduletest"
	"turnout/sales/state/conversions"
	"turnout/sales/state/statements"
)

var epoch = time.Date(2026, 11, 20, 6, 0, 0, 0, time.UTC)

// testPartners is a Partners backed by a database, without Raft.
type testPartners struct {
	*Partners
	t     *testing.T
	state *moduletest.State
}

func newPartners(t *testing.T, names ...string) *testPartners {
	t.Helper()
	state := moduletest.New(t, Bucket, DeliveriesBucket, TimelineBucket, conversions.Bucket, conversions.OutboxBucket, conversions.LedgerBucket, conversions.IndexBucket, conversions.BlockBucket, statements.Bucket)
	s := &testPartners{New(state), t, state}
	state.Modules = []any{s.Partners}
	for _, name := range names {
		s.do(func(tx *module.Tx, at module.Stamp) (module.Result, error) {
			return s.all.Apply(collection.Write[Partner]{Name: name, Value: new(withURL("https://partner.example/"))}, tx, at)
		})
	}
	return s
}

func withURL(url string) Partner {
	p := Default()
	p.URL = url
	return p
}

func (s *testPartners) do(fn func(*module.Tx, module.Stamp) (module.Result, error)) module.Result {
	return s.state.Apply(epoch, fn)
}

// apply encodes, decodes and applies a command.
func apply[C interface {
	module.Command
	Apply(*Partners, *module.Tx, module.Stamp) (module.Result, error)
}](s *testPartners, c C, decode func(*record.Decoder) (C, error)) module.Result {
	s.t.Helper()
	d := record.Decode(c.AppendBody(nil))
	read, err := decode(&d)
	if err != nil {
		s.t.Fatal(err)
	}
	return s.do(func(tx *module.Tx, at module.Stamp) (module.Result, error) {
		return read.Apply(s.Partners, tx, at)
	})
}

func (s *testPartners) queue(numbers ...uint64) {
	s.do(func(tx *module.Tx, _ module.Stamp) (r module.Result, err error) {
		for _, n := range numbers {
			err = errors.Join(err, s.Enqueue(tx, version(n)))
		}
		return r, err
	})
}

func version(n uint64) *conversions.Pending {
	return &conversions.Pending{Number: n, Seq: 1, Conversion: conversions.Conversion{
		ClickID: "c", Clicked: epoch, TxID: fmt.Sprint(n), Status: conversions.Sale, Payout: "1.50", Currency: "EUR", Reported: epoch.Add(time.Minute),
	}}
}

// checkQueues verifies the numbers in the routing queues and in the queues of partner "a".
func (s *testPartners) checkQueues(what string, unrouted, deferred, waiting, refused []uint64) {
	s.t.Helper()
	var got [4][]uint64
	for i, set := range []bool{false, true} {
		list, err := s.UnroutedConversions(set, 0, 10_000)
		for _, v := range list {
			got[i] = append(got[i], v.Number)
			if v.Deferred != set || v.TxID != fmt.Sprint(v.Number) {
				s.t.Errorf("%s: %+v", what, v)
			}
		}
		s.noError(err)
	}
	list, err := s.WaitingPostbacks("a", 0, 10_000)
	s.noError(err)
	for _, v := range list {
		got[2] = append(got[2], v.Number)
	}
	gone, err := s.RefusedPostbacks("a")
	s.noError(err)
	for _, v := range gone {
		got[3] = append(got[3], v.Number)
	}
	if !slices.EqualFunc(got[:], [][]uint64{unrouted, deferred, waiting, refused}, slices.Equal) {
		s.t.Errorf("%s: unsorted, aside, waiting, refused are %v", what, got)
	}
}

func (s *testPartners) noError(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *testPartners) route(items ...Routing) {
	s.t.Helper()
	apply(s, Route{items: items}, DecodeRoute)
}

func (s *testPartners) recordOutcomes(items ...Outcome) {
	s.t.Helper()
	apply(s, RecordOutcomes{items: items, problems: map[string]string{}}, DecodeRecordOutcomes)
}

func TestPostbackLifecycle(t *testing.T) {
	s := newPartners(t)
	s.queue(1)
	s.checkQueues("without partners", nil, nil, nil, nil)
	s = newPartners(t, "a", "b")
	s.queue(2, 3, 4, 5)
	s.checkQueues("queued", []uint64{2, 3, 4, 5}, nil, nil, nil)
	to := []string{"a", "gone"}
	for range 2 { // The command is idempotent.
		s.route(Routing{Number: 2, To: to, Origin: []byte("o")}, Routing{Number: 3, To: to, Defer: true}, Routing{Number: 4}, Routing{Number: 5, Lost: true, To: to})
		s.checkQueues("sorted", nil, []uint64{3}, []uint64{2, 3, 5}, nil)
	}
	s.route(Routing{Number: 3, Deferred: true, To: []string{"b"}})
	s.checkQueues("sorted later", nil, nil, []uint64{2, 3, 5}, nil)
	for range 2 {
		s.recordOutcomes(Outcome{Partner: "a", Number: 2, Sent: true}, Outcome{Partner: "a", Number: 3, Response: "no"}, Outcome{Partner: "gone", Number: 1})
		s.checkQueues("with outcomes", nil, nil, []uint64{5}, []uint64{3})
	}
	apply(s, RecordOutcomes{problems: map[string]string{"a": "503", "gone": "x"}}, DecodeRecordOutcomes)
	counts, err := s.PostbackCounts()
	want := map[string]Counts{
		"a": {Waiting: 1, Sent: 1, Refused: 1, Kept: 1, RefusedAt: epoch, Problem: "503", Since: epoch},
		"b": {Waiting: 1}, "": {Refused: 1, RefusedAt: epoch},
	}
	if err != nil || !reflect.DeepEqual(counts, want) {
		t.Errorf("counts are\n%+v, %v, want\n%+v", counts, err, want)
	}
	apply(s, Resend{"a"}, DecodeResend)
	s.checkQueues("sent again", nil, nil, []uint64{3, 5}, nil)
	if r := apply(s, Resend{"gone"}, DecodeResend); !errors.Is(r.Refusal, module.ErrNotFound) {
		t.Errorf("of no partner: %v", r.Refusal)
	}
	s.do(func(tx *module.Tx, at module.Stamp) (module.Result, error) {
		return s.all.Apply(collection.Write[Partner]{Name: "a"}, tx, at)
	})
	s.checkQueues("removed", nil, nil, nil, nil)
	if counts, err := s.PostbackCounts(); err != nil || len(counts) != 2 || len(s.Partners.Partners()) != 1 {
		t.Errorf("counts are %+v, %v", counts, err)
	}
}

// Only the latest MaxRefused refusals are stored, but all are counted.
func TestStoredRefusalsAreBounded(t *testing.T) {
	s := newPartners(t, "a")
	for from := uint64(1); from <= MaxRefused+10; from += 10 {
		var sorted []Routing
		var outcomes []Outcome
		var queued []uint64
		for n := from; n < from+10; n++ {
			queued = append(queued, n)
			sorted, outcomes = append(sorted, Routing{Number: n, To: []string{"a"}}), append(outcomes, Outcome{Partner: "a", Number: n})
		}
		s.queue(queued...)
		s.route(sorted...)
		s.recordOutcomes(outcomes...)
	}
	list, err := s.RefusedPostbacks("a")
	counts, failed := s.PostbackCounts()
	if c := counts["a"]; err != nil || failed != nil || len(list) != MaxRefused || list[0].Number != 11 || c.Kept != MaxRefused || c.Refused != MaxRefused+10 {
		t.Errorf("%d are kept, and the counts are %+v, %v, %v", len(list), c, err, failed)
	}
}

// A refusal is not resent if a newer version has superseded it.
func TestResendKeepsTheOrder(t *testing.T) {
	s := newPartners(t, "a")
	booked := conversions.New(s.state)
	report := func(txID string, status conversions.Status, payout money.Amount) {
		s.do(func(tx *module.Tx, at module.Stamp) (module.Result, error) {
			c := conversions.Conversion{ClickID: "c", Clicked: epoch, TxID: txID, Status: status, Payout: payout, Currency: "EUR", Reported: epoch}
			return conversions.Convert{By: "a", Items: []conversions.Conversion{c}}.Apply(booked, tx, at)
		})
	}
	report("both refused", conversions.Sale, "1")
	report("both refused", conversions.Sale, "2")
	report("the newer was sent", conversions.Sale, "1")
	report("the newer was sent", conversions.Sale, "2")
	report("rejected since", conversions.Sale, "1")
	report("rejected since", conversions.Rejected, "0")
	report("not of interest since", conversions.Sale, "1")
	report("not of interest since", conversions.Lead, "1")
	for n := range uint64(8) {
		if n != 5 && n != 7 { // The partner receives only sales.
			s.route(Routing{Number: n + 1, To: []string{"a"}})
			s.recordOutcomes(Outcome{Partner: "a", Number: n + 1, Sent: n == 3})
		}
	}
	apply(s, Resend{"a"}, DecodeResend)
	var got []uint64
	waiting, err := s.WaitingPostbacks("a", 0, 10)
	s.noError(err)
	for _, v := range waiting {
		got = append(got, v.Number)
	}
	counts, err := s.PostbackCounts()
	if want := (Counts{Waiting: 3, Sent: 1}); err != nil || !slices.Equal(got, []uint64{1, 2, 7}) || counts["a"] != want {
		t.Errorf("%v are sent again, and the counts are %+v, %v", got, counts["a"], err)
	}
}

func TestShares(t *testing.T) {
	for _, test := range []struct{ payout, share, want money.Amount }{
		{"12.5", "100", "12.5"}, {"9.99", "70", "6.99"}, {"1", "33.3", "0.33"}, {"0", "50", "0.00"}, {"0.001", "50", "0.000"}, {"10", "0", "0.00"},
		{"123456789012345678", "12.5", "15432098626543209.75"},
	} {
		p := Partner{Share: test.share}
		if got, _ := p.ShareOf(test.payout, "USD"); got != test.want {
			t.Errorf("%s %% of %s is %s, want %s", test.share, test.payout, got, test.want)
		}
	}
}

func TestMacroValuesAreEscaped(t *testing.T) {
	u, err := ParseURL("https://p.example/x?a={sub1}&b={query.a b}{id}&c=%7B")
	if err != nil {
		t.Fatal(err)
	}
	got := u.Expand(func(macro string) string { return macro + "&x=ü/?#+ " })
	if want := "https://p.example/x?a=sub1%26x%3D%C3%BC%2F%3F%23%2B%20&b=query.a%20b%26x%3D%C3%BC%2F%3F%23%2B%20id%26x%3D%C3%BC%2F%3F%23%2B%20&c=%7B"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// Erasing a click keeps its postbacks, but removes the click's details from them.
func TestErasedClicks(t *testing.T) {
	s := newPartners(t, "a")
	s.queue(1, 2, 3)
	for n := range uint64(3) {
		s.route(Routing{Number: n + 1, To: []string{"a"}, Origin: []byte("origin")})
	}
	s.recordOutcomes(Outcome{Partner: "a", Number: 1, Response: "no"})
	apply(s, Erase{node: "a", clicks: []string{"another"}}, DecodeErase)
	waiting, err := s.WaitingPostbacks("a", 0, 10)
	if err != nil || len(waiting) != 2 || string(waiting[0].Origin) != "origin" {
		t.Errorf("waiting are %+v, %v", waiting, err)
	}
	apply(s, Erase{node: "a", clicks: []string{"another", "c"}}, DecodeErase)
	s.checkQueues("erased", nil, nil, []uint64{2, 3}, []uint64{1})
	refused, err := s.RefusedPostbacks("a")
	waiting, failed := s.WaitingPostbacks("a", 0, 10)
	if err != nil || failed != nil || refused[0].Origin != nil || refused[0].Response != "no" || waiting[0].Origin != nil || waiting[1].Origin != nil || waiting[0].Since != epoch {
		t.Errorf("refused %+v, waiting %+v, %v, %v", refused, waiting, err, failed)
	}
}

func TestConversionsAreQueuedOnlyWhileAPartnerHasAURL(t *testing.T) {
	s := newPartners(t)
	// Each call changes the partner, and then queues a version in the same transaction and in the next.
	setURL := func(url string, number uint64) {
		s.do(func(tx *module.Tx, at module.Stamp) (module.Result, error) {
			r, err := s.all.Apply(collection.Write[Partner]{Name: "a", Value: new(withURL(url))}, tx, at)
			return r, errors.Join(err, s.Enqueue(tx, version(number)))
		})
		s.queue(number + 1)
	}
	setURL("", 1)
	setURL("https://partner.example/", 3)
	setURL("", 5)
	s.checkQueues("after the changes", []uint64{3, 4}, nil, nil, nil)
}
