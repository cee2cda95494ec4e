package rafttransport

import (
	"errors"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"example.com/chat/internal/base/chaterr"
)

// memNetwork is raft's in-memory transport. It also gives tests access to
// raft's heartbeat handler.
type memNetwork struct {
	*raft.InmemTransport
	heartbeatHandler func(raft.RPC)
}

func (s *memNetwork) SetHeartbeatHandler(f func(raft.RPC)) { s.heartbeatHandler = f }
func (*memNetwork) EndBrokenTransfers()                    {}

func (*memNetwork) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// inboxOnly sends like raft alone, and receives through an inbox.
type inboxOnly struct {
	*memNetwork
	wrapped *Transport
}

func (t inboxOnly) Consumer() <-chan raft.RPC { return t.wrapped.Consumer() }
func (t inboxOnly) Close() error              { return t.wrapped.Close() }

// slowLog delays writes to the log.
type slowLog struct {
	*raft.InmemStore
	delay *atomic.Int64
}

func (s slowLog) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }

func (s slowLog) StoreLogs(l []*raft.Log) error {
	time.Sleep(time.Duration(s.delay.Load()))
	return s.InmemStore.StoreLogs(l)
}

type emptyFSM struct{}

func (emptyFSM) Apply(*raft.Log) any                 { return nil }
func (emptyFSM) Snapshot() (raft.FSMSnapshot, error) { return nil, errors.New("no snapshots here") }
func (emptyFSM) Restore(io.ReadCloser) error         { return errors.New("no snapshots here") }

type member struct {
	id      string
	raft    *raft.Raft
	trans   *memNetwork
	wrapped *Transport // nil for raft alone
	inbox   *inbox     // nil for raft alone
	logs    *raft.InmemStore
	delay   atomic.Int64 // delay of each write to the log
}

// newMembers starts a cluster of three servers.
func newMembers(t *testing.T, withInbox bool) []*member {
	t.Helper()
	t.Cleanup(func() { time.Sleep(time.Second) }) // for the calls of campaigns
	var all []*member
	var c raft.Configuration
	for _, id := range []string{"a", "b", "c"} {
		c.Servers = append(c.Servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(id)})
	}

	for _, id := range []string{"a", "b", "c"} {
		_, in := raft.NewInmemTransport(raft.ServerAddress(id))
		m := &member{id: id, trans: &memNetwork{InmemTransport: in}, logs: raft.NewInmemStore()}
		wrapped := newTestTransport(m.trans)
		var transport raft.Transport = m.trans
		if withInbox {
			transport = inboxOnly{m.trans, wrapped}
			m.wrapped = wrapped
			m.inbox = wrapped.inbox
			m.inbox.campaigner.localID = raft.ServerID(id)
		}

		conf := raft.DefaultConfig()
		conf.LocalID = raft.ServerID(id)
		conf.Logger = hclog.NewNullLogger()
		conf.HeartbeatTimeout = 300 * time.Millisecond
		conf.ElectionTimeout = 300 * time.Millisecond
		conf.LeaderLeaseTimeout = 150 * time.Millisecond
		conf.CommitTimeout = 5 * time.Millisecond

		var err error
		m.raft, err = raft.NewRaft(conf, emptyFSM{}, slowLog{m.logs, &m.delay}, m.logs, raft.NewInmemSnapshotStore(), transport)
		if err != nil {
			t.Fatal(err)
		}
		if withInbox {
			wrapped.Start(m.raft)
		}
		t.Cleanup(func() { _ = m.raft.Shutdown().Error() })

		for _, o := range all {
			o.trans.Connect(raft.ServerAddress(id), in)
			in.Connect(raft.ServerAddress(o.id), o.trans.InmemTransport)
		}
		all = append(all, m)
	}

	assert.NoError(t, all[0].raft.BootstrapCluster(c).Error())
	return all
}

// waitLeader waits for a leader that has committed an entry.
func waitLeader(t *testing.T, all []*member) *member {
	t.Helper()
	for range 10_000 {
		for _, m := range all {
			if m.raft.State() == raft.Leader && m.raft.Barrier(0).Error() == nil {
				return m
			}
		}
		time.Sleep(time.Millisecond)
	}
	t.Fatal("no leader was elected")
	return nil
}

// With the heartbeat fast path, an old leader writes the next entry in the term
// of the new leader, so that two logs have different entries with the same
// index and term (hashicorp/raft#695). With the inbox it does not.
func TestInbox_Divergence(t *testing.T) {
	for _, fast := range []bool{true, false} {
		wrong := 0
		for range 10 {
			synctest.Test(t, func(t *testing.T) {
				all := newMembers(t, !fast)
				old := waitLeader(t, all)
				time.Sleep(50 * time.Millisecond)
				next := all[0]
				if next == old {
					next = all[1]
				}

				term := old.raft.CurrentTerm() + 1
				req := &raft.AppendEntriesRequest{
					RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(next.id), Addr: []byte(next.id)},
					Term:      term,
					Leader:    []byte(next.id),
				}
				if fast {
					old.trans.heartbeatHandler(raft.RPC{Command: req, RespChan: make(chan raft.RPCResponse, 1)})
				} else if err := next.trans.AppendEntries(raft.ServerID(old.id), raft.ServerAddress(old.id), req, new(raft.AppendEntriesResponse)); err != nil {
					t.Fatal(err)
				}

				// rejected, or written in the wrong term
				_ = old.raft.Apply([]byte("x"), time.Second).Error()
				last, err := old.logs.LastIndex()
				assert.NoError(t, err)
				var l raft.Log
				assert.NoError(t, old.logs.GetLog(last, &l))
				if l.Type == raft.LogCommand && l.Term == term {
					wrong++
				}
			})
		}
		if (wrong > 0) != fast {
			t.Errorf("fast path %v: wrong in %d of 10 trials", fast, wrong)
		}
	}
}

// A follower starts an election on request of the leader, but not of another
// server.
func TestInbox_TimeoutNow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := newMembers(t, true)
		leader := waitLeader(t, all)
		time.Sleep(time.Second)
		term := leader.raft.CurrentTerm()
		followers := slices.DeleteFunc(slices.Clone(all), func(m *member) bool { return m == leader })
		call := func(from *member, id string) error {
			req := &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(id), Addr: []byte(id)}}
			err := from.trans.TimeoutNow(raft.ServerID(followers[0].id), raft.ServerAddress(followers[0].id), req, new(raft.TimeoutNowResponse))
			time.Sleep(time.Second)
			return err
		}

		for _, id := range []string{followers[1].id, "removed", ""} {
			if err := call(followers[1], id); !errors.Is(err, chaterr.ErrPeerRejected) || leader.raft.CurrentTerm() != term {
				t.Errorf("from %q: %v, term %d after %d", id, err, leader.raft.CurrentTerm(), term)
			}
		}

		if err := call(leader, leader.id); err != nil || followers[0].raft.State() != raft.Leader {
			t.Errorf("from the leader: %v, and the follower is a %v", err, followers[0].raft.State())
		}
	})
}

// While both followers write to their disks for longer than the lease, a leader
// keeps its term with the inbox, and loses it without.
func TestInbox_Stability(t *testing.T) {
	for _, withInbox := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			all := newMembers(t, withInbox)
			l := waitLeader(t, all)
			term := l.raft.CurrentTerm()
			for _, m := range all {
				if m != l {
					m.delay.Store(int64(400 * time.Millisecond))
				}
			}

			for range 100 {
				if err := l.raft.Apply([]byte("x"), time.Second).Error(); err != nil {
					break
				}
			}
			if lost := l.raft.CurrentTerm() != term || l.raft.State() != raft.Leader; lost == withInbox {
				t.Errorf("inbox %v: lost the term: %v", withInbox, lost)
			}
		})
	}
}

// A follower without contact to its leader votes for another server before
// raft's timer expires. A follower with contact does not, nor does the leader.
// No server votes for a candidate with an older log.
func TestInbox_LostLeader(t *testing.T) {
	for name, tt := range map[string]struct {
		withInbox    bool
		disconnected time.Duration
		timedOut     bool // for the inbox, while raft still has its leader
		leader       bool // the leader is asked for its vote
		old          bool // the candidate's log lacks an entry
		want         bool
	}{
		"with contact":          {true, 0, false, false, false, false},
		"after lost heartbeats": {true, 200 * time.Millisecond, false, false, false, false},
		"after the timeout":     {true, 200 * time.Millisecond, true, false, false, true},
		"without the inbox":     {false, 200 * time.Millisecond, false, false, false, false},
		"at the leader":         {true, 0, true, true, false, false},
		"an older log":          {true, 200 * time.Millisecond, true, false, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				all := newMembers(t, tt.withInbox)
				l := waitLeader(t, all)
				time.Sleep(time.Second)
				others := slices.DeleteFunc(slices.Clone(all), func(m *member) bool { return m == l })
				asks := others[0]
				asked := others[1]
				term := l.raft.CurrentTerm()
				last := l.raft.LastIndex()

				if tt.old {
					last--
				}
				if tt.leader {
					asked = l
				}
				if tt.disconnected > 0 {
					l.trans.DisconnectAll()
					time.Sleep(tt.disconnected)
				}
				if tt.timedOut {
					asked.inbox.campaigner.yield(time.Minute) // it is not a rival
					watch := asked.inbox.watch
					watch.mu.Lock()
					watch.heardAt = time.Now().Add(-testHeartbeatTimeout)
					watch.mu.Unlock()
				}

				header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(asks.id), Addr: []byte(asks.id)}
				to := raft.ServerAddress(asked.id)
				var pre raft.RequestPreVoteResponse
				preReq := &raft.RequestPreVoteRequest{RPCHeader: header, Term: term + 1, LastLogIndex: last, LastLogTerm: term}
				err := asks.trans.RequestPreVote(raft.ServerID(asked.id), to, preReq, &pre)
				if err != nil || pre.Granted != tt.want {
					t.Errorf("pre-vote: got %v, %v", pre.Granted, err)
				}

				var vote raft.RequestVoteResponse
				voteReq := &raft.RequestVoteRequest{RPCHeader: header, Term: term + 1, LastLogIndex: last, LastLogTerm: term}
				err = asks.trans.RequestVote(raft.ServerID(asked.id), to, voteReq, &vote)
				if err != nil || vote.Granted != tt.want {
					t.Errorf("vote: got %v, %v", vote.Granted, err)
				}
			})
		})
	}
}

// The inbox responds only to heartbeats of the current term, and only on a
// follower.
func TestInbox_Heartbeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := newMembers(t, true)
		l := waitLeader(t, all)
		f := all[0]
		if f == l {
			f = all[1]
		}
		time.Sleep(time.Second)
		term := l.raft.CurrentTerm()

		for name, tt := range map[string]struct {
			at   *member
			req  *raft.AppendEntriesRequest
			want bool
		}{
			"heartbeat":             {f, &raft.AppendEntriesRequest{Term: term}, true},
			"of an old term":        {f, &raft.AppendEntriesRequest{Term: term - 1}, false},
			"of a new term":         {f, &raft.AppendEntriesRequest{Term: term + 1}, false},
			"at a leader":           {l, &raft.AppendEntriesRequest{Term: term}, false},
			"with a previous entry": {f, &raft.AppendEntriesRequest{Term: term, PrevLogEntry: 1, PrevLogTerm: 1}, false},
			"with entries":          {f, &raft.AppendEntriesRequest{Term: term, Entries: []*raft.Log{{Index: 1, Term: 1}}}, false},
		} {
			resp := tt.at.inbox.answerHeartbeat(tt.req)
			if (resp != nil) != tt.want {
				t.Errorf("%s: got %+v", name, resp)
			}
			if resp != nil && (!resp.Success || resp.Term != term || resp.LastLog != tt.at.raft.LastIndex()) {
				t.Errorf("%s: got %+v", name, resp)
			}
		}
	})
}

// checkRPC rejects calls on which raft would panic.
func TestCheckRPC(t *testing.T) {
	good := raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{{ID: "a", Address: "x"}, {ID: "b", Address: "y", Suffrage: raft.Nonvoter}}})
	conf := func(s ...raft.Server) []byte { return raft.EncodeConfiguration(raft.Configuration{Servers: s}) }
	entry := func(i, term uint64) *raft.Log { return &raft.Log{Index: i, Term: term} }
	append1 := func(prev, prevTerm, term uint64, l ...*raft.Log) any {
		return &raft.AppendEntriesRequest{PrevLogEntry: prev, PrevLogTerm: prevTerm, Term: term, Entries: l}
	}
	header := raft.RPCHeader{ID: []byte("a"), Addr: []byte("x")}

	for name, tt := range map[string]struct {
		command any
		ok      bool
	}{
		"heartbeat":                       {append1(0, 0, 3), true},
		"first entries":                   {append1(0, 0, 3, entry(1, 1), entry(2, 3)), true},
		"entries":                         {append1(7, 2, 3, entry(8, 2), entry(9, 3)), true},
		"configuration":                   {append1(7, 2, 3, &raft.Log{Index: 8, Term: 3, Type: raft.LogConfiguration, Data: good}), true},
		"commit of the last entry":        {&raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 7, PrevLogTerm: 2, LeaderCommitIndex: 7}, true},
		"commit without proof":            {&raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 7, PrevLogTerm: 2, LeaderCommitIndex: 8}, false},
		"term 0":                          {append1(0, 0, 0), false},
		"a gap":                           {append1(7, 2, 3, entry(9, 3)), false},
		"decreasing index":                {append1(7, 2, 3, entry(8, 3), entry(7, 3)), false},
		"duplicate entry":                 {append1(7, 2, 3, entry(8, 3), entry(8, 3)), false},
		"decreasing term":                 {append1(7, 2, 3, entry(8, 1)), false},
		"entry of a later term":           {append1(7, 2, 3, entry(8, 4)), false},
		"index overflows":                 {append1(1<<64-1, 2, 3, entry(0, 3)), false},
		"nil entry":                       {append1(7, 2, 3, nil), false},
		"unknown type":                    {append1(7, 2, 3, &raft.Log{Index: 8, Term: 3, Type: 77}), false},
		"deprecated type":                 {append1(7, 2, 3, &raft.Log{Index: 8, Term: 3, Type: raft.LogAddPeerDeprecated}), false},
		"garbage configuration":           {append1(7, 2, 3, &raft.Log{Index: 8, Term: 3, Type: raft.LogConfiguration, Data: []byte("garbage")}), false},
		"empty configuration":             {append1(7, 2, 3, &raft.Log{Index: 8, Term: 3, Type: raft.LogConfiguration, Data: conf()}), false},
		"no voters":                       {append1(7, 2, 3, &raft.Log{Index: 8, Term: 3, Type: raft.LogConfiguration, Data: conf(raft.Server{ID: "a", Address: "x", Suffrage: raft.Nonvoter})}), false},
		"duplicate ID":                    {append1(7, 2, 3, &raft.Log{Index: 8, Term: 3, Type: raft.LogConfiguration, Data: conf(raft.Server{ID: "a", Address: "x"}, raft.Server{ID: "a", Address: "y"})}), false},
		"duplicate address":               {append1(7, 2, 3, &raft.Log{Index: 8, Term: 3, Type: raft.LogConfiguration, Data: conf(raft.Server{ID: "a", Address: "x"}, raft.Server{ID: "b", Address: "x"})}), false},
		"vote":                            {&raft.RequestVoteRequest{RPCHeader: header, Term: 3, LastLogTerm: 3}, true},
		"vote without a candidate":        {&raft.RequestVoteRequest{Term: 3, LastLogTerm: 3}, false},
		"vote with a log of a later term": {&raft.RequestVoteRequest{RPCHeader: header, Term: 3, LastLogTerm: 4}, false},
		"pre-vote":                        {&raft.RequestPreVoteRequest{RPCHeader: header, Term: 3, LastLogTerm: 3}, true},
		"pre-vote without a candidate":    {&raft.RequestPreVoteRequest{Term: 3}, false},
		"snapshot":                        {&raft.InstallSnapshotRequest{Term: 3, LastLogIndex: 7, LastLogTerm: 2, Size: 9, Configuration: good}, true},
		"snapshot without an index":       {&raft.InstallSnapshotRequest{Term: 3, Size: 9, Configuration: good}, false},
		"snapshot with a negative size":   {&raft.InstallSnapshotRequest{Term: 3, LastLogIndex: 7, LastLogTerm: 2, Size: -1, Configuration: good}, false},
		"snapshot of a later term":        {&raft.InstallSnapshotRequest{Term: 3, LastLogIndex: 7, LastLogTerm: 4, Size: 9, Configuration: good}, false},
		"snapshot with garbage":           {&raft.InstallSnapshotRequest{Term: 3, LastLogIndex: 7, LastLogTerm: 2, Size: 9, Configuration: []byte{0xff}}, false},
		"timeout now":                     {&raft.TimeoutNowRequest{}, true},
		"something else":                  {"x", false},
	} {
		if err := checkRPC(tt.command); (err == nil) != tt.ok || (err != nil && !errors.Is(err, chaterr.ErrInvalid)) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

// A snapshot that is not installed is still read to its end. Otherwise raft's
// transport would decode its data, which users have written, as further calls.
func TestInbox_UnusedSnapshot(t *testing.T) {
	for name, tt := range map[string]struct {
		index   uint64
		version raft.ProtocolVersion
		want    error
	}{
		"rejected by checkRPC": {0, raft.ProtocolVersionMax, chaterr.ErrInvalid},
		"rejected by raft":     {7, 99, raft.ErrUnsupportedProtocol},
		"already in the log":   {1, raft.ProtocolVersionMax, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				all := newMembers(t, true)
				data := strings.NewReader("written by users")
				req := &raft.InstallSnapshotRequest{
					RPCHeader:       raft.RPCHeader{ProtocolVersion: tt.version},
					SnapshotVersion: 1,
					Term:            2,
					LastLogIndex:    tt.index,
					LastLogTerm:     1,
					Size:            data.Size(),
					Configuration:   raft.EncodeConfiguration(all[0].raft.GetConfiguration().Configuration()),
				}

				var resp raft.InstallSnapshotResponse
				err := all[1].trans.InstallSnapshot("a", "a", req, &resp, data)
				if !errors.Is(err, tt.want) || resp.Success != (tt.want == nil) || data.Len() > 0 {
					t.Errorf("got %+v, %v, with %d unread bytes", resp, err, data.Len())
				}
			})
		})
	}
}
