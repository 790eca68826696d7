package costfiles

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"turnout/api"
	"turnout/internal/advice"
	"turnout/internal/money"
	"turnout/internal/sheet"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/redirect/postback"
	"turnout/sales/files/conversionfiles"
	"turnout/sales/files/moneytable"
	"turnout/sales/salesapi"
	"turnout/sales/state/costs"
)

// These are the fields that only a table of earnings has.
const (
	earningsField = "earnings"
	// trackingField is also the condition that holds a row's tracking ID, link or tag as the file has it.
	trackingField = "tracking_id"
)

// earnerFields lists the fields that say what has earned an amount. A row uses the first that is assigned, or else the
// first that it has.
var earnerFields = []string{costs.Link, costs.Tag, trackingField}

// earningsSpec returns the description of a table of earnings.
func earningsSpec(o *salesapi.CostTableOptions) *moneytable.Spec {
	spec := conversionfiles.PayoutSpec(earningsField)
	spec.AmountNoun, spec.FieldList = "earnings", "day, earnings, currency, status, link, tag or tracking_id"
	for _, name := range earnerFields {
		spec.Fields = append(spec.Fields, moneytable.Field{Name: name, Names: sheet.NewWords(name, selectorNames[name])})
	}
	spec.Fields = append(spec.Fields, moneytable.Field{Name: dayField, Names: sheet.NewWords(days, earningDays, periodStarts)}, *baseSpec.Lookup(endField))
	preferExplicit(&spec, o, earnerFields)
	spec.Required = [][]string{{dayField, costs.Tag}, {earningsField}} // "Tag" is also German for "day".
	return &spec
}

// EarningsFieldName is like [FieldName] for a file of earnings.
func EarningsFieldName(key string) (string, error) {
	return earningsSpec(&salesapi.CostTableOptions{}).FieldName(key)
}

// An earningsReader reads the columns in which a File of earnings differs from one of costs.
type earningsReader struct {
	*File
	statuses   *conversionfiles.Statuses
	tags       map[string]bool      // the tags of all links, or nil until they are needed
	earners    map[[2]string]earner // cache for earnerOf, by field and value
	doubted    map[string]bool      // the targets of assignments that were reported as invalid
	rejections map[string]bool      // by ID: whether its first rejected row is negative
	mixedSigns bool                 // whether noteRejection has recorded its doubt
	unassigned []string             // the first tracking IDs that have earnings but no link or tag
}

// An earner is the link or tag to which a value in the file refers.
type earner struct {
	costs.Condition
	err error
}

func newEarningsReader(f *File) *earningsReader {
	return &earningsReader{
		File: f, statuses: conversionfiles.NewStatuses(f.table, f.opts.Statuses),
		earners: map[[2]string]earner{}, doubted: map[string]bool{}, rejections: map[string]bool{},
	}
}

// checkColumns is like [File.checkColumns].
func (e *earningsReader) checkColumns() error {
	t := e.table
	if c := t.Field(costs.Tag); c != nil && !c.Explicit && c.HasDates() {
		t.Skip(c) // checkDays finds it again
	}
	if !slices.ContainsFunc(earnerFields, func(name string) bool { return t.Field(name) != nil }) {
		t.UseByContent(trackingField, func(c *moneytable.Column) bool { return !c.HasNumbers() && !c.HasDates() })
	}
	e.day, e.end = t.Field(dayField), t.Field(endField)
	e.findSelectors(earnerFields)
	e.checkDays()
	if t.Field(earningsField) == nil {
		t.DoubtMissing(advice.Newf("there is no column with the earnings"), earningsField)
	}
	if len(e.selectors) == 0 && e.opts.Assigned[salesapi.AllOthers] == "" {
		t.DoubtMissing(advice.Newf("there is no column with a link, tag or tracking ID").
			InText("; if all rows belong to one link or tag, set assign='*=SLUG' or assign='*=tag:TAG'").Offer(advice.Ask("assign")), trackingField)
	}
	// A row can sum up several sales, so a number of returns doesn't take back the row.
	e.statuses.Check(slices.DeleteFunc(t.Undecided(), func(c *moneytable.Column) bool { return !c.HasNumbers() || !returnCountNames.Has(sheet.Fold(c.Title)) })...)
	return t.Check(e.statuses.Layout(e.tableLayout()))
}

// parseRow completes row, which has the amount of r. It returns false if r is to be ignored.
func (e *earningsReader) parseRow(r *moneytable.Row, row *Row) bool {
	if r.Err != nil {
		row.Err = e.table.RowError(r.Line, r.Err)
		return true
	}
	status, statusErr := e.statuses.Of(r)
	if status == salesapi.StatusIgnore {
		return false
	}
	// A negative amount takes back another row, whatever its status.
	if row.Void = status == postback.Rejected && r.Amount.IsPositive(); row.Void {
		row.Amount = money.Decimal{}
	}
	var dayErr error
	row.Date, dayErr = e.dayOfRow(r.Cells)
	id, to := e.earnerOfRow(r.Cells)
	if status == postback.Rejected && !r.Amount.IsZero() {
		e.noteRejection(id, r.Amount.IsNegative())
	}
	if to.err != nil && row.Amount.IsZero() {
		return false
	}
	if to.err == errUnassigned && len(e.unassigned) < api.MaxListed && !slices.Contains(e.unassigned, id) {
		e.unassigned = append(e.unassigned, id)
	}
	// The currency is a condition because a link can earn in several on one day.
	row.Conditions = []costs.Condition{{Name: moneytable.Currency, Value: cmp.Or(r.Currency, e.env.DefaultCurrency)}, to.Condition, {Name: trackingField, Value: id}}
	row.Err = e.table.RowError(r.Line, statusErr, dayErr, to.err)
	return true
}

// noteRejection records a doubt if an ID has rejected rows of both signs. The negative ones may then take back
// rows that don't count anyway.
func (e *earningsReader) noteRejection(id string, negative bool) {
	first, seen := e.rejections[id]
	switch {
	case !seen && len(e.rejections) < maxSums:
		e.rejections[id] = negative
	case seen && first != negative && !e.mixedSigns:
		e.mixedSigns = true
		e.table.Doubt(advice.Newf("%q has rejected rows with both positive and negative amounts, so it is unclear what they take back", id).
			InText("; if they cancel out, skip them with ignore_status=STATUS").Offer(advice.Ask("ignore_status")))
	}
}

// earnerOfRow returns the text that identifies a row, and the link or tag to which it refers.
func (e *earningsReader) earnerOfRow(cells []sheet.Cell) (id string, _ earner) {
	i := slices.IndexFunc(e.selectors, func(s selector) bool { return e.isAssigned(cells[s.Index].Text) })
	if i < 0 {
		i = slices.IndexFunc(e.selectors, func(s selector) bool { return !cells[s.Index].IsEmpty() })
	}
	if i < 0 {
		if id = e.opts.Assigned[salesapi.AllOthers]; id == "" {
			return "", earner{err: errors.New("the row has an amount, but no link, tag or tracking ID, and it isn't the total of other rows")}
		}
		return id, e.resolve(id)
	}
	id, err := e.selectors[i].value(cells)
	if err != nil {
		return "", earner{err: err}
	}
	key := [2]string{e.selectors[i].name, strings.Clone(id)}
	to, ok := e.earners[key]
	if !ok {
		to = e.earnerOf(key[0], key[1])
		if len(e.earners) < maxCached {
			e.earners[key] = to
		}
	}
	return key[1], to
}

func (e *earningsReader) isAssigned(value string) bool {
	return len(e.selectors) > 1 && value != salesapi.AllOthers && e.opts.Assigned[strings.ToLower(value)] != ""
}

// namesLink reports whether a tracking ID is a link's slug, or starts with a host. An ID such as youtube/books
// isn't the link books.
func (e *earningsReader) namesLink(id string) bool {
	if first, _, found := strings.Cut(id, "/"); !found || first == "" || strings.ContainsAny(first, ".:") {
		return true
	}
	key, err := link.ParseKey("", "", id)
	if err == nil {
		_, err = e.env.GetLink(key)
	}
	return err == nil
}

var errUnassigned = errors.New("the tracking ID belongs to no link or tag")

// earnerOf returns the link or tag to which the value of a field refers.
func (e *earningsReader) earnerOf(field, value string) earner {
	if target := e.opts.Assigned[strings.ToLower(value)]; target != "" {
		return e.resolve(target)
	}
	to := earner{err: errUnassigned}
	switch number, err := e.resolveLink(value); {
	case field == costs.Tag:
		to = e.resolveTag(value)
	case field == costs.Link || err == nil && e.namesLink(value):
		to = earner{costs.Condition{Name: costs.Link, Value: number}, err}
	default:
		if tag := e.resolveTag(value); tag.err == nil {
			to = tag
		}
	}
	if target := e.opts.Assigned[salesapi.AllOthers]; to.err != nil && target != "" {
		return e.resolve(target)
	}
	return to
}

// resolve returns the link or tag that the target of an assignment names.
func (e *earningsReader) resolve(target string) (to earner) {
	if tag, ok := strings.CutPrefix(target, "tag:"); ok {
		to = e.resolveTag(tag)
	} else {
		to.Name = costs.Link
		to.Value, to.err = e.resolveLink(target)
	}
	if to.err != nil && !e.doubted[target] {
		e.doubted[target] = true
		e.table.Doubt(advice.Newf("earnings can't be assigned to %q: %v", target, to.err).Offer(advice.Ask("assign")))
	}
	return to
}

// resolveTag returns the earner for a tag, which at least one link must have.
func (e *earningsReader) resolveTag(tag string) (to earner) {
	if e.tags == nil {
		if e.tags, to.err = e.env.Tags(); to.err != nil {
			return to
		}
	}
	if !e.tags[tag] {
		return earner{err: fmt.Errorf("no link has the tag %.100q", tag)}
	}
	return earner{Condition: costs.Condition{Name: costs.Tag, Value: tag}}
}

// doubtUnassigned records a doubt if the rows that were parsed have tracking IDs without a link or tag.
func (e *earningsReader) doubtUnassigned() {
	if len(e.unassigned) == 0 {
		return
	}
	var quoted []string
	for _, id := range e.unassigned {
		quoted = append(quoted, strconv.Quote(id))
	}
	first := e.unassigned[0]
	e.table.Doubt(advice.Newf("these tracking IDs belong to no link or tag: %s", strings.Join(quoted, ", ")).
		InText("; assign each one as in assign=%s or assign=%s", moneytable.Argument(first+"=SLUG"), moneytable.Argument(first+"=tag:TAG")).Offer(advice.Ask("assign")))
}

// tags returns the tags of all links. The map is not nil even after an error.
func (im *Importer) tags(ctx context.Context) (map[string]bool, error) {
	tags := map[string]bool{}
	err := im.store.Scan(ctx, raftstore.ListQuery{}, func(l *link.Outline) error {
		for _, tag := range l.Tags {
			if !tags[string(tag)] {
				tags[string(tag)] = true
			}
		}
		return nil
	})
	return tags, err
}
