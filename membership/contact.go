package membership

import (
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"example.com/chat/internal/peer/nodeinfo"
)

const (
	// silentAfter is the number of unanswered calls in a row after which a
	// server counts as failed.
	silentAfter = 3

	// retryWait is how long contactServers waits for a server that drains, or
	// whose last call has failed. A call to a machine that has vanished takes
	// callTimeout, and would delay each step of a handover.
	retryWait = 100 * time.Millisecond

	// maxReportAge is how long a [leaderReport] counts. An election takes less.
	maxReportAge = 5 * time.Second
)

// contact is what the leader knows about a server from its calls. The leader
// calls every server once a second.
type contact struct {
	// info is the last response of the server. It is empty before the first
	// response.
	info nodeinfo.Info

	// lastResponse is the time of the last response. Before the first response,
	// it is what the previous leader has reported, or else the time of this
	// leader's first call to the server.
	lastResponse time.Time

	// unanswered is the number of failed calls since the last response. It
	// rises at most once in updateInterval, however often the leader calls.
	unanswered int

	// caughtUpSince is the time since which the server has kept up with the
	// leader; see updateTarget. It is zero while the server does not keep up.
	caughtUpSince time.Time

	// behindSince is the time since which the server has responded without
	// keeping up and without progress in a copy, or zero. behindBy is the number
	// of entries that the server lacked at that time.
	behindSince time.Time
	behindBy    uint64

	// lags is true if the server lagged at its last response; see
	// leaderProgress.
	lags bool

	// clockError is how far the wall clock of the server was ahead of the
	// cluster time, at the last response.
	clockError time.Duration

	// runs are those of the server, and of earlier servers with its node ID.
	runs runHistory

	// isAssumed is true while the contact is only a guess of inheritContacts,
	// because the first call of this leader has not ended.
	isAssumed bool

	// firstReport is [nodeinfo.Info.Contacts] of the first response. Only a
	// recent leader has any.
	firstReport []nodeinfo.Contact

	// next receives the contact after the running call. It is nil if no call
	// runs.
	next chan contact
}

// isDown reports whether the server has failed or has shut down.
func (c contact) isDown() bool {
	return c.unanswered >= silentAfter || (c.unanswered > 0 && c.info.Draining)
}

// silence returns the time since the last response of a server that has failed.
// It returns 0 until silentAfter calls in a row have failed.
func (c contact) silence(now time.Time) time.Duration {
	if c.unanswered < silentAfter {
		return 0
	}
	return now.Sub(c.lastResponse)
}

// contactServers calls all servers concurrently, waits for the calls, and
// replaces m.contacts with the results. The call to a server that may be gone
// can continue, and a later round takes its result.
func (m *Membership) contactServers(servers []nodeinfo.Server) {
	m.progress.record(m.options.Raft.Applied())

	previous := m.currentContacts()
	isNewLeader := previous == nil
	if isNewLeader {
		previous = m.inheritContacts(servers)
	}

	contacts := map[string]contact{}
	for _, s := range servers {
		c, known := previous[s.ServerID]
		if !known {
			c = newContact(s, previous)
		}
		if len(c.next) > 0 {
			c = <-c.next
		}
		if c.next == nil {
			c.next = m.startCall(s, c)
		}
		contacts[s.ServerID] = c
	}

	retryDeadline := time.Now().Add(retryWait)
	for id, c := range contacts {
		contacts[id] = c.awaitCall(retryDeadline)
	}

	// Only a handover cannot wait until the leader knows all standby servers.
	isPatient := isNewLeader && !hasDrainingVoter(servers, contacts)
	places := map[string]string{}
	for _, s := range servers {
		if next := contacts[s.ServerID].next; isPatient && !s.Voter && next != nil {
			contacts[s.ServerID] = <-next
		}
		places[s.ServerID] = contacts[s.ServerID].info.Place
	}
	m.reportPlaces(places)

	m.mu.Lock()
	defer m.mu.Unlock()
	m.contacts = contacts
}

func hasDrainingVoter(servers []nodeinfo.Server, contacts map[string]contact) bool {
	return slices.ContainsFunc(servers, func(s nodeinfo.Server) bool {
		return s.Voter && contacts[s.ServerID].info.Draining
	})
}

// leaderReport is [nodeinfo.Info.Contacts] of the last leader.
type leaderReport struct {
	leader   string // node ID
	contacts []nodeinfo.Contact
	time     time.Time
}

// recordReport remembers the contacts of a leader for inheritContacts. A leader
// that has just been elected has none yet.
func (m *Membership) recordReport(leader string, contacts []nodeinfo.Contact) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(contacts) > 0 {
		m.lastReport = leaderReport{leader, contacts, time.Now()}
	}
}

// ownReport returns [nodeinfo.Info.Contacts].
func (m *Membership) ownReport(servers []nodeinfo.Server) []nodeinfo.Contact {
	report := m.reportContacts(servers)

	m.mu.Lock()
	defer m.mu.Unlock()
	hasJustLed := m.lastReport.leader == m.options.Self.ID && time.Since(m.lastReport.time) <= maxReportAge
	if len(report) == 0 && hasJustLed {
		return m.lastReport.contacts
	}
	return report
}

// reportContacts returns what this leader knows about the voters, and about the
// non-voters for which a draining voter would wait.
func (m *Membership) reportContacts(servers []nodeinfo.Server) (report []nodeinfo.Contact) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range servers {
		c, ok := m.contacts[s.ServerID]
		silence := time.Since(c.lastResponse)
		isExpected := !c.info.Draining || c.lags || isAwaited(s, m.contacts)
		isSuccessor := isExpected && !c.info.ReadReplica && silence < deadAfter
		if ok && (s.Voter || isSuccessor) {
			report = append(report, nodeinfo.Contact{ServerID: s.ServerID, Silence: silence, Unanswered: c.unanswered})
		}
	}
	return report
}

// isAwaited returns [serverState.IsAwaited]. It does not use the leaderReport,
// which is a second old, and so may name a standby that has stopped since.
func isAwaited(s nodeinfo.Server, contacts map[string]contact) bool {
	if s.Voter || contacts[s.ServerID].info.ServerID != "" {
		return false
	}

	// Two leaders may have ended within a second, and only the later one may know
	// of a stop. So each report must name the server.
	isServer := func(r nodeinfo.Contact) bool { return r.ServerID == s.ServerID }
	isNamed := false
	for _, c := range contacts {
		switch {
		case slices.ContainsFunc(c.firstReport, isServer):
			isNamed = true
		case len(c.firstReport) > 0:
			return false
		}
	}
	return isNamed
}

// inheritContacts returns the contacts with which a new leader begins.
//
// The silence of a voter continues, so that elections do not delay its
// replacement. But the fault may have been that of the previous leader, so the
// voter has failed only when it has missed a call of this leader, too.
//
// A standby may have stopped just now. The leader assumes a graceful stop until
// the standby responds, because that is what platforms do all day. The previous
// leader may have crashed, so no round waits for it either.
func (m *Membership) inheritContacts(servers []nodeinfo.Server) map[string]contact {
	m.mu.Lock()
	report := m.lastReport
	m.mu.Unlock()
	if time.Since(report.time) > maxReportAge {
		report = leaderReport{}
	}

	contacts := map[string]contact{}
	for _, s := range servers {
		c := newContact(s, nil)
		last, isReported := findFirst(report.contacts, func(r nodeinfo.Contact) bool { return r.ServerID == s.ServerID })
		switch {
		case !s.Voter:
			c.info.Draining = true
			c.unanswered = 1
			c.isAssumed = true
		case s.ID == report.leader:
			c.lastResponse = report.time
			c.unanswered = 1
			c.isAssumed = true
		case isReported:
			c.lastResponse = report.time.Add(-last.Silence)
			c.unanswered = min(last.Unanswered, silentAfter-1)
		}
		contacts[s.ServerID] = c
	}
	return contacts
}

// newContact returns the contact of a server before the first call. previous has
// the contacts of the last round.
func newContact(s nodeinfo.Server, previous map[string]contact) contact {
	now := time.Now()
	c := contact{lastResponse: now, runs: runHistory{end: now}}

	// A node without a volume is a new server after each restart.
	for serverID, old := range previous {
		if nodeinfo.IDOfServer(serverID) == s.ID {
			c.runs = old.runs
			c.runs.recordEnd(now)
		}
	}
	return c
}

// startCall calls a server in the background. The result is [contact.next].
func (m *Membership) startCall(s nodeinfo.Server, c contact) chan contact {
	next := make(chan contact, 1)
	target := m.target
	m.goroutines.Go(func() {
		c = m.contactServer(s, c, target)
		c.isAssumed = false
		switch {
		case c.info.Draining || c.isDown():
			c.runs.recordEnd(time.Now())
		case c.unanswered == 0:
			c.runs.recordStart(time.Now())
		}
		next <- c
	})
	return next
}

// awaitCall returns the contact after the running call. If the server may be
// gone, and the call has not ended by the deadline, it returns c.
func (c contact) awaitCall(retryDeadline time.Time) contact {
	mayBeGone := c.unanswered > 0 || c.info.Draining
	if !mayBeGone || len(c.next) > 0 {
		return <-c.next
	}
	select {
	case next := <-c.next:
		return next
	case <-time.After(time.Until(retryDeadline)):
		return c
	}
}

func (m *Membership) reportPlaces(places map[string]string) {
	if m.options.Places != nil {
		m.options.Places(places)
	}
}

// contactServer calls a server and returns the new state of the contact. The
// server keeps up if it has applied the log up to target.
func (m *Membership) contactServer(s nodeinfo.Server, c contact, target uint64) contact {
	info, works := m.checkServer(m.ctx, s)
	if info.ServerID == s.ServerID {
		c.info.Draining = info.Draining // also if the node is faulty
	}
	if !works {
		intervals := int(time.Since(c.lastResponse) / updateInterval)
		c.unanswered = min(c.unanswered, intervals) + 1
		c.caughtUpSince = time.Time{}
		c.behindSince = time.Time{}
		return c
	}

	_, now := m.options.Raft.Clock()
	if c.info.ServerID == "" {
		c.firstReport = info.Contacts
	}
	c.info = info
	c.lastResponse = time.Now()
	c.unanswered = 0
	c.clockError = info.Clock.Sub(now)
	c.lags = m.progress.lag(info.Applied) > 0

	switch {
	case info.Applied >= target:
		c.behindSince = time.Time{}
		if c.caughtUpSince.IsZero() {
			c.caughtUpSince = c.lastResponse
		}
	case c.behindSince.IsZero() || info.Copying:
		c.caughtUpSince = time.Time{}
		c.behindSince = c.lastResponse
		c.behindBy = max(m.options.Raft.Applied(), info.Applied) - info.Applied
	}
	return c
}

// checkServer calls a server at its newest address, and reports whether it can
// store entries. A faulty node responds from memory, and must not keep a
// standby from replacing it. The leader's own faults make it give way instead.
func (m *Membership) checkServer(ctx context.Context, s nodeinfo.Server) (info nodeinfo.Info, works bool) {
	s.Address, _ = m.options.AddressBook.serverAddr(s.ID)
	info, err := m.probeServer(ctx, s)
	if err != nil || info.ServerID != s.ServerID {
		return info, false
	}

	isSelf := s.ServerID == m.options.Self.ServerID
	return info, isSelf || !info.Faulty
}

// lacksSpace reports whether the cluster must reject new data. That is the case
// if some voters have little free disk space, and the other voters that respond
// do not form a quorum. The disks of a quorum must never become full, because
// the cluster could then not even commit the deletion of data.
func lacksSpace(servers []nodeinfo.Server, contacts map[string]contact) bool {
	var voters, low, enough int
	for _, s := range servers {
		if !s.Voter {
			continue
		}
		voters++
		switch c := contacts[s.ServerID]; {
		case c.info.LowDisk:
			low++
		case c.unanswered < silentAfter:
			enough++
		}
	}
	return low > 0 && enough <= voters/2
}

// usageLimit returns the usage in bytes below which an account may add data:
// the highest limit for which a quorum of the voters has space.
func usageLimit(servers []nodeinfo.Server, contacts map[string]contact) int64 {
	if !lacksSpace(servers, contacts) {
		return math.MaxInt64
	}

	var limits []int64 // of the voters
	for _, s := range servers {
		switch c := contacts[s.ServerID]; {
		case !s.Voter:
		case c.unanswered >= silentAfter:
			limits = append(limits, 0)
		case c.info.LowDisk:
			limits = append(limits, c.info.UsageLimit)
		default:
			limits = append(limits, math.MaxInt64)
		}
	}

	slices.Sort(limits)
	return limits[(len(limits)-1)/2]
}

// updateTarget updates m.target, the log index that a server must have applied
// to count as keeping up. Under load, no server has the newest entry. So the
// target is an index that this node had applied at least one updateInterval
// ago.
func (m *Membership) updateTarget(now time.Time) {
	if now.Sub(m.nextTargetTime) >= updateInterval {
		m.target = m.nextTarget
		m.nextTarget = m.options.Raft.Applied()
		m.nextTargetTime = now
	}
}

// currentContacts returns a copy of the contacts, by server ID. The result is
// empty if this node is not the leader.
func (m *Membership) currentContacts() map[string]contact {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.contacts)
}

// forgetContacts discards what this node has learned as the leader, except for
// what it would tell its successor, because it may be that successor.
func (m *Membership) forgetContacts(servers []nodeinfo.Server) {
	m.recordReport(m.options.Self.ID, m.reportContacts(servers))
	m.reportPlaces(nil)

	m.mu.Lock()
	defer m.mu.Unlock()
	m.contacts = nil
	m.waitsFor = nil
	m.mayStop = nil
	m.confirmedIndex = 0
}
