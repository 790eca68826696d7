package partnerfile

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"net/mail"
	"reflect"
	"slices"
	"strings"

	"turnout/api"
	"turnout/internal/advice"
	"turnout/internal/sheet"
	"turnout/sales/salesapi"
	"turnout/sales/state/partners"
)

// parsePerson sets the email address, the note and the payout details of v, as far as they are usable.
func (t *table) parsePerson(row *sheet.Row, v *salesapi.ImportedPartner) {
	text := func(field string) string {
		cell := t.cell(row, field)
		if cell.Err != nil {
			t.leaveOut("%v", advice.InField(field, cell.Err))
			return ""
		}
		return strings.TrimSpace(cell.Text)
	}
	if email := bareAddress(text("email")); t.isUsable(partners.Person{Email: email}) {
		v.Email = email
	}
	if note := text("note"); t.isUsable(partners.Person{Note: note}) {
		v.Note = note
	}
	method, details := text("payout_method"), text("payout_details")
	accounts := []partners.Payout{
		{Method: partners.PayPal, Email: text("paypal")},
		{Method: partners.Wise, Email: text("wise")},
		{Method: partners.ByHand, Details: details},
	}
	switch service := strings.ToLower(method); {
	case service == partners.PayPal || service == partners.Wise:
		accounts = []partners.Payout{{Method: service, Email: cmp.Or(text(service), details)}}
	case method != "" && details != "":
		accounts = []partners.Payout{{Method: partners.ByHand, Details: method + ": " + details}}
	case method != "":
		accounts = []partners.Payout{{Method: partners.ByHand, Details: method}}
	default:
		accounts = slices.DeleteFunc(accounts, func(p partners.Payout) bool { return p.Email+p.Details == "" })
	}
	holder := text("account_holder")
	var usable []partners.Payout
	for _, account := range accounts {
		account.Email, account.Holder = bareAddress(account.Email), holder
		if t.isUsable(partners.Person{Payout: &account}) {
			usable = append(usable, account)
		}
	}
	if len(usable) > 1 {
		t.leaveOut("the payout details, because the row has several ways to pay; keep one, or add a column for the payout method")
	} else if len(usable) == 1 {
		v.Payout = &usable[0]
	}
}

// isUsable reports whether a partner can have the details in person. If not, it records why they are left out.
func (t *table) isUsable(person partners.Person) bool {
	partner := partners.Default()
	partner.Tags, partner.Person = []string{"any"}, person
	err := partner.Validate()
	if err != nil {
		t.leaveOut("%v", err)
	}
	return err == nil
}

// bareAddress returns the address in a text such as "Mia <mia@example.com>". It returns other texts unchanged.
func bareAddress(text string) string {
	if a, err := mail.ParseAddress(text); err == nil && strings.HasSuffix(text, ">") {
		return a.Address
	}
	return text
}

// nameOf returns the name of the row's partner. If the label has no Latin spelling, the name comes from the slug,
// a coupon or a hash of the label. If no partner has that name, but one is displayed as the label, the row is that one's.
func (p *Plan) nameOf(v *salesapi.ImportedPartner) (string, error) {
	name := latinName(v.Label)
	if name == "" {
		for _, text := range append([]string{v.Slug}, v.Coupons...) {
			name = cmp.Or(name, latinName(text))
		}
		hash := sha256.Sum256([]byte(v.Label))
		name = cmp.Or(name, fmt.Sprintf("partner-%x", hash[:3]))
		// A coupon that has passed to someone else must not redirect the payments of its former owner.
		if other := p.existing[name].Value.DisplayName; other != "" && !strings.EqualFold(other, v.Label) {
			return "", advice.Newf("the partner %s already exists as %q; use that name, or another slug or coupon", name, other).WithCode(advice.NameTaken)
		}
	}
	// Different people's names can have the same Latin spelling, so that alone must not decide who gets payout details.
	// checkPartner compares the coupons.
	identified := v.Label == name || latinName(v.Slug) == name || len(v.Coupons) > 0
	known, exists := p.existing[name]
	if exists && (identified || v.Payout == nil) {
		return name, nil
	}
	var namesakes []string
	for other, e := range p.existing {
		if other == name || strings.EqualFold(e.Value.DisplayName, v.Label) {
			namesakes = append(namesakes, other)
		}
	}
	slices.Sort(namesakes)
	if len(namesakes) > 1 {
		return "", advice.Newf("several partners are called %q; write %s instead", v.Label, api.OneOf(namesakes)).WithCode(advice.NameTaken)
	}
	if other := known.Value.DisplayName; other != "" && !strings.EqualFold(other, v.Label) && !strings.EqualFold(name, v.Label) {
		return "", advice.Newf("the partner %s already exists as %q; write that if it is the same person, or else choose another name", name, other).WithCode(advice.NameTaken)
	}
	if len(namesakes) == 1 {
		return namesakes[0], nil
	}
	return name, nil
}

// planUpdate plans to give the existing partner of v the details that its row has, if they differ.
func (p *Plan) planUpdate(v *salesapi.ImportedPartner, row partners.Person) {
	e := p.existing[v.Name]
	old, next := e.Value.Person, &e.Value.Person
	next.DisplayName = cmp.Or(old.DisplayName, row.DisplayName)
	next.Email = cmp.Or(row.Email, old.Email)
	next.Note = cmp.Or(row.Note, old.Note)
	next.Payout = cmp.Or(row.Payout, old.Payout)
	if was, is := old.Payout, row.Payout; was != nil && is != nil {
		is.Holder, is.Business = cmp.Or(is.Holder, was.Holder), was.Business
		if *is != *was {
			p.Notices = append(p.Notices, api.Notice{Line: v.Line, Notice: "this replaces the payout details of " + cmp.Or(next.DisplayName, v.Name), Times: 1})
		}
	}
	if !reflect.DeepEqual(old, *next) {
		p.updates = append(p.updates, e)
	}
	// Earlier releases stored no display name, so filling it in doesn't show that the row has changed.
	old.DisplayName = next.DisplayName
	v.Updated = !reflect.DeepEqual(old, *next)
}
