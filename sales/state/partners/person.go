package partners

import (
	"cmp"
	"net/mail"
	"reflect"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// A Person holds the personal and payout details of a partner. All fields are optional. They aren't
// encrypted, because they must survive a restore into a cluster that has other keys.
type Person struct {
	DisplayName string  `json:"display_name,omitempty"`
	Email       string  `json:"email,omitempty"`
	Payout      *Payout `json:"payout,omitempty"`
	Note        string  `json:"note,omitempty"`

	// The remaining fields are set when a write is applied, and ignored in its input.
	PayoutSetAt    time.Time `json:"payout_set_at,omitzero"`    // when Payout was last set, changed or removed
	PayoutReplaced bool      `json:"payout_replaced,omitempty"` // the partner has had other payout details
}

// privateFields lists the fields whose values stay out of the history, so that they are deleted with the partner.
var privateFields = []string{"email", "payout", "note", "payout_set_at", "payout_replaced"}

// Values of [Payout.Method].
const (
	PayPal = "paypal"
	Wise   = "wise"
	ByHand = "other"
)

// A Payout holds a partner's payout details.
type Payout struct {
	Method   string `json:"method"`
	Email    string `json:"email,omitempty"`    // of the account at PayPal or Wise
	Holder   string `json:"holder,omitempty"`   // the account holder, if that isn't the display name
	Business bool   `json:"business,omitempty"` // the holder is a company
	Details  string `json:"details,omitempty"`  // for ByHand, such as an IBAN
}

// Limits on the fields of a Person, in characters.
const (
	maxDisplayName = 100
	maxEmail       = 254
	maxNote        = 1000
)

// validate returns a *link.FieldError if p is invalid. It also trims the texts.
func (p *Person) validate() error {
	err := cmp.Or(cleanLine("display_name", &p.DisplayName), cleanEmail("email", &p.Email), cleanText("note", &p.Note, maxNote))
	if err != nil || p.Payout == nil {
		return err
	}
	payout := *p.Payout // The original may belong to a stored partner.
	p.Payout = &payout
	return payout.validate()
}

func (p *Payout) validate() error {
	err := cmp.Or(cleanEmail("payout.email", &p.Email), cleanLine("payout.holder", &p.Holder), cleanText("payout.details", &p.Details, maxNote))
	switch {
	case err != nil:
		return err
	case p.Method != PayPal && p.Method != Wise && p.Method != ByHand:
		return fieldError("payout.method", "%.40q is not paypal, wise or other", p.Method)
	case p.Method != ByHand && p.Email == "":
		return fieldError("payout.email", "is missing; want the email address of the partner's account")
	case p.Method != ByHand && p.Details != "":
		return fieldError("payout.details", "is only for the method other; %s needs just an email address", p.Method)
	case p.Method == ByHand && p.Details == "":
		return fieldError("payout.details", "is missing; want a text that says how to pay, such as an IBAN")
	case p.Method == ByHand && p.Email != "":
		return fieldError("payout.email", "is only for the methods paypal and wise; put the address into details")
	}
	return nil
}

// cleanText trims *text, and checks its length and characters.
func cleanText(field string, text *string, limit int) error {
	*text = strings.TrimSpace(strings.ReplaceAll(*text, "\r\n", "\n"))
	if n := utf8.RuneCountInString(*text); n > limit {
		return fieldError(field, "has %d characters, want at most %d", n, limit)
	}
	for _, r := range *text {
		// Unlike the marks that Arabic and Hebrew names need, overrides can reverse the text that follows.
		overridesDirection := unicode.Is(unicode.Bidi_Control, r) && r >= '\u202a'
		if unicode.IsControl(r) && r != '\n' && r != '\t' || overridesDirection || r == utf8.RuneError {
			return fieldError(field, "%.40q has the character %U; want printable text", *text, r)
		}
	}
	return nil
}

// cleanLine is like cleanText for a name, and reduces each run of white space to one space.
func cleanLine(field string, text *string) error {
	*text = strings.Join(strings.Fields(*text), " ")
	return cleanText(field, text, maxDisplayName)
}

func cleanEmail(field string, text *string) error {
	if err := cleanText(field, text, maxEmail); err != nil || *text == "" {
		return err
	}
	_, domain, _ := strings.Cut(*text, "@")
	invisible := strings.ContainsFunc(*text, func(r rune) bool { return !unicode.IsPrint(r) })
	if a, err := mail.ParseAddress(*text); err != nil || a.Address != *text || invisible || !strings.Contains(domain, ".") {
		return fieldError(field, "%.80q is not one email address, such as mia@example.com", *text)
	}
	return nil
}

// stampPayout sets PayoutSetAt and PayoutReplaced for a write at the given time. old is nil for a new partner.
func (p *Person) stampPayout(old *Partner, at time.Time) {
	if old == nil {
		old = &Partner{}
	}
	p.PayoutSetAt, p.PayoutReplaced = old.PayoutSetAt, old.PayoutReplaced
	if !reflect.DeepEqual(p.Payout, old.Payout) {
		p.PayoutSetAt, p.PayoutReplaced = at.UTC(), !old.PayoutSetAt.IsZero()
	}
}
