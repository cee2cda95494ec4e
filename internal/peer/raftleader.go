package peer

import (
	"time"

	"github.com/hashicorp/raft"
)

// When the leader's process ends, its system closes its connections and refuses
// new ones. A leader that is only busy does neither. So when a tunnel from the
// leader ends, a follower dials the leader, and an early error means that the
// leader is gone. The kind of the error does not matter, because each proxy
// reports a refused connection in another way. A timeout means nothing.

// redialPause separates the two attempts to dial a leader. The first attempt
// may use a connection that is being reset together with the tunnel.
const redialPause = 20 * time.Millisecond

// OnLeaderGone makes the transport call f when the leader of a term has probably
// ended. The report can be false, for example because of a firewall. f must not
// block. Subscribe before [RaftTransport.Bind].
func (r *RaftTransport) OnLeaderGone(f func(term uint64)) { r.onLeaderGone = f }

// checkLeader dials a server whose tunnel has ended, if it is the leader.
func (r *RaftTransport) checkLeader(l *raftStreamLayer, id raft.ServerID, timeout time.Duration) {
	running := r.raft.Load()
	if running == nil {
		return
	}
	term := running.CurrentTerm()
	addr, leader := running.LeaderWithID()
	if leader != id {
		return
	}

	target := dialTarget(id, addr)
	if !l.isRefused(target, timeout) {
		return
	}
	time.Sleep(redialPause)
	if l.isRefused(target, timeout) {
		r.onLeaderGone(term)
	}
}

// isRefused reports whether a new tunnel fails for another reason than a
// timeout. Dial may give each of two addresses half of the timeout.
func (l *raftStreamLayer) isRefused(target raft.ServerAddress, timeout time.Duration) bool {
	start := time.Now()
	c, err := l.Dial(target, timeout)
	if err == nil {
		_ = c.Close() // never fails
		return false
	}
	return time.Since(start) < min(timeout/2, time.Second) // a handshake has a timeout of its own
}
