package membership

import (
	"context"
	"maps"
	"sync"
	"time"

	"example.com/chat/internal/node"
)

// silentAfter is the number of unanswered calls in a row after which a server
// counts as failed.
const silentAfter = 3

// contact is what the leader knows about a server. The leader calls every
// server once a second.
type contact struct {
	info          node.Info     // the last answer; empty before the first one
	lastAnswer    time.Time     // or the time at which this node became the leader
	unanswered    int           // number of calls since the last answer
	caughtUpSince time.Time     // zero while the server does not keep up with the leader
	behindSince   time.Time     // since when it answers and does not keep up; zero if it does
	behindBy      uint64        // number of entries that it had not applied at behindSince
	lags          bool          // at the last answer; see leaderProgress
	clockError    time.Duration // how far the wall clock of the server was ahead at the last answer
}

// silence returns the time since the last answer, or 0 until silentAfter calls
// have failed.
func (c contact) silence(now time.Time) time.Duration {
	if c.unanswered < silentAfter {
		return 0
	}
	return now.Sub(c.lastAnswer)
}

// contactServers calls all servers at the same time.
func (m *Membership) contactServers(servers []node.Server) {
	m.progress.record(m.options.Raft.Applied())
	previous := m.currentContacts()
	results := make([]contact, len(servers))
	var calls sync.WaitGroup
	for i, s := range servers {
		c, known := previous[s.ServerID]
		if !known {
			c.lastAnswer = time.Now()
		}
		calls.Go(func() { results[i] = m.contactServer(s, c) })
	}
	calls.Wait()
	contacts := map[string]contact{}
	for i, s := range servers {
		contacts[s.ServerID] = results[i]
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.contacts = contacts
}

// contactServer calls a server and returns the new state of the contact.
func (m *Membership) contactServer(s node.Server, c contact) contact {
	ctx, cancel := context.WithTimeout(m.ctx, callTimeout)
	defer cancel()
	s.Address, _ = m.options.AddressBook.serverAddr(s.ID)
	info, err := m.probeServer(ctx, s)
	if err != nil || info.ServerID != s.ServerID {
		c.unanswered++
		c.caughtUpSince, c.behindSince = time.Time{}, time.Time{}
		return c
	}
	_, now := m.options.Raft.Clock()
	c.info, c.lastAnswer, c.unanswered, c.clockError = info, time.Now(), 0, info.Clock.Sub(now)
	c.lags = m.progress.lag(info.Applied) > 0
	switch {
	case info.Applied >= m.target:
		c.behindSince = time.Time{}
		if c.caughtUpSince.IsZero() {
			c.caughtUpSince = c.lastAnswer
		}
	case c.behindSince.IsZero():
		c.caughtUpSince, c.behindSince, c.behindBy = time.Time{}, c.lastAnswer, max(m.options.Raft.Applied(), info.Applied)-info.Applied
	}
	return c
}

// lacksSpace reports whether so many voters have little free disk space that
// the others are no majority. The disks of a majority must never be full,
// because then the cluster could not even delete data.
func lacksSpace(servers []node.Server, contacts map[string]contact) bool {
	voters, low, enough := 0, 0, 0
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

// updateTarget updates the index that a server must have applied to keep up
// with this node. This node had applied it at least one updateInterval ago.
func (m *Membership) updateTarget(now time.Time) {
	if now.Sub(m.nextTargetTime) >= updateInterval {
		m.target, m.nextTarget, m.nextTargetTime = m.nextTarget, m.options.Raft.Applied(), now
	}
}

// currentContacts returns the contacts by server ID. It is empty if this node
// is not the leader.
func (m *Membership) currentContacts() map[string]contact {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.contacts)
}

// forgetContacts is called when this node is not the leader.
func (m *Membership) forgetContacts() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.contacts, m.waitsFor = nil, nil
}
