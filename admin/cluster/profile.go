package cluster

import (
	"net/http/pprof"

	"turnout/admin/route"
	"turnout/api"
)

func (a *API) profileIndex(w *route.Response, r *route.Request) error {
	pprof.Index(w, r.Request)
	return nil
}

// profile serves one pprof profile. It omits cmdline, because the command line may contain
// credentials.
func (a *API) profile(w *route.Response, r *route.Request) error {
	switch r.Param {
	case "profile":
		pprof.Profile(w, r.Request)
	case "trace":
		pprof.Trace(w, r.Request)
	case "symbol":
		pprof.Symbol(w, r.Request)
	case "allocs", "block", "goroutine", "heap", "mutex", "threadcreate":
		pprof.Handler(r.Param).ServeHTTP(w, r.Request)
	default:
		return api.NewProblem(api.KindNotFound, "there is no profile %q", api.Clip(r.Param)).At("profile", r.Param)
	}
	return nil
}
