package conversions

import "turnout/raftstore/module"

// Doubts is a set of reasons, other than an invalid click, why a person has to review a sale before its commission
// is paid. Commands can have them from [module.LevelCredit] on.
type Doubts uint8

// The values of Doubts are stored on disk, and must not change.
const (
	// LatePartner means that the click or the coupon belonged to no partner when it was used.
	LatePartner Doubts = 1 << iota
	// ClickLost means that no node has the click any more, so its verdict and parameters are unknown.
	ClickLost
	// UnknownEdits means that the link or the partners may have been different at the click; see partners.Past.
	UnknownEdits
	// BeforeConnection means that the order was placed before its store was connected, so its commission may have
	// been paid in another way.
	BeforeConnection
	// NotRefunded means that the store has canceled the order, but has reported no refund of its goods.
	NotRefunded
	// SameNumber means that a sale with the order's number but another amount was added by hand. It may be this
	// order, or another store's.
	SameNumber
	// SelfReferral means that the buyer gave an email address of the sale's partner.
	SelfReferral
	// BeforeRestore means that the sale may have been booked and paid between a backup and its restore. It is set
	// from [module.LevelAccounts] on.
	BeforeRestore

	// orderDoubts are the doubts that remain when a person chooses the partner.
	orderDoubts = NotRefunded | SameNumber
	// clickDoubts are the doubts that come from the lookup of a click.
	clickDoubts = LatePartner | ClickLost | UnknownEdits
)

var doubtNames = [...]string{
	"late_partner", "click_lost", "unknown_edits", "before_connection", "not_refunded", "same_number", "self_referral", "before_restore",
}

// level returns the command level that a command with the attribution a needs.
func (a *Attribution) level() uint64 {
	if a.Doubts != 0 || a.Assigned {
		return module.LevelCredit
	}
	return 0
}

// ReviewReasons returns the names of the reasons why e needs or needed a review.
func (e *Entry) ReviewReasons() (names []string) {
	if e.Invalid && !e.Assigned {
		names = append(names, "invalid_click")
	}
	for i, name := range doubtNames {
		if e.Doubts&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return names
}

// doubted reports whether a commission for e needs a review. A person who assigns a sale has judged its click.
func (e *Entry) doubted() bool { return e.Invalid && !e.Assigned || e.Doubts != 0 }

func (e *Entry) reviewed() bool { return e.Commission != nil && e.Commission.Decision != Undecided }

// lacksPartner reports whether e may belong to a partner, but its lost click would be needed to tell which.
func (e *Entry) lacksPartner() bool { return e.Partner == "" && e.Doubts&ClickLost != 0 }

// InReview reports whether e has a commission that is held until someone reviews it, or is a sale whose
// partner someone has to choose.
func (e *Entry) InReview() bool {
	if e.lacksPartner() {
		return e.Current().state() == Sale
	}
	return e.doubted() && e.Commission != nil && e.Commission.Decision == Undecided && !e.Current().Commission.IsZero()
}
