package alerts

import (
	"time"

	"turnout/api"
)

// A Condition is a kind of problem.
type Condition struct {
	Name     string // never changes, because users route and mute alerts by it
	Title    string
	Severity string
	Action   string // what to do, unless an alert has more specific advice

	// For is how long the problem must last before it counts.
	For time.Duration
	// Timing specifies how the problem is reported before that.
	Timing Timing
	// NotifyAfter is how long the problem must last before it is posted. The default is For.
	NotifyAfter time.Duration
	// Linger is how long the problem must be absent before its end is posted. The default is a
	// minute.
	Linger time.Duration

	// Expr and Summary are the expression and the summary of the Prometheus rule. If they are
	// empty, the rule fires whenever the cluster reports the alert in turnout_alerts.
	Expr, Summary string

	// ClusterWide is true if the problem belongs to no single node. The leader's check then decides.
	ClusterWide bool
	// NeedsLeader is true if a node that is cut off from the leader would misjudge the condition.
	// ClusterWide implies it.
	NeedsLeader bool
	// ShownByNodes is true if the leader and the nodes of an [api.Cluster] already show the problem,
	// so that its warnings don't have to.
	ShownByNodes bool
	// RevealsClicks is true if reading the alert requires the scope clicks:read.
	RevealsClicks bool

	// The problem is detected by check, by observe, or by one of [Options.Probes].
	check   func(*samples) []api.Alert
	observe func(*membership) []api.Alert
}

// A Timing specifies how a problem is reported while it is younger than [Condition.For].
type Timing int

const (
	Delayed   Timing = iota // it is not reported
	Early                   // it is listed as pending
	Immediate               // it is listed and counts; only the webhook and Prometheus wait
)

// Conditions lists all kinds of problems. After changing it, update docs/alerts.yml and
// docs/alerts.md with "go test ./node/alerts -update", and add a case to docs/alerts_test.yml.
var Conditions = []Condition{
	// Clicks.
	{
		Name: "TurnoutClicksUnlogged", Title: "Clicks were not recorded", Severity: api.SeverityCritical,
		Action:  "The shared memory was full because the disk is full or hangs. The ledger has the exact count.",
		Expr:    "increase(turnout_clicklog_unlogged_total[10m]) > 0",
		Summary: "{{ $labels.instance }} redirected visitors without recording their clicks",
		check:   increased("turnout_clicklog_unlogged_total", 10*time.Minute, "node {node} redirected visitors without recording their clicks in the last 10 minutes"),
	},
	{
		Name: "TurnoutVisitorsTurnedAway", Title: "Visitors get errors", Severity: api.SeverityCritical,
		Action:  "It runs with the start option --on-log-failure refuse. Check its disk.",
		Expr:    "increase(turnout_redirect_log_refusals_total[10m]) > 0",
		Summary: "{{ $labels.instance }} answers 503 because it can't record clicks",
		check:   increased("turnout_redirect_log_refusals_total", 10*time.Minute, "node {node} responded with 503 in the last 10 minutes, because it can't record clicks"),
	},
	{
		Name: "TurnoutClicksUnsynced", Title: "Clicks are not synced", Severity: api.SeverityWarning,
		Action:  "Its disk is slow, hangs or is full. After 5 s, the node's start option --on-log-failure decides what happens. If --click-sync is 1s or more, raise this rule's threshold.",
		Expr:    "max_over_time(turnout_clicklog_unsynced_age_seconds[1m]) > 1",
		Summary: "a power cut at {{ $labels.instance }} would lose the last {{ $value | humanizeDuration }} of clicks",
		Timing:  Immediate, NotifyAfter: 30 * time.Second, ShownByNodes: true,
		observe: unsyncedClicks,
	},
	{
		Name: "TurnoutRingFilling", Title: "Shared memory is filling up", Severity: api.SeverityCritical, For: 10 * time.Second,
		Action:  "Check the disk. When the memory is full, the node's start option --on-log-failure decides what happens.",
		Expr:    "turnout_clicklog_ring_used_bytes > 0.5 * turnout_clicklog_ring_bytes",
		Summary: "the shared memory of {{ $labels.instance }} is half full of clicks that the disk doesn't accept",
		check:   ringFilling,
	},
	{
		Name: "TurnoutLogWriteErrors", Title: "The click log has write errors", Severity: api.SeverityWarning,
		Action:  "Its clicks were written to another file. The disk may be failing.",
		Expr:    "increase(turnout_clicklog_write_errors_total[10m]) > 0",
		Summary: "the click log of {{ $labels.instance }} abandoned a file after a failed write or sync",
		check:   increased("turnout_clicklog_write_errors_total", 10*time.Minute, "the click log of node {node} abandoned a file after a failed write or sync"),
	},
	{
		Name: "TurnoutLogDamaged", Title: "The click log is damaged", Severity: api.SeverityCritical,
		Action:  "`turnout clicks check DIR` shows the file and position. Unless a copy has the records, each sink gets a gap record.",
		Expr:    "increase(turnout_clicklog_damaged_records_total[1h]) > 0 or (turnout_clicklog_damaged_records_total unless turnout_clicklog_damaged_records_total offset 10m) > 0",
		Summary: "records in the click log of {{ $labels.instance }} are damaged or missing",
		check:   increasedSinceStart("turnout_clicklog_damaged_records_total", time.Hour, "records in the click log of node {node} are damaged or missing"),
	},
	{
		Name: "TurnoutDataLost", Title: "Damaged data could not be repaired", Severity: api.SeverityCritical,
		Action: "Check the node's disk, and start any node that is down, since it may have a copy. Reports name the missing periods.",
	},
	{
		Name: "TurnoutClicksDropped", Title: "Clicks are deleted early", Severity: api.SeverityCritical,
		Action:  "A sink is down, and the disk space for clicks is used up. Fix the sink, or raise the node's start option --click-disk.",
		Expr:    "increase(turnout_clicklog_dropped_total[10m]) > 0 or (turnout_clicklog_dropped_total unless turnout_clicklog_dropped_total offset 10m) > 0",
		Summary: "{{ $labels.instance }} is deleting clicks that some sinks don't have yet",
		check:   increasedSinceStart("turnout_clicklog_dropped_total", 10*time.Minute, "node {node} is deleting clicks that some sinks don't have yet"),
	},
	{
		Name: "TurnoutSinkDropped", Title: "A sink lost clicks", Severity: api.SeverityCritical,
		Action:  "Gap records tell the sink which ones.",
		Expr:    "increase(turnout_sink_dropped_total[10m]) > 0 or (turnout_sink_dropped_total unless turnout_sink_dropped_total offset 10m) > 0",
		Summary: "{{ $labels.instance }} deleted clicks that the sink {{ $labels.sink }} didn't have yet",
		check:   increasedSinceStart("turnout_sink_dropped_total", 10*time.Minute, "node {node} deleted clicks that the sink {subject} didn't have yet"),
	},
	{
		Name: "TurnoutClicksHaveOneCopy", Title: "Click data has only one copy", Severity: api.SeverityWarning, For: 15 * time.Minute,
		Action:      "`turnout status` shows whose data it is, and why. The first copy of a long history can take longer than this rule waits.",
		Expr:        "max by (job) (turnout_copies_missing) > 0",
		Summary:     "some click data has only one copy: if that disk is lost, reports lose those clicks",
		ClusterWide: true,
		check:       above("turnout_copies_missing", 0, "some click data has only one copy: if that disk is lost, reports lose those clicks"),
	},
	{
		Name: "TurnoutCopyFailing", Title: "Click data needs attention", Severity: api.SeverityWarning,
		Action:      "`turnout status` shows which nodes hold the data. Check their disks and their sinks.",
		ClusterWide: true,
	},

	// Sinks.
	{
		Name: "TurnoutSinkDown", Title: "A sink is down", Severity: api.SeverityWarning, For: 5 * time.Minute,
		Action:  "GET /v1/sinks shows the last error. Meanwhile, clicks wait on disk.",
		Expr:    "turnout_sink_up == 0",
		Summary: "the sink {{ $labels.sink }} of {{ $labels.instance }} is failing",
		Timing:  Immediate, NotifyAfter: time.Minute, RevealsClicks: true,
	},
	{
		Name: "TurnoutSinkFault", Title: "A sink needs attention", Severity: api.SeverityWarning,
		Action:  "GET /v1/sinks shows the last error, such as a wrong password, name or certificate, a missing permission, or no room for dead letters. Retrying won't help.",
		Expr:    "turnout_sink_fault == 1",
		Summary: "the sink {{ $labels.sink }} of {{ $labels.instance }} needs your attention",
		check:   above("turnout_sink_fault", 0, "the sink {subject} of node {node} has an error that retrying won't fix"),
	},
	{
		Name: "TurnoutSinkLag", Title: "A sink is behind", Severity: api.SeverityWarning, For: 5 * time.Minute,
		Action:  "It is down, paused or too slow. If the node's disk dies, the clicks that it doesn't have are lost.",
		Expr:    "turnout_sink_lag_seconds > 300",
		Summary: "the sink {{ $labels.sink }} of {{ $labels.instance }} is {{ $value | humanizeDuration }} behind",
		check:   above("turnout_sink_lag_seconds", 300, "the sink {subject} of node {node} is {value} seconds behind"),
	},
	{
		Name: "TurnoutSinkBacklog", Title: "A sink has a backlog", Severity: api.SeverityWarning, For: 5 * time.Minute,
		Action:  "Clicks wait on disk, up to the size in the node's start option --click-disk. docs/sinks.md shows how long that lasts.",
		Expr:    "turnout_sink_waiting > 1e6",
		Summary: "{{ $value | humanize }} clicks are waiting for the sink {{ $labels.sink }} of {{ $labels.instance }}",
		check:   above("turnout_sink_waiting", 1e6, "{value} clicks are waiting for the sink {subject} of node {node}"),
	},
	{
		Name: "TurnoutDeadLetters", Title: "A sink rejected records", Severity: api.SeverityWarning,
		Action:  "The reasons are in the node's clicks/sinks/NAME.dead.ndjson. Fix the cause, then redrive them.",
		Expr:    "turnout_sink_dead_letters > 0",
		Summary: "the sink {{ $labels.sink }} of {{ $labels.instance }} rejected {{ $value }} records",
		check:   above("turnout_sink_dead_letters", 0, "the sink {subject} of node {node} rejected {value} records"),
	},

	// Nodes.
	{
		Name: "TurnoutDown", Title: "A node is down", Severity: api.SeverityCritical, For: time.Minute,
		Action:  "Start it again, or check the network. If its machine is gone for good, `turnout status` shows how to remove it.",
		Expr:    `up{job="turnout"} == 0`,
		Summary: "{{ $labels.instance }} doesn't respond",
		Timing:  Immediate, ShownByNodes: true, NeedsLeader: true,
		observe: unreachableNodes,
	},
	{
		Name: "TurnoutNodeUnhealthy", Title: "A node is unhealthy", Severity: api.SeverityWarning, For: time.Minute,
		Action: "`turnout status` shows the cause.",
		Timing: Immediate, ShownByNodes: true,
		observe: otherwiseUnhealthyNodes,
	},
	{
		Name: "TurnoutNodeRemoved", Title: "A removed node is still running", Severity: api.SeverityWarning,
		Action:  "Stop it, and take it out of the load balancer.",
		Timing:  Immediate,
		observe: removedNode,
	},
	{
		Name: "TurnoutDiskNearlyFull", Title: "A disk is nearly full", Severity: api.SeverityWarning, For: time.Minute,
		Action:  "When half of that is left, the node stops writing clicks to disk, so that you can still change links.",
		Expr:    "turnout_clicklog_disk_free_bytes < 2 * turnout_clicklog_disk_reserve_bytes and turnout_clicklog_disk_free_bytes > 0",
		Summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B of disk left",
		check:   diskNearlyFull,
	},
	{
		Name: "TurnoutDiskFull", Title: "A disk is full", Severity: api.SeverityCritical,
		Action:  "Free some space: docs/operations.md says where. You don't need to restart anything.",
		Expr:    "turnout_clicklog_disk_low == 1 or turnout_raft_disk_full == 1",
		Summary: "the disk of {{ $labels.instance }} is full",
		Timing:  Immediate,
		check:   above("turnout_clicklog_disk_low", 0, "the disk of node {node} is full"), observe: nodesWithFullDisk,
	},
	{
		Name: "TurnoutFenced", Title: "A node has a disk error", Severity: api.SeverityCritical,
		Action:  "It keeps redirecting with the links that it has. `turnout status` says what to do.",
		Expr:    "turnout_raft_fenced == 1",
		Summary: "{{ $labels.instance }} has left its cluster because of a disk error",
		Timing:  Immediate, ShownByNodes: true,
		observe: fencedNodes,
	},
	{
		Name: "TurnoutNoLeader", Title: "The cluster has no leader", Severity: api.SeverityCritical, For: 30 * time.Second,
		Action:  "`turnout status` shows which nodes are unhealthy and what to do. All nodes keep redirecting.",
		Expr:    "max by (job) (turnout_raft_is_leader) == 0",
		Summary: "the cluster has no leader, so links can't be changed",
		Timing:  Immediate, ShownByNodes: true, NotifyAfter: 15 * time.Second,
		observe: noLeader,
	},
	{
		Name: "TurnoutLeaderUnheard", Title: "A node has lost the leader", Severity: api.SeverityWarning, For: 30 * time.Second,
		Action:  "Check the network between it and the other nodes.",
		Expr:    "turnout_raft_last_contact_seconds > 30 or turnout_raft_last_contact_seconds == -1",
		Summary: "{{ $labels.instance }} has lost contact with the leader, and keeps redirecting with the links that it has",
		Timing:  Immediate, ShownByNodes: true, NeedsLeader: true,
		observe: leaderlessNodes,
	},
	{
		Name: "TurnoutPeersDisagree", Title: "Nodes don't form one cluster", Severity: api.SeverityCritical, For: time.Minute,
		Action: "A peer belongs to another cluster, or too many nodes have lost their data. `turnout alerts` says what to do.",
		Timing: Immediate,
	},
	{
		Name: "TurnoutNodeReverted", Title: "A node has gone back in time", Severity: api.SeverityWarning,
		Action:      "The node repairs its click data by itself; see its log. Repeat the erasures that were made since its snapshot.",
		ClusterWide: true,
	},
	{
		Name: "TurnoutNodeCloned", Title: "A node runs twice", Severity: api.SeverityCritical,
		Action: "Stop the clone, and empty its data directory. Its clicks reach no report.",
	},
	{
		Name: "TurnoutTwoVoters", Title: "The cluster has two voters", Severity: api.SeverityWarning, For: 15 * time.Minute,
		Action:  "Add a third voter.",
		Expr:    "max by (job) (turnout_raft_voters) == 2",
		Summary: "the cluster has only two voters: if one dies, links can't be changed",
		Timing:  Early, NeedsLeader: true,
		observe: twoVoters,
	},
	{
		Name: "TurnoutSnapshotLoop", Title: "A node never catches up", Severity: api.SeverityWarning, For: 5 * time.Minute,
		Action:  "The receiving node is too slow for the rate of writes. Check its disk and its network.",
		Expr:    "turnout_raft_snapshot_loop == 1",
		Summary: "a node keeps getting snapshots and never catches up (reported by {{ $labels.instance }})",
		check:   above("turnout_raft_snapshot_loop", 0, "node {node} keeps sending or receiving snapshots"),
	},
	{
		Name: "TurnoutNodeCertificateExpires", Title: "A node's certificate expires", Severity: api.SeverityWarning, For: time.Hour,
		Action:  "The node should have renewed it 30 days before that. Its log says why it didn't.",
		Expr:    "turnout_peer_certificate_expiry_seconds < 15 * 86400",
		Summary: "the cluster certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}",
		check:   nodeCertificateExpires,
	},
	{
		Name: "TurnoutRotationUnfinished", Title: "A rotation of the cluster's CA is unfinished", Severity: api.SeverityWarning, For: 10 * time.Minute,
		Action: "If none is under way, call POST /v1/cluster/rotate-ca again.",
		Timing: Early, ClusterWide: true,
	},
	{
		Name: "TurnoutAdminTokenFileInvalid", Title: "A file of admin tokens is invalid", Severity: api.SeverityWarning, For: time.Minute,
		Action: "Fix the file. Until then, the previous tokens stay valid.",
		Timing: Early,
	},
	{
		Name: "TurnoutClocksDiffer", Title: "Clocks differ", Severity: api.SeverityWarning, For: 5 * time.Minute,
		Action:  "Check NTP on both, starting with the leader. docs/cluster.md says what depends on clocks.",
		Expr:    "abs(turnout_peer_clock_skew_seconds) > 0.5",
		Summary: "the clock of node {{ $labels.node }} is {{ $value | humanizeDuration }} off that of {{ $labels.instance }}",
		Timing:  Early, NeedsLeader: true,
		observe: skewedClocks,
	},

	// Visitors.
	{
		Name: "TurnoutSiteCertificateExpires", Title: "A certificate expires", Severity: api.SeverityWarning, For: time.Hour,
		Action:  "Replace the file. The node reloads it by itself.",
		Expr:    "turnout_redirect_certificate_not_after_timestamp_seconds - time() < 14 * 86400",
		Summary: "the certificate {{ $labels.file }} on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}",
		Timing:  Early,
		check:   siteCertificateExpires,
	},
	{
		Name: "TurnoutCertificateFailing", Title: "A certificate can't be issued", Severity: api.SeverityWarning, For: time.Hour,
		Action:  "`turnout status` says why, and what to do.",
		Expr:    "max by (domain) (turnout_certificate_failing) == 1",
		Summary: "the certificate for {{ $labels.domain }} can't be renewed",
		Timing:  Early, NotifyAfter: 10 * time.Minute, ClusterWide: true,
	},
	{
		Name: "TurnoutCertificateRefused", Title: "A certificate can't be loaded", Severity: api.SeverityWarning,
		Action:  "The node's log says what is wrong with the files.",
		Expr:    "increase(turnout_redirect_certificate_reload_failures_total[1h]) > 0",
		Summary: "{{ $labels.instance }} couldn't load a new certificate, and keeps using the old one",
		check:   increased("turnout_redirect_certificate_reload_failures_total", time.Hour, "node {node} couldn't load a new certificate, and keeps using the old one"),
	},
	{
		Name: "TurnoutNoTLSListener", Title: "A node doesn't serve HTTPS", Severity: api.SeverityWarning, For: time.Hour,
		Action: "Restart it with the start option --listen-tls.",
		Timing: Early,
	},
	{
		Name: "TurnoutPanics", Title: "Requests cause panics", Severity: api.SeverityWarning,
		Action:  "This is a bug in Turnout. Please report it, with the stack from the node's log.",
		Expr:    "increase(turnout_redirect_panics_total[1h]) > 0",
		Summary: "requests to {{ $labels.instance }} caused a panic",
		check:   increased("turnout_redirect_panics_total", time.Hour, "requests to node {node} caused a panic in the last hour"),
	},
	{
		Name: "TurnoutOverloaded", Title: "A node is overloaded", Severity: api.SeverityCritical,
		Action:      "Add cores or replicas. turnout status and turnout_redirect_missing_cores show how many cores are missing.",
		Expr:        "sum without (protocol, stage) (increase(turnout_redirect_overload_rejected_total[2m])) > 0",
		Summary:     "{{ $labels.instance }} turned away about {{ $value | humanize }} visitors in two minutes for lack of CPU time",
		NotifyAfter: 15 * time.Second,
		observe:     overloadedNodes,
	},
	{
		Name: "TurnoutGeoIPUpdateFailing", Title: "The country database can't be updated", Severity: api.SeverityWarning, For: time.Hour,
		Action: "Check the setting `geoip`, and that the provider can be reached. The previous database stays in use.",
		Timing: Early, ClusterWide: true,
	},
	{
		Name: "TurnoutGeoIPCopyFailing", Title: "A node lacks the new country database", Severity: api.SeverityWarning, For: time.Hour,
		Action: "Check the node's disk, and its connection to the other nodes. The previous database stays in use.",
		Timing: Early,
	},
	{
		Name: "TurnoutUntrustedProxy", Title: "A proxy counts as one visitor", Severity: api.SeverityWarning, For: 15 * time.Minute,
		Action: "If it is your load balancer or CDN, add it to the node's start option --trusted-proxy.",
		Timing: Early,
	},

	// Bans and fraud.
	{
		Name: "TurnoutBansWait", Title: "Offenders can't be banned", Severity: api.SeverityWarning, For: 2 * time.Minute,
		Action:  "There are more than 1,000 new offenders a second, or a cluster has no leader or a node that is too old to support bans. The node's log says which.",
		Expr:    "turnout_bans_waiting > 0",
		Summary: "{{ $labels.instance }} found offenders but can't ban them",
		check:   above("turnout_bans_waiting", 0, "node {node} found {value} offenders but can't ban them"),
	},
	{
		Name: "TurnoutBansFull", Title: "The list of bans is full", Severity: api.SeverityWarning,
		Action:      "New bans replace the oldest. To make room, set a shorter `ban_for` or a `block` list of networks in the fraud policy.",
		Expr:        "increase(turnout_bans_dropped_total[10m]) + increase(turnout_bans_evicted_total[10m]) > 0",
		Summary:     "the list of bans is full ({{ $labels.instance }})",
		ClusterWide: true,
		check:       bansFull,
	},
	{
		Name: "TurnoutPrivateAddressBanned", Title: "A private address is banned", Severity: api.SeverityWarning,
		Action:      "If it is your load balancer, add it to the nodes' start option --trusted-proxy, and lift the ban.",
		ClusterWide: true,
	},
	{
		Name: "TurnoutMostVisitsInvalid", Title: "Most visits are invalid", Severity: api.SeverityWarning, For: 5 * time.Minute,
		Action:  "`turnout_fraud_signals_total` says why. If it's `banned` or `rate_ip`, a load balancer may be missing from the start option --trusted-proxy: see `turnout status`.",
		Expr:    `sum by (job) (rate(turnout_fraud_visits_total{verdict="invalid"}[5m])) > 0.5 * sum by (job) (rate(turnout_fraud_visits_total[5m])) > 0.5`,
		Summary: "more than half of the visits to {{ $labels.job }} are invalid",
		check:   mostVisitsInvalid,
	},

	// Conversions.
	{
		Name: "TurnoutConversionsWait", Title: "Conversions aren't logged", Severity: api.SeverityWarning, For: 5 * time.Minute,
		Action:  "They are safe. The node can't write to its click log or, in a cluster, reach a leader. Its log says which.",
		Expr:    "turnout_conversions_waiting > 0",
		Summary: "conversions that {{ $labels.instance }} accepted aren't in the click log yet, and so in no sink",
		check:   above("turnout_conversions_waiting", 0, "{value} conversions that node {node} accepted aren't in the click log yet, and so in no sink"),
	},
	{
		Name: "TurnoutStoreFailing", Title: "A store's orders aren't booked", Severity: api.SeverityWarning, For: time.Minute,
		Action:  "`turnout stores` shows the reason. Fix it, then resend the refused events from the store, and check that its webhook is still active.",
		Expr:    "turnout_store_failing > 0",
		Summary: "{{ $labels.instance }} can't accept or book the events of the store {{ $labels.store }}",
		Timing:  Immediate,
	},
	{
		Name: "TurnoutPartnerNotTold", Title: "A partner isn't notified", Severity: api.SeverityWarning, For: time.Minute,
		Action:  "`turnout partners` shows each partner's response. After three days, a postback is dropped.",
		Expr:    "max by (job) (min_over_time(turnout_partner_postbacks_waiting[15m])) > 0",
		Summary: "{{ $value }} postbacks of {{ $labels.job }} are waiting for partners",
		Timing:  Immediate, ClusterWide: true,
	},
	{
		Name: "TurnoutPartnerRefused", Title: "A partner refused postbacks", Severity: api.SeverityWarning,
		Action:      "`turnout partners refused NAME` lists them. Fix the cause, then resend them.",
		ClusterWide: true,
	},
	{
		Name: "TurnoutErasureOverdue", Title: "An erasure is overdue", Severity: api.SeverityWarning,
		Action:      "Start the nodes that it waits for, or remove them. `turnout clicks erasures` shows the progress.",
		ClusterWide: true,
	},

	// Links.
	{
		Name: "TurnoutTargetsBroken", Title: "A destination is broken", Severity: api.SeverityWarning,
		Action:      "`turnout links list --broken` lists the links with the reasons. Targets are only checked if the settings have `check_targets`.",
		Expr:        "max by (job) (turnout_broken_targets) > 0",
		Summary:     "{{ $value }} link targets of {{ $labels.job }} are broken",
		ClusterWide: true,
	},
	{
		Name: "TurnoutTrafficSpike", Title: "A link's traffic has jumped", Severity: api.SeverityInfo,
		Action:      "Check that its destination copes. If you didn't expect the visitors, `turnout report` shows where they come from.",
		ClusterWide: true, RevealsClicks: true, Linger: 10 * time.Minute,
	},
	{
		Name: "TurnoutStoppedConverting", Title: "A link stopped converting after an edit", Severity: api.SeverityWarning,
		Action:      "`turnout alerts` names the change, and the command that undoes it.",
		ClusterWide: true, RevealsClicks: true, Linger: 15 * time.Minute,
	},

	// Backups.
	{
		Name: "TurnoutBackupOld", Title: "The last backup is old", Severity: api.SeverityWarning,
		Action:      "The node's log (in a cluster, the leader's) says why it can't write to the place in its start option --backup-to. Without that option, there are no backups, and this alert never fires.",
		Expr:        "min by (job) (turnout_backup_age_seconds) > 2 * max by (job) (turnout_backup_interval_seconds)",
		Summary:     "the last good backup of {{ $labels.job }} is {{ $value | humanizeDuration }} old",
		ClusterWide: true,
		check:       backupOld,
	},
	{
		Name: "TurnoutBackupIncomplete", Title: "The last backup is incomplete", Severity: api.SeverityWarning,
		Action:      "`turnout alerts` names the node and the cause. The last complete backup is kept until there is a newer one.",
		Expr:        "max by (job) (turnout_backup_incomplete) > 0",
		Summary:     "the newest backup of {{ $labels.job }} lacks the click data of a node",
		ClusterWide: true,
	},
	{
		Name: "TurnoutBackupFailed", Title: "A backup failed", Severity: api.SeverityWarning,
		Action:      "`turnout alerts` shows the cause. The backup is retried within five minutes.",
		Expr:        "increase(turnout_backup_failures_total[1h]) > 0",
		Summary:     "a scheduled backup failed on {{ $labels.instance }}",
		ClusterWide: true,
	},

	// The webhook.
	{
		Name: "TurnoutWebhookFailing", Title: "Alerts can't be posted", Severity: api.SeverityWarning,
		Action: "Check the setting `alerts`, and try it with `turnout alerts test`.",
	},
}

// conditionsByName indexes [Conditions].
var conditionsByName = func() map[string]*Condition {
	index := map[string]*Condition{}
	for i := range Conditions {
		index[Conditions[i].Name] = &Conditions[i]
	}
	return index
}()
