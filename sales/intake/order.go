package intake

import (
	"errors"
	"fmt"
	"time"

	"turnout/sales/state/conversions"
)

// maxStoreClockLag is how much later than its order a click can seem to be, because the store's clock is behind.
const maxStoreClockLag = time.Minute

// ClickOfOrder verifies a click ID that a store's order carries, and returns a conversion with the
// click's link and fraud score. The conversion window applies to the time at which the order was
// placed, and a click after that time doesn't count. stale is true if the result may be different after [Handler.CatchUp].
func (h *Handler) ClickOfOrder(clickID string, placed, received time.Time) (c *conversions.Conversion, stale bool, err error) {
	settings := h.store.Settings()
	rules := settings.ConversionSettings()
	id, err := h.verifyClickID(clickID, rules.Window(), placed)
	if refused, ok := errors.AsType[*refusal](err); ok {
		// Renewals often repeat an expired click ID, which is no reason to query the leader.
		return nil, errors.Is(err, errStale) && refused.Status != 410, fmt.Errorf("%s: %s", clickID, refused.Detail)
	}
	// The click precedes the event that carries its ID, even if a wrong clock has given it a later time.
	if latest := placed.Add(maxStoreClockLag); id.Time.After(latest) && received.After(latest) {
		return nil, false, fmt.Errorf("%s: the click came %v after the order was placed", clickID, id.Time.Sub(placed).Round(time.Minute))
	}
	c = &conversions.Conversion{ClickID: string(id.Append(nil)), Clicked: id.Time, Reported: received}
	if err := h.annotate(c, id.Link, nil, nil); err != nil {
		return nil, true, err
	}
	return c, c.Domain == "", nil
}

// CouponWins reports whether an order's coupon takes precedence over another partner's click.
func (h *Handler) CouponWins() bool {
	settings := h.store.Settings()
	return settings.ConversionSettings().CouponWins
}
