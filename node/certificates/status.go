package certificates

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"turnout/api"
)

// List returns the certificate status of every domain that is configured for automatic
// certificates, sorted by domain. It also includes domains that are no longer configured, as long
// as their certificate is still served.
func (m *Manager) List() []api.Certificate {
	list := []api.Certificate{}
	st, now := m.state.Load(), m.now()
	wanted := map[string]bool{}
	for _, e := range m.wantedDomains() {
		wanted[e.Host] = true
		list = append(list, m.describe(e.Host, st.domains[e.Host], st.account, e.Revision, now))
	}
	for host, d := range st.domains {
		if !wanted[host] && d.certificate != nil {
			c := api.Certificate{Domain: host, State: api.CertificateKept}
			c.Describe(d.certificate.Leaf)
			list = append(list, c)
		}
	}
	slices.SortStableFunc(list, func(a, b api.Certificate) int { return cmp.Compare(a.Domain, b.Domain) })
	return list
}

// describe returns the status of one configured domain. d and a may be nil.
func (m *Manager) describe(host string, d *domain, a *account, revision uint64, now time.Time) api.Certificate {
	c := api.Certificate{Domain: host, State: api.CertificateOrdered}
	if d != nil && d.certificate != nil {
		c.State = api.CertificateValid
		c.Describe(d.certificate.Leaf)
		renewal := d.renewalTime()
		c.RenewAt = &renewal
		if now.After(d.certificate.Leaf.NotAfter) {
			c.State = api.CertificateExpired
		}
	}
	setProblem := func(problem, action string) {
		c.Problem, c.Action = problem, action
		if c.State == api.CertificateOrdered {
			c.State = api.CertificateFailed
		}
	}
	settings, settingsRevision := m.opts.Store.SettingsWithRevision()
	authority := settings.ACMESettings()
	switch {
	case !authority.AcceptTerms:
		c.NeedsTerms = true
		setProblem("nobody has accepted the terms of the authority "+authority.Directory,
			"accept them: "+m.opts.CurlCommand("PATCH", "/v1/settings", `{"acme":{"accept_terms":true}}`))
	case m.checkSupported(host) != nil:
		setProblem(m.checkSupported(host).Error(), "restart the nodes with the start option --dns-command")
	case d != nil && d.Failure.appliesTo(revision, authority.Directory):
		setProblem(d.Failure.Problem, d.Failure.Action)
		if d.Failure.RetryAt.After(d.Failure.At) {
			c.NextTry = &d.Failure.RetryAt
		}
	case a != nil && a.Failure.appliesTo(settingsRevision, authority.Directory):
		setProblem(a.Failure.Problem, a.Failure.Action)
		c.NextTry = &a.Failure.RetryAt
	case d.overdue(now):
		setProblem("it has not been renewed, and expires at "+c.NotAfter.Format(time.RFC3339), "see why in the node's log (in a cluster, the leader's), where component=certificates")
	case d != nil && d.Explanation != "" && d.certificate != nil && d.RenewAt.Before(now):
		setProblem("the authority wants the certificate to be replaced", "no action needed: it will be replaced automatically; the reason: "+d.Explanation)
		if c.RenewAt.After(now) {
			c.NextTry = c.RenewAt
		}
	}
	return c
}

// Problems returns an alert for each reason why certificates can't be issued or renewed. Domains
// with the same problem share one alert, whose subject is the first of them.
func (m *Manager) Problems() (alerts []api.Alert) {
	var problems []api.Certificate // first certificate with each problem
	duplicates := map[string]int{} // number of further certificates, by problem and action
	for _, c := range m.List() {
		if c.Problem == "" {
			continue
		}
		if _, same := duplicates[c.Problem+c.Action]; same {
			duplicates[c.Problem+c.Action]++
			continue
		}
		duplicates[c.Problem+c.Action] = 0
		problems = append(problems, c)
	}
	for _, c := range problems {
		subject := "certificate of " + c.Domain
		if n := duplicates[c.Problem+c.Action]; n > 0 {
			subject = fmt.Sprintf("certificates of %s and %d more", c.Domain, n)
		}
		a := api.Alert{Subject: c.Domain, Message: subject + ": " + c.Problem, Action: c.Action}
		if c.NextTry != nil {
			a.Action += "; next try: " + c.NextTry.UTC().Format(time.RFC3339)
		}
		alerts = append(alerts, a)
	}
	return alerts
}

// LacksTLSListener reports whether the cluster orders certificates that this node can't use.
func (m *Manager) LacksTLSListener() bool {
	return !m.opts.TLS && slices.ContainsFunc(m.List(), func(c api.Certificate) bool { return c.State != api.CertificateKept })
}

var (
	descNotAfter = prometheus.NewDesc("turnout_certificate_not_after_timestamp_seconds",
		"Unix time when a domain's automatic certificate expires.", []string{"domain"}, nil)
	descFailing = prometheus.NewDesc("turnout_certificate_failing",
		"1 if a domain's certificate can't be issued or renewed.", []string{"domain"}, nil)
)

// Describe implements [prometheus.Collector].
func (m *Manager) Describe(ch chan<- *prometheus.Desc) {
	ch <- descNotAfter
	ch <- descFailing
}

// Collect implements [prometheus.Collector].
func (m *Manager) Collect(ch chan<- prometheus.Metric) {
	for _, c := range m.List() {
		if c.NotAfter != nil {
			ch <- prometheus.MustNewConstMetric(descNotAfter, prometheus.GaugeValue, float64(c.NotAfter.Unix()), c.Domain)
		}
		failing := 0.0
		if c.Problem != "" {
			failing = 1
		}
		ch <- prometheus.MustNewConstMetric(descFailing, prometheus.GaugeValue, failing, c.Domain)
	}
}
