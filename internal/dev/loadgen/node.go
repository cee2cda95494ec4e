//go:build unix

package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime/pprof"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"google.golang.org/protobuf/types/known/durationpb"

	"example.com/chat"
	"example.com/chat/rpc/adminpb"
)

// nodeCommand is the first argument of a process that startProcesses starts as
// a node.
const nodeCommand = "node"

var clusterSecret = bytes.Repeat([]byte("s"), 32)

func nodeID(i int) string { return fmt.Sprintf("n%d", i+1) }

// nodeOptions returns the options of the i-th node.
func nodeOptions(i int, addrs []string, dir, accounts string) chat.Options {
	o := chat.Options{
		NodeID: nodeID(i), DataDir: dir, Advertise: addrs[i], Seeds: addrs, BootstrapExpect: len(addrs),
		ClusterSecret: clusterSecret,
		Limits:        chat.Limits{MessagesPerSecond: -1, MessageBytesPerSecond: -1, RoomsPerDay: -1},
	}
	if accounts == hostAccounts {
		o.Authenticator = authenticateByName
	}
	return o
}

// nodeEvent is a JSON line that a node's process prints.
type nodeEvent struct {
	Kind string `json:"kind"`
	// Of a snapshot: its start and end, the size of its files that the current
	// state does not share, the bytes that the process has written to disk
	// meanwhile, and the size of all its files.
	Start    time.Time `json:"from,omitzero"`
	End      time.Time `json:"to,omitzero"`
	Unshared int64     `json:"own,omitempty"`
	Written  int64     `json:"written,omitempty"`
	Size     int64     `json:"size,omitempty"`

	Applies applyTimes `json:"applies,omitzero"` // since the previous event of this kind
}

const (
	readyEvent    = "ready"
	snapshotEvent = "snapshot"
	heapEvent     = "heap" // the heap profile is written
	appliesEvent  = "applies"
)

// runNode runs a node until in ends. Each line from in requests an event. It
// has the kind of the event and, for a heap profile, the name of a file.
func runNode(args []string, in io.Reader, out io.Writer) error {
	set := flag.NewFlagSet(nodeCommand, flag.ContinueOnError)
	i := set.Int("i", 0, "index of this node's address")
	addrs := set.String("addrs", "", "addresses of all nodes")
	dir := set.String("dir", "", "data directory")
	accounts := set.String("accounts", hostAccounts, "kind of accounts, as in loadgen")
	retention := set.Duration("retention", 0, "lifetime of messages; with one, the node also records its apply times")
	if err := set.Parse(args); err != nil {
		return err
	}
	ctx := context.Background()
	all := strings.Split(*addrs, ",")
	o := nodeOptions(*i, all, *dir, *accounts)
	var applies *applyRecorder
	if *retention > 0 {
		applies = &applyRecorder{}
	}
	w := &logWatcher{out: json.NewEncoder(out), dir: *dir}
	log, err := os.OpenFile(*dir+".log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }() // the log is only read by people
	lines := zapcore.NewCore(zapcore.NewJSONEncoder(zap.NewProductionEncoderConfig()), log, zap.InfoLevel)
	o.Logger = zap.New(zapcore.NewTee(entryHook{w.handleEntry}, lines))
	l, err := net.Listen("tcp", all[*i])
	if err != nil {
		return err
	}
	n, err := startNode(ctx, l, o, applies)
	if err != nil {
		return err
	}
	go func() { // ends when the node closes
		err := n.Ready(ctx)
		if err == nil && *retention > 0 {
			settings := &adminpb.UpdateSettingsRequest{Retention: durationpb.New(*retention)}
			_, err = n.Cluster().Admin().UpdateSettings(ctx, settings)
		}
		if err == nil {
			w.printEvent(nodeEvent{Kind: readyEvent})
		}
	}()
	for lines := bufio.NewScanner(in); lines.Scan(); {
		switch kind, name, _ := strings.Cut(lines.Text(), " "); kind {
		case heapEvent:
			err = errors.Join(err, writeHeapProfile(name))
			w.printEvent(nodeEvent{Kind: heapEvent})
		case appliesEvent:
			w.printEvent(nodeEvent{Kind: appliesEvent, Applies: applies.takeTimes()})
		case snapshotEvent:
			w.makeSnapshot(ctx, n.Node)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	_ = n.Drain(ctx) // fails if the other nodes have ended
	return errors.Join(err, n.stop())
}

func writeHeapProfile(name string) error {
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	return errors.Join(pprof.WriteHeapProfile(f), f.Close())
}

// logWatcher finds the snapshots of a node in its log and prints them.
type logWatcher struct {
	dir string

	mu            sync.Mutex // guards the following fields
	out           *json.Encoder
	snapshotStart time.Time // start of the snapshot in progress
	writtenBefore int64     // bytes that the process had written at that time
	onSnapshot    func()    // called once after the next snapshot; may be nil
}

func (w *logWatcher) printEvent(e nodeEvent) {
	w.mu.Lock()
	defer w.mu.Unlock()
	_ = w.out.Encode(e) // fails only if the parent process has ended
}

// handleEntry processes a log entry. The texts are those of hashicorp/raft.
func (w *logWatcher) handleEntry(e zapcore.Entry) {
	switch {
	case strings.HasPrefix(e.Message, "starting snapshot"):
		w.mu.Lock()
		w.snapshotStart, w.writtenBefore = time.Now(), writtenBytes(os.Getpid())
		w.mu.Unlock()
	case strings.HasPrefix(e.Message, "snapshot complete"):
		w.mu.Lock()
		s := nodeEvent{Kind: snapshotEvent, Start: w.snapshotStart, End: time.Now(), Written: writtenBytes(os.Getpid()) - w.writtenBefore}
		made := w.onSnapshot
		w.onSnapshot = nil
		w.mu.Unlock()
		if made != nil {
			made()
		}
		s.Unshared, s.Size = measureSnapshot(w.dir)
		w.printEvent(s)
	}
}

// makeSnapshot starts a backup, because a backup begins with a new snapshot,
// and cancels it afterwards.
func (w *logWatcher) makeSnapshot(ctx context.Context, n *chat.Node) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	w.mu.Lock()
	w.onSnapshot = cancel
	w.mu.Unlock()
	_ = n.Cluster().Backup(ctx, io.Discard)
}

// measureSnapshot returns the size of the newest snapshot, and the part of it
// in files that the current state does not share.
func measureSnapshot(dir string) (own, size int64) {
	// fails only for a malformed pattern
	names, _ := filepath.Glob(filepath.Join(dir, "fsm", "snapshots", "*"))
	if len(names) == 0 {
		return 0, 0
	}
	states, _ := filepath.Glob(filepath.Join(dir, "fsm", "state-*"))
	shared := map[uint64]bool{}
	for _, s := range states {
		walkFiles(s, func(f fileInfo) { shared[f.inode] = true })
	}
	walkFiles(names[len(names)-1], func(f fileInfo) {
		size += f.size
		if !shared[f.inode] {
			own += f.size
		}
	})
	return own, size
}

// entryHook is a zap core that passes entries of level info and above to a
// function.
type entryHook struct{ handle func(zapcore.Entry) }

var _ zapcore.Core = entryHook{}

func (entryHook) Enabled(l zapcore.Level) bool        { return l >= zapcore.InfoLevel }
func (h entryHook) With([]zapcore.Field) zapcore.Core { return h }
func (h entryHook) Check(e zapcore.Entry, c *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if h.Enabled(e.Level) {
		return c.AddCore(e, h)
	}
	return c
}
func (h entryHook) Write(e zapcore.Entry, _ []zapcore.Field) error {
	h.handle(e)
	return nil
}
func (entryHook) Sync() error { return nil }
