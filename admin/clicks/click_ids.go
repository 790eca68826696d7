package clicks

import (
	"net/http"
	"time"

	"turnout/admin/route"
	"turnout/api"
)

// readClickID decodes and verifies a click ID. Forged IDs are decoded too. That reveals nothing,
// because the caller is allowed to read all clicks anyway.
func (a *API) readClickID(w *route.Response, r *route.Request) error {
	id, why, ok := a.ClickIDs.Read(r.Param)
	if !ok {
		return api.NewProblem(api.KindBadParameter, "id: %s", why).At("id", api.Clip(r.Param))
	}
	if !r.Caller.Binding.Empty() && !a.Router.LinkFilter(r.Caller)(id.LinkNumber) {
		return api.NewProblem(api.KindNotFound, "its link is not one that the token is bound to").At("id", api.Clip(r.Param))
	}
	return w.JSON(http.StatusOK, id)
}

// A clickKeyResponse describes a key that signs click IDs, without the key material.
type clickKeyResponse struct {
	ID        uint8     `json:"id"`
	CreatedAt time.Time `json:"created_at"`
	Signs     bool      `json:"signs"`

	// VerifiesUntil is when IDs signed with this key stop being accepted. It is nil for the current
	// signing key.
	VerifiesUntil *time.Time `json:"verifies_until"`
}

func (a *API) listClickKeys(w *route.Response, _ *route.Request) error {
	items := []clickKeyResponse{}
	for _, k := range a.Store.ClickKeys() {
		it := clickKeyResponse{ID: k.ID, CreatedAt: k.CreatedAt.UTC(), Signs: k.VerifiesUntil.IsZero()}
		if !it.Signs {
			until := k.VerifiesUntil.UTC()
			it.VerifiesUntil = &until
		}
		items = append(items, it)
	}
	return w.JSON(http.StatusOK, map[string]any{"keys": items})
}

func (a *API) rotateClickKey(w *route.Response, r *route.Request) error {
	ctx, cancel := r.WriteContext()
	defer cancel()
	id, index, err := a.Store.RotateClickKey(ctx)
	if err != nil {
		return route.MarkOutcomeUnknown(err)
	}
	w.RaiseIndex(index)
	return w.JSON(http.StatusCreated, map[string]any{"id": id})
}
