package membership

import (
	"cmp"
	"sync"
	"time"

	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/peer/nodeinfo"
)

// silences tells the leader how long each server has been silent, so that it can
// decide whether a node may take the place of a server; see storeServer.
//
// The contacts cannot tell that. They follow a server to its address in gossip,
// where a copy may respond, they treat a faulty server as silent, and a new
// leader inherits them. A silence begins anew at each election.
//
// The zero value is ready to use, and is safe for concurrent use.
type silences struct {
	mu      sync.Mutex
	watched map[endpoint]*silence
}

// silence begins with a call, and not with the last response: until that call,
// the server may have been running, and responding to raft.
type silence struct {
	lastResponse time.Time // or the start of the watch
	firstCall    time.Time // the first one after lastResponse, or zero
}

// endpoint is a server at an address, or at anyAddress.
type endpoint struct{ serverID, address string }

const anyAddress = ""

// watch begins to measure the silence of these servers, unless it does so
// already. It forgets all other servers, and former addresses.
func (s *silences) watch(servers []nodeinfo.Server) {
	s.mu.Lock()
	defer s.mu.Unlock()

	watched := map[endpoint]*silence{}
	for _, server := range servers {
		for _, e := range []endpoint{{server.ServerID, server.Address}, {server.ServerID, anyAddress}} {
			watched[e] = cmp.Or(s.watched[e], &silence{lastResponse: time.Now()})
		}
	}
	s.watched = watched
}

// recordCall records that a call to a server at an address begins.
func (s *silences) recordCall(serverID, address string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range []endpoint{{serverID, address}, {serverID, anyAddress}} {
		if w := s.watched[e]; w != nil && w.firstCall.IsZero() {
			w.firstCall = time.Now()
		}
	}
}

// recordResponse records that a server is running at an address.
func (s *silences) recordResponse(serverID, address string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range []endpoint{{serverID, address}, {serverID, anyAddress}} {
		if w := s.watched[e]; w != nil {
			*w = silence{lastResponse: time.Now()}
		}
	}
}

// duration returns how long a server has been silent at an address, or 0 if
// that is not being measured.
func (s *silences) duration(serverID, address string) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := s.watched[endpoint{serverID, address}]
	if w == nil || w.firstCall.IsZero() {
		return 0
	}
	return time.Since(w.firstCall)
}

// needsCall reports whether a server has an address in the configuration, and has
// not responded there recently.
func (s *silences) needsCall(server nodeinfo.Server) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := s.watched[endpoint{server.ServerID, server.Address}]
	return server.Address != "" && w != nil && time.Since(w.lastResponse) > 2*updateInterval
}

// silenceLoop makes sure that a silence means unanswered calls. While this node
// leads, the loop calls each server once a second at its address in the
// configuration, unless the server has just responded there. It is not a part of
// updateLoop, which may wait for a quorum that needs the new address of a voter.
func (m *Membership) silenceLoop() {
	for range wait.Ticks(m.ctx, updateInterval) {
		var servers []nodeinfo.Server
		if m.options.Raft.Leading() {
			servers, _, _ = m.options.Raft.Servers() // none after raft was shut down
		}
		m.silences.watch(servers)

		for _, s := range servers {
			if m.silences.needsCall(s) {
				m.goroutines.Go(func() { _, _ = m.probeServer(m.ctx, s) }) // which records a response
			}
		}
	}
}
