package keeper

import (
	"context"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"turnout/clicklog/click"
	"turnout/raftstore/link"
	"turnout/raftstore/module"
	"turnout/sales/attribution"
	"turnout/sales/credit"
	"turnout/sales/state/conversions"
	"turnout/sales/state/partners"
)

var noon = time.Date(2026, 11, 20, 12, 0, 0, 0, time.UTC)

// A fakeStore has links that are now tagged "ben", and a few partners. Its other methods panic.
type fakeStore struct {
	Store
}

func (s *fakeStore) LinkByNumber(uint64) (*link.Link, error) {
	return &link.Link{Tags: []string{"ben"}}, nil
}

func (s *fakeStore) Partners() map[string]partners.Entry {
	return map[string]partners.Entry{
		"anna": {Name: "anna", Value: partners.Partner{Tags: []string{"anna"}, Share: "10"}},
		"eve":  {Name: "eve", Value: partners.Partner{Tags: []string{"eve"}, Params: map[string]string{"via": "e"}, Share: "10"}},
		"sam":  {Name: "sam", Value: partners.Partner{Tags: []string{"shared"}, Params: map[string]string{"via": "s"}, Share: "10"}},
		"tom":  {Name: "tom", Value: partners.Partner{Tags: []string{"shared"}, Share: "10"}},
		"ben":  {Name: "ben", Value: partners.Partner{Tags: []string{"ben"}}},
		"via":  {Name: "via", Value: partners.Partner{Tags: []string{"ben"}, Params: map[string]string{"via": "x"}}},
	}
}

func (s *fakeStore) LevelInUse() uint64 { return module.LatestLevel }

func (s *fakeStore) InOrder() []partners.Entry { return partners.Ranked(s.Partners()) }

func (s *fakeStore) At(uint64, time.Time) (partners.Past, error) {
	return partners.Past{Partners: s.InOrder()}, nil
}

func (s *fakeStore) CouponOwner(string, time.Time) (string, error) { return "anna", nil }

func (s *fakeStore) PartnerParameters() []string { return []string{"via"} }

func TestLookupChoosesPartnerAndRetry(t *testing.T) {
	origin := func(query string) attribution.Result {
		return attribution.Result{Origin: (&click.Origin{Variant: -1, Query: []byte(query)}).Append(nil)}
	}
	known := func(partner string, dimensions ...conversions.Dimension) conversions.Attribution {
		return conversions.Attribution{Click: conversions.ClickKnown, Partner: partner, Dimensions: dimensions}
	}
	lost := func(partner string) conversions.Lookup {
		return conversions.Lookup{Attribution: conversions.Attribution{Partner: partner, Doubts: conversions.ClickLost}, MissingSince: noon.Add(-missingTimeout)}
	}
	for _, tt := range []struct {
		name, tag    string // tag is empty for a conversion from before the ledger
		missingSince time.Time
		found        attribution.Result
		want         conversions.Lookup
	}{
		{"tags at the time", "anna", time.Time{}, origin("sub1=a&via=x"), conversions.Lookup{Attribution: known("anna", conversions.Dimension{Name: "sub1", Value: "a"})}},
		{"most conditions", "ben", time.Time{}, origin("via=x"), conversions.Lookup{Attribution: known("via")}},
		{"tags unknown", "", time.Time{}, origin("via=y"), conversions.Lookup{Attribution: known("ben"), Tags: []string{"ben"}}},
		{"partner certain without the click", "anna", time.Time{}, attribution.Result{Unavailable: true}, conversions.Lookup{Attribution: conversions.Attribution{Partner: "anna"}, Retry: true}},
		{"unavailable for long", "ben", noon.AddDate(0, 0, -9), attribution.Result{Unavailable: true}, conversions.Lookup{Retry: true}},
		{"missing", "ben", time.Time{}, attribution.Result{}, conversions.Lookup{Retry: true, MissingSince: noon}},
		{"missing for long", "ben", noon.Add(-missingTimeout), attribution.Result{}, conversions.Lookup{MissingSince: noon.Add(-missingTimeout)}},
		{"lost, with a certain partner", "anna", noon.Add(-missingTimeout), attribution.Result{}, lost("anna")},
		{"lost, with one possible partner", "eve", noon.Add(-missingTimeout), attribution.Result{}, lost("")},
		{"lost, with two possible partners", "shared", noon.Add(-missingTimeout), attribution.Result{}, lost("")},
	} {
		e := &conversions.Entry{Versions: []conversions.EntryVersion{{}}}
		if tt.tag != "" {
			e.Tags, e.Versions[0].Source = []string{tt.tag}, conversions.SourcePostback
		}
		k := &Keeper{Store: &fakeStore{}, Partners: &fakeStore{}, Now: func() time.Time { return noon }}
		got, err := k.lookup(credit.New(k.Store, k.Partners), conversions.Unattributed{Entry: e, MissingSince: tt.missingSince}, tt.found)
		if diff := cmp.Diff(tt.want, got, cmpopts.EquateEmpty()); diff != "" || err != nil {
			t.Errorf("%s: error %v (-want +got):\n%s", tt.name, err, diff)
		}
	}
}

func TestCouponDoesNotGetALostClickThatMayHaveAPartner(t *testing.T) {
	k := &Keeper{Store: &fakeStore{}, Partners: &fakeStore{}, Now: func() time.Time { return noon }}
	e := &conversions.Entry{Tags: []string{"shared"}, Order: conversions.Order{Coupon: "ANNA10"}, Versions: []conversions.EntryVersion{{Source: conversions.SourceStore}}}
	got, err := k.lookup(credit.New(k.Store, k.Partners), conversions.Unattributed{Entry: e, MissingSince: noon.Add(-missingTimeout)}, attribution.Result{})
	if diff := cmp.Diff(conversions.Attribution{Doubts: conversions.ClickLost}, got.Attribution, cmpopts.EquateEmpty()); diff != "" || err != nil {
		t.Errorf("error %v (-want +got):\n%s", err, diff)
	}
}

// A hungSource blocks lookups until it is closed.
type hungSource chan struct{}

func (s hungSource) Find(context.Context, []string) map[string]attribution.Result {
	<-s
	return nil
}

func TestPostbacksDoNotWaitForAHungLookup(t *testing.T) {
	source := make(hungSource)
	defer close(source)
	k := &Keeper{Store: &fakeStore{}, Partners: &fakeStore{}, Origins: source}
	for range 2 {
		if got := k.Attribute(t.Context(), make([]conversions.Conversion, 1)); got != nil {
			t.Errorf("Attribute = %v, want nil", got)
		}
	}
}
