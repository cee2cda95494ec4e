//go:build linux && (heavy || full || race)

package faulttest

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/testenv"
	"example.com/chat/internal/dev/testproc"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/client"
)

// nodeEnv is an environment variable with the arguments of runNode: node ID,
// directory and the addresses of all nodes.
const nodeEnv = "CHAT_NODE"

// runNode runs a node on the listener in file descriptor 3 until standard input
// ends. It prints a line when the node is ready, when it waits for free
// space, and when it fails.
func runNode(id, dir string, addrs []string) error {
	l, err := net.FileListener(os.NewFile(3, "listener"))
	if err != nil {
		return err
	}

	n, err := chat.New(chat.Options{
		NodeID:          id,
		DataDir:         dir,
		Advertise:       l.Addr().String(),
		Seeds:           addrs,
		BootstrapExpect: 3,
		ClusterSecret:   bytes.Repeat([]byte("s"), 32),
		MinFreeDisk:     -1,
		DiskTimeout:     diskTimeout,
		Limits:          chat.Limits{MessagesPerSecond: -1, MessageBytesPerSecond: -1, RoomsPerDay: -1},
	})
	if err != nil {
		return err
	}

	server := grpc.NewServer()
	n.Register(server)
	go func() { _ = server.Serve(l) }()
	defer func() {
		server.Stop()
		_ = n.Close() // returns the failure of the disk
	}()

	go func() {
		if n.Ready(context.Background()) == nil {
			fmt.Println("ready")
		}
	}()
	go func() {
		<-n.Done()
		fmt.Println("failed:", n.Err())
	}()
	go func() {
		for range time.Tick(100 * time.Millisecond) {
			for _, f := range n.Status().Findings {
				if f.Code == cluster.DiskHangs && strings.Contains(f.Text, "no space left on device") {
					fmt.Println("full:", f.Text)
					return
				}
			}
		}
	}()

	_, err = io.Copy(io.Discard, os.Stdin)
	return err
}

// process is a node in its own process.
type process struct {
	cmd    *testproc.Process
	stdin  io.Closer
	ready  chan struct{} // closed when the node is ready
	full   chan string   // receives the finding of a node that waits for space
	failed chan string   // receives the error of a failed node
	output bytes.Buffer  // standard error; read it only after the process has ended
}

func startProcess(t *testing.T, id, dir string, l *os.File, addrs []string) *process {
	t.Helper()
	p := &process{
		ready:  make(chan struct{}),
		full:   make(chan string, 1),
		failed: make(chan string, 1),
	}
	cmd := exec.Command(os.Args[0], "-test.run=^TestSmallDisks$")
	cmd.Env = append(os.Environ(), fmt.Sprintf("%s=%s %q %s", nodeEnv, id, dir, strings.Join(addrs, " ")))
	cmd.ExtraFiles = []*os.File{l}
	cmd.Stderr = &p.output
	out, err := cmd.StdoutPipe()
	assert.NoError(t, err)
	if p.stdin, err = cmd.StdinPipe(); err != nil {
		t.Fatal(err)
	}

	p.cmd = testproc.Start(t, cmd)

	go func() { // returns when the process ends
		for lines := bufio.NewScanner(out); lines.Scan(); {
			if failure, ok := strings.CutPrefix(lines.Text(), "failed: "); ok {
				p.failed <- failure
			} else if finding, ok := strings.CutPrefix(lines.Text(), "full: "); ok {
				p.full <- finding
			} else if lines.Text() == "ready" {
				close(p.ready)
			}
		}
	}()
	return p
}

// stop stops the process gracefully, which must succeed within testTimeout.
func (p *process) stop(t *testing.T) {
	t.Helper()
	timer := time.AfterFunc(testTimeout, p.cmd.Kill)
	defer timer.Stop()
	if err := errors.Join(p.stdin.Close(), p.cmd.Wait()); err != nil {
		t.Errorf("the process ended with %v\n%s", err, p.output.String())
	}
}

// TestSmallDisks fills the disks of three processes with messages. No process
// ends, each node that waits names its disk, and Close ends that wait. After a
// restart with free space the cluster has all acknowledged messages and accepts
// new ones.
func TestSmallDisks(t *testing.T) {
	heavy.Only(t) // TestDisk fills a disk, too
	if args := testenv.Split(os.Getenv(nodeEnv)); len(args) > 0 {
		if err := runNode(args[0], args[1], args[2:]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}

	t.Parallel()
	var volumes []*volume
	var listeners []*os.File
	var addrs []string
	for i := range 3 {
		v := newVolume(t, 64<<20)
		limitFreeSpace(t, v, int64(20+4*i)<<20)
		l, err := net.Listen("tcp", "127.0.0.1:0")
		assert.NoError(t, err)
		f, err := l.(*net.TCPListener).File()
		assert.NoError(t, err)
		volumes = append(volumes, v)
		listeners = append(listeners, f)
		addrs = append(addrs, l.Addr().String())
		if err := l.Close(); err != nil { // f is a duplicate and stays open
			t.Fatal(err)
		}
	}

	ctx, cancel := context.WithTimeout(t.Context(), 3*testTimeout)
	defer cancel()
	start := func() (nodes []*process) {
		for i, v := range volumes {
			nodes = append(nodes, startProcess(t, fmt.Sprint("n", i+1), filepath.Join(v.dir, "data"), listeners[i], addrs))
		}
		for i, n := range nodes {
			select {
			case <-n.ready:
			case err := <-n.failed:
				t.Fatalf("node %d: %s", i+1, err)
			case <-ctx.Done():
				n.stop(t)
				t.Fatalf("node %d is not ready: %s", i+1, n.output.String())
			}
		}
		return nodes
	}

	nodes := start()
	c, err := client.Dial(ctx, addrs)
	assert.NoError(t, err)
	defer func() { _ = c.Close() }() // the test does not depend on it
	room := createUserAndRoom(ctx, t, c)

	sendCtx, stop := context.WithCancel(ctx)
	// returns when two nodes wait for space, because the third one cannot
	// acknowledge messages alone
	go func() {
		defer stop()
		for remaining := 2; remaining > 0; {
			for i, n := range nodes {
				select {
				case finding := <-n.full:
					remaining--
					if !strings.Contains(finding, volumes[i].dir) {
						t.Errorf("node %d does not name its disk: %s", i+1, finding)
					}
				case failure := <-n.failed:
					t.Errorf("node %d has failed: %s", i+1, failure)
					return
				case <-ctx.Done():
					return
				case <-time.After(time.Millisecond):
				}
			}
		}
	}()

	sent := 0
	for {
		if _, err := c.Send(sendCtx, client.ToRoom(room), client.Draft{Text: longText(sent)}); err != nil {
			break
		}
		sent++
	}
	if ctx.Err() != nil {
		t.Fatalf("the disks are not full after %d messages", sent)
	}
	for _, n := range nodes {
		n.stop(t)
	}

	fillVolume(t, volumes[0])
	rejected := startProcess(t, "n1", filepath.Join(volumes[0].dir, "data"), listeners[0], addrs)
	if err := rejected.cmd.Wait(); err == nil || !strings.Contains(rejected.output.String(), "bytes of free space") {
		t.Errorf("start on a full disk: got %v, want an error about free space\n%s", err, rejected.output.String())
	}

	for _, v := range volumes {
		assert.NoError(t, os.Remove(filepath.Join(v.dir, "filler")))
	}
	nodes = start()
	if _, err := c.Send(ctx, client.ToRoom(room), client.Draft{Text: "after"}); err != nil {
		t.Error(err)
	}

	n := 0
	// the newest message comes first
	for m, err := range c.History(ctx, client.ToRoom(room), client.Query{}) {
		assert.NoError(t, err)
		if m.Text == longText(sent) { // its outcome was unknown
			continue
		}
		n++
		if n > 1 && m.Text != longText(sent-n+1) {
			t.Fatalf("message %d is %.20q", n, m.Text)
		}
	}
	if n != sent+1 {
		t.Errorf("got %d messages, want the %d acknowledged ones", n, sent+1)
	}

	for _, n := range nodes {
		n.stop(t)
	}
	t.Logf("%d messages filled the disks", sent)
}

// limitFreeSpace writes a file that leaves the given number of bytes free.
func limitFreeSpace(t *testing.T, v *volume, free int64) {
	t.Helper()
	runCommand(t, "fallocate", "-l", fmt.Sprint(max(1, v.freeBytes(t)-free)), filepath.Join(v.dir, "filler"))
}
