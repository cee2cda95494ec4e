package replica

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"example.com/chat/internal/node"
)

// addServer calls change, which calls raft's AddVoter or AddNonvoter. If that
// changes the address of a server, raft receives no responses of this server
// until the address has changed.
//
// raft begins a change when the previous one is committed. That may need the
// responses of this server, so change receives a short timeout.
func (r *Replica) addServer(run *raftRun, serverID, addr string, change func(timeout time.Duration) raft.IndexFuture) (changed raft.IndexFuture) {
	servers, _, err := r.Servers()
	if err != nil || serverID == r.options.ServerID || !slices.ContainsFunc(servers, func(s node.Server) bool { return s.ServerID == serverID && s.Address != addr }) {
		return change(ProposeTimeout)
	}
	run.replication.ChangeAddress(raft.ServerID(serverID), run.CurrentTerm(), func() {
		changed = change(r.options.Heartbeat)
		// raft's main goroutine processes this call after the change. An empty
		// configuration always causes an error.
		_ = r.awaitFuture(run, futureFunc(func() error { return run.BootstrapCluster(raft.Configuration{}).Error() }))
	})
	return changed
}

// futureFunc is a function that implements raft.Future.
type futureFunc func() error

// Error calls f.
func (f futureFunc) Error() error { return f() }
