// Package stores replicates the online stores that report their orders through webhooks, and books
// those orders into the ledger of conversions.
//
// A store's events may repeat, and arrive in any order and on any node. Each event is therefore
// reduced to an [Update], which is merged into three kinds of records:
//
//   - An order holds its latest [Snapshot], the amounts that it has had since it was paid, its
//     [Credit] and the IDs of its payments.
//   - A payment holds what was captured, refunded and lost in disputes. Stripe reports
//     these without naming the order.
//   - A subscription holds the credit of its first order, which its renewals inherit.
//
// Merging is commutative and idempotent, so the records depend only on the set of events. After each
// merge, the order's status and revenue are computed from the records. If they differ from the
// previous result, they become a new version of the order's conversion. revenue.go has the rules.
//
// One purchase can have two orders, a checkout and an invoice, of which only one is booked; see checkout.go.
// It can also be paid through several orders, which are added up; see installment.go.
//
// Orders without a credit are recorded too, because a later event or a person (see [Assign]) may
// supply one. No record has a buyer's name, address or email, or the dimensions of a click. All records expire; see prune.go.
package stores
