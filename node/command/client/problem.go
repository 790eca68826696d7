package client

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"turnout/api"
	"turnout/node/usage"
)

// A Problem is an error response from the admin API, together with the request that caused it.
type Problem struct {
	api.Problem
	call string // method and path
}

func (p *Problem) Error() string {
	if p.Detail == "" {
		return fmt.Sprintf("%s: %s", p.call, p.Title)
	}
	return fmt.Sprintf("%s: %s: %s", p.call, p.Title, p.Detail)
}

// HasKind reports whether err is a [Problem] of one of the given kinds.
func HasKind(err error, kinds ...api.Kind) bool {
	p, ok := errors.AsType[*Problem](err)
	return ok && slices.ContainsFunc(kinds, p.HasKind)
}

// AsUsage converts a [Problem] about a query parameter to a usage error about the flag with the
// same name. It returns other errors unchanged.
func AsUsage(err error) error {
	p, ok := errors.AsType[*Problem](err)
	if !ok || p.Field == "" || !HasKind(p, api.KindBadParameter, api.KindUnknownParameter, api.KindNotSupported) {
		return err
	}
	flag := "--" + strings.ReplaceAll(p.Field, "_", "-")
	// Omit the value "true", because users don't type it for a boolean flag.
	if value := strconv.Quote(p.Value); p.Value != "" && p.Value != "true" && !strings.Contains(p.Detail, value) {
		flag += " " + value
	}
	return usage.Errorf("%s: %s", flag, strings.TrimPrefix(p.Detail, p.Field+": "))
}

// firstLine returns the first line of an error response that is not a problem, or "" if the
// response looks like HTML. Such responses come from another server on the same address, or from a
// TLS port contacted without TLS.
func firstLine(body []byte) string {
	line, _, _ := strings.Cut(strings.TrimSpace(string(body)), "\n")
	if strings.HasPrefix(line, "<") {
		return ""
	}
	return Printable(line[:min(len(line), 200)])
}
