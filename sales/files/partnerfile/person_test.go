package partnerfile

import (
	"testing"

	"turnout/sales/salesapi"
	"turnout/sales/state/partners"
)

func TestPayoutDetailsNeverGoToANamesake(t *testing.T) {
	p := Plan{existing: map[string]partners.Entry{}}
	for name, label := range map[string]string{"anna-lee": "Anna Lee", "anna2": "Anna Lee", "mia-muller": "Mia Müller", "leo": "Leo Berg"} {
		p.existing[name] = partners.Entry{Name: name, Value: partners.Partner{Person: partners.Person{DisplayName: label}}}
	}
	for label, want := range map[string]string{
		"Anna Lee":   "",
		"anna-lee":   "anna-lee",
		"Mia Muller": "",
		"mia müller": "mia-muller",
		"Leo":        "leo",
		"Leo Berg":   "leo",
		"Noa Berg":   "noa-berg",
	} {
		got, err := p.nameOf(&salesapi.ImportedPartner{Label: label, Payout: &partners.Payout{}})
		if got != want || (err != nil) != (want == "") {
			t.Errorf("%s: got %q, %v; want %q", label, got, err, want)
		}
	}
}
