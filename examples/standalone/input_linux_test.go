package main

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"golang.org/x/sys/unix"

	"example.com/chat/examples/internal/config"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/need"
	"example.com/chat/internal/dev/testport"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/client"
)

// mountSmallDisk mounts a file system with a limited size. It skips the test if
// the user may not mount one.
func mountSmallDisk(t *testing.T, size string) string {
	t.Helper()
	dir := t.TempDir()
	need.Root(t, unix.Mount("tmpfs", dir, "tmpfs", 0, "size="+size))
	t.Cleanup(func() {
		if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	return dir
}

// checkFailure checks that a program has failed with a single error that
// contains words.
func checkFailure(t *testing.T, code int, out string, words ...string) {
	t.Helper()
	if code != 1 || strings.Count(out, "standalone: ") != 1 || strings.Contains(out, "goroutine ") {
		t.Errorf("exit code %d, %q", code, out)
	}
	for _, w := range words {
		if !strings.Contains(out, w) {
			t.Errorf("got %q, want %q in it", out, w)
		}
	}
}

// TestRun_ReadOnly checks that a node and the demo name a directory without
// write permission, and give advice.
func TestRun_ReadOnly(t *testing.T) {
	dir := t.TempDir()
	advice := "run the program as a user with read and write permission"
	if os.Getuid() == 0 { // root may write to all directories of a writable file system
		dir = mountSmallDisk(t, "1m")
		advice = "make the file system writable"
		assert.NoError(t, unix.Mount("tmpfs", dir, "tmpfs", unix.MS_REMOUNT|unix.MS_RDONLY, ""))
	} else if err := os.Chmod(dir, 0o500); err != nil {
		t.Fatal(err)
	}

	data := filepath.Join(dir, "data")
	for _, args := range [][]string{
		{"--id", "a", "--port", testport.One(t), "--data-dir", data},
		{"--nodes", "1", "--data-dir", data},
	} {
		code, out := runProgram(t, args...)
		checkFailure(t, code, out, dir, advice)
	}
}

// fillDisk extends a file until its disk has only some free bytes.
func fillDisk(t *testing.T, name string, free int64) {
	t.Helper()
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	assert.NoError(t, err)
	defer f.Close()

	var disk unix.Statfs_t
	for block := make([]byte, 1<<20); err == nil; {
		if err = unix.Statfs(name, &disk); err == nil {
			if int64(disk.Bavail)*int64(disk.Bsize) <= free {
				return
			}
			_, err = f.Write(block)
		}
	}
	assert.IsError(t, err, syscall.ENOSPC)
}

// TestRun_Full checks that a node rejects messages before its disk is full. If
// another program fills the disk, the node does not start, and gives advice. A
// node that runs waits for space, and continues with all acknowledged messages.
func TestRun_Full(t *testing.T) {
	heavy.OrRace(t)
	t.Parallel()
	const advice = "free some space there, and retry this command"
	dir := mountSmallDisk(t, "160m") // the node rejects messages below 64 MiB
	port := testport.One(t)
	addr := "localhost:" + port
	node := []string{"--id", "a", "--port", port, "--data-dir", filepath.Join(dir, "data")}

	fill := filepath.Join(dir, "fill")
	fillDisk(t, fill, 0)
	code, out := runProgram(t, node...)
	checkFailure(t, code, out, "no space left", advice)

	assert.NoError(t, os.Remove(fill))
	running := startNodeProcess(t, t.Output(), node...)
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		_ = running.Wait() // its output contains the reason
		cancel()
	}()

	c := dial(t, addr)
	if _, err := c.Register(t.Context(), "alice", "correct horse"); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Login(t.Context(), "alice", "correct horse"); err != nil {
		t.Fatal(err)
	}

	acked := map[uint64]bool{}
	for text := strings.Repeat("x", 1<<10); ; {
		r, err := c.Send(ctx, client.ToUser("alice"), client.Draft{Text: text})
		if errors.Is(err, client.ErrNoSpace) {
			break
		}
		assert.NoError(t, err)
		acked[r.Seq] = true
		if len(acked) == 20 {
			fillDisk(t, fill, 12<<20)
		}
	}

	secrets, err := config.ReadSecrets(filepath.Join(dir, config.SecretName))
	assert.NoError(t, err)
	// An operator has no rate limits.
	operator, err := admin.Dial(ctx, admin.Options{Addresses: []string{addr}, ClusterSecret: secrets.Current})
	assert.NoError(t, err)
	defer operator.Close()

	// The raft log has reserved space. Rejected commands of 1 KB use it up.
	fillDisk(t, fill, 0)
	isFull := func(f cluster.Finding) bool {
		return f.Code == cluster.DiskHangs && strings.Contains(f.Text, "no space left")
	}
	for {
		call, cancelCall := context.WithTimeout(ctx, time.Second)
		_, _ = operator.DeleteMessages(call, &adminpb.DeleteMessagesRequest{RoomId: "r1", Seqs: slices.Repeat([]uint64{1 << 63}, 100)})
		cancelCall()

		status, err := operator.Status(ctx)
		assert.NoError(t, err)
		if slices.ContainsFunc(status.Findings, isFull) {
			break
		}
	}

	// The node notices the free space within seconds.
	assert.NoError(t, unix.Mount("tmpfs", dir, "tmpfs", unix.MS_REMOUNT, "size=256m"))
	must.Eventually(t, "a message is accepted", func() bool {
		_, err := c.Send(ctx, client.ToUser("alice"), client.Draft{Text: "again"})
		return err == nil
	})

	t.Logf("%d messages were acknowledged", len(acked))
	for m, err := range c.History(t.Context(), client.ToUser("alice"), client.Query{}) {
		assert.NoError(t, err)
		delete(acked, m.Seq)
	}
	if len(acked) > 0 {
		t.Errorf("%d acknowledged messages are lost", len(acked))
	}
}

// TestRunNode_IdleConnection checks that a connection without a handshake
// does not prevent the shutdown of a node.
func TestRunNode_IdleConnection(t *testing.T) {
	heavy.Only(t) // it waits for the timeout of the handshake
	t.Parallel()
	port := testport.One(t)

	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	out, in := io.Pipe()
	done := make(chan error, 1)
	go func() {
		err := run(ctx, []string{"--id", "a", "--port", port, "--data-dir", t.TempDir()}, strings.NewReader(""), in, t.Output())
		_ = in.Close() // never fails
		done <- err
	}()

	for lines := bufio.NewScanner(out); lines.Scan(); {
		if !strings.Contains(lines.Text(), "is ready") {
			continue
		}
		conn, err := net.Dial("tcp", "localhost:"+port)
		assert.NoError(t, err)
		defer func() { _ = conn.Close() }()
		interrupt()
	}
	assert.NoError(t, <-done)
}
