package offline

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"example.com/chat/fsm/internal/datadir"
	"example.com/chat/fsm/internal/raftlog"
	"example.com/chat/fsm/internal/store"
	"example.com/chat/internal/base/errno"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/membership/cluster"
)

// Recovery describes the new cluster that [Recover] has created, or would
// create.
type Recovery struct {
	// NodeID and Address are those of the only node of the new cluster. Address
	// is empty if this node was removed from the old cluster, or had not joined
	// it completely. The servers of the old cluster had newer data than such a
	// node.
	NodeID, Address string

	OldClusterID string // the cluster that has lost its quorum
	NewClusterID string // empty if Recover has changed nothing

	// Removed are the other servers of the old cluster. Only their ID, Address
	// and Role are set.
	Removed []cluster.Server

	// Unreachable are the IDs of the servers in Removed whose machines have not
	// responded, so that these servers may still be running. The machines of
	// the other servers have refused the connection: nothing runs at their
	// addresses.
	Unreachable []string

	// Applied and LastEntry are the indexes of the last log entry that the
	// state contains before and after the recovery.
	Applied, LastEntry uint64

	LastTerm   uint64    // raft term of LastEntry
	LastTime   time.Time // of the last change that the node has received
	OldDataDir string    // where Recover moves the old data directory

	// Corruption describes the corrupt or missing parts of the data directory.
	// If there are any, acknowledged changes may be lost, and Removed may be
	// incomplete.
	Corruption []string
}

// serverDialTimeout is how long Recover waits for a connection to another
// server.
const serverDialTimeout = 2 * time.Second

// Recover creates a new cluster of one node from the data directory of a
// stopped node. Use it only after the permanent loss of quorum. The new cluster
// gets the path dir, and the old directory is kept at [Recovery.OldDataDir].
//
// A server that is only unreachable from this machine may belong to a quorum
// that still serves clients. So a person has to confirm the loss: lost must
// contain the node IDs of all other servers. Otherwise Recover changes nothing,
// and returns its plan together with [ErrServersNotNamed]. Before you name a
// server, make sure that it does not run, and that nobody will start it with
// its old data. Recover fails with [ErrQuorumAlive] if a server accepts a
// connection. If the cluster has a bucket, call [AwaitLeaseEnd] first.
//
// If several nodes are left, recover only the node with the newest data. To
// find it, compare the plans that have the same [Recovery.OldClusterID],
// because a directory from before a restore can have a higher term. Choose the
// highest [Recovery.LastTerm] and, among equal terms, the highest
// [Recovery.LastEntry].
//
// Changes that had not reached this node are lost, even if they were
// acknowledged. They can include deletions, bans, logouts and new passwords, so
// repeat such changes if they were made after [Recovery.LastTime]. Changes that
// had reached this node are kept, even if they were never acknowledged.
//
// Sessions continue, and cursors stay valid up to [Recovery.Applied]. The cluster
// has a new ID, so it rejects later cursors, and old nodes that return. An old
// node rejects clients as long as it reaches the recovered node. It can join the
// new cluster with an empty data directory.
//
// If the log, the state or snapshots are corrupt or missing, Recover takes the
// newest readable state and the log entries that follow it. lost must then also
// contain the ID of this node, to confirm that you have read
// [Recovery.Corruption].
func Recover(ctx context.Context, dir string, lost ...string) (r Recovery, err error) {
	defer addPrefix(&err, "chat: recover")
	if dir, err = datadir.ResolvePath(dir); err != nil {
		return r, err
	}
	steps := recoverer{&r}
	d, err := steps.openDir(dir)
	if err != nil {
		return r, err
	}

	newDir := ""
	unreadable, err := steps.plan(d)
	if err == nil {
		err = steps.checkServers(ctx, lost)
	}
	if err == nil {
		r.NewClusterID = nodeinfo.NewRecoveredID(r.OldClusterID)
		newDir, err = steps.createDir(ctx, d, unreadable)
	}

	if err = errors.Join(err, d.Close()); err == nil {
		err = os.Rename(dir, r.OldDataDir) // renameDir makes both names durable
	}
	if err != nil {
		r.NewClusterID = ""
		return r, errors.Join(err, os.RemoveAll(newDir))
	}
	return r, renameDir(newDir, dir)
}

// recoverer has the steps of [Recover], which fill in its result. As methods of
// Recovery, they would make each package that uses that type compile Pebble's
// generic types again (golang/go#56718).
type recoverer struct{ *Recovery }

// createDir creates the data directory of the new cluster beside d, and returns
// its path. It does not copy the unreadable states and snapshots of d.
func (r recoverer) createDir(ctx context.Context, d *datadir.Dir, unreadable []string) (newDir string, err error) {
	c := newCluster{
		id:     r.NewClusterID,
		nodeID: r.NodeID,
		// The node corrects an unknown address when it starts.
		addr:      nodeinfo.Server{ID: r.NodeID, Address: r.Address}.RaftAddress(),
		copyState: func(stateDir string) error { return store.CopyDir(d.StateDir(), stateDir, unreadable...) },
	}
	c.fillState = func(f *store.FSM) (term uint64, err error) {
		c.firstUncommitted = f.Applied() + 1
		if err := replayLog(ctx, d, f); err != nil {
			return 0, err
		}
		term, err = raftlog.Term(d.Log())
		return term, r.addCorruption(err) // the term of the state is sufficient for a new cluster
	}
	return c.createDir(d.Path())
}

// plan checks the data in d, and fills in r. It returns the directories of the
// states and snapshots that cannot be read.
func (r recoverer) plan(d *datadir.Dir) (unreadable []string, err error) {
	id := d.Identity()
	r.NodeID = id.NodeID
	r.OldClusterID = id.ClusterID

	err = r.addCorruption(id.CheckNotOutdated(d.Path()))
	report := func(problem error) { err = errors.Join(err, r.addCorruption(problem)) }
	checked := store.Check(d.StateDir(), zap.NewNop(), report, func(int64) {})
	if err != nil {
		return nil, err
	}

	c, err := r.newestConfiguration(d, checked)
	limitErr := r.limitLog(d, checked)
	if err := errors.Join(err, limitErr); err != nil {
		return nil, err
	}
	r.setServers(c, id.ServerID)
	if err := r.checkRecoverable(d, checked); err != nil {
		return nil, err
	}

	r.OldDataDir = unusedName(d.Path() + datadir.AsideSuffix)
	return checked.Unreadable, r.setPosition(d, checked)
}

// setServers sets r.Address and r.Removed from the raft configuration of the
// old cluster, in which the node has the server ID self.
func (r recoverer) setServers(c raft.Configuration, self string) {
	for _, s := range c.Servers {
		if string(s.ID) == self {
			r.Address = string(s.Address)
			continue
		}

		role := cluster.Standby
		if s.Suffrage == raft.Voter {
			role = cluster.Voter
		}
		r.Removed = append(r.Removed, cluster.Server{
			ID:      nodeinfo.IDOfServer(string(s.ID)),
			Address: nodeinfo.FromRaftAddress(string(s.Address)),
			Role:    role,
		})
	}
}

// checkRecoverable returns an error with the next step for the operator if a
// recovery of d is impossible or unnecessary.
func (r recoverer) checkRecoverable(d *datadir.Dir, checked store.CheckResult) error {
	others := strings.Join(r.lostIDs(), ", ")
	voters := slices.ContainsFunc(r.Removed, func(s cluster.Server) bool { return s.Role == cluster.Voter })
	empty := checked.Applied == 0 && checked.Snapshot == 0 && d.LastEntryTimeMS() == 0

	switch {
	case r.OldClusterID == "":
		return fmt.Errorf("node %q does not belong to a cluster yet: start it", r.NodeID)
	case empty && len(r.Corruption) > 0:
		return fmt.Errorf("node %q has no readable data (%s): "+
			"keep its directory, and use that of another node, or restore a backup",
			r.NodeID, strings.Join(r.Corruption, "; "))
	case empty && r.Address == "":
		return fmt.Errorf("node %q has no data of cluster %q: "+
			"use the data directory of one of its servers, %s, or restore a backup",
			r.NodeID, r.OldClusterID, others)
	case !voters && len(r.Corruption) == 0:
		return fmt.Errorf("node %q does not need another node for a quorum: start it as before", r.NodeID)
	}
	return nil
}

// setPosition sets the fields of r that say how new the data in d is.
func (r recoverer) setPosition(d *datadir.Dir, checked store.CheckResult) error {
	lastEntry, err := d.Log().LastIndex()
	if err != nil {
		return err
	}
	r.Applied = checked.Applied
	r.LastEntry = max(lastEntry, checked.Snapshot, checked.Applied)

	var last raft.Log
	if lastEntry > 0 {
		if err := d.Log().GetLog(lastEntry, &last); err != nil {
			return err
		}
	}
	r.LastTerm = max(last.Term, checked.SnapshotTerm, checked.Term)
	r.LastTime = time.UnixMilli(max(d.LastEntryTimeMS(), checked.TimeMS))
	return nil
}

// newestConfiguration returns the newest readable raft configuration in the
// log, in the snapshots, or else in node.json.
func (r recoverer) newestConfiguration(d *datadir.Dir, checked store.CheckResult) (c raft.Configuration, err error) {
	first, _ := d.Log().FirstIndex() // limitLog handles the errors
	last, _ := d.Log().LastIndex()
	var unreadable error
	defer func() { err = errors.Join(err, r.addCorruption(unreadable)) }()
	for i := last; i >= first && i > 0; i-- {
		var entry raft.Log
		if err := d.Log().GetLog(i, &entry); err != nil {
			unreadable = fmt.Errorf("log entry %d: %w", i, err)
		} else if entry.Type == raft.LogConfiguration {
			return store.DecodeConfiguration(entry.Data)
		}
	}

	if len(checked.Configuration.Servers) > 0 {
		return checked.Configuration, nil
	}
	return d.SnapshotServers(), nil
}

func (r recoverer) lostIDs() (ids []string) {
	for _, s := range r.Removed {
		ids = append(ids, s.ID)
	}
	return ids
}

// checkServers connects to the other servers and sets r.Unreachable. It returns
// an error if a server accepts the connection, or is missing from named.
// Non-voters count, too, because they may have replaced a voter after the last
// entry in the log of this node.
func (r recoverer) checkServers(ctx context.Context, named []string) error {
	results := make([]error, len(r.Removed))
	var calls sync.WaitGroup
	for i, s := range r.Removed {
		calls.Go(func() { results[i] = tryConnect(ctx, s.Address) })
	}
	calls.Wait()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}

	for i, s := range r.Removed {
		switch {
		case results[i] == nil:
			return fmt.Errorf("%w: the address %s of server %q accepts connections; "+
				"a running server may have acknowledged changes that this node does not have; "+
				"if the quorum is lost for good, stop all nodes, including those with empty directories",
				ErrQuorumAlive, s.Address, s.ID)
		case !errno.Is(results[i], syscall.ECONNREFUSED):
			r.Unreachable = append(r.Unreachable, s.ID)
		}
	}

	servers := r.lostIDs()
	if len(r.Corruption) > 0 { // the only server of a cluster needs a confirmation, too
		servers = append(servers, r.NodeID)
	}
	for _, id := range named {
		if !slices.Contains(servers, id) {
			return fmt.Errorf("%w: %q; the other servers are %s", ErrNoSuchServer, id, strings.Join(servers, ", "))
		}
	}
	missing := slices.DeleteFunc(servers, func(id string) bool { return slices.Contains(named, id) })
	if len(missing) > 0 {
		return fmt.Errorf("%w: %s: make sure that they are lost for good",
			ErrServersNotNamed, strings.Join(missing, ", "))
	}
	return nil
}

type dialKey struct{}

// WithDial returns a context with which [Recover] calls the other servers
// through dial instead of TCP. Use it if the nodes have Options.Dial of package
// chat. An error that wraps [syscall.ECONNREFUSED] means that no node runs.
func WithDial(ctx context.Context, dial func(ctx context.Context, addr string) (net.Conn, error)) context.Context {
	return context.WithValue(ctx, dialKey{}, dial)
}

func dial(ctx context.Context, network, addr string) (net.Conn, error) {
	if f, _ := ctx.Value(dialKey{}).(func(context.Context, string) (net.Conn, error)); f != nil {
		return f(ctx, addr)
	}
	return new(net.Dialer).DialContext(ctx, network, addr)
}

// tryConnect returns nil if an address accepts a connection.
func tryConnect(ctx context.Context, addr string) error {
	ctx, cancel := context.WithTimeout(ctx, serverDialTimeout)
	defer cancel()
	conn, err := dial(ctx, "tcp", nodeinfo.HostPort(addr))
	if err != nil {
		return err
	}
	_ = conn.Close() // nothing was written
	if nodeinfo.IsURL(addr) && isOnlyProxy(ctx, addr) {
		return errors.New("a proxy cannot reach the node")
	}
	return nil
}

// isOnlyProxy reports whether the URL of a node seems to lead to a proxy that
// cannot reach the node, still waits for it, or has dropped its route. A proxy
// outlives its nodes, so it must not prevent a recovery. The node may still
// run, so the operator has to confirm its loss.
func isOnlyProxy(ctx context.Context, nodeURL string) bool {
	// A node responds on this path with 400, also without a quorum.
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, nodeURL+"tunnel", nil)
	if err != nil {
		return false
	}

	// The request has no secret, and a refused connection is not authenticated
	// either.
	transport := &http.Transport{
		DialContext:       dial,
		DisableKeepAlives: true,
		TLSClientConfig:   &tls.Config{InsecureSkipVerify: true},
	}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return ctx.Err() != nil
	}
	_ = resp.Body.Close() // only the status counts
	return resp.StatusCode >= http.StatusBadGateway || resp.StatusCode == http.StatusNotFound
}

// unusedName returns the first name among prefix-1, prefix-2 and so on that no
// file has.
func unusedName(prefix string) string {
	for n := 1; ; n++ {
		name := fmt.Sprintf("%s-%d", prefix, n)
		if _, err := os.Lstat(name); errors.Is(err, fs.ErrNotExist) {
			return name
		}
	}
}
