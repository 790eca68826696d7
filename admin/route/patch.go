package route

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"turnout/api"
)

// CheckRetryDeadline returns a problem if there is no time left to retry after a conflict. The
// number of retries needs no limit, because each conflict means that another write succeeded.
func CheckRetryDeadline(ctx context.Context) error {
	if ctx.Err() == nil {
		return nil
	}
	return api.NewProblem(api.KindBusy, "it kept changing in the meantime; nothing was changed").Retry(time.Second)
}

// MergeObject applies patch to the JSON object target and parses the result.
func MergeObject(target json.RawMessage, patch Object) (Object, error) {
	b, err := MergePatch(target, patch.Bytes())
	if err != nil {
		return nil, err
	}
	return ParseObject(b)
}

// MergePatch implements the MergePatch function of RFC 7396.
func MergePatch(target, patch json.RawMessage) (json.RawMessage, error) {
	var changes Object
	if !isObject(patch) {
		return patch, nil
	}
	if err := json.Unmarshal(patch, &changes); err != nil {
		return nil, err
	}
	merged := Object{}
	if isObject(target) {
		if err := json.Unmarshal(target, &merged); err != nil {
			return nil, err
		}
	}
	for name, change := range changes {
		if !changes.Has(name) {
			delete(merged, name)
			continue
		}
		v, err := MergePatch(merged[name], change)
		if err != nil {
			return nil, err
		}
		merged[name] = v
	}
	return merged.Bytes(), nil
}

func isObject(v json.RawMessage) bool {
	return bytes.HasPrefix(bytes.TrimLeft(v, " \t\r\n"), []byte("{"))
}

// ReportDropped sets a response header that lists the settings that a PUT has reset by omitting
// them. Such a reset usually means that the client should have used PATCH. The old values are
// logged so that they can be restored.
func (rt *Router) ReportDropped(w *Response, r *Request, body Object, before, after any) {
	var old, now Object
	if json.Unmarshal(api.Encode(before), &old) != nil || json.Unmarshal(api.Encode(after), &now) != nil {
		return // unreachable: settings always encode as objects
	}
	maps.DeleteFunc(old, func(name string, value json.RawMessage) bool {
		_, given := body[name]
		return given || bytes.Equal(value, now[name])
	})
	if len(old) == 0 {
		return
	}
	w.Header().Set(droppedHeader, strings.Join(slices.Sorted(maps.Keys(old)), ", "))
	values := old.Bytes() // truncated below, since a fraud policy's lists can be long
	rt.Logger.Warn("settings were reset because the body did not include them", "path", r.URL.EscapedPath(), "by", r.Caller.ID, "dropped", string(values[:min(len(values), 4<<10)]))
}

// droppedHeader lists the settings that a PUT reset by omitting them.
const droppedHeader = "Turnout-Dropped"
