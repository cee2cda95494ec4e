package replica

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"example.com/chat/fsm/internal/raftlog"
	"example.com/chat/fsm/internal/replica/rafttransport"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/dev/heavy"
)

// Each test in this file runs twice: with the library alone, where the defect
// must occur, and with our layers, where it must not. If the library alone
// passes, the defect is fixed upstream, and the workaround can be removed.

// recordingFSM is a state machine that records its commands.
type recordingFSM struct {
	mu       sync.Mutex // guards the fields below
	commands []string
	applied  map[string]bool
}

func (r *recordingFSM) Apply(l *raft.Log) any {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.applied == nil {
		r.applied = map[string]bool{}
	}
	r.commands = append(r.commands, string(l.Data))
	r.applied[string(l.Data)] = true
	return nil
}

func (r *recordingFSM) Snapshot() (raft.FSMSnapshot, error) { return emptySnapshot{}, nil }

func (r *recordingFSM) Restore(in io.ReadCloser) error {
	b, err := io.ReadAll(in)
	if err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.commands = strings.Split(string(b), ",")
	return nil
}

func (r *recordingFSM) has(command string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.applied[command]
}

func (r *recordingFSM) count() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.commands)
}

type emptySnapshot struct{}

func (emptySnapshot) Persist(s raft.SnapshotSink) error { return s.Close() }
func (emptySnapshot) Release()                          {}

// notifyingSnapshots is a snapshot store that calls onDurable when a snapshot
// is durable, as package store does.
type notifyingSnapshots struct {
	raft.SnapshotStore
	onDurable func(index, term uint64) error
}

func (w notifyingSnapshots) Create(v raft.SnapshotVersion, index, term uint64, c raft.Configuration, ci uint64, t raft.Transport) (raft.SnapshotSink, error) {
	s, err := w.SnapshotStore.Create(v, index, term, c, ci, t)
	return notifyingSink{s, w, index, term}, err
}

type notifyingSink struct {
	raft.SnapshotSink
	store       notifyingSnapshots
	index, term uint64
}

func (s notifyingSink) Close() error {
	if err := s.SnapshotSink.Close(); err != nil || s.store.onDurable == nil {
		return err
	}
	return s.store.onDurable(s.index, s.term)
}

// testNetwork has the transports of one test by node ID. They are in memory and
// have no pipeline.
type testNetwork map[string]*testTransport

type testTransport struct {
	*raft.InmemTransport
	installs atomic.Int32
	// TimeoutNow blocks until this channel is closed; nil for no fault
	blockTimeoutNow atomic.Pointer[chan struct{}]
}

func (w *testTransport) TimeoutNow(id raft.ServerID, a raft.ServerAddress, req *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	if h := w.blockTimeoutNow.Load(); h != nil {
		<-*h
	}
	return w.InmemTransport.TimeoutNow(id, a, req, resp)
}

func (*testTransport) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

func (w *testTransport) InstallSnapshot(id raft.ServerID, a raft.ServerAddress, req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	w.installs.Add(1)
	return w.InmemTransport.InstallSnapshot(id, a, req, resp, data)
}

func newTestNetwork(ids ...string) testNetwork {
	w := testNetwork{}
	for _, id := range ids {
		_, t := raft.NewInmemTransport(raft.ServerAddress(id))
		w[id] = &testTransport{InmemTransport: t}
	}
	return w
}

func (w testNetwork) connect(a, b string) {
	w[a].Connect(raft.ServerAddress(b), w[b].InmemTransport)
	w[b].Connect(raft.ServerAddress(a), w[a].InmemTransport)
}

func voters(ids ...string) (c raft.Configuration) {
	for _, id := range ids {
		c.Servers = append(c.Servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(id)})
	}
	return c
}

// restartableRaft is a raft that may be restarted.
type restartableRaft struct {
	current          atomic.Pointer[raft.Raft]
	restartRequested chan struct{} // has one slot
}

func (l *restartableRaft) shutdown() { _ = l.current.Load().Shutdown().Error() }

// start runs raft on a disk, with our layers around it or without. With a
// timeout of a minute, the node does not become a candidate during the test.
func (w testNetwork) start(t *testing.T, id string, timeout time.Duration, d raftlog.Store, snaps raft.SnapshotStore, layers bool) (*restartableRaft, *recordingFSM) {
	t.Helper()
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(id)
	c.Logger = hclog.NewNullLogger()
	c.HeartbeatTimeout = timeout
	c.ElectionTimeout = timeout
	c.LeaderLeaseTimeout = 200 * time.Millisecond
	c.CommitTimeout = 5 * time.Millisecond

	f := &recordingFSM{}
	l := &restartableRaft{restartRequested: make(chan struct{}, 1)}
	var logs raft.LogStore = d
	var stable raft.StableStore = d
	options := rafttransport.Options{
		HeartbeatTimeout: timeout,
		IsOverloaded:     func() bool { return false },
		Spawn: func(f func()) bool {
			go f()
			return true
		},
		Restart: func() { wait.Notify(l.restartRequested) },
	}
	if layers {
		s, err := raftlog.NewStorage(raftlog.New(d), func(err error) { t.Error(err) })
		if err != nil {
			t.Fatal(err)
		}
		s.SetRestart(options.Restart)
		options.Snapshot = s.Snapshot
		logs = s
		stable = s
		snaps = notifyingSnapshots{snaps, s.SetSnapshot}
	}

	run := func() {
		var transport raft.Transport = unclosedTransport{w[id]}
		wrapped := rafttransport.NewTransport(unclosedTransport{w[id]}, options)
		if layers {
			transport = wrapped
		}
		r, err := raft.NewRaft(c, f, logs, stable, snaps, transport)
		if err != nil {
			t.Error(err)
		} else if layers {
			wrapped.Start(r)
		}
		l.current.Store(r)
	}
	run()

	stop := make(chan struct{})
	stopped := make(chan struct{})
	go func() { // does the same as Replica.restartLoop
		defer close(stopped)
		select {
		case <-l.restartRequested:
			l.shutdown()
			run()
		case <-stop:
		}
	}()
	t.Cleanup(func() {
		close(stop)
		<-stopped
		l.shutdown()
	})
	return l, f
}

// unclosedTransport is a transport that can be used again after a restart of
// raft.
type unclosedTransport struct{ *testTransport }

func (unclosedTransport) Close() error        { return nil }
func (unclosedTransport) EndBrokenTransfers() {}

// newTestDisk returns a disk that contains a configuration as entry 1, and
// other entries.
func newTestDisk(t *testing.T, layers bool, c raft.Configuration, term uint64, logs ...[]*raft.Log) raftlog.Store {
	t.Helper()
	inner := raft.NewInmemStore()
	var d raftlog.Store = inner
	if layers {
		d = raftlog.New(inner)
	}

	put(t, d, []*raft.Log{{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(c)}})
	for _, l := range logs {
		put(t, d, l)
	}
	if err := d.SetUint64([]byte("CurrentTerm"), term); err != nil {
		t.Fatal(err)
	}
	return inner
}

// newCompactedDisk returns a disk with a snapshot of the entries up to snap,
// and ten entries after it.
func (w testNetwork) newCompactedDisk(t *testing.T, id string, layers bool, c raft.Configuration, snap uint64) (raftlog.Store, raft.SnapshotStore) {
	t.Helper()
	snaps := raft.NewInmemSnapshotStore()
	sink, err := snaps.Create(1, snap, 3, c, 1, w[id])
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.WriteString(sink, strings.TrimSuffix(strings.Repeat("committed,", int(snap)-1), ",")); err != nil {
		t.Fatal(err)
	}
	if err := sink.Close(); err != nil {
		t.Fatal(err)
	}

	inner := raft.NewInmemStore()
	var d raftlog.Store = inner
	if layers {
		d = raftlog.New(inner)
	}
	put(t, d, entries(snap+1, snap+10, 3, "committed"))
	if err := d.SetUint64([]byte("CurrentTerm"), 3); err != nil {
		t.Fatal(err)
	}
	return inner, snaps
}

// waitUntil waits up to 20 seconds, real or fake.
func waitUntil(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for start := time.Now(); !ok(); time.Sleep(time.Millisecond) {
		if time.Since(start) > 20*time.Second {
			t.Fatal("after 20 seconds, this is still false: ", what)
		}
	}
}

// TestUpstream_HalfWrittenVote covers hashicorp/raft#661. After a crash between
// the two writes of a vote, a candidate gets the vote although its log is older
// than the voter's.
func TestUpstream_HalfWrittenVote(t *testing.T) {
	for _, layers := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w := newTestNetwork("a", "b", "c")
			w.connect("a", "b")
			d := newTestDisk(t, layers, voters("a", "b", "c"), 5, entries(2, 10, 4, "committed"))

			var s raft.StableStore = d
			if layers {
				s = raftlog.New(d)
			}
			if err := storeVote(s, 4, "b"); err != nil {
				t.Fatal(err)
			}
			if err := s.SetUint64([]byte(voteTermKey), 5); err != nil { // a power loss follows
				t.Fatal(err)
			}

			w.start(t, "a", time.Minute, d, raft.NewInmemSnapshotStore(), layers)
			var resp raft.RequestVoteResponse
			header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("b"), Addr: []byte("b")}
			req := &raft.RequestVoteRequest{RPCHeader: header, Term: 5, LastLogIndex: 2, LastLogTerm: 1}
			if err := w["b"].RequestVote("a", "a", req, &resp); err != nil {
				t.Fatal(err)
			}
			if resp.Granted == layers {
				t.Errorf("layers %v: granted %v", layers, resp.Granted)
			}
		})
	}
}

// TestUpstream_InstallLivelock covers hashicorp/raft#697. A follower whose
// entries conflict with a snapshot installs it again and again, and never gets
// the entries after it.
func TestUpstream_InstallLivelock(t *testing.T) {
	heavy.OrRace(t)
	for _, layers := range []bool{false, true} {
		// in real time, because the library alone never stops
		t.Run(fmt.Sprint("layers ", layers), func(t *testing.T) {
			c := voters("L", "F", "G")
			w := newTestNetwork("L", "F", "G")
			w.connect("L", "F")
			old := newTestDisk(t, layers, c, 2, entries(2, 10, 1, "committed"), entries(11, 20, 2, "never committed"))
			_, follower := w.start(t, "F", time.Minute, old, raft.NewInmemSnapshotStore(), layers)
			d, snaps := w.newCompactedDisk(t, "L", layers, c, 15)
			w.start(t, "L", 300*time.Millisecond, d, snaps, layers)

			if !layers {
				waitUntil(t, "it was installed 50 times", func() bool { return w["L"].installs.Load() >= 50 })
				return
			}
			waitUntil(t, "the follower has caught up", func() bool { return follower.count() >= 24 })
			if n := w["L"].installs.Load(); n > 2 { // the first one ends with a restart
				t.Errorf("%d installs", n)
			}
		})
	}
}

// TestUpstream_StaleVote installs a snapshot of a later term on a follower with
// conflicting entries. Raft still remembers the last of these entries as its
// last one. It therefore votes for a candidate that has these entries, but not
// those that the snapshot contains and that are committed.
func TestUpstream_StaleVote(t *testing.T) {
	for _, layers := range []bool{false, true} {
		t.Run(fmt.Sprint("layers ", layers), func(t *testing.T) {
			c := voters("L", "F", "G")
			w := newTestNetwork("L", "F", "G")
			w.connect("L", "F")
			w.connect("G", "F")
			old := newTestDisk(t, layers, c, 2, entries(2, 10, 1, "committed"), entries(11, 20, 2, "never committed"))
			f, state := w.start(t, "F", time.Minute, old, raft.NewInmemSnapshotStore(), layers)

			header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("L"), Addr: []byte("L")}
			req := &raft.InstallSnapshotRequest{
				RPCHeader:          header,
				SnapshotVersion:    1,
				Term:               3,
				LastLogIndex:       15,
				LastLogTerm:        3,
				Configuration:      raft.EncodeConfiguration(c),
				ConfigurationIndex: 1,
				Size:               int64(len("committed")),
			}
			for !layers || state.count() == 0 { // the first one ends with a restart
				var resp raft.InstallSnapshotResponse
				if err := w["L"].InstallSnapshot("F", "F", req, &resp, strings.NewReader("committed")); err == nil && resp.Success {
					break
				}
			}

			w["L"].Disconnect("F")
			header.ID = []byte("G")
			header.Addr = []byte("G")
			var resp raft.RequestVoteResponse
			vote := &raft.RequestVoteRequest{RPCHeader: header, Term: 9, LastLogIndex: 20, LastLogTerm: 2, LeadershipTransfer: true}
			if err := w["G"].RequestVote("F", "F", vote, &resp); err != nil {
				t.Fatal(err)
			}
			if resp.Granted == layers {
				t.Errorf("granted %v; F's last entry is %v", resp.Granted, f.current.Load().Stats()["last_log_term"])
			}
		})
	}
}

// TestUpstream_StaleEntries shows that entries that conflict with an installed
// snapshot stay in the log. In term 2, F alone appends entries. In term 3, the
// others commit different ones and compact their logs. F returns, installs
// their snapshot, and becomes the leader. G was away all the time, and now
// applies entries of F that were never committed. Step 7 of InstallSnapshot in
// figure 13 of the raft paper prevents this.
func TestUpstream_StaleEntries(t *testing.T) {
	heavy.OrRace(t)
	const stale, snap = 200, 300
	for _, layers := range []bool{false, true} {
		t.Run(fmt.Sprint("layers ", layers), func(t *testing.T) {
			c := voters("L", "A", "F", "G")
			c.Servers[3].Suffrage = raft.Nonvoter
			w := newTestNetwork("L", "A", "F", "G")
			w.connect("L", "F")
			w.connect("L", "A")
			w.connect("F", "A")

			aDisk, aSnaps := w.newCompactedDisk(t, "A", layers, c, snap)
			w.start(t, "A", time.Minute, aDisk, aSnaps, layers)
			fDisk := newTestDisk(t, layers, c, 2, entries(2, 10, 1, "committed"), entries(11, stale, 2, "never committed"))
			f, fState := w.start(t, "F", time.Second, fDisk, raft.NewInmemSnapshotStore(), layers)
			lDisk, lSnaps := w.newCompactedDisk(t, "L", layers, c, snap)
			l, _ := w.start(t, "L", 300*time.Millisecond, lDisk, lSnaps, layers)
			waitUntil(t, "F has caught up", func() bool { return fState.count() >= snap+9 })

			if err := l.current.Load().LeadershipTransferToServer("F", "F").Error(); err != nil {
				t.Fatal(err)
			}
			l.shutdown()
			w["A"].Disconnect("L")
			w["F"].Disconnect("L")
			waitUntil(t, "F leads", func() bool { return f.current.Load().State() == raft.Leader })

			gDisk := newTestDisk(t, layers, c, 2, entries(2, 10, 1, "committed"))
			g, gState := w.start(t, "G", time.Minute, gDisk, raft.NewInmemSnapshotStore(), layers)
			w.connect("F", "G")
			waitUntil(t, "G has caught up", func() bool {
				return g.current.Load().LastIndex() >= f.current.Load().LastIndex() && gState.count() >= snap+9
			})
			if saw := gState.has("never committed"); saw == layers {
				t.Errorf("G has applied what was never committed: %v", saw)
			}
		})
	}
}

// TestUpstream_DiskHang covers hashicorp/raft#503, #614 and #666. A leader
// whose disk hangs remains the leader, even while it shuts down. Only closing
// its transport helps, as Replica.Fail does.
func TestUpstream_DiskHang(t *testing.T) {
	heavy.OrRace(t)
	for remedy, want := range map[string]bool{"nothing": false, "shutdown": false, "cut": true} {
		t.Run(remedy, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newTestNetwork("a", "b", "c")
				disks := map[string]*faultyStore{}
				rafts := map[string]*raft.Raft{}
				for _, id := range []string{"a", "b", "c"} {
					disks[id] = &faultyStore{Store: newTestDisk(t, false, voters("a", "b", "c"), 1)}
					l, _ := w.start(t, id, 300*time.Millisecond, disks[id], raft.NewInmemSnapshotStore(), false)
					rafts[id] = l.current.Load()
				}
				w.connect("a", "b")
				w.connect("a", "c")
				w.connect("b", "c")

				leader := func(but string) (found string) {
					for id, r := range rafts {
						if id != but && r.State() == raft.Leader {
							found = id
						}
					}
					return found
				}
				waitUntil(t, "one leads", func() bool { return leader("") != "" })
				old := leader("")
				if err := rafts[old].Barrier(0).Error(); err != nil {
					t.Fatal(err)
				}

				release := make(chan struct{})
				disks[old].hang.Store(&release)
				var shutdown raft.Future
				defer func() {
					close(release)
					if shutdown != nil { // only the first call of Shutdown waits
						_ = shutdown.Error()
					}
				}()
				// raft may never resolve this future if it shuts down
				rafts[old].Apply([]byte("x"), time.Second)
				time.Sleep(time.Second)

				switch remedy {
				case "shutdown":
					shutdown = rafts[old].Shutdown()
				case "cut":
					w[old].DisconnectAll()
					for _, id := range []string{"a", "b", "c"} {
						w[id].Disconnect(raft.ServerAddress(old))
					}
				}
				time.Sleep(time.Minute)
				if got := leader(old) != ""; got != want {
					t.Errorf("after %s there is a new leader: %v, want %v", remedy, got, want)
				}
			})
		})
	}
}

// entries returns command entries with the indexes from one to another.
func entries(from, to, term uint64, data string) (logs []*raft.Log) {
	for i := from; i <= to; i++ {
		logs = append(logs, &raft.Log{Index: i, Term: term, Type: raft.LogCommand, Data: []byte(data)})
	}
	return logs
}

func put(t testing.TB, s raft.LogStore, logs []*raft.Log) {
	t.Helper()
	if err := s.StoreLogs(logs); err != nil {
		t.Fatal(err)
	}
}

// storeVote stores a vote as raft does (raft.go, persistVote).
func storeVote(s raft.StableStore, term uint64, candidate string) error {
	if err := s.SetUint64([]byte(voteTermKey), term); err != nil {
		return err
	}
	return s.Set([]byte(voteCandidateKey), []byte(candidate))
}

// faultyStore fails or hangs on request.
type faultyStore struct {
	raftlog.Store
	writeError atomic.Pointer[error] // for all writes
	logError   atomic.Pointer[error] // for writes of entries
	readError  atomic.Pointer[error] // for reads of entries
	hang       atomic.Pointer[chan struct{}]
}

func (s *faultyStore) GetLog(index uint64, l *raft.Log) error {
	if err := s.readError.Load(); err != nil {
		return *err
	}
	return s.Store.GetLog(index, l)
}

func (s *faultyStore) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }

func (s *faultyStore) StoreLogs(l []*raft.Log) error {
	if ch := s.hang.Load(); ch != nil {
		<-*ch
	}
	if err := s.writeError.Load(); err != nil {
		return *err
	}
	if err := s.logError.Load(); err != nil {
		return *err
	}
	return s.Store.StoreLogs(l)
}

func (s *faultyStore) SetUint64(k []byte, n uint64) error {
	if err := s.writeError.Load(); err != nil {
		return *err
	}
	return s.Store.SetUint64(k, n)
}
