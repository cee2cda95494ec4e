package replica

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/hashicorp/go-hclog"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"example.com/chat/fsm/internal/datadir"
	"example.com/chat/fsm/internal/store"
	"example.com/chat/internal/peer"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/peer/tunnel"
	"example.com/chat/internal/state"
)

// startRealNodes starts n nodes on loopback connections and real disks. It
// returns them and the leader.
func startRealNodes(b *testing.B, n int) (all []*Replica, leader *Replica) {
	b.Helper()
	c := nodeinfo.Cluster{ID: "bench"}
	lis := make([]net.Listener, n)
	for i := range lis {
		var err error
		if lis[i], err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
			b.Fatal(err)
		}
		c.Servers = append(c.Servers, nodeinfo.Info{ID: fmt.Sprint("n", i), ServerID: fmt.Sprint("n", i), Address: lis[i].Addr().String()})
	}

	dir := b.TempDir()
	for i, s := range c.Servers {
		all = append(all, startRealNode(b, filepath.Join(dir, s.ID), c, s, lis[i]))
	}

	for start := time.Now(); time.Since(start) < time.Minute; time.Sleep(time.Millisecond) {
		for _, r := range all {
			if r.Leading() && r.Formed() {
				return all, r
			}
		}
	}
	b.Fatal("there is no leader")
	return nil, nil
}

func startRealNode(b *testing.B, path string, c nodeinfo.Cluster, self nodeinfo.Info, lis net.Listener) *Replica {
	b.Helper()
	dir, err := datadir.Open(path, self.ID)
	assert.NoError(b, err)
	assert.NoError(b, dir.Adopt(c))
	var r *Replica
	f, err := store.Open(store.Options{
		Dir:     dir.StateDir(),
		Logger:  zap.NewNop(),
		Skipped: func() {},
		Publish: func([]state.Event) {},
		Fault:   func(err error) { r.Fail(err) },
	})
	assert.NoError(b, err)

	tunnels := tunnel.NewEndpoint(tunnel.Options{
		ID:        self.ID,
		Cluster:   c.ID,
		ClusterID: func() string { return c.ID },
		Secret:    bytes.Repeat([]byte("s"), 32),
		Logger:    zap.NewNop(),
	})
	calls := peer.NewCalls(tunnels)

	const heartbeat = time.Second
	r = New(Options{
		NodeID:    self.ID,
		ServerID:  self.ID,
		Dir:       dir,
		FSM:       f,
		Peers:     calls,
		Logger:    zap.NewNop(),
		Heartbeat: heartbeat,
		Transport: func() Transport {
			return peer.NewRaftTransport(tunnels, self.Address, noAddress, heartbeat, hclog.NewNullLogger())
		},
		DiskTimeout: 10 * time.Second,
		OnFailure:   func() {},
	})

	server := grpc.NewServer()
	tunnels.Register(server)
	go func() { _ = server.Serve(lis) }()
	calls.Serve(r, noMembership{}, nil)
	assert.NoError(b, r.Start())

	b.Cleanup(func() {
		_ = r.Close()
		_ = calls.Stop()
		_ = tunnels.Close()
		server.Stop()
		if err := f.Close(); err != nil {
			b.Error(err)
		}
		if err := dir.Close(); err != nil {
			b.Error(err)
		}
	})
	return r
}

// BenchmarkLinearizable measures concurrent reads at the leader of three nodes.
// It compares two ways to confirm the leader: questions to the voters, and a
// barrier, which is an entry that a quorum must write and sync.
func BenchmarkLinearizable(b *testing.B) {
	_, leader := startRealNodes(b, 3)
	barrier := sharedCall{
		spawn: leader.spawn,
		run: func() (uint64, error) {
			err := leader.raft.Load().await(leader.raft.Load().Barrier(0))
			return leader.Applied(), err
		},
	}
	methods := map[string]func(context.Context) error{
		"read-index": leader.Linearizable,
		"barrier": func(ctx context.Context) error {
			_, err := barrier.do(ctx)
			return err
		},
	}

	for _, method := range []string{"read-index", "barrier"} {
		for _, readers := range []int{1, 16, 256} {
			b.Run(fmt.Sprintf("%s/%d", method, readers), func(b *testing.B) {
				var left atomic.Int64
				left.Store(int64(b.N))
				var all sync.WaitGroup

				b.ResetTimer()
				for range readers {
					all.Go(func() {
						for left.Add(-1) >= 0 {
							if err := methods[method](b.Context()); err != nil {
								b.Error(err)
								return
							}
						}
					})
				}
				all.Wait()

				b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "reads/s")
				b.ReportMetric(float64(b.Elapsed().Microseconds())*float64(readers)/float64(b.N), "us/read")
			})
		}
	}
}
