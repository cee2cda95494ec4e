//go:build linux && (heavy || full || race)

// Package faulttest runs nodes in real processes and on real file systems
// that fail.
package faulttest

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc"

	"example.com/chat"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/loopdisk"
	"example.com/chat/internal/dev/need"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/client"
)

// testTimeout limits each operation. It is long, so that the tests do not
// depend on the speed of the machine. With the race detector, Pebble records a
// stack for each read of a table, and a restart can take more than a minute.
const testTimeout = 3 * time.Minute

// volume is a file system on a loop device.
type volume struct{ dir string }

// runCommand runs a command that must succeed.
func runCommand(t *testing.T, name string, args ...string) {
	t.Helper()
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %s: %v: %s", name, strings.Join(args, " "), err, out)
	}
}

// newVolume creates an ext4 file system with a size in bytes. It skips the test
// if the machine does not allow that.
func newVolume(t *testing.T, size int64) *volume {
	t.Helper()
	dir, err := loopdisk.Mount(t, size)
	need.Root(t, err)
	return &volume{dir}
}

// diskTimeout is longer than an fsync takes while other tests fill the same
// disk. Otherwise a second node could fail.
const diskTimeout = 5 * time.Second

// clusterNode is a node with its own gRPC server and volume.
type clusterNode struct {
	*chat.Node
	volume *volume
	server *grpc.Server
	addr   string
}

// newCluster starts three nodes on three volumes with a size in bytes.
func newCluster(t *testing.T, volumeSize int64) (members []*clusterNode) {
	t.Helper()
	var listeners []net.Listener
	var seeds []string
	for range 3 {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		assert.NoError(t, err)
		listeners = append(listeners, l)
		seeds = append(seeds, l.Addr().String())
	}

	for i, l := range listeners {
		v := newVolume(t, volumeSize)
		n, err := chat.New(chat.Options{
			NodeID:          fmt.Sprint("n", i+1),
			DataDir:         filepath.Join(v.dir, "data"),
			Advertise:       seeds[i],
			Seeds:           seeds,
			BootstrapExpect: 3,
			ClusterSecret:   bytes.Repeat([]byte("s"), 32),
			DiskTimeout:     diskTimeout,
			Limits:          chat.Limits{MessagesPerSecond: -1, MessageBytesPerSecond: -1, RoomsPerDay: -1},
		})
		assert.NoError(t, err)

		m := &clusterNode{n, v, grpc.NewServer(), seeds[i]}
		n.Register(m.server)
		go func() { _ = m.server.Serve(l) }()
		t.Cleanup(func() {
			m.server.Stop()
			_ = m.Close() // returns the failure of the disk
		})
		members = append(members, m)
	}

	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	for _, m := range members {
		assert.NoError(t, m.Ready(ctx))
	}
	return members
}

// findNode waits until there is a leader, and returns it or, if isLeader is
// false, a follower.
func findNode(t *testing.T, members []*clusterNode, isLeader bool) *clusterNode {
	t.Helper()
	for start := time.Now(); time.Since(start) < testTimeout; time.Sleep(10 * time.Millisecond) {
		for _, m := range members {
			if s := m.Status(); s.Leader != "" && (s.Role.String() == "leader") == isLeader {
				return m
			}
		}
	}
	t.Fatalf("no node with isLeader = %v", isLeader)
	return nil
}

// TestDisk fills the disk of a leader while a client sends. With the build tag
// full, it breaks the disk of a leader or follower in four ways. The node reports
// the fault, its streams end, the other nodes continue, and all acknowledged
// messages exist once. A node whose disk has only stalled or was full continues
// afterwards.
func TestDisk(t *testing.T) {
	type breakFunc = func(*testing.T, *volume) (repair func())
	for name, breakVolume := range heavy.Choose(
		map[string]breakFunc{"full": fillVolume},
		map[string]breakFunc{"full": fillVolume, "read-only": remountReadOnly, "gone": shutDownVolume, "stalled": blockWrites},
	) {
		for _, leaderFails := range heavy.Choose([]bool{true}, []bool{true, false}) {
			t.Run(fmt.Sprintf("%s, leader %v", name, leaderFails), func(t *testing.T) {
				t.Parallel()
				members := newCluster(t, 256<<20)
				victim := findNode(t, members, leaderFails)
				var others []string
				for _, m := range members {
					if m != victim {
						others = append(others, m.addr)
					}
				}

				ctx, cancel := context.WithTimeout(t.Context(), 2*testTimeout)
				defer cancel()
				c, err := client.Dial(ctx, others)
				assert.NoError(t, err)
				defer func() { _ = c.Close() }() // the test does not depend on it
				room := createUserAndRoom(ctx, t, c)
				text := func(i int) string {
					if name == "full" && i < longMessages {
						return longText(i)
					}
					return strconv.Itoa(i)
				}

				disconnected := subscribe(ctx, t, victim.addr, c.Token())
				repair := breakVolume(t, victim.volume)
				defer repair()

				waits := name == "stalled" || name == "full"
				hasNoticed := func() bool {
					if waits {
						return slices.ContainsFunc(victim.Status().Findings, func(f cluster.Finding) bool { return f.Code == cluster.DiskHangs })
					}
					return wait.IsClosed(victim.Done())
				}

				start := time.Now()
				longestSend := time.Duration(0)
				sent := 0
				for remaining := 20; remaining > 0; sent++ {
					sendStart := time.Now()
					if _, err := c.Send(ctx, client.ToRoom(room), client.Draft{Text: text(sent)}); err != nil {
						t.Fatalf("%v; the nodes: %v, %v, %v", err, members[0].Err(), members[1].Err(), members[2].Err())
					}
					longestSend = max(longestSend, time.Since(sendStart))
					assert.NoError(t, ctx.Err(), "the node has not reported the fault of its disk")
					if hasNoticed() {
						remaining--
					}
				}

				// A stalled node accepts short streams, so a client without another node
				// stays connected. TestRecovery_DiskStall checks the end of a stream.
				if !waits {
					select {
					case <-disconnected:
					case <-time.After(testTimeout):
						t.Error("the streams of the failed node have not ended")
					}
				}
				t.Logf("%d messages in %v, longest wait %v: %v",
					sent, time.Since(start).Round(time.Millisecond), longestSend.Round(time.Millisecond), victim.Err())

				n := 0
				for m, err := range c.History(ctx, client.ToRoom(room), client.Query{}) {
					assert.NoError(t, err)
					n++
					if m.Text != text(sent-n) { // the newest message comes first
						t.Fatalf("message %d is %.20q", n, m.Text)
					}
				}
				if n != sent {
					t.Errorf("got %d messages, want the %d acknowledged ones", n, sent)
				}

				if waits {
					repair()
					assert.NoError(t, victim.Ready(ctx))
				}
			})
		}
	}
}

// longMessages is the number of long messages with which TestDisk begins on a
// full volume. Their 8 MB exceed the files of raft's log, which can take several
// MiB after the volume has become full. Without a limit, a fast machine would
// also fill the volumes of the other nodes.
const longMessages = 1000

// longText returns a message of 8 kB. It depends only on i, and is random,
// because the state is compressed.
func longText(i int) string {
	random := rand.New(rand.NewPCG(uint64(i), 0))
	text := make([]byte, 8000)
	for k := range text {
		text[k] = 'a' + byte(random.IntN(26))
	}
	return fmt.Sprint(i, " ", string(text))
}

// createUserAndRoom registers a user, logs in, and creates a room.
func createUserAndRoom(ctx context.Context, t *testing.T, c *client.Client) (room string) {
	t.Helper()
	if _, err := c.Register(ctx, "alice", "correct horse"); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Login(ctx, "alice", "correct horse"); err != nil {
		t.Fatal(err)
	}
	r, err := c.CreateRoom(ctx, "room")
	assert.NoError(t, err)
	return r.ID
}

// subscribe opens a subscription at one node. disconnected is closed when the
// node has ended the stream.
func subscribe(ctx context.Context, t *testing.T, addr, token string) (disconnected chan struct{}) {
	t.Helper()
	c, err := client.Dial(ctx, []string{addr}, client.WithToken(token), client.WithoutDiscovery())
	assert.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() }) // the test does not depend on it

	disconnected = make(chan struct{})
	reportDisconnect := sync.OnceFunc(func() { close(disconnected) })
	sub, err := c.Subscribe(ctx, client.SubscribeOptions{OnLive: func(live bool) {
		if !live {
			reportDisconnect()
		}
	}})
	assert.NoError(t, err)

	go func() { // returns when the client is closed
		for {
			if _, err := sub.Next(ctx); err != nil {
				return
			}
		}
	}()
	return disconnected
}

// fillVolume writes a file until the volume is full. The returned function
// removes the file.
func fillVolume(t *testing.T, v *volume) func() {
	f, err := os.Create(filepath.Join(v.dir, "filler"))
	assert.NoError(t, err)
	for block := make([]byte, 1<<20); len(block) > 0; {
		if _, err := f.Write(block); err != nil {
			block = block[:len(block)/2]
		}
	}
	_ = f.Close() // fails on a full volume
	return sync.OnceFunc(func() { assert.NoError(t, os.Remove(f.Name())) })
}

// remountReadOnly makes a volume read-only while it is in use, as ext4 does
// after it has found corruption.
func remountReadOnly(_ *testing.T, v *volume) func() {
	// the volume is read-only even if the command fails
	_ = exec.Command("mount", "-o", "remount,abort", v.dir).Run()
	return func() {}
}

// shutDownVolume makes all further writes and fsyncs fail. It uses
// EXT4_IOC_SHUTDOWN without a flush of the journal.
func shutDownVolume(t *testing.T, v *volume) func() {
	directory, err := os.Open(v.dir)
	assert.NoError(t, err)
	defer func() { _ = directory.Close() }() // not written
	flags := uint32(2)
	if _, _, e := syscall.Syscall(syscall.SYS_IOCTL, directory.Fd(), 0x8004587d, uintptr(unsafe.Pointer(&flags))); e != 0 {
		need.Root(t, fmt.Errorf("this ext4 does not support EXT4_IOC_SHUTDOWN: %w", e))
	}
	return func() {}
}

// blockWrites makes all writes wait until the returned function is called.
func blockWrites(t *testing.T, v *volume) func() {
	return loopdisk.Freeze(t, v.dir)
}

// freeBytes returns the free space of a volume that a node can use.
func (v *volume) freeBytes(t *testing.T) int64 {
	t.Helper()
	var s syscall.Statfs_t
	assert.NoError(t, syscall.Statfs(v.dir, &s))
	return int64(s.Bavail) * s.Bsize
}
