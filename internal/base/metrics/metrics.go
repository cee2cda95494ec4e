// Package metrics declares the Prometheus metrics of a node. It registers
// nothing: the application adds a [Metrics] to a registry of its choice.
package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// State contains the values that are read from the node each time Prometheus
// collects the metrics. The help texts in [New] explain them.
type State struct {
	Ready, Leading                   bool
	Voters, FailuresTolerated        int
	Level                            uint32
	Committed, Applied               uint64
	PendingProposals                 int
	SubscribeStreams, ConnectStreams int
	DeliverySlowdown                 float64
	Uploads, Downloads               int
	UploadedBytes, DownloadedBytes   uint64
	LeaderChanges                    int
	Backups                          uint64
	SnapshotIndex                    uint64
	SnapshotBytes                    int64
	Files, FileBytes                 int64
	FreeDisk                         float64           // bytes; NaN if it is unknown
	CertificateExpiry                float64           // seconds since 1970; NaN if it is unknown
	BackupAge                        float64           // seconds; NaN without a continuous backup
	BackupRestorable                 float64           // 1 or 0; NaN if neither is known
	Lag                              map[string]uint64 // entries by node ID; only on the leader
	Findings                         []Finding
}

// Finding is a problem that needs an operator.
type Finding struct {
	Code     string
	Critical bool
}

// Metrics are the metrics of one node. The node updates the histograms and the
// error counter while it works. All other values are read from a [State] at
// each collection. No label contains users, rooms or addresses, so the number
// of time series is limited.
type Metrics struct {
	gauges    []gauge
	lag       *prometheus.Desc
	findings  *prometheus.Desc
	proposals prometheus.Histogram
	logWrites prometheus.Histogram
	applies   prometheus.Histogram
	requests  *prometheus.HistogramVec
	errors    *prometheus.CounterVec
}

// gauge is a metric whose value comes from a State. For Prometheus, it is a
// gauge or a counter, depending on kind.
type gauge struct {
	desc  *prometheus.Desc
	kind  prometheus.ValueType
	value func(State) float64
}

// New returns the metrics of a node. All metrics have the label node_id, so
// that several nodes can share one registry.
func New(nodeID string) *Metrics {
	labels := prometheus.Labels{"node_id": nodeID}
	describe := func(name, help string, variable ...string) *prometheus.Desc {
		return prometheus.NewDesc(name, help, variable, labels)
	}
	histogram := func(name, help string) prometheus.HistogramOpts {
		// The bounds of the buckets double from 0.5 ms to about 8 s.
		return prometheus.HistogramOpts{
			Name:        name,
			Help:        help,
			ConstLabels: labels,
			Buckets:     prometheus.ExponentialBuckets(0.0005, 2, 15),
		}
	}

	m := &Metrics{
		lag: describe("chat_server_lag_entries",
			"Number of log entries that a server has not applied yet. Only the leader has this metric.", "server"),
		findings: describe("chat_findings", "1 for each problem that needs an operator.", "code", "severity"),
		proposals: prometheus.NewHistogram(histogram("chat_propose_seconds",
			"Time from the proposal of a change on this node to its result.")),
		logWrites: prometheus.NewHistogram(histogram("chat_log_write_seconds",
			"Time of a write to the log, with the fsync.")),
		applies: prometheus.NewHistogram(histogram("chat_apply_seconds",
			"Time to apply a batch of log entries to the state.")),
		requests: prometheus.NewHistogramVec(histogram("chat_request_seconds",
			"Time of a call of a client, without streams."), []string{"method"}),
		errors: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name:        "chat_errors_total",
			Help:        "Number of calls and of messages on streams that have failed, by the reason in their error.",
			ConstLabels: labels,
		}, []string{"reason"}),
	}

	add := func(kind prometheus.ValueType, name, help string, value func(State) float64) {
		m.gauges = append(m.gauges, gauge{describe(name, help), kind, value})
	}
	add(prometheus.GaugeValue, "chat_ready", "1 if the node can serve clients.",
		func(s State) float64 { return toFloat(s.Ready) })
	add(prometheus.GaugeValue, "chat_leader", "1 if the node is the leader.",
		func(s State) float64 { return toFloat(s.Leading) })
	add(prometheus.GaugeValue, "chat_voters", "Number of voters in the cluster.",
		func(s State) float64 { return float64(s.Voters) })
	add(prometheus.GaugeValue, "chat_failures_tolerated",
		"Number of voters that may fail before the cluster accepts no changes; -1 if it accepts none now.",
		func(s State) float64 { return float64(s.FailuresTolerated) })
	add(prometheus.GaugeValue, "chat_level", "Feature level of the cluster.",
		func(s State) float64 { return float64(s.Level) })
	add(prometheus.GaugeValue, "chat_committed_index",
		"Index of the last log entry that the node knows to be committed.",
		func(s State) float64 { return float64(s.Committed) })
	add(prometheus.GaugeValue, "chat_applied_index", "Index of the last log entry that the node has applied.",
		func(s State) float64 { return float64(s.Applied) })
	add(prometheus.GaugeValue, "chat_pending_proposals", "Number of changes on this node that have no result yet.",
		func(s State) float64 { return float64(s.PendingProposals) })
	add(prometheus.GaugeValue, "chat_subscribe_streams", "Number of open event streams.",
		func(s State) float64 { return float64(s.SubscribeStreams) })
	add(prometheus.GaugeValue, "chat_connect_streams", "Number of open streams on which clients send messages.",
		func(s State) float64 { return float64(s.ConnectStreams) })
	add(prometheus.GaugeValue, "chat_delivery_slowdown",
		"Factor by which crowded rooms pause longer, up to a second, because the node is short of CPU time; normally 1.",
		func(s State) float64 { return s.DeliverySlowdown })
	add(prometheus.GaugeValue, "chat_uploads", "Number of running uploads of files.",
		func(s State) float64 { return float64(s.Uploads) })
	add(prometheus.GaugeValue, "chat_downloads", "Number of running downloads of files.",
		func(s State) float64 { return float64(s.Downloads) })
	add(prometheus.CounterValue, "chat_uploaded_bytes_total", "Content of files that the node has received.",
		func(s State) float64 { return float64(s.UploadedBytes) })
	add(prometheus.CounterValue, "chat_downloaded_bytes_total", "Content of files that the node has sent.",
		func(s State) float64 { return float64(s.DownloadedBytes) })
	add(prometheus.GaugeValue, "chat_disk_free_bytes",
		"Free space of the file system with the data directory; NaN if it is unknown.",
		func(s State) float64 { return s.FreeDisk })
	add(prometheus.GaugeValue, "chat_certificate_expiry_timestamp_seconds",
		"Earliest end of the node's certificate and of its authorities; NaN without a certificate.",
		func(s State) float64 { return s.CertificateExpiry })
	add(prometheus.GaugeValue, "chat_files", "Number of the files of all accounts, without deleted ones.",
		func(s State) float64 { return float64(s.Files) })
	add(prometheus.GaugeValue, "chat_files_bytes", "Total size of the files of all accounts, without deleted ones.",
		func(s State) float64 { return float64(s.FileBytes) })
	add(prometheus.GaugeValue, "chat_snapshot_index", "Index of the last log entry in the newest snapshot.",
		func(s State) float64 { return float64(s.SnapshotIndex) })
	add(prometheus.GaugeValue, "chat_snapshot_bytes",
		"Size of the newest snapshot, which is that of the state at its time.",
		func(s State) float64 { return float64(s.SnapshotBytes) })
	add(prometheus.GaugeValue, "chat_backup_age_seconds",
		"Age of the oldest change that the continuous backup lacks; 0 if it lacks none, NaN if it is off.",
		func(s State) float64 { return s.BackupAge })
	add(prometheus.GaugeValue, "chat_backup_restorable",
		"1 if the continuous backup has been read back, 0 if the present cannot be restored from it, otherwise NaN.",
		func(s State) float64 { return s.BackupRestorable })
	add(prometheus.CounterValue, "chat_backups_total", "Number of complete backups that the node has written.",
		func(s State) float64 { return float64(s.Backups) })
	add(prometheus.CounterValue, "chat_leader_changes_total", "Number of new leaders that the node has seen.",
		func(s State) float64 { return float64(s.LeaderChanges) })
	return m
}

func toFloat(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// ObserveProposal records the time from a proposal to its result.
func (m *Metrics) ObserveProposal(d time.Duration) { m.proposals.Observe(d.Seconds()) }

// ObserveLogWrite records the time of a write to raft's log.
func (m *Metrics) ObserveLogWrite(d time.Duration) { m.logWrites.Observe(d.Seconds()) }

// ObserveApply records the time that a batch of log entries took to apply.
func (m *Metrics) ObserveApply(d time.Duration) { m.applies.Observe(d.Seconds()) }

// ObserveRequest records the time of a unary call of a client.
func (m *Metrics) ObserveRequest(method string, d time.Duration) {
	m.requests.WithLabelValues(method).Observe(d.Seconds())
}

// CountError counts a failed call or message. The reason must come from a fixed
// list, because each reason creates a time series.
func (m *Metrics) CountError(reason string) { m.errors.WithLabelValues(reason).Inc() }

// updated returns the metrics that the node updates while it works.
func (m *Metrics) updated() []prometheus.Collector {
	return []prometheus.Collector{m.proposals, m.logWrites, m.applies, m.requests, m.errors}
}

// Collector returns the metrics for Prometheus. It calls state at each
// collection.
func (m *Metrics) Collector(state func() State) prometheus.Collector { return &collector{m, state} }

type collector struct {
	*Metrics
	state func() State
}

// Describe implements [prometheus.Collector].
func (m *collector) Describe(descs chan<- *prometheus.Desc) {
	descs <- m.lag
	descs <- m.findings
	for _, g := range m.gauges {
		descs <- g.desc
	}
	for _, c := range m.updated() {
		c.Describe(descs)
	}
}

// Collect implements [prometheus.Collector].
func (m *collector) Collect(metrics chan<- prometheus.Metric) {
	s := m.state()
	for _, g := range m.gauges {
		metrics <- prometheus.MustNewConstMetric(g.desc, g.kind, g.value(s))
	}
	for server, lag := range s.Lag {
		metrics <- prometheus.MustNewConstMetric(m.lag, prometheus.GaugeValue, float64(lag), server)
	}

	reported := map[string]bool{}
	for _, f := range s.Findings {
		// Several servers can have a finding with the same code, and Prometheus
		// rejects a time series that appears twice.
		if reported[f.Code] {
			continue
		}
		reported[f.Code] = true
		severity := "warning"
		if f.Critical {
			severity = "critical"
		}
		metrics <- prometheus.MustNewConstMetric(m.findings, prometheus.GaugeValue, 1, f.Code, severity)
	}

	for _, c := range m.updated() {
		c.Collect(metrics)
	}
}
