package partnerfile

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"turnout/api"
	"turnout/internal/advice"
	"turnout/internal/sheet"
	"turnout/internal/textfile"
	"turnout/sales/files/moneytable"
	"turnout/sales/salesapi"
)

// A column's name is only a guess at its meaning. Unless the user has chosen the column, its values
// must confirm the guess, or else the file is refused with a doubt.

var (
	// vagueNames holds the usual names that lists of influencers also have for other things.
	vagueNames = sheet.NewWords("rate, url, link, code")
	// totalStems occur in the names of a partner's results so far.
	totalStems = moneytable.NewStems("revenue, sales, orders, conversions, earnings, gmv, total, umsatz")
	// unrelatedStems occur in the names of other columns whose values resemble rates, coupons or destinations.
	unrelatedStems = moneytable.NewStems(`discount, off, rabatt, engagement, er, conversion, ctr, roi, growth, audience, tax, vat, post, price, cost,
		budget, paid, id, no, nr, number, sku, handle, username, campaign, profile, photo, image, contract`)

	socialSite    = regexp.MustCompile(`(?i)(^|\.)((instagram|tiktok|youtube|facebook|twitter|x|pinterest|linkedin|snapchat|threads)\.com|youtu\.be|twitch\.tv|threads\.net|linktr\.ee)$`)
	profilePath   = regexp.MustCompile(`^/((in|c|channel|user|add)/)?[^/]+/?$`)
	typicalCoupon = regexp.MustCompile(`^[A-Z]{3,}[-_]?\d{1,4}$`)
)

// maxValues is the number of values by which a column is judged.
const maxValues = 200

// remember adds the cells of a row to t.values.
func (t *table) remember(row *sheet.Row) {
	for i, cell := range row.Cells {
		if row.Err == nil && !cell.IsEmpty() && len(t.values[i]) < maxValues {
			t.values[i] = append(t.values[i], cell)
		}
	}
}

// most reports whether more than half of the values in column i satisfy f.
func (t *table) most(i int, f func(sheet.Cell) bool) bool {
	others := slices.DeleteFunc(slices.Clone(t.values[i]), f)
	return 2*len(others) < len(t.values[i])
}

func isPercentage(c sheet.Cell) bool {
	a, ok := c.Amount()
	return ok && a.Percent
}

func isMoney(c sheet.Cell) bool {
	a, ok := c.Amount()
	return ok && a.Currencies != nil && !isCoupon(c) // TOP10 is also ten Tongan paʻanga.
}

func isCoupon(c sheet.Cell) bool { return typicalCoupon.MatchString(c.Text) }

// address returns the URL in c. It is empty if c has none.
func address(c sheet.Cell) *url.URL {
	text, _ := c.Address() // The error is reported with the row.
	u, err := url.Parse(withClickID(text))
	if err != nil || u.User != nil || !sheet.IsAddress(text) {
		return &url.URL{}
	}
	return u
}

func isHomePage(c sheet.Cell) bool {
	u := address(c)
	return u.Host != "" && strings.Trim(u.Path, "/") == ""
}

// hasSeparateSites reports whether column i has several addresses, and no two on the same host.
func (t *table) hasSeparateSites(i int) bool {
	hosts := map[string]bool{}
	for _, c := range t.values[i] {
		hosts[address(c).Host] = true
	}
	return len(hosts) > 1 && !hosts[""] && len(hosts) == len(t.values[i])
}

// hasTotals reports whether a column other than i has the partners' results so far.
func (t *table) hasTotals(i int) bool {
	for other, name := range t.Names {
		if other != i && totalStems.In(name) && t.most(other, func(c sheet.Cell) bool { _, ok := c.Amount(); return ok && !isPercentage(c) }) {
			return true
		}
	}
	return false
}

// couldBe reports whether the values of column i fit a field.
func (t *table) couldBe(field string, i int) bool {
	switch field {
	case "commission":
		return t.most(i, isPercentage) || t.most(i, isMoney)
	case "coupon":
		return t.most(i, isCoupon)
	}
	isShop := func(c sheet.Cell) bool {
		u := address(c)
		return u.Host != "" && !socialSite.MatchString(u.Hostname())
	}
	return t.most(i, isShop) && !t.hasSeparateSites(i)
}

// candidates returns the columns that aren't read although they could hold a field.
func (t *table) candidates(field string, o *Options) (list []int) {
	decided := map[int]bool{}
	for _, i := range t.columns {
		decided[i] = true
	}
	for _, name := range o.SkipColumns {
		decided[moneytable.FindColumn(t.Names, name)] = true
	}
	for i, name := range t.Names {
		if !decided[i] && !unrelatedStems.In(name) && !totalStems.In(name) && t.couldBe(field, i) {
			list = append(list, i)
		}
	}
	return list
}

// suspicion returns the reason why column i may not hold a field, or "" if there is none.
func (p *Plan) suspicion(t *table, field string, i int, rivals []int) string {
	title, currencies := moneytable.CutCurrency(t.Names[i])
	vague := vagueNames.Has(sheet.Fold(title))
	if field == "commission" {
		fixed := currencies != nil || slices.ContainsFunc(t.values[i], isMoney)
		switch {
		case vague && (fixed || !strings.Contains(title, "%") && !t.most(i, isPercentage)):
			return "may be a fee, not a commission for each sale"
		case fixed && t.hasTotals(i):
			return "may be a total, not a commission for each sale"
		}
		// A fee beside the commission is no rival, but a percentage is.
		rivals = slices.DeleteFunc(slices.Clone(rivals), func(other int) bool { return !t.most(other, isPercentage) })
		vague = vague || fixed
	}
	if field == "target" {
		isSocial := func(c sheet.Cell) bool {
			u := address(c)
			return socialSite.MatchString(u.Hostname()) && (vague || profilePath.MatchString(u.Path) && u.Path != "/watch")
		}
		switch {
		case slices.ContainsFunc(t.values[i], isSocial):
			return "would send visitors to a social profile"
		case vague && t.hasSeparateSites(i) && t.most(i, isHomePage):
			return "may have the partners' own sites"
		case vague && slices.ContainsFunc(p.Partners, hasOwnPath):
			return "may have the partners' links, which would then lead to themselves"
		}
	}
	if vague && len(rivals) > 0 {
		return fmt.Sprintf("may not be the %s, because there is also a column %q", field, api.Clip(t.Names[rivals[0]]))
	}
	return ""
}

// doubt returns the doubt about the column of a field, or nil. hasDefault is set if the options have a
// value for the field, so that the file needs no column.
func (p *Plan) doubt(t *table, field string, hasDefault bool) *advice.Message {
	rivals := t.candidates(field, &p.options)
	i, found := t.columns[field]
	var m *advice.Message
	switch {
	case p.options.Columns[field] != "":
		return nil
	case found && len(t.values[i]) > 0:
		reason := p.suspicion(t, field, i, rivals)
		if reason == "" {
			return nil
		}
		m = advice.Newf("the column %q, with values such as %q, %s", api.Clip(t.Names[i]), api.Clip(t.values[i][0].Text), reason)
	case len(rivals) > 0 && !hasDefault:
		i, rivals = rivals[0], rivals[1:]
		m = advice.Newf("the column %q would be skipped, but with values such as %q, it could be the %s", api.Clip(t.Names[i]), api.Clip(t.values[i][0].Text), field)
		found = false
	default:
		return nil
	}
	var uses []advice.Choice
	for _, other := range rivals {
		uses = append(uses, advice.Column(field, t.reference(other)))
	}
	use, skip := advice.Column(field, t.reference(i)), advice.Set("skip_column", t.reference(i))
	if !found {
		return m.InText("; to use it, set column=%s=%s, or else skip_column=%[2]s", field, moneytable.Argument(t.reference(i))).Offer(use).Offer(uses...).Offer(skip)
	}
	for _, other := range rivals {
		m.InText("; to use %q instead, set column=%s=%s", api.Clip(t.Names[other]), field, moneytable.Argument(t.reference(other)))
	}
	return m.InText("; to leave it out, set skip_column=%[2]s; to use it, set column=%[1]s=%[2]s", field, moneytable.Argument(t.reference(i))).Offer(uses...).Offer(skip, use)
}

// reference returns the name of column i, or its position if the name doesn't identify it.
func (t *table) reference(i int) string {
	if moneytable.FindColumn(t.Names, t.Names[i]) != i {
		return sheet.Position(i)
	}
	return t.Names[i]
}

// checkColumns returns a [*textfile.FormatError] with the doubts about the columns, or nil. A file whose
// partners and links all exist has been confirmed before.
func (p *Plan) checkColumns(t *table) error {
	if p.Created+p.Rejected == 0 {
		return nil
	}
	var doubts []*textfile.FormatError
	for _, m := range []*advice.Message{p.doubt(t, "commission", p.options.Commission != ""), p.doubt(t, "target", p.options.Target != ""), p.doubt(t, "coupon", false)} {
		if m != nil {
			doubts = append(doubts, textfile.NewFormatError(t.Line, m.WithSample(p.sample()...)))
		}
	}
	if len(doubts) == 0 {
		return nil
	}
	doubts[0].Others = doubts[1:]
	return doubts[0].WithHeader(t.Names)
}

// sample describes the first valid rows, as in "Mia: 10% on each sale, coupon MIA10, /mia → https://shop.example/".
func (p *Plan) sample() (rows []string) {
	for _, v := range p.Partners[:min(len(p.Partners), api.SampleSize)] {
		text := api.Clip(v.Label) + ": no commission"
		if v.Commission != nil {
			text = fmt.Sprintf("%s: %s on each sale", api.Clip(v.Label), v.Commission.Rate())
		}
		if len(v.Coupons) > 0 {
			text += ", coupon " + v.Coupons[0]
		}
		if v.Target != "" {
			text += fmt.Sprintf(", /%s → %s", api.Clip(v.Slug), api.Clip(v.Target))
		}
		rows = append(rows, text)
	}
	return rows
}

// hasOwnPath reports whether the destination of v has the path of v's link.
func hasOwnPath(v salesapi.ImportedPartner) bool {
	u, err := url.Parse(v.Target)
	return err == nil && v.Slug != "" && strings.EqualFold(strings.Trim(u.Path, "/"), strings.Trim(v.Slug, "/"))
}

// leadsToItself reports whether the destination of v is its own link, on a host that the cluster serves.
func (p *Plan) leadsToItself(v *salesapi.ImportedPartner) bool {
	if !hasOwnPath(*v) {
		return false
	}
	host := strings.ToLower(address(sheet.Cell{Text: v.Target}).Hostname())
	if domain, _, known := p.store.DomainWithRevision(host); known {
		return domain.OwnLinksOnly == nil || !*domain.OwnLinksOnly
	}
	return host != "" && host == address(sheet.Cell{Text: p.settings.PublicURL}).Hostname()
}
