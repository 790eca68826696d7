package history

import (
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"turnout/admin/partners/partnerguard"
	"turnout/admin/route"
	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/collection"
	"turnout/raftstore/link"
	"turnout/raftstore/module"
	"turnout/raftstore/state/history"
	"turnout/sales/state/conversions"
	"turnout/sales/state/costs"
	"turnout/sales/state/mappings"
	"turnout/sales/state/partners"
	"turnout/sales/state/statements"
)

// undoTimeout limits an undo. Undoing an import of millions of links takes minutes.
const undoTimeout = 15 * time.Minute

// maxChangeLinks is the maximum number of links listed per change.
const maxChangeLinks = 20

func formatChangeID(id uint64) string {
	if id == 0 {
		return ""
	}
	return strconv.FormatUint(id, 10)
}

// describeChange converts c to its JSON form. Only an admin gets the author's address.
func describeChange(c *raftstore.Change, caller route.Caller) api.Change {
	it := api.Change{
		ID: formatChangeID(c.ID), Time: c.Time, By: c.Author.Name, How: c.How,
		What: "links", Count: c.Size() + uint64(len(c.Objects)), Created: c.Created, Updated: c.Updated, Deleted: c.Deleted,
		Links: []api.LinkName{}, Undoes: formatChangeID(c.Undoes), UndoneBy: formatChangeID(c.UndoneBy),
	}
	if caller.Meets(route.Admin) {
		it.Address = c.Address
	}
	for _, key := range c.Links[:min(len(c.Links), maxChangeLinks)] {
		if k, err := link.DecodeKey(key); err == nil {
			it.Links = append(it.Links, api.NameOf(k))
		}
	}
	switch {
	case c.Records.Kind != "":
		r := &c.Records
		it.What = r.Kind
		it.Name = r.Source
		it.Count = r.Size()
		it.Created = r.Created
		it.Updated = r.Updated
		it.Deleted = r.Deleted
	case c.Link != nil:
		it.What = "link"
		it.Before = api.Encode(c.Before)
		it.After = api.Encode(c.After)
		it.Links = []api.LinkName{api.NameOf(*c.Link)} // list only the link that Before and After describe
	case c.Size() == 0 && len(c.Objects) > 0:
		o := c.Objects[0]
		it.What = o.Kind
		it.Name = o.Name
		it.Before = rawOrNull(o.Before)
		it.After = rawOrNull(o.After)
		if o.Kind == "settings" {
			it.Before, it.After = withDefaultsFor(it.Before, o.After), withDefaultsFor(it.After, o.Before)
		}
		for _, o := range c.Objects[1:] {
			if seesChanges(caller, o.Kind) {
				it.Others = append(it.Others, api.ChangedObject{What: o.Kind, Name: o.Name, Before: rawOrNull(o.Before), After: rawOrNull(o.After)})
			}
		}
	}
	return it
}

// withDefaultsFor adds the default value of each setting that other has and fields lacks. Both are
// JSON objects. A default fraud policy is not stored, so without this, its first change would seem
// to have set all of its fields.
func withDefaultsFor(fields, other json.RawMessage) json.RawMessage {
	var own, changed, defaults map[string]json.RawMessage
	err := errors.Join(json.Unmarshal(fields, &own), json.Unmarshal(other, &changed),
		json.Unmarshal(api.Encode(link.DefaultSettings().WithDefaults()), &defaults))
	if err != nil || own == nil {
		return fields
	}
	for name := range changed {
		if own[name] == nil && defaults[name] != nil {
			own[name] = defaults[name]
		}
	}
	return api.Encode(own)
}

func rawOrNull(b []byte) json.RawMessage {
	if len(b) == 0 {
		return nil
	}
	return b
}

// linkChanges lists the kinds of changes that everyone who reads links can see.
var linkChanges = []string{"link", "links", "settings", "domain"}

// salesChanges lists the kinds of changes that the scope manage can see and undo.
var salesChanges = []string{
	partners.HistoryKind, mappings.Kind, costs.HistoryKind, costs.EarningsHistoryKind, statements.PaymentKind, statements.PayoutKind,
	statements.AccountKind,
	conversions.HistoryKind, conversions.CreditKind, conversions.ReviewKind, conversions.SaleKind,
}

// managesChanges reports whether p may make changes of a kind other than links.
func managesChanges(p route.Caller, kind string) bool {
	return p.Meets(route.Admin) || p.Meets(route.Manage) && slices.Contains(salesChanges, kind)
}

func seesChanges(p route.Caller, kind string) bool {
	return slices.Contains(linkChanges, kind) || managesChanges(p, kind)
}

// mayUndo reports whether p has the scopes for everything that c has changed.
func mayUndo(p route.Caller, c *history.Change) bool {
	for _, o := range c.Objects {
		if !managesChanges(p, o.Kind) {
			return false
		}
	}
	return p.Meets(route.WriteLinks) && (c.Records.Kind == "" || managesChanges(p, c.Records.Kind))
}

// checkUndoCommand returns a problem if caller may not make the change that c makes. The command has the revision
// of the partner as its precondition, so it can't replace another state than the one that is checked.
func (a *API) checkUndoCommand(caller route.Caller, c module.Command) error {
	w, ok := c.(collection.Write[partners.Partner])
	if !ok {
		return nil
	}
	old := a.Partners.Partners()[w.Name].Value
	return partnerguard.Check(caller, &old, w.Value)
}

// changeKinds returns the values of the parameter what.
func changeKinds() []string {
	var ofModules []string
	for _, m := range module.Registered() {
		ofModules = slices.AppendSeq(slices.AppendSeq(ofModules, maps.Keys(m.Revert)), maps.Keys(m.Imports))
	}
	slices.Sort(ofModules)
	return append([]string{"link", "settings", "domain", "token", raftstore.DownloadKind}, ofModules...)
}

// insteadOfUndo says what to do about each kind of change that the history only lists.
var insteadOfUndo = map[string]string{
	conversions.CreditKind: "credit the sale to the previous partner instead",
	conversions.ReviewKind: "review the sale again, or credit it to a partner, instead",
	conversions.SaleKind:   "correct the sale instead, or reject it if it shouldn't have been added",
	statements.PaymentKind: "reopen the statement, or mark it as paid again, instead",
	statements.AccountKind: "record the opposite amount instead",
	statements.PayoutKind:  "cancel the payout, or create another one, instead",
	raftstore.DownloadKind: "if the file is in the wrong hands, replace the tokens and rotate the click key",
}

// changeParams are the query parameters of GET /v1/changes.
var changeParams = []string{"slug", "domain", "match", "by", "how", "what", "since", "until", "limit", "cursor"}

func (a *API) listChanges(w *route.Response, r *route.Request) error {
	q := raftstore.ChangeQuery{By: r.Query.Get("by"), How: r.Query.Get("how"), Cursor: r.Query.Get("cursor")}
	if ways := []string{"", history.Call, history.Import, history.Console, history.Bulk}; !slices.Contains(ways, q.How) {
		return api.NewProblem(api.KindBadParameter, "how: want %s", api.OneOf(ways[1:])).At("how", q.How)
	}
	for kind := range strings.FieldsFuncSeq(r.Query.Get("what"), func(c rune) bool { return c == ',' || c == ' ' }) {
		if kind == "links" {
			kind = "link"
		}
		q.Kinds = append(q.Kinds, kind)
		if !slices.Contains(changeKinds(), kind) {
			return api.NewProblem(api.KindBadParameter, "what: is %q, want %s", api.Clip(kind), api.OneOf(changeKinds())).At("what", kind)
		}
	}
	if r.Param = r.Query.Get("slug"); r.Param != "" {
		k, err := r.Key()
		if err != nil {
			return err
		}
		q.Link = &k
	}
	limit, err := r.Number("limit", 1, 1000, 100)
	if err != nil {
		return err
	}
	q.Limit = int(limit)
	if q.Since, err = r.TimeOrAge("since", a.Router.Now()); err != nil {
		return err
	}
	if q.Until, err = r.TimeOrAge("until", a.Router.Now()); err != nil {
		return err
	}
	page, err := a.Store.Changes(q)
	if err != nil {
		return err
	}
	out := api.ChangePage{Changes: []api.Change{}}
	for i := range page.Changes {
		if it := describeChange(&page.Changes[i], r.Caller); seesChanges(r.Caller, it.What) {
			it.CanUndo = a.canUndo(r, &page.Changes[i])
			out.Changes = append(out.Changes, it)
		}
	}
	if page.NextCursor != "" {
		out.NextCursor = &page.NextCursor
	}
	return w.JSON(http.StatusOK, out)
}

// canUndo reports whether the caller of r can undo c, with force if necessary.
func (a *API) canUndo(r *route.Request, c *raftstore.Change) bool {
	if c.UndoneBy != 0 || !mayUndo(r.Caller, &c.Change) {
		return false
	}
	if len(c.Objects) == 0 || c.Size() > 0 {
		return true // A dry run could have to read millions of links.
	}
	// Some objects can't be restored, such as a deleted token.
	o := raftstore.UndoOptions{DryRun: true, Force: true}
	o.CheckCommand = func(c module.Command) error { return a.checkUndoCommand(r.Caller, c) }
	u, err := a.Store.Undo(raftstore.WithAuthor(r.Context(), a.Router.Author(r)), c.ID, o)
	return err == nil && len(u.Settings) > 0
}

func (a *API) undoChange(w *route.Response, r *route.Request) error {
	id, err := strconv.ParseUint(r.Param, 10, 64)
	if err != nil {
		return api.NewProblem(api.KindBadParameter, "the id of a change is a number, as GET /v1/changes shows it").At("id", r.Param)
	}
	o := raftstore.UndoOptions{
		Allow:         func(c *history.Change) bool { return mayUndo(r.Caller, c) },
		CheckCommand:  func(c module.Command) error { return a.checkUndoCommand(r.Caller, c) },
		LogOffset:     a.Log.Last(),
		CheckSettings: func(next *link.Settings) error { return a.Settings.PrepareSettings(r.Context(), r, next) },
	}
	if o.DryRun, err = r.Bool("dry_run"); err != nil {
		return err
	}
	if o.Force, err = r.Bool("force"); err != nil {
		return err
	}
	ctx, cancel := r.WriteContext()
	defer cancel()
	u, err := a.Store.Undo(ctx, id, o)
	switch {
	case errors.Is(err, raftstore.ErrNotFound):
		return api.NewProblem(api.KindNotFound, "change %s not found, or no longer kept", api.Clip(r.Param)).At("id", r.Param)
	case errors.Is(err, raftstore.ErrUndoDenied):
		return api.NewProblem(api.KindForbidden, "the change is about more than links: partners and money require a token with the scope %s, and everything else the scope %s", api.ScopeManage, api.ScopeAdmin)
	case errors.Is(err, costs.ErrFull):
		return api.NewProblem(api.KindTooLarge, "%s; remove others first", err)
	case err != nil:
		return err
	}
	if len(u.SettingsSkipped) > 0 {
		if kind, _, _ := strings.Cut(u.SettingsSkipped[0], " "); insteadOfUndo[kind] != "" {
			return api.NewProblem(api.KindIrreversible, "the history lists each %s, but can't undo it; %s", kind, insteadOfUndo[kind]).At("id", r.Param)
		}
	}
	w.RaiseIndex(u.Index)
	out := api.UndoResult{
		Created: u.Created, Updated: u.Updated, Deleted: u.Deleted, Settings: append([]string{}, u.Settings...),
		Left: api.NamesOf(u.Skipped), LeftTotal: u.SkippedTotal, SettingsLeft: append([]string{}, u.SettingsSkipped...), Index: u.Index,
	}
	if n := u.Records; n.Kind != "" {
		out.What = n.Kind
		out.Created = int(n.Created)
		out.Updated = int(n.Updated)
		out.Deleted = int(n.Deleted)
		out.LeftTotal = u.RecordsSkipped
	} else if o.DryRun {
		out.Differences = &api.Differences{Created: api.NamesOf(u.CreatedKeys), Updated: api.NamesOf(u.UpdatedKeys), Deleted: api.NamesOf(u.DeletedKeys)}
	}
	return w.JSON(http.StatusOK, out)
}
