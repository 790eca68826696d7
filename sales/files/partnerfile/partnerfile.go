// Package partnerfile imports a table of influencers. Each row becomes a partner, and a link that has
// the partner's name as its tag and passes on the click ID.
//
// Of an existing partner, an import changes only the [partners.Person], and it never changes a link. It skips
// what matches its row, so an import that was interrupted can be repeated.
package partnerfile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"

	"turnout/api"
	"turnout/internal/advice"
	"turnout/internal/sheet"
	"turnout/internal/textfile"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/raftstore/state/history"
	"turnout/sales/salesapi"
	"turnout/sales/state/partners"
	"turnout/sales/storelink"
)

// Store is the part of [raftstore.Store] that an import needs.
type Store interface {
	BeginChange(ctx context.Context) (change uint64, err error)
	SettingsWithRevision() (link.Settings, uint64)
	DomainWithRevision(host string) (link.DomainSettings, uint64, bool)
	Get(k link.Key) (*link.Link, error)
	Scan(ctx context.Context, q raftstore.ListQuery, fn func(*link.Outline) error) error
	Put(ctx context.Context, l *link.Link, p raftstore.Precondition) (raftstore.PutResult, error)
}

// Partners is the subset of [partners.Partners] that an import uses.
type Partners interface {
	Partners() map[string]partners.Entry
	PutPartner(ctx context.Context, name string, v partners.Partner, p raftstore.Precondition) (created bool, index uint64, err error)
}

// Options configure an import. All fields are optional.
type Options struct {
	Columns     map[string]string // maps fields to the names of their columns
	SkipColumns []string

	// These values are used for the rows that have none.
	Commission string // such as "10%" or "5.00 USD"
	Target     string
	HoldDays   int

	Query        link.QueryMode // of each row's link, if it is new
	ProductLinks bool           // also create each row's [ShopLink]
	StoreKinds   []string       // of the connected stores, with which the new links must work
}

// A Plan is the result of reading a table.
type Plan struct {
	salesapi.PartnerImportResult

	store    Store
	partners Partners
	options  Options
	settings link.Settings
	existing map[string]partners.Entry
	// owners maps the names, coupons and slugs of the rows so far, in lower case, to their lines.
	owners      map[[2]string]int
	newPartners []partners.Entry
	updates     []partners.Entry // with the revisions that they replace
	newLinks    []*link.Link
}

// Read reads a CSV file or workbook, and checks its rows against each other and against the store. It
// writes nothing. The error is an [*textfile.FormatError], an [*api.Problem] for an invalid option, or a
// read error.
func Read(ctx context.Context, store Store, known Partners, src sheet.Source, o Options) (_ *Plan, err error) {
	p := &Plan{store: store, partners: known, options: o, existing: known.Partners(), owners: map[[2]string]int{}}
	p.Partners = []salesapi.ImportedPartner{}
	p.Errors = []api.LineError{}
	p.Notices = []api.Notice{}
	p.settings, _ = store.SettingsWithRevision()
	currency := p.settings.ConversionSettings().DefaultCurrency
	if _, err := parseRate(&sheet.Cell{Text: o.Commission}, "", currency); err != nil {
		return nil, api.NewProblem(api.KindBadParameter, "%v", err).At("commission", o.Commission)
	}
	t, err := openTable(src, &o)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, t.Close()) }()
	p.Header, p.TableColumns = t.Names, t.describeColumns()
	seen := map[uint64]bool{}
	var skipped []int // lines
	for {
		row, err := t.Next()
		if errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, err
		}
		line := row.Line
		if seen[row.Hash] && row.Err == nil || t.isTotal(row) {
			skipped = append(skipped, line)
			continue
		}
		seen[row.Hash] = true
		if len(p.Partners)+p.Rejected == partners.MaxPartners {
			return nil, &textfile.FormatError{Line: line, Problem: fmt.Sprintf("the file has more than %d partners, which is the maximum", partners.MaxPartners)}
		}
		t.remember(row)
		t.leftOut = nil
		v, err := t.parseRow(row, &o, currency)
		v.Line = line
		// An invalid row is identified too, so that its conflicts with later rows are reported at once.
		if err = cmp.Or(err, p.identify(&v)); err == nil {
			err = p.add(v)
		}
		if err != nil {
			p.Rejected++
			p.Errors = append(p.Errors, api.LineError{Line: line, Error: err.Error(), Advice: advice.Of(err)})
		} else if len(t.leftOut) > 0 {
			p.Notices = append(p.Notices, api.Notice{Line: line, Notice: fmt.Sprintf("left out for %s: %s", api.Clip(v.Label), strings.Join(t.leftOut, "; ")), Times: 1})
		}
	}
	if len(p.Partners)+p.Rejected == 0 {
		return nil, &textfile.FormatError{Line: t.Line, Problem: "there are no rows below the column names", Header: t.Names}
	}
	if err := p.checkColumns(t); err != nil {
		return nil, err
	}
	if err := p.checkTaggedLinks(ctx); err != nil {
		return nil, err
	}
	if named := len(p.updates) - p.Updated; named > 0 {
		p.Notices = append(p.Notices, api.Notice{Line: 1, Notice: "existing partners without a display name get the name in their row", Times: named})
	}
	if len(skipped) > 0 {
		p.Notices = append(p.Notices, api.Notice{Line: skipped[0], Notice: "total rows and copies of earlier rows were skipped", Times: len(skipped)})
	}
	for _, n := range t.Notices() {
		p.Notices = append(p.Notices, api.Notice{Line: max(n.Line, 1), Notice: n.Text, Times: 1, Advice: n.Advice})
	}
	return p, nil
}

// identify sets the name and the default slug of v, and claims them.
func (p *Plan) identify(v *salesapi.ImportedPartner) (err error) {
	if v.Label != "" {
		v.Name, err = p.nameOf(v)
	}
	if v.Target != "" {
		v.Slug = cmp.Or(v.Slug, v.Name)
	}
	return cmp.Or(err, p.claim(v))
}

// add checks a row and adds it to the plan.
func (p *Plan) add(v salesapi.ImportedPartner) error {
	_, exists := p.existing[v.Name]
	onlyDetails := exists && v.Target+v.Slug == "" && len(v.Coupons) == 0 && v.Commission == nil
	if v.Target == "" && !onlyDetails && (len(v.Coupons) == 0 || v.Slug != "") {
		return errors.New("the row has no destination URL; only a partner with a coupon and no slug can do without one")
	}
	partner := partners.Default()
	partner.Person = partners.Person{Email: v.Email, Payout: v.Payout, Note: v.Note}
	if v.Label != v.Name {
		partner.DisplayName = v.Label
	}
	partner.Tags = []string{v.Name}
	partner.Coupons = v.Coupons
	partner.Commission = v.Commission
	if err := partner.Validate(); err != nil {
		return err
	}
	v.Coupons, v.Commission = append([]string{}, partner.Coupons...), partner.Commission
	if err := p.checkPartner(v.Name, &partner); err != nil && !onlyDetails {
		return err
	}
	l, err := p.newLink(&v)
	if err != nil {
		return err
	}
	shop, err := p.newShopLink(&v)
	if err != nil {
		return err
	}
	if l != nil {
		p.newLinks = append(p.newLinks, l)
	}
	if shop != nil {
		p.newLinks = append(p.newLinks, shop)
	}
	if exists {
		p.planUpdate(&v, partner.Person)
	} else {
		p.newPartners = append(p.newPartners, partners.Entry{Name: v.Name, Value: partner})
	}
	switch {
	case v.Updated:
		p.Updated++
	case exists && l == nil && shop == nil:
		v.Unchanged = true
		p.Unchanged++
	default:
		p.Created++
	}
	p.warnIfCutOff(&v)
	p.Partners = append(p.Partners, v)
	return nil
}

// claim returns an error if an earlier row has the name, the slug or a coupon of v.
func (p *Plan) claim(v *salesapi.ImportedPartner) (err error) {
	claims := [][2]string{{"name", v.Name}, {"slug", v.Slug}}
	for _, code := range v.Coupons {
		claims = append(claims, [2]string{"coupon", strings.TrimSpace(code)})
	}
	for _, c := range claims {
		key := [2]string{c[0], strings.ToLower(c[1])}
		if line, taken := p.owners[key]; !taken {
			p.owners[key] = v.Line
		} else if c[1] != "" && line != v.Line && err == nil {
			err = fmt.Errorf("the %s %q is also in line %d", c[0], api.Clip(c[1]), line)
		}
	}
	return err
}

// checkPartner returns an error if a partner conflicts with an existing one.
func (p *Plan) checkPartner(name string, partner *partners.Partner) error {
	if e, exists := p.existing[name]; exists {
		old := &e.Value
		if !slices.Contains(old.Tags, name) || !slices.Equal(old.Coupons, partner.Coupons) || !reflect.DeepEqual(old.Terms(), partner.Commission) {
			return advice.Newf("the partner %s already exists with other tags, coupons or terms; remove this row, or choose another name", name).WithCode(advice.NameTaken)
		}
		return nil
	}
	for other, e := range p.existing {
		if strings.EqualFold(other, name) {
			return advice.Newf("the partner %s already exists; remove this row, or choose another name", other).WithCode(advice.NameTaken)
		}
		if slices.Contains(e.Value.Tags, name) {
			return advice.Newf("the links with the tag %s already belong to the partner %s; choose another name", name, other).WithCode(advice.NameTaken)
		}
	}
	for _, code := range partner.Coupons {
		if other, taken := partners.ByCoupon(p.existing, code); taken {
			err := advice.Newf("the coupon %q already belongs to the partner %s", api.Clip(code), other)
			err.Field = "coupon"
			return err
		}
	}
	if len(p.existing)+len(p.newPartners) >= partners.MaxPartners {
		return fmt.Errorf("there would be more than %d partners, which is the maximum", partners.MaxPartners)
	}
	return nil
}

// checkTaggedLinks rejects each row whose new partner would get existing links, because they have its name as a tag.
// The row's own link and its shop link are allowed, and are listed in the result.
func (p *Plan) checkTaggedLinks(ctx context.Context) error {
	type claim struct {
		slug        string // of the row's link
		own, others api.GivenLinks
	}
	claims := map[string]*claim{}
	for _, v := range p.Partners {
		if _, exists := p.existing[v.Name]; !exists {
			claims[v.Name] = &claim{slug: v.Slug, own: api.GivenLinks{Partner: v.Name}}
		}
	}
	if len(claims) == 0 {
		return nil
	}
	if err := p.store.Scan(ctx, raftstore.ListQuery{}, func(o *link.Outline) error {
		for _, tag := range o.Tags {
			switch c := claims[string(tag)]; {
			case c == nil:
			case string(o.Domain) == link.AnyDomain && o.Match != link.Regex && c.slug != "" && (string(o.Slug) == c.slug || string(o.Slug) == shopSlug(c.slug)):
				c.own.Add(link.AnyDomain, string(o.Slug))
			default:
				c.others.Add(string(o.Domain), string(o.Slug))
			}
		}
		return nil
	}); err != nil {
		return err
	}
	p.Partners = slices.DeleteFunc(p.Partners, func(v salesapi.ImportedPartner) bool {
		switch c := claims[v.Name]; {
		case c == nil:
		case c.others.Links > 0:
			err := advice.Newf("the partner would earn on the existing links with the tag %s (%s); choose another name, or remove that tag from them",
				v.Name, c.others.Names()).WithCode(advice.NameTaken)
			p.Errors = append(p.Errors, api.LineError{Line: v.Line, Error: err.Error(), Advice: advice.Of(err)})
			p.Created, p.Rejected = p.Created-1, p.Rejected+1
			return true
		case c.own.Links > 0:
			p.GivesLinks = append(p.GivesLinks, c.own)
			p.Notices = append(p.Notices, api.Notice{Line: v.Line, Notice: c.own.Notice(), Times: 1})
		}
		return false
	})
	slices.SortStableFunc(p.Errors, func(a, b api.LineError) int { return a.Line - b.Line })
	return nil
}

// newLink returns the link to create for v, and gives v its canonical slug and target. It returns nil if
// v has no link, or if the link exists.
func (p *Plan) newLink(v *salesapi.ImportedPartner) (*link.Link, error) {
	if v.Target == "" {
		return nil, nil
	}
	l := link.New()
	l.Query = p.options.Query
	l.Slug = v.Slug
	l.Target = v.Target
	l.Tags = []string{v.Name}
	l.Note = v.Label
	if err := l.Canonicalize(); err != nil {
		return nil, err
	}
	if err := l.Validate(&p.settings); err != nil {
		return nil, err
	}
	l.Target = storelink.Fit(l.Target, p.options.StoreKinds...)
	v.Slug, v.Target = l.Slug, l.Target
	switch old, err := p.store.Get(l.Key()); {
	case errors.Is(err, raftstore.ErrNotFound) && p.leadsToItself(v):
		return nil, advice.Fieldf("target", "the link /%s would lead to itself; want the page that visitors should reach", api.Clip(l.Slug))
	case errors.Is(err, raftstore.ErrNotFound):
		return l, nil
	case err != nil:
		return nil, err
	case storelink.Fit(old.Target, p.options.StoreKinds...) != l.Target || !slices.Contains(old.Tags, v.Name):
		return nil, advice.Newf("the link /%s already exists with another destination or tag; choose another name, or add a column for the slug", api.Clip(l.Slug)).WithCode(advice.NameTaken)
	}
	return nil, nil
}

// Apply writes the partners and then their links, so that no click precedes its partner. It returns the
// index of the last write. After an error, the earlier writes remain. In the history, the links are one
// change by author, and each partner is a change of its own.
func (p *Plan) Apply(ctx context.Context, author history.Author) (index uint64, err error) {
	absent := raftstore.Precondition{IfAbsent: true}
	if index, err = p.writePartners(ctx); err != nil {
		return 0, err
	}
	if len(p.newLinks) == 0 {
		return index, nil
	}
	author.How = history.Import
	if author.ChangeID, err = p.store.BeginChange(raftstore.WithAuthor(ctx, author)); err != nil {
		return 0, fmt.Errorf("create the links: %w", err)
	}
	ctx = raftstore.WithAuthor(ctx, author)
	for _, l := range p.newLinks {
		r, err := p.store.Put(ctx, l, absent)
		if err != nil {
			return 0, fmt.Errorf("create the link %s: %w", l.Slug, err)
		}
		index = r.Index
	}
	return index, nil
}

// writePartners creates and updates the partners. During a rolling upgrade, it leaves out their details, and adds a notice.
func (p *Plan) writePartners(ctx context.Context) (index uint64, err error) {
	incomplete := api.Notice{Line: 1, Notice: "display names, email addresses, payout details and notes weren't saved; import the file again when all nodes are upgraded"}
	for _, e := range slices.Concat(p.newPartners, p.updates) {
		unchanged := raftstore.Precondition{IfAbsent: e.Revision == 0, IfRevision: e.Revision}
		_, index, err = p.partners.PutPartner(ctx, e.Name, e.Value, unchanged)
		if errors.Is(err, raftstore.ErrUpgrade) {
			incomplete.Times++
			e.Value.Person = p.existing[e.Name].Value.Person
			_, index, err = p.partners.PutPartner(ctx, e.Name, e.Value, unchanged)
		}
		if err != nil {
			return 0, fmt.Errorf("save the partner %s: %w", e.Name, err)
		}
	}
	if incomplete.Times > 0 {
		p.Notices = append(p.Notices, incomplete)
	}
	return index, nil
}
