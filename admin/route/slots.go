package route

import (
	"cmp"
	"context"
	"time"

	"turnout/api"
)

// maxExports limits the number of concurrent exports and backups, because each needs disk space.
const maxExports = 4

// AcquireExportSlot reserves one of the maxExports slots. It fails immediately if none is free.
func (rt *Router) AcquireExportSlot() (release func(), err error) {
	select {
	case rt.exportSlots <- struct{}{}:
		return func() { <-rt.exportSlots }, nil
	default:
		return nil, api.NewProblem(api.KindBusy, "this node runs %d exports and backups at a time", maxExports).Retry(5 * time.Second)
	}
}

// importSlotTimeout is how long an import waits for the previous import to finish. The wait helps a
// client that retries after a broken connection, before the node has cleaned up the first attempt.
const importSlotTimeout = 2 * time.Second

// AcquireImportSlot reserves the node's single slot for an import or restore. It returns a busy
// problem if the slot does not become free within importSlotTimeout.
func (rt *Router) AcquireImportSlot(ctx context.Context) (release func(), err error) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(time.Duration(rt.ImportWait.Load()), importSlotTimeout))
	defer cancel()
	select {
	case rt.importSlot <- struct{}{}:
		return func() { <-rt.importSlot }, nil
	case <-ctx.Done():
		return nil, api.NewProblem(api.KindBusy, "this node runs one import at a time").Retry(5 * time.Second)
	}
}
