package geoip

import (
	"cmp"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"turnout/api"
	"turnout/raftstore/link"
)

// The values of [api.GeoIP.Source].
const (
	sourceNone     = "none"
	sourceFlag     = "flag"
	sourceDownload = "download"
	sourceBundled  = "bundled"
)

// The attributions that the licenses of the free databases require.
var (
	creditDBIP    = api.Credit{Text: "IP Geolocation by DB-IP", URL: "https://db-ip.com"}
	creditMaxMind = api.Credit{Text: "This product includes GeoLite2 data created by MaxMind", URL: "https://www.maxmind.com"}
	creditIPinfo  = api.Credit{Text: "IP address data powered by IPinfo", URL: "https://ipinfo.io"}
)

func (m *Manager) setSource(source string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.source = source
}

func (m *Manager) sourceInUse() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.source
}

func (m *Manager) setCopyError(text string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.copyError = text
}

// Status describes the database that this node uses, and the cluster's updates.
func (m *Manager) Status() api.GeoIP {
	out, r := api.GeoIP{Source: m.sourceInUse(), Fields: []string{}}, m.record()
	if info, ok := m.opts.Databases.Places(); ok {
		out.Name = info.Type
		out.BuiltAt = info.Built
		out.Fields = info.Fields()
		switch kind := strings.ToLower(info.Type); {
		case strings.Contains(kind, "geolite2"):
			out.Credit = &creditMaxMind
		case strings.Contains(kind, "ipinfo"):
			out.Credit = &creditIPinfo
		// The metadata of the bundled file doesn't name its origin.
		case strings.HasPrefix(kind, "dbip"), out.Source == sourceBundled, out.Source == sourceDownload && r.Provider == link.ProviderDBIP:
			out.Credit = &creditDBIP
		}
	}
	if settings := m.opts.Store.Settings().GeoIP; settings != nil {
		out.Update = &api.GeoIPUpdate{Provider: settings.Provider, DownloadedAt: r.Downloaded, CheckedAt: r.Checked, Error: m.Warning()}
		if !r.Checked.IsZero() {
			out.Update.NextCheckAt = r.nextCheck()
		}
	}
	return out
}

// Warning describes why the cluster's last download or this node's copy of it has failed. It returns ""
// if neither has.
func (m *Manager) Warning() string {
	if m.opts.Store.Settings().GeoIP == nil {
		return ""
	}
	m.mu.Lock()
	reason := m.copyError
	m.mu.Unlock()
	if reason = cmp.Or(m.record().Error, reason); reason == "" {
		return ""
	}
	return "the country database can't be updated: " + reason
}

var (
	descFailing = prometheus.NewDesc("turnout_geoip_update_failing",
		"1 if the cluster's last download of the country database, or this node's copy of it, has failed.", nil, nil)
	descFailures = prometheus.NewDesc("turnout_geoip_update_failures_total",
		"Failed attempts of this node to download the country database or to copy it from another node.", nil, nil)
)

// Describe implements [prometheus.Collector].
func (m *Manager) Describe(ch chan<- *prometheus.Desc) {
	ch <- descFailing
	ch <- descFailures
}

// Collect implements [prometheus.Collector].
func (m *Manager) Collect(ch chan<- prometheus.Metric) {
	failing := 0.0
	if m.Warning() != "" {
		failing = 1
	}
	ch <- prometheus.MustNewConstMetric(descFailing, prometheus.GaugeValue, failing)
	ch <- prometheus.MustNewConstMetric(descFailures, prometheus.CounterValue, float64(m.failures.Load()))
}

// DownloadFailed reports whether the cluster's last download has failed. If not, [Manager.Warning] is
// about this node's copy.
func (m *Manager) DownloadFailed() bool { return m.record().Error != "" }
