package alerts

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	dto "github.com/prometheus/client_model/go"

	"turnout/api"
)

// samples holds the current values of the node's metrics, and what the checks must remember about
// earlier values.
type samples struct {
	node     string
	now      time.Time
	families map[string]*dto.MetricFamily

	counters map[[2]string]counterState // by metric and subject
	visits   []visitCount               // of the last invalidWindow, oldest first
}

type counterState struct {
	value       float64
	increasedAt time.Time
}

func (s *samples) update(now time.Time, families []*dto.MetricFamily) {
	s.now, s.families = now, map[string]*dto.MetricFamily{}
	for _, f := range families {
		s.families[f.GetName()] = f
	}
}

// bySubject returns the values of a counter or gauge by the label that names a sink, a file or a
// verdict. It adds up series that differ only in other labels.
func (s *samples) bySubject(metric string) map[string]float64 {
	values := map[string]float64{}
	for _, m := range s.families[metric].GetMetric() {
		values[label(m, "sink")+label(m, "file")+label(m, "verdict")] += m.GetCounter().GetValue() + m.GetGauge().GetValue()
	}
	return values
}

func label(m *dto.Metric, name string) string {
	for _, l := range m.GetLabel() {
		if l.GetName() == name {
			return l.GetValue()
		}
	}
	return ""
}

// sum returns the sum of all series of a metric, or 0 if there are none.
func (s *samples) sum(metric string) (sum float64) {
	for _, v := range s.bySubject(metric) {
		sum += v
	}
	return sum
}

// alert returns an alert whose message is format with {node}, {subject} and {value} replaced.
func (s *samples) alert(format, subject string, value float64) api.Alert {
	r := strings.NewReplacer("{node}", s.node, "{subject}", subject, "{value}", strconv.FormatFloat(value, 'f', 0, 64))
	return api.Alert{Subject: subject, Message: r.Replace(format)}
}

// above returns a check that reports each series of a gauge that exceeds limit.
func above(metric string, limit float64, format string) func(*samples) []api.Alert {
	return func(s *samples) (alerts []api.Alert) {
		for subject, v := range s.bySubject(metric) {
			if v > limit {
				alerts = append(alerts, s.alert(format, subject, v))
			}
		}
		return alerts
	}
}

// increased returns a check that reports each series of a counter that has increased within the
// window. The first value doesn't count, because it may be a total from before the start.
func increased(metric string, window time.Duration, format string) func(*samples) []api.Alert {
	return func(s *samples) []api.Alert { return s.increases(metric, window, format, false) }
}

// increasedSinceStart is like increased, for a counter that begins at 0 when the node starts.
func increasedSinceStart(metric string, window time.Duration, format string) func(*samples) []api.Alert {
	return func(s *samples) []api.Alert { return s.increases(metric, window, format, true) }
}

func (s *samples) increases(metric string, window time.Duration, format string, fromZero bool) (alerts []api.Alert) {
	for subject, v := range s.bySubject(metric) {
		key := [2]string{metric, subject}
		c, known := s.counters[key]
		if v > c.value && (known || fromZero) {
			c.increasedAt = s.now
		}
		c.value = v
		s.counters[key] = c
		if s.now.Sub(c.increasedAt) < window {
			alerts = append(alerts, s.alert(format, subject, v))
		}
	}
	return alerts
}

// alertIf returns one alert with the given message if problem is true, and otherwise none.
func alertIf(problem bool, format string, args ...any) []api.Alert {
	if !problem {
		return nil
	}
	return []api.Alert{{Message: fmt.Sprintf(format, args...)}}
}

func ringFilling(s *samples) []api.Alert {
	size := s.sum("turnout_clicklog_ring_bytes")
	return alertIf(size > 0 && s.sum("turnout_clicklog_ring_used_bytes") > size/2,
		"the shared memory of node %s is half full of clicks that the disk doesn't accept", s.node)
}

func diskNearlyFull(s *samples) []api.Alert {
	free := s.sum("turnout_clicklog_disk_free_bytes")
	return alertIf(free > 0 && free < 2*s.sum("turnout_clicklog_disk_reserve_bytes"), "node %s has %.0f MiB of disk left", s.node, free/(1<<20))
}

const day = 24 * time.Hour

func nodeCertificateExpires(s *samples) []api.Alert {
	seconds, known := s.bySubject("turnout_peer_certificate_expiry_seconds")[""]
	days := seconds / day.Seconds()
	return alertIf(known && days < 15, "the cluster certificate of node %s expires in %.0f days", s.node, days)
}

func siteCertificateExpires(s *samples) (alerts []api.Alert) {
	// The same file can serve several ports, so the series must not be added up.
	for _, m := range s.families["turnout_redirect_certificate_not_after_timestamp_seconds"].GetMetric() {
		if end := time.Unix(int64(m.GetGauge().GetValue()), 0); end.Sub(s.now) < 14*day {
			alerts = append(alerts, s.alert("the certificate {subject} on node {node} is valid only until "+end.UTC().Format(time.RFC3339), label(m, "file"), 0))
		}
	}
	return alerts
}

func bansFull(s *samples) []api.Alert {
	const window, message = 10 * time.Minute, "the list of bans is full"
	return append(s.increases("turnout_bans_dropped_total", window, message, false), s.increases("turnout_bans_evicted_total", window, message, false)...)
}

func backupOld(s *samples) []api.Alert {
	age := s.sum("turnout_backup_age_seconds")
	return alertIf(age > 2*s.sum("turnout_backup_interval_seconds"), "there has been no good backup for %s", time.Duration(age)*time.Second)
}

// invalidWindow is the period over which the share of invalid visits is measured.
const invalidWindow = 5 * time.Minute

type visitCount struct {
	at           time.Time
	all, invalid float64
}

func mostVisitsInvalid(s *samples) []api.Alert {
	const metric, minInvalidPerSecond = "turnout_fraud_visits_total", 0.5
	now := visitCount{s.now, s.sum(metric), s.bySubject(metric)["invalid"]}
	if n := len(s.visits); n == 0 || s.now.Sub(s.visits[n-1].at) >= time.Second {
		s.visits = append(s.visits, now)
	}
	for s.now.Sub(s.visits[0].at) > invalidWindow {
		s.visits = s.visits[1:]
	}
	all, invalid := now.all-s.visits[0].all, now.invalid-s.visits[0].invalid
	return alertIf(invalid > all/2 && invalid > minInvalidPerSecond*invalidWindow.Seconds(),
		"%.0f of the last %.0f visits to node %s were invalid", invalid, all, s.node)
}
