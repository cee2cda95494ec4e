package operator

import (
	"crypto/tls"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"example.com/chat/internal/base/sysinfo"
	"example.com/chat/membership/cluster"
)

const (
	// maxLeaderChanges is the number of elections in one hour that are still
	// normal. A rolling restart causes some.
	maxLeaderChanges = 10
	// certificateNotice is the time before the end of a certificate at which it
	// becomes a problem.
	certificateNotice = 14 * 24 * time.Hour
	// descriptorShare is the percentage of the file descriptors that a process
	// should use at most.
	descriptorShare = 75
	// processInterval is the time between two checks of the disk, the process
	// and the certificate.
	processInterval = 10 * time.Second
)

// monitor finds the problems of a node's machine: its disk space, its file
// descriptors and its certificate. It also counts elections. It is safe for
// concurrent use.
type monitor struct {
	nodeID    string
	diskSpace func() (free, total uint64)
	lowDisk   func() bool
	tls       *tls.Config

	// A disk can hang, and the status must not. So a goroutine stores the use
	// of resources in process, and reading is true while that goroutine runs.
	process atomic.Pointer[process]
	reading atomic.Bool

	mu            sync.Mutex  // guards the fields below
	now           time.Time   // the time of the last update
	term          uint64      // the term of the last leader
	elections     []time.Time // the elections in the last hour
	leaderChanges int
}

// process is what the process of a node uses of its limited resources. A field
// is zero if its value is unknown.
type process struct {
	freeDisk, totalDisk uint64 // bytes
	lowDisk             bool
	openFiles, maxFiles int
	certificate         certificateEnd
	read                time.Time
}

// newMonitor returns the monitor of a node. diskSpace returns the free space
// and the size of the file system with its data in bytes, and may hang. lowDisk
// reports whether the node has little free space. config is for connections to
// other nodes, and may be nil.
func newMonitor(
	nodeID string, diskSpace func() (free, total uint64), lowDisk func() bool, config *tls.Config,
) *monitor {
	m := &monitor{nodeID: nodeID, diskSpace: diskSpace, lowDisk: lowDisk, tls: config}
	m.process.Store(&process{})
	return m
}

// Update looks for problems. The node calls it once a second. leader is empty
// if the node knows none.
func (m *monitor) Update(leader string, term uint64, now time.Time) {
	p := m.process.Load()
	if isOutdated := now.Sub(p.read) >= processInterval || p.lowDisk != m.lowDisk(); isOutdated {
		if wasReading := m.reading.Swap(true); !wasReading {
			go m.readProcess(now) // ends when the disk responds
		}
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	m.now = now
	if leader != "" && term != m.term {
		m.term = term
		m.elections = append(m.elections, now)
		m.leaderChanges++
	}
	m.elections = slices.DeleteFunc(m.elections, func(t time.Time) bool { return now.Sub(t) >= time.Hour })
}

func (m *monitor) readProcess(now time.Time) {
	defer m.reading.Store(false)
	p := process{read: now, lowDisk: m.lowDisk(), certificate: findCertificateEnd(m.tls, now)}
	p.openFiles, p.maxFiles = sysinfo.CountOpen()
	p.freeDisk, p.totalDisk = m.diskSpace()
	m.process.Store(&p)
}

// LeaderChanges returns how many new leaders the node has seen.
func (m *monitor) LeaderChanges() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.leaderChanges
}

// FreeDisk returns the free disk space in bytes, or NaN if it is unknown.
func (m *monitor) FreeDisk() float64 {
	if p := m.process.Load(); p.totalDisk > 0 {
		return float64(p.freeDisk)
	}
	return math.NaN()
}

// CertificateExpiry returns the time at which other nodes stop accepting the
// certificate of the node, in seconds since 1970, or NaN if it is unknown.
func (m *monitor) CertificateExpiry() float64 {
	if end := m.process.Load().certificate.time; !end.IsZero() {
		return float64(end.Unix())
	}
	return math.NaN()
}

// Findings returns the current problems.
func (m *monitor) Findings() (findings []cluster.Finding) {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.process.Load()
	add := func(code cluster.Code, critical bool, fix, format string, args ...any) {
		findings = append(findings, cluster.Finding{
			Code:     code,
			Node:     m.nodeID,
			Critical: critical,
			Text:     fmt.Sprintf(format, args...),
			Fix:      fix,
		})
	}

	if p.totalDisk > 0 && p.lowDisk {
		add(cluster.LowDisk, true, "add space: enlarge the disk, or delete other files on it; deleting large rooms "+
			"or shortening the retention cannot be undone, takes minutes, and may free too little",
			"%s has %d MiB of free disk space, which is %d %%: "+
				"if most voters have so little, the cluster rejects new messages",
			m.nodeID, p.freeDisk>>20, 100*p.freeDisk/p.totalDisk)
	}
	if p.maxFiles > 0 && p.openFiles > p.maxFiles/100*descriptorShare {
		add(cluster.FewDescriptors, false, "raise the limit, for example with LimitNOFILE=65536 in a systemd unit",
			"the process of %s may open %d files, and %d are open", m.nodeID, p.maxFiles, p.openFiles)
	}

	if left := p.certificate.time.Sub(m.now); !p.certificate.time.IsZero() && left < certificateNotice {
		text := fmt.Sprintf("expires in %d days", left/(24*time.Hour))
		if left <= 0 {
			text = "has expired, and other nodes reject new connections"
		}
		if p.certificate.authority == "" {
			add(cluster.CertificateExpires, left <= 0,
				"install a new certificate; restart the node if this finding remains",
				"the certificate of %s %s", m.nodeID, text)
		} else {
			add(cluster.CertificateExpires, left <= 0,
				"renew the authority; if it is a root, add the new one to the trusted authorities and restart "+
					"one node at a time; then install certificates with the new chain",
				"the authority %s, on which the certificate of %s depends, %s", p.certificate.authority, m.nodeID, text)
		}
	}

	if n := len(m.elections); n > maxLeaderChanges {
		findings = append(findings, cluster.Finding{
			Code: cluster.LeaderChanges,
			Text: fmt.Sprintf("the cluster had %d leaders in the last hour", n),
			Fix:  "look for restarts and packet loss, and use machines and disks that are less busy",
		})
	}
	return findings
}
