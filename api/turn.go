package api

import "context"

// A Turn limits how many requests run at once on the visitors' ports. Its methods return a problem if the
// request must be refused.
type Turn interface {
	// Enqueue waits for the earlier requests of the same caller.
	Enqueue(ctx context.Context, caller string) error
	// Begin waits for the queries of other callers.
	Begin(ctx context.Context) error
}
