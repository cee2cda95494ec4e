package operator

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"example.com/chat/membership/cluster"
	"example.com/chat/membership/finding"
)

// A slow disk delays each message. It can also leave a cluster without a
// leader, because an election ends before the voters have stored their votes.
// So the node times each write that raft waits for. If raft writes nothing, the
// node syncs a small file instead, which is called a probe. Otherwise an idle
// node would notice neither that its disk is slow, nor that it is fast again.
const (
	// slowSync is the time after which users notice that a sync is slow.
	slowSync = 250 * time.Millisecond

	// A streak begins with a slow sync, and ends with streakEndSyncs fast ones
	// in a row. The disk is slow now if the streak has minStreakSyncs slow syncs,
	// and if minStreakTime lies between the first and the last of them. One stall
	// causes no finding, because it delays only the syncs that are in progress.
	streakEndSyncs = 5
	minStreakSyncs = 3
	minStreakTime  = 10 * time.Second

	// medianSyncs is the number of slow syncs whose median the finding reports.
	medianSyncs = 5

	// A probe follows after probeInterval without a sync, and during a streak
	// after streakProbeInterval.
	probeInterval       = 15 * time.Second
	streakProbeInterval = 2 * time.Second

	// A disk that is slow only now and then is a problem if more than one in a
	// hundred writes to the log are slow, and at least minSlowWrites, within
	// slowWritePeriod.
	minSlowWrites   = 5
	slowWritePeriod = 10 * time.Minute

	// An election must end within one heartbeat timeout. It takes up to
	// electionSyncs syncs: four for the term and the vote of the candidate, and
	// then four on a voter. The advice for the timeout adds a margin.
	electionSyncs = 8
	advisedSyncs  = 10
)

// diskMonitor detects a slow disk. It is safe for concurrent use. Its only
// goroutine runs a probe, and ends when the disk responds.
type diskMonitor struct {
	nodeID    string
	heartbeat time.Duration // raft's heartbeat timeout
	probe     func()        // syncs once, and may hang

	mu        sync.Mutex // guards the fields below
	lastSync  time.Time  // when the last sync ended
	isProbing bool
	streak    slowStreak

	periodStart        time.Time
	writes, slowWrites int    // to the log, since periodStart
	lastPeriod         string // describes its slow writes, or is empty
}

// slowStreak is a series of mostly slow syncs. The zero value means that the
// disk is fast.
type slowStreak struct {
	start     time.Time       // when the first slow sync ended
	length    time.Duration   // from start until the last slow sync began
	slow      []time.Duration // the durations of the last slow syncs
	fastInRow int
}

// newDiskMonitor returns the diskMonitor of a node.
func newDiskMonitor(nodeID string, heartbeat time.Duration, probe func()) *diskMonitor {
	now := time.Now()
	return &diskMonitor{nodeID: nodeID, heartbeat: heartbeat, probe: probe, lastSync: now, periodStart: now}
}

// ObserveLogWrite records the time of a write to raft's log, which syncs once.
func (m *diskMonitor) ObserveLogWrite(took time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.writes++
	if took > slowSync {
		m.slowWrites++
	}
	m.recordSyncLocked(took)
}

// ObserveVoteWrite records the time of a write of raft's term or vote, for
// which raft-boltdb syncs twice.
func (m *diskMonitor) ObserveVoteWrite(took time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.recordSyncLocked(took / 2)
}

// Update starts a probe if one is due, and judges a period that has ended. The
// node calls Update once a second.
func (m *diskMonitor) Update(now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()

	interval := probeInterval
	if m.streak.hasBegun() {
		interval = streakProbeInterval
	}
	if !m.isProbing && now.Sub(m.lastSync) >= interval {
		m.isProbing = true
		go m.runProbe()
	}

	if now.Sub(m.periodStart) >= slowWritePeriod {
		result := ""
		if m.slowWrites >= minSlowWrites && m.slowWrites > m.writes/100 {
			result = fmt.Sprintf("%d of %d writes to the log took longer than %v", m.slowWrites, m.writes, slowSync)
		}
		m.startPeriodLocked(now, result)
	}
}

func (m *diskMonitor) runProbe() {
	start := time.Now()
	m.probe()
	took := time.Since(start)

	m.mu.Lock()
	defer m.mu.Unlock()
	m.isProbing = false
	m.recordSyncLocked(took)
}

// recordSyncLocked records a sync that has just ended.
func (m *diskMonitor) recordSyncLocked(took time.Duration) {
	now := time.Now()
	m.lastSync = now

	// With a short heartbeat timeout, elections fail before users notice a delay.
	if took > min(slowSync, m.heartbeat/4) {
		m.streak.addSlow(now, took)
	} else {
		m.streak.addFast()
	}

	// These writes are reported now, and must not cause another finding after
	// the disk has become fast again.
	if m.streak.isLong() {
		m.startPeriodLocked(now, "")
	}
}

func (m *diskMonitor) startPeriodLocked(now time.Time, lastPeriod string) {
	m.periodStart = now
	m.writes = 0
	m.slowWrites = 0
	m.lastPeriod = lastPeriod
}

// Findings returns a finding while the disk is slow. voters is the number of
// voters in the cluster.
func (m *diskMonitor) Findings(voters int) []cluster.Finding {
	m.mu.Lock()
	defer m.mu.Unlock()

	fix := "use a faster disk, or one that no other program uses"
	var text string
	switch {
	case m.streak.isLong():
		typical := m.streak.median().Round(10 * time.Millisecond)
		text = fmt.Sprintf("a sync of the disk of %s takes about %v", m.nodeID, typical)
		if voters > 1 && electionSyncs*typical > m.heartbeat {
			text += fmt.Sprintf(", which can be too slow for an election with a Heartbeat of %v", m.heartbeat)
			fix += "; " + adviseHeartbeat(typical)
		}
	case m.lastPeriod != "":
		text = m.nodeID + ": " + m.lastPeriod
	default:
		return nil
	}
	return []cluster.Finding{finding.Warning(cluster.SlowDisk, m.nodeID, text, fix)}
}

// adviseHeartbeat says how a cluster keeps or gets a leader although each sync
// takes syncTime. A node does not know the disks of the others, and the log has
// each finding only once, so the text covers all situations.
func adviseHeartbeat(syncTime time.Duration) string {
	heartbeat := (advisedSyncs*syncTime + time.Second - 1).Truncate(time.Second)
	return fmt.Sprintf("while half or more of the running voters have this finding, do not restart the leader, "+
		"because they may fail to elect another; if they elect none, restart all nodes with --heartbeat %[1]v "+
		"or a Heartbeat of %[1]v, or with the longest time that another node advises", heartbeat)
}

func (s *slowStreak) addSlow(end time.Time, took time.Duration) {
	if !s.hasBegun() {
		s.start = end
	}
	s.length = max(s.length, end.Sub(s.start)-took)
	s.fastInRow = 0

	s.slow = append(s.slow, took)
	if len(s.slow) > medianSyncs {
		s.slow = s.slow[1:]
	}
}

func (s *slowStreak) addFast() {
	s.fastInRow++
	if s.fastInRow >= streakEndSyncs {
		*s = slowStreak{}
	}
}

func (s *slowStreak) hasBegun() bool { return len(s.slow) > 0 }

func (s *slowStreak) isLong() bool { return len(s.slow) >= minStreakSyncs && s.length >= minStreakTime }

func (s *slowStreak) median() time.Duration {
	return slices.Sorted(slices.Values(s.slow))[len(s.slow)/2]
}
