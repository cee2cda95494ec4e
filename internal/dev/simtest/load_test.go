//go:build heavy || full || race

package simtest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"example.com/chat"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// account sends all messages, to itself: this room exists in every cluster that
// a node may form.
const account = "alice"

// callTimeout limits one attempt of a client at one node.
const callTimeout = time.Second

// load is a number of clients that send and read messages. They use every node
// that runs, also those that the cluster has replaced or rejected.
type load struct {
	history *history
	seed    uint64
	clients sync.WaitGroup
	stopped atomic.Bool
	paused  atomic.Bool
	busy    atomic.Bool  // see useAllNodes
	calls   atomic.Int32 // calls in progress

	mu       sync.Mutex // guards what follows
	sessions []*session
	failures map[string]int // by node ID, as the leaders have seen them
}

// session is the access of the clients to one node, until the node ends.
type session struct {
	node   *chat.Node
	name   string
	client atomic.Pointer[client.Client] // nil until the node has served the account
	cancel context.CancelFunc
	opened chan struct{}
}

func newLoad(h *history, seed uint64) *load {
	return &load{history: h, seed: seed, failures: map[string]int{}}
}

// open lets the clients use a node. It does not call the node during a pause.
func (l *load) open(n *chattest.Node) {
	ctx, cancel := context.WithCancel(context.Background())
	s := &session{node: n.Node, name: n.Name, cancel: cancel, opened: make(chan struct{})}
	l.mu.Lock()
	l.sessions = append(l.sessions, s)
	l.mu.Unlock()

	go func() {
		defer close(s.opened)
		for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
			if l.paused.Load() {
				continue
			}
			if c, err := s.node.Client(ctx, account); err == nil {
				s.client.Store(c)
				return
			}
		}
	}()
}

// close compares the messages of a node with the history a last time. The
// clients do not use the node afterwards.
func (l *load) close(n *chattest.Node) {
	s := l.session(n)
	if s == nil {
		return
	}
	_, _ = l.compare(s) // a node without a session or a leader may reject the read

	l.mu.Lock()
	l.sessions = slices.DeleteFunc(l.sessions, func(other *session) bool { return other == s })
	l.mu.Unlock()
	s.close()
}

func (s *session) close() {
	s.cancel()
	<-s.opened
	if c := s.client.Load(); c != nil {
		_ = c.Close() // its node may have ended
	}
}

// session returns the access to a node, or nil.
func (l *load) session(n *chattest.Node) *session {
	l.mu.Lock()
	defer l.mu.Unlock()
	if i := slices.IndexFunc(l.sessions, func(s *session) bool { return s.node == n.Node }); i >= 0 {
		return l.sessions[i]
	}
	return nil
}

// serves reports whether the clients can use a node.
func (l *load) serves(n *chattest.Node) bool {
	s := l.session(n)
	return s != nil && s.client.Load() != nil
}

// randomSession returns the access to a random node, or nil if the node has not
// yet served the account.
func (l *load) randomSession(r *rand.Rand) *session {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.sessions) == 0 {
		return nil
	}
	if s := l.sessions[r.IntN(len(l.sessions))]; s.client.Load() != nil {
		return s
	}
	return nil
}

// start starts clients. Each of them sends some messages quickly, and then
// pauses.
func (l *load) start(clients int) {
	l.clients.Go(l.watchServers)
	l.clients.Go(l.useAllNodes)
	for i := range clients {
		l.clients.Go(func() {
			r := rand.New(rand.NewPCG(l.seed, uint64(i+1)))
			for n := 1; !l.stopped.Load(); n++ {
				l.send(r, fmt.Sprintf("%d.%d", i+1, n))
				pause := 200 * time.Millisecond
				if r.IntN(5) == 0 {
					pause = 12 * time.Second
				}
				time.Sleep(time.Duration(r.Int64N(int64(pause))))
			}
		})
	}
}

// useAllNodes starts a send and a read about every 50 ms while the load is
// busy. It does not wait for them, so the calls that hang on one side of a
// partition do not stop those on the other side.
func (l *load) useAllNodes() {
	r := rand.New(rand.NewPCG(l.seed, 100))
	for n := uint64(0); !l.stopped.Load(); n++ {
		time.Sleep(time.Duration(r.IntN(100)) * time.Millisecond)
		if s := l.randomSession(r); s != nil && l.busy.Load() {
			draft := &client.Draft{Text: fmt.Sprint("once ", n)}
			own := rand.New(rand.NewPCG(l.seed, n))
			l.clients.Go(func() { l.trySend(own, draft) })
			l.clients.Go(func() { l.read(s) })
		}
	}
}

// stop ends all clients.
func (l *load) stop() {
	l.stopped.Store(true)
	l.clients.Wait()
	for _, s := range l.sessions {
		s.close()
	}
}

// send sends a message until a node acknowledges it. All attempts have the same
// operation ID.
func (l *load) send(r *rand.Rand, text string) {
	draft := client.Draft{Text: text}
	for !l.stopped.Load() {
		if l.trySend(r, &draft) {
			return
		}
		time.Sleep(time.Duration(r.IntN(200)) * time.Millisecond)
	}
}

// trySend sends a message to one random node, and sometimes reads from it
// first. It reports whether the message needs no retry.
func (l *load) trySend(r *rand.Rand, draft *client.Draft) bool {
	l.calls.Add(1)
	defer l.calls.Add(-1)
	s := l.randomSession(r)
	if s == nil || l.paused.Load() {
		return false
	}

	c := s.client.Load()
	if draft.OperationID == "" {
		draft.OperationID = c.NewOperationID()
	}
	if r.IntN(4) == 0 {
		l.read(s)
	}

	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	receipt, err := c.Send(ctx, client.ToUser(account), *draft)
	if err != nil {
		return errors.Is(err, client.ErrOperationTooOld) // after a long sleep, no retry can succeed
	}
	l.history.acknowledge(s.name, receipt.Seq, draft.Text)
	return true
}

// read checks that a linearizable read returns what was acknowledged before.
func (l *load) read(s *session) {
	want := l.history.newest()
	ctx, cancel := context.WithTimeout(client.WithConsistency(context.Background(), client.Linearizable), callTimeout)
	defer cancel()

	for m, err := range s.client.Load().History(ctx, client.ToUser(account), client.Query{Limit: 1}) {
		if err != nil {
			return
		}
		l.history.add(s.name, m.Seq, m.Text)
		if m.Seq < want {
			l.history.recordViolation("a linearizable read at %s returned message %d after message %d was acknowledged",
				s.name, m.Seq, want)
		}
	}
}

// compare compares all messages of a node with the history, and returns how
// many the node has.
func (l *load) compare(s *session) (messages uint64, err error) {
	c := s.client.Load()
	if c == nil {
		return 0, fmt.Errorf("%s has not served the account", s.name)
	}

	ctx, cancel := context.WithTimeout(client.WithConsistency(context.Background(), client.Local), callTimeout)
	defer cancel()
	for m, err := range c.History(ctx, client.ToUser(account), client.Query{OldestFirst: true}) {
		if err != nil {
			return messages, err
		}
		messages++
		if m.Seq != messages {
			l.history.recordViolation("%s has message %d in the place of message %d", s.name, m.Seq, messages)
		}
		l.history.add(s.name, m.Seq, m.Text)
	}
	return messages, nil
}

// pause waits until no call is in progress. The clients wait until resume.
func (l *load) pause() {
	l.paused.Store(true)
	for l.calls.Load() > 0 {
		time.Sleep(10 * time.Millisecond)
	}
}

func (l *load) resume() { l.paused.Store(false) }
