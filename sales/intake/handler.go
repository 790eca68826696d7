// Package intake authorizes and validates incoming postbacks, and books them as conversions in the
// replicated store. Package [turnout/sales] describes the whole path of a postback.
package intake

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"turnout/api"
	"turnout/clicklog"
	"turnout/clicklog/click"
	"turnout/raftstore"
	"turnout/raftstore/link"
	keyring "turnout/raftstore/secret"
	"turnout/redirect"
	"turnout/redirect/fraud"
	"turnout/redirect/postback"
	"turnout/sales/state/conversions"
	"turnout/sales/state/partners"
)

// A Handler processes postbacks. It checks that the sender may report conversions and that this
// cluster issued the click ID, and then proposes the conversion through Raft. It is safe for
// concurrent use.
type Handler struct {
	// OnTokenUse, if not nil, is called for each postback that has a valid token. It must be set
	// before the Handler is used.
	OnTokenUse func(id string, at time.Time)

	store   Store
	convert func(ctx context.Context, c conversions.Conversion) (conversions.Result, error)
	pastOf  func(link uint64, at time.Time) (partners.Past, error)
	// score computes the fraud score of a conversion. sinceClick is 0 or less if the time since the
	// click is unknown.
	score     func(sinceClick time.Duration, j *fraud.Judgement)
	logOffset func() clicklog.Offset // last synced offset in this node's click log
	now       func() time.Time
	logger    *slog.Logger
	barrier   readBarrier
}

// Store is the subset of [raftstore.Store] that a Handler uses.
type Store interface {
	api.TokenFinder
	Settings() link.Settings
	Secrets() *keyring.Set
	LinkByNumber(number uint64) (*link.Link, error)
	Linearize(ctx context.Context) error
}

// NewHandler returns a Handler that scores conversions with engine. log must be the click log to
// which this node's outbox writes.
func NewHandler(store Store, ledger *conversions.Conversions, known *partners.Partners, engine *fraud.Engine, log *clicklog.Log, logger *slog.Logger) *Handler {
	return &Handler{
		store: store, convert: ledger.Convert, pastOf: known.At, score: engine.JudgeConversion, logOffset: log.Durable, now: time.Now, logger: logger,
		barrier: readBarrier{linearize: store.Linearize},
	}
}

// A refusal is an error that carries the response to send for a postback.
type refusal redirect.PostbackResponse

func (r *refusal) Error() string { return r.Detail }

// IsRefusal reports whether err was caused by the reported data rather than by a failure of this
// node.
func IsRefusal(err error) bool {
	var bad *postback.ParameterError
	var refused *refusal
	return errors.As(err, &bad) || errors.As(err, &refused) && refused.Status < 500
}

func forbidden(parameter, format string, args ...any) error {
	return &refusal{Status: 403, Problem: redirect.ProblemForbidden, Parameter: parameter, Detail: fmt.Sprintf(format, args...)}
}

// maybeStale marks a refusal as possibly wrong because this node may not have applied the latest
// changes, such as a new token or key.
func maybeStale(err error) error { return fmt.Errorf("%w: %w", errStale, err) }

// Postback implements [redirect.Postbacks].
func (h *Handler) Postback(p *redirect.Postback) redirect.PostbackResponse {
	return h.PostbackAt(p, h.now())
}

// PostbackAt is like [Handler.Postback], for a postback that was received at the given time.
func (h *Handler) PostbackAt(p *redirect.Postback, now time.Time) redirect.PostbackResponse {
	resp, err := h.accept(p, now)
	if err != nil {
		return h.errorResponse(err)
	}
	return resp
}

// errorResponse converts err to a response. Temporary failures get status 503 and a retry delay.
func (h *Handler) errorResponse(err error) redirect.PostbackResponse {
	const soon, later = 2 * time.Second, 30 * time.Second
	unavailable := func(problem string, retry time.Duration) redirect.PostbackResponse {
		return redirect.PostbackResponse{Status: 503, Problem: problem, Detail: err.Error(), Retry: retry}
	}
	var refused *refusal
	switch {
	case errors.As(err, &refused):
		return redirect.PostbackResponse(*refused)
	case errors.Is(err, raftstore.ErrOutcomeUnknown):
		return unavailable(redirect.ProblemOutcomeUnknown, soon)
	case errors.Is(err, raftstore.ErrNoLeader), errors.Is(err, context.DeadlineExceeded):
		resp := unavailable(redirect.ProblemNoLeader, soon)
		resp.Detail = "there is no leader right now: send it again in a moment"
		return resp
	case errors.Is(err, conversions.ErrBusy):
		return unavailable(redirect.ProblemNotReady, soon)
	case errors.Is(err, raftstore.ErrFenced), errors.Is(err, raftstore.ErrClosed), errors.Is(err, raftstore.ErrUpgrade), errors.Is(err, conversions.ErrNoLedger):
		return unavailable(redirect.ProblemNotReady, later)
	}
	h.logger.Error("can't accept a postback", "error", err)
	return redirect.PostbackResponse{Status: 500, Problem: redirect.ProblemInternal, Detail: "the node could not do this; its log says why"}
}

// errStale marks the errors returned by maybeStale.
var errStale = errors.New("this node may be behind")

// accept validates and books a postback. If a refusal could be due to stale state, accept catches
// up with the leader and checks again, because advertisers do not retry refused postbacks.
func (h *Handler) accept(p *redirect.Postback, now time.Time) (redirect.PostbackResponse, error) {
	c, rules, err := h.authorizeAndValidate(p, now)
	if errors.Is(err, errStale) {
		if err := h.barrier.wait(); err != nil {
			return redirect.PostbackResponse{}, err
		}
		c, rules, err = h.authorizeAndValidate(p, now)
	}
	switch {
	case err != nil:
		return redirect.PostbackResponse{}, err
	case c == nil:
		return redirect.PostbackResponse{Status: 200, Result: redirect.PostbackIgnored}, nil
	case postback.IsTest(p.ClickID):
		return redirect.PostbackResponse{Status: 200, Result: redirect.PostbackTested, Currency: c.Currency}, nil
	}
	c.Source = conversions.SourcePostback
	converted, err := h.convert(context.Background(), *c)
	if err != nil {
		return redirect.PostbackResponse{}, err
	}
	return bookedResponse(converted, c, &rules)
}

// authorizeAndValidate returns the conversion that p reports, or nil if p is to be ignored. An
// error that wraps errStale may disappear once this node has caught up.
func (h *Handler) authorizeAndValidate(p *redirect.Postback, now time.Time) (*conversions.Conversion, link.Conversions, error) {
	settings := h.store.Settings()
	rules := settings.ConversionSettings()
	binding, err := h.authorize(p, &rules, now)
	if err != nil || p.Status == "" {
		return nil, rules, err
	}
	c, err := h.validate(p, &rules, binding, now, nil)
	return c, rules, err
}

// CatchUp waits until this node has applied everything that was committed before the call.
func (h *Handler) CatchUp() error { return h.barrier.wait() }

// Validate returns the conversion that p reports, or the reason for refusing it. It does not
// authorize the sender or book the conversion. links may be nil.
func (h *Handler) Validate(p *redirect.Postback, rules *link.Conversions, links LinkCache) (*conversions.Conversion, error) {
	return h.validate(p, rules, nil, h.now(), links)
}

// validate builds the conversion that p reports. It refuses invalid or expired click IDs, and any
// currency, payout or link that binding does not allow.
func (h *Handler) validate(p *redirect.Postback, rules *link.Conversions, binding *raftstore.PostbackBinding, now time.Time, links LinkCache) (*conversions.Conversion, error) {
	test := postback.IsTest(p.ClickID)
	var id click.ID
	var err error
	if !test {
		if id, err = h.verifyClickID(p.ClickID, rules.Window(), now); err != nil {
			return nil, err
		}
	}
	c := &conversions.Conversion{
		ClickID: string(id.Append(nil)), Clicked: id.Time, TxID: p.TxID, Payout: p.Payout, Reported: now, AfterOffset: uint64(h.logOffset()),
		Details: conversions.Details{Refund: p.Refund, RefundID: p.RefundID, DefaultCurrency: p.Refund && p.Currency == "", NewTxIDName: p.NewTxIDName},
	}
	if p.OtherTxID != "" {
		c.Aliases = []string{p.OtherTxID}
	}
	if c.Status, err = conversions.ParseStatus(p.Status); err != nil {
		return nil, err
	}
	paid := c.Status != conversions.Rejected && !c.Payout.IsZero()
	if c.Currency, err = binding.Currency(p.Currency, rules.DefaultCurrency, paid); err != nil {
		return nil, forbidden("currency", "%v", err)
	}
	if err := binding.CheckPayout(c.Payout, c.Currency); paid && err != nil {
		return nil, forbidden("payout", "%v", err)
	}
	if test {
		return c, nil
	}
	return c, h.annotate(c, id.Link, binding, links)
}

// bookedResponse returns the response for a conversion after the cluster has applied it.
func bookedResponse(converted conversions.Result, c *conversions.Conversion, rules *link.Conversions) (redirect.PostbackResponse, error) {
	resp := redirect.PostbackResponse{Status: 200, Result: redirect.PostbackBooked, ClickID: c.ClickID, Seq: converted.Seq, Currency: c.Currency}
	switch converted.Outcome {
	case conversions.Duplicate:
		resp.Result = redirect.PostbackDuplicate
	case conversions.Expired:
		return resp, ExpiredError(rules.Window())
	case conversions.WrongCurrency:
		return resp, WrongCurrencyError(c)
	}
	return resp, nil
}

// WrongCurrencyError returns the refusal for a refund that is not in the currency of its sale.
func WrongCurrencyError(c *conversions.Conversion) error {
	return &refusal{
		Status: 400, Problem: redirect.ProblemBadParameter, Parameter: "currency",
		Detail: fmt.Sprintf("the refund is in %s, but the conversion is in another currency; "+
			"send the amount in the conversion's currency, or no amount to cancel the whole conversion", c.Currency),
	}
}

// authorize checks that the sender may report conversions and returns the restrictions of its
// token, if any.
//
// A valid token's restrictions apply even if the sender's address would not need a token. Without a
// valid token, the request must come directly from an address in allowed_sources. Relayed requests
// are refused, because the address could be a load balancer through which anyone can send
// postbacks.
func (h *Handler) authorize(p *redirect.Postback, rules *link.Conversions, now time.Time) (*raftstore.PostbackBinding, error) {
	binding, err := h.authorizeToken(p, now)
	switch {
	case err == nil || !rules.Allows(p.Client):
		return binding, err
	case p.Relayed:
		return nil, maybeStale(forbidden("token", "%s needs no token, but it forwarded this request for another client: "+
			"if it is a load balancer, add it to the node's start option --trusted-proxy", p.Client))
	}
	return nil, nil
}

// authorizeToken checks p's token and returns its restrictions.
func (h *Handler) authorizeToken(p *redirect.Postback, now time.Time) (*raftstore.PostbackBinding, error) {
	if p.Token == "" {
		return nil, maybeStale(forbidden("token", "there is no token, and %s is not in allowed_sources: "+
			"send one as the parameter token or in Authorization: Bearer", p.Client))
	}
	t, reason := api.FindToken(h.store, p.Token, now)
	if p.TokenHash != [32]byte{} {
		t, reason = api.FindHashedToken(h.store, p.Token, p.TokenHash, now)
	} else if reason == "" && h.OnTokenUse != nil { // with a hash, an operator is retrying a logged postback
		h.OnTokenUse(t.ID, now)
	}
	switch {
	case reason != "":
		return nil, maybeStale(forbidden("token", "the token is %s", reason))
	case !slices.Contains(t.Scopes, string(api.ScopePostback)):
		return nil, forbidden("token", "the token does not have the scope %s", api.ScopePostback)
	case !t.Postback.Allows(p.Client):
		return nil, forbidden("token", "the token may not be used from %s", p.Client)
	}
	return t.Postback, nil
}

// verifyClickID parses a click ID. It checks that this cluster signed the ID and that the click is
// within the conversion window.
func (h *Handler) verifyClickID(text string, window time.Duration, now time.Time) (click.ID, error) {
	id, err := click.ParseID([]byte(text))
	if err != nil {
		return id, &refusal{Status: 400, Problem: redirect.ProblemBadParameter, Parameter: "click_id", Detail: err.Error()}
	}
	keys := h.store.Secrets()
	if keys == nil {
		return id, &refusal{
			Status: 503, Problem: redirect.ProblemNotReady, Retry: 30 * time.Second,
			Detail: "click ids are not signed yet: not all nodes run a version that supports it",
		}
	}
	expired := now.Sub(id.Time) > window
	key, known := keys.Click(id.Key)
	switch {
	case id.Signed && !known && expired:
		return id, maybeStale(ExpiredError(window)) // keys are dropped after the conversion window
	case id.Signed && !known:
		return id, maybeStale(forbidden("click_id", "this cluster did not make that click id: it has no such key"))
	case !id.Verify(key):
		return id, forbidden("click_id", "this cluster did not make that click id")
	case expired: // the window may just have been extended
		return id, maybeStale(ExpiredError(window))
	}
	return id, nil
}

// ExpiredError returns the refusal for a click that is older than the conversion window.
func ExpiredError(window time.Duration) error {
	return &refusal{
		Status: 410, Problem: redirect.ProblemExpired, Parameter: "click_id",
		Detail: fmt.Sprintf("the click is older than the conversion window of %d days", window/(24*time.Hour)),
	}
}

// annotate adds the click's link and the fraud score to c. It fails if binding does not allow the
// link.
func (h *Handler) annotate(c *conversions.Conversion, number uint64, binding *raftstore.PostbackBinding, links LinkCache) error {
	l, err := links.find(h.store, number)
	if err != nil {
		return err
	}
	if err := binding.CheckLink(l); err != nil {
		return maybeStale(forbidden("token", "%v", err))
	}
	if l != nil {
		c.Domain = l.Domain
		c.Slug = l.Slug
		c.Tags = l.Tags
	}
	if past, err := h.pastOf(number, c.Clicked); err != nil {
		return fmt.Errorf("find link %d as it was at the click: %w", number, err)
	} else if past.Link != nil {
		c.Tags = past.Link.Tags
	}
	var j fraud.Judgement
	h.score(c.Reported.Sub(c.Clicked), &j)
	c.Verdict = uint8(j.Verdict)
	c.Score = uint8(j.Score)
	c.Reasons = slices.Clone(j.Reasons)
	return nil
}
