package certificates

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"golang.org/x/crypto/acme"
)

// acmeProblem returns the ACME problem document in err, or nil if there is none.
func acmeProblem(err error) *acme.Error {
	if failed, ok := errors.AsType[*acme.AuthorizationError](err); ok && len(failed.Errors) > 0 {
		err = failed.Errors[0]
	}
	if failed, ok := errors.AsType[*acme.OrderError](err); ok && failed.Problem != nil {
		return failed.Problem
	}
	p, _ := errors.AsType[*acme.Error](err)
	return p
}

// problemType returns the last element of p's type URN, such as "rateLimited". It returns "" if p
// is nil.
func problemType(p *acme.Error) string {
	if p == nil {
		return ""
	}
	return p.ProblemType[strings.LastIndexByte(p.ProblemType, ':')+1:]
}

// isResumable reports whether an order can be continued after err, which is the case if the CA was
// unreachable, had a server error or applied a rate limit.
func isResumable(err error) bool {
	if _, failed := errors.AsType[*acme.AuthorizationError](err); failed {
		return false
	}
	if _, failed := errors.AsType[*acme.OrderError](err); failed {
		return false
	}
	p := acmeProblem(err)
	return p == nil && !errors.Is(err, errNoChallenge) || p != nil && (p.StatusCode >= 500 || p.StatusCode == http.StatusTooManyRequests)
}

// newFailure returns the failure record for err, including the time of the next attempt. old is the
// previous failure, if any. host is the domain whose order failed, or "" if registering the account
// failed. revision is the revision of the settings that were used.
func (m *Manager) newFailure(old *failure, err error, host string, revision uint64) *failure {
	settings, _ := m.opts.Store.SettingsWithRevision()
	f := &failure{Attempts: 1, At: m.now(), SettingsRevision: revision, Directory: settings.ACMESettings().Directory}
	if old != nil && old.SettingsRevision == revision {
		f.Attempts = old.Attempts + 1
	}
	wait := retryDelay(f.Attempts)
	p := acmeProblem(err)
	if p != nil {
		f.Problem = "the authority says: " + strings.TrimSpace(p.Detail)
		if delay := retryAfterHeader(p, f.At); delay > 0 {
			wait, f.RateLimited = delay, true
		} else if problemType(p) == "rateLimited" {
			wait, f.RateLimited = max(wait, time.Hour), true
		}
	} else {
		f.Problem = err.Error()
	}
	if errors.Is(err, errNoDNSCommand) {
		wait = 0 // the next leader may have a DNS command
	}
	f.Problem = sanitizeMessage(f.Problem)
	f.Action = m.remedy(err, p, host)
	f.RetryAt = f.At.Add(wait).Truncate(time.Second)
	return f
}

// sanitizeMessage converts text from an external source to a single line of valid UTF-8, truncated
// to 500 runes.
func sanitizeMessage(text string) string {
	text = strings.Join(strings.Fields(strings.ToValidUTF8(text, "?")), " ")
	if r := []rune(text); len(r) > 500 {
		return string(r[:500]) + "…"
	}
	return text
}

// retryAfterHeader returns the delay in the Retry-After header of p, or 0 if there is none.
func retryAfterHeader(p *acme.Error, now time.Time) time.Duration {
	text := p.Header.Get("Retry-After")
	if seconds, err := strconv.Atoi(text); err == nil {
		return time.Duration(max(seconds, 0)) * time.Second
	}
	if at, err := http.ParseTime(text); err == nil {
		return max(at.Sub(now), 0)
	}
	return 0
}

// unpauseURL matches the link in Let's Encrypt's message about a paused account.
var unpauseURL = regexp.MustCompile(`https://[\w.:/-]+/unpause\?[\w.=&%-]*[\w=-]`)

// remedy returns advice on how the operator can fix err. p is the ACME problem in err, or nil.
func (m *Manager) remedy(err error, p *acme.Error, host string) string {
	name := strings.TrimPrefix(host, "*.")
	switch problemType(p) {
	case "dns":
		return fmt.Sprintf("point the A and AAAA records of %s at your nodes", name)
	case "connection", "tls":
		return fmt.Sprintf("point the A and AAAA records of %s at your nodes, and open their ports 80 and 443 to the internet", name)
	case "unauthorized", "incorrectResponse":
		if host == "" {
			return "check acme.external_account in the settings"
		}
		return fmt.Sprintf("another server answers for %s: point its A and AAAA records at your nodes only", name)
	case "caa":
		return fmt.Sprintf("a CAA record keeps this authority from issuing certificates for %s: add the authority to it, or remove the record", name)
	case "rateLimited":
		// Let's Encrypt pauses orders after many failed validations, until someone follows a link.
		if url := unpauseURL.FindString(p.Detail); url != "" {
			return fmt.Sprintf("the authority has paused orders for %s, and waiting won't help: make sure that the name points at your nodes, then open %s", name, url)
		}
		return "wait: the authority isn't accepting more orders for now"
	case "rejectedIdentifier":
		return "this authority won't issue certificates for this name: choose another authority with acme.directory in the settings"
	case "externalAccountRequired":
		return "create an account with the authority, then set it with: " + m.opts.CurlCommand("PATCH", "/v1/settings", `{"acme":{"external_account":{"key_id":"KEY_ID","hmac_key":"HMAC_KEY"}}}`)
	case "invalidContact", "unsupportedContact":
		return "correct acme.contact in the settings"
	case "userActionRequired":
		return "the terms have changed: agree to them at " + p.Instance
	}
	return m.remedyForError(err, p)
}

// remedyForError is like remedy, but handles errors that have no recognized ACME problem type.
func (m *Manager) remedyForError(err error, p *acme.Error) string {
	_, unknownCA := errors.AsType[x509.UnknownAuthorityError](err)
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err)
	switch {
	case isInvalid && invalid.Reason == x509.Expired:
		return fmt.Sprintf("set the clock of node %s: it says %s", m.opts.NodeID, time.Now().UTC().Format(time.RFC3339))
	case unknownCA:
		return fmt.Sprintf("install the package ca-certificates on node %s, or set SSL_CERT_FILE to a file with the authority's root certificate", m.opts.NodeID)
	case errors.Is(err, errExternalKey):
		return "set acme.external_account in the settings again: after a restore its secret can't be read"
	case errors.Is(err, errNoDNSCommand):
		return fmt.Sprintf("give node %s, the leader, the start option --dns-command, like all other nodes", m.opts.NodeID)
	case errors.Is(err, errDNSCommand):
		return fmt.Sprintf("make sure that the program in the start option --dns-command of node %s sets the record within %d minutes", m.opts.NodeID, dnsTimeout/time.Minute)
	case errors.Is(err, errNoChallenge):
		return "choose another authority with acme.directory in the settings"
	case errors.Is(err, context.DeadlineExceeded), p != nil && p.StatusCode >= 500:
		return "wait: the authority is slow or having problems"
	case p == nil:
		return fmt.Sprintf("make sure that node %s can reach the authority, and check acme.directory in the settings", m.opts.NodeID)
	}
	return "it will be retried"
}
