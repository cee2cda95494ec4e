//go:build linux && (heavy || full || race)

package faulttest

import (
	"context"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/rpc/client"
)

// TestDescriptors expects that a node waits while its process has no free file
// descriptors, and continues afterwards. The test runs in a process of its own,
// because it lowers the limit of the process.
func TestDescriptors(t *testing.T) {
	heavy.Only(t)
	if os.Getenv("CHAT_FEW_DESCRIPTORS") == "" {
		child := exec.Command(os.Args[0], "-test.run=^TestDescriptors$", "-test.v")
		child.Env = append(os.Environ(), "CHAT_FEW_DESCRIPTORS=1")
		if out, err := child.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
		return
	}

	assert.NoError(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: 256, Max: 256}))
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()

	l, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(t, err)
	n, err := chat.New(chat.Options{
		NodeID:          "n1",
		DataDir:         filepath.Join(t.TempDir(), "data"),
		Advertise:       l.Addr().String(),
		BootstrapExpect: 1,
		DiskTimeout:     testTimeout,
	})
	assert.NoError(t, err)

	server := grpc.NewServer()
	n.Register(server)
	go func() { _ = server.Serve(l) }()
	defer server.Stop()
	assert.NoError(t, n.Ready(ctx))
	alice, err := n.Client(ctx, "alice")
	assert.NoError(t, err)
	defer func() { _ = alice.Close() }() // the test does not depend on it

	release := takeDescriptors()
	time.AfterFunc(200*time.Millisecond, release)
	if err := n.Admin().Backup(ctx, io.Discard); err != nil { // a backup opens many files
		t.Error(err)
	}

	release() // the backup may have needed only the reserved descriptors
	if _, err := alice.Send(ctx, client.ToUser("alice"), client.Draft{Text: "after"}); err != nil {
		t.Error(err)
	}
	assert.NoError(t, n.Err())
	assert.NoError(t, n.Close())
}

// takeDescriptors opens all free file descriptors until release is called,
// including those that become free meanwhile.
func takeDescriptors() (release func()) {
	stop := make(chan struct{})
	stopped := make(chan struct{})
	var taken []*os.File
	take := func() {
		for {
			f, err := os.Open(os.DevNull)
			if err != nil {
				return
			}
			taken = append(taken, f)
		}
	}

	take()
	go func() {
		defer close(stopped)
		for {
			take()
			select {
			case <-stop:
				return
			default:
			}
		}
	}()

	return sync.OnceFunc(func() {
		close(stop)
		<-stopped
		for _, f := range taken {
			_ = f.Close() // not written
		}
	})
}
