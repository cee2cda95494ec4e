package offline

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"example.com/chat/fsm/internal/datadir"
	"example.com/chat/internal/dev/testport"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/state"
)

// newStoppedNode creates the data directory of a stopped node "a". Its log
// begins with a configuration of the given servers and, unless removed is true,
// of the node itself.
func newStoppedNode(t *testing.T, removed bool, others ...raft.Server) (dir, serverID string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "a")
	d, err := datadir.Open(dir, "a")
	assert.NoError(t, err)

	c := raft.Configuration{Servers: others}
	if !removed {
		c.Servers = append(c.Servers, raft.Server{ID: raft.ServerID(d.ServerID()), Address: "a:1"})
	}
	entry := &raft.Log{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(c)}
	assert.NoError(t, d.Adopt(nodeinfo.Cluster{ID: "c"}))
	assert.NoError(t, d.Log().StoreLogs([]*raft.Log{entry}))
	assert.NoError(t, d.Close())
	return dir, d.ServerID()
}

// listen returns an address that accepts connections until stop is called.
func listen(t *testing.T) (addr raft.ServerAddress, stop func()) {
	t.Helper()
	l, err := net.Listen("tcp", testport.Addr(t))
	assert.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() }) // may be closed already
	return raft.ServerAddress(l.Addr().String()), func() { _ = l.Close() }
}

// TestRecover_Unreachable: Recover changes nothing while another server
// responds, even a non-voter, and until the caller has named all other servers.
// The plan distinguishes servers that refuse connections from those that cannot
// be reached.
func TestRecover_Unreachable(t *testing.T) {
	addr, stop := listen(t)
	// no connection is possible, and none is refused
	unreachable := raft.ServerAddress(nodeinfo.Server{ID: "b"}.RaftAddress())
	dir, _ := newStoppedNode(t, false,
		raft.Server{ID: "b/1", Address: unreachable}, raft.Server{ID: "c/1", Address: addr, Suffrage: raft.Nonvoter})

	recoverNode := func(want error, text string, lost ...string) Recovery {
		t.Helper()
		r, err := Recover(t.Context(), dir, lost...)
		if !errors.Is(err, want) || (err != nil && !strings.Contains(err.Error(), text)) {
			t.Errorf("with the lost servers %q: got %v, want %v with %q", lost, err, want, text)
		}
		names, err := os.ReadDir(filepath.Dir(dir))
		hasChanged := len(names) != 1 || r.NewClusterID != ""
		if err != nil || (want != nil && hasChanged) {
			t.Errorf("with the lost servers %q: the parent directory contains %v, and the plan is %+v, %v", lost, names, r, err)
		}
		return r
	}

	recoverNode(ErrQuorumAlive, string(addr), "b", "c")

	stop()
	r := recoverNode(ErrServersNotNamed, "b, c")
	if r.NodeID != "a" || r.Address != "a:1" || r.LastEntry != 1 || r.LastTerm != 1 ||
		len(r.Removed) != 2 || !slices.Equal(r.Unreachable, []string{"b"}) {
		t.Errorf("the plan is %+v", r)
	}
	recoverNode(ErrServersNotNamed, ": b: make sure", "c")
	recoverNode(ErrNoSuchServer, "the other servers are b, c", "b", "c", "d")

	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Recover(ended, dir, "b", "c"); !errors.Is(err, context.Canceled) {
		t.Errorf("with a context that has ended: %v", err)
	}

	if r := recoverNode(nil, "", "c", "b"); r.NewClusterID == "" {
		t.Errorf("%+v", r)
	}
}

// TestRecover_WithDial: Recover finds a server that only the dialer of the
// nodes can reach.
func TestRecover_WithDial(t *testing.T) {
	addr, _ := listen(t)
	dir, _ := newStoppedNode(t, false, raft.Server{ID: "b/1", Address: "b.invalid:1"})
	ctx := WithDial(t.Context(), func(ctx context.Context, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", string(addr))
	})
	_, err := Recover(ctx, dir, "b")
	assert.IsError(t, err, ErrQuorumAlive)
}

// TestRecover_Rejects: the error of a directory that cannot be recovered names
// the next step.
func TestRecover_Rejects(t *testing.T) {
	removed, _ := newStoppedNode(t, true, raft.Server{ID: "b/1", Address: "b:1"}, raft.Server{ID: "c/1", Address: "c:1"})
	alone, _ := newStoppedNode(t, false, raft.Server{ID: "b/1", Address: "b:1", Suffrage: raft.Nonvoter})
	for dir, want := range map[string]string{
		removed:     "use the data directory of one of its servers, b, c, or restore a backup",
		alone:       "start it as before",
		t.TempDir(): "is not a data directory",
	} {
		if _, err := Recover(t.Context(), dir, "b", "c"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// TestRecover_CorruptSnapshot: the only snapshot may be the only place that
// names the other servers. Recover must check them even if a table is corrupt,
// or it would cause a split brain beside a healthy cluster.
func TestRecover_CorruptSnapshot(t *testing.T) {
	addr, _ := listen(t)
	dir, _ := newStoppedNode(t, false)
	d, err := datadir.OpenExisting(dir)
	assert.NoError(t, err)
	f, err := openState(d.StateDir())
	assert.NoError(t, err)

	c := raft.Configuration{Servers: []raft.Server{{ID: raft.ServerID(d.ServerID())}, {ID: "b/1", Address: addr}}}
	f.Apply(&raft.Log{Index: 1, Term: 1, Type: raft.LogConfiguration})
	assert.NoError(t, f.ResetForNewCluster(state.NewCluster{ID: "c"}, c, 1, 1))
	assert.NoError(t, f.Close())
	assert.NoError(t, d.Log().StoreLogs([]*raft.Log{{Index: 2, Term: 1, Type: raft.LogNoop}}))
	assert.NoError(t, d.Log().DeleteRange(1, 1))
	assert.NoError(t, d.Close())

	tables, _ := filepath.Glob(filepath.Join(d.StateDir(), "snapshots", "*", "state", "*.sst"))
	assert.NotZero(t, tables)
	assert.NoError(t, os.Remove(tables[0]))

	if r, err := Recover(t.Context(), dir, "a"); !errors.Is(err, ErrQuorumAlive) {
		t.Errorf("got %v with the plan %+v", err, r)
	}
}

// A server with a URL prevents a recovery, but its proxy alone does not.
func TestRecover_URL(t *testing.T) {
	for code, want := range map[int]error{
		http.StatusBadRequest: ErrQuorumAlive,
		http.StatusBadGateway: ErrServersNotNamed,
		http.StatusForbidden:  ErrQuorumAlive,
		http.StatusNotFound:   ErrServersNotNamed,
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(code) }))
		dir, _ := newStoppedNode(t, false, raft.Server{ID: "b/1", Address: raft.ServerAddress(server.URL + "/chat/")})
		if _, err := Recover(t.Context(), dir); !errors.Is(err, want) {
			t.Errorf("with the status %d: got %v, want %v", code, err, want)
		}
		server.Close()
	}
}

// A proxy waits for a lost machine much longer than Recover waits for the
// proxy.
func TestTryConnect_WaitingProxy(t *testing.T) {
	proxy := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	defer proxy.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if tryConnect(ctx, proxy.URL+"/chat/") == nil {
		t.Error("the proxy counts as a running server")
	}
}

// TestRecover_RemovedServer: a server that an operator has removed from the old
// cluster can be the only server of the new one, which has no removed servers.
func TestRecover_RemovedServer(t *testing.T) {
	addr, stop := listen(t)
	stop()
	dir, serverID := newStoppedNode(t, false, raft.Server{ID: "b/1", Address: addr})
	d, err := datadir.OpenExisting(dir)
	assert.NoError(t, err)

	var logs []*raft.Log
	for _, payload := range []proto.Message{
		&state.FormCluster{ClusterId: "c"}, &state.RemoveServers{ServerIds: []string{serverID}},
	} {
		command, err := state.NewCommand(state.Actor{}, nil, payload)
		assert.NoError(t, err)
		data, err := state.EncodeEntry(1, []*state.Command{command})
		assert.NoError(t, err)
		logs = append(logs, &raft.Log{Index: uint64(len(logs) + 2), Term: 1, Type: raft.LogCommand, Data: data})
	}
	assert.NoError(t, errors.Join(d.Log().StoreLogs(logs), d.Close()))

	r, err := Recover(t.Context(), dir, "b")
	assert.NoError(t, err)
	for path, want := range map[string]int{r.OldDataDir: 1, dir: 0} {
		if servers := removedServers(t, path); len(servers) != want {
			t.Errorf("%s has the removed servers %v, want %d", path, servers, want)
		}
	}
}

// removedServers returns the IDs of the removed servers in the state of a data
// directory.
func removedServers(t *testing.T, path string) (ids []string) {
	t.Helper()
	d, err := datadir.OpenExisting(path)
	assert.NoError(t, err)
	f, err := openState(d.StateDir())
	assert.NoError(t, err)
	assert.NoError(t, replayLog(t.Context(), d, f))

	v, err := f.View()
	assert.NoError(t, err)
	servers, err := v.RemovedServers()
	for _, s := range servers {
		ids = append(ids, s.ServerId)
	}
	assert.NoError(t, errors.Join(err, v.Close(), f.Close(), d.Close()))
	return ids
}

// TestRecover_CorruptMeta: a small state has only one block, so any corruption
// of it hits the records that are read when the state is opened.
func TestRecover_CorruptMeta(t *testing.T) {
	dir, _ := newStoppedNode(t, false)
	d, err := datadir.OpenExisting(dir)
	assert.NoError(t, err)
	f, err := openState(d.StateDir())
	assert.NoError(t, err)

	c := raft.Configuration{Servers: []raft.Server{{ID: raft.ServerID(d.ServerID())}}}
	f.Apply(&raft.Log{Index: 1, Term: 1, Type: raft.LogConfiguration})
	assert.NoError(t, f.ResetForNewCluster(state.NewCluster{ID: "c"}, c, 1, 1))
	assert.NoError(t, errors.Join(f.Close(), d.Close()))

	tables, _ := filepath.Glob(filepath.Join(d.StateDir(), "state-*", "*.sst"))
	assert.NotZero(t, tables)
	for _, table := range tables {
		content, err := os.ReadFile(table)
		assert.NoError(t, err)
		content[1]++
		assert.NoError(t, os.Remove(table)) // the snapshot keeps its link
		assert.NoError(t, os.WriteFile(table, content, 0o600))
	}

	r, err := Recover(t.Context(), dir, "a")
	assert.NoError(t, err)
	assert.NotZero(t, r.Corruption)
}
