package client

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/retry"
)

// subscribeDuringElection returns a client whose node says that it elects, until
// the test passes that node the rest of the stream.
func subscribeDuringElection(t *testing.T) (cl *Client, a, b *fakeNode, rest chan<- func(subscribeServer) error) {
	t.Helper()
	c := newFakeCluster(t)
	a = c.startNode("a:1")
	b = c.startNode("b:1")
	b.subscribe = sendFrames(nil, messageFrame(1, 0))

	next := make(chan func(subscribeServer) error, 1)
	a.subscribe = func(_ int, _ *chatpb.SubscribeRequest, s subscribeServer) error {
		for s.Send(&chatpb.SubscribeResponse{Cursor: cursorAt(0), Electing: true}) == nil {
			select {
			case f := <-next:
				return f(s)
			case <-s.Context().Done():
			case <-time.After(retry.HeartbeatInterval):
			}
		}
		return nil
	}

	cl = c.newClient(a, b)
	must.Get(cl.Subscribe(t.Context(), SubscribeOptions{}))
	return cl, a, b, next
}

func countCalls(n *fakeNode) int {
	calls, _ := n.recordedCalls()
	return len(calls)
}

func TestElection_ChangesWait(t *testing.T) {
	for name, c := range map[string]struct {
		rest     func(subscribeServer) error
		atA, atB int
	}{
		"the node has a leader": {
			rest: func(s subscribeServer) error { return sendFrames(nil, messageFrame(1, 0))(0, nil, s) },
			atA:  1,
		},
		"the node freezes": {
			rest: func(s subscribeServer) error { return waitDone(s.Context()) },
			atB:  1,
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cl, a, b, rest := subscribeDuringElection(t)
				sent := make(chan error)
				go func() { sent <- trySend(t.Context(), cl) }()

				time.Sleep(3*retry.HeartbeatInterval + time.Second)
				assert.NoError(t, cl.SendSignal(t.Context(), ToRoom("r1"), "typing", nil))
				assert.Equal(t, 0, countCalls(a)+countCalls(b))

				rest <- c.rest
				assert.NoError(t, <-sent)
				assert.Equal(t, c.atA, countCalls(a))
				assert.Equal(t, c.atB, countCalls(b))
			})
		})
	}
}

func TestElection_ReadsAndDeadlines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl, a, _, _ := subscribeDuringElection(t)
		const list = chatpb.MessageService_ListMessages_FullMethodName
		assert.NoError(t, cl.Invoke(t.Context(), list, &chatpb.ListMessagesRequest{}, &chatpb.ListMessagesResponse{}))

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		for _, ctx := range []context.Context{ctx, t.Context()} {
			err := trySend(ctx, cl)
			assert.IsError(t, err, context.DeadlineExceeded)
			assert.IsError(t, err, ErrNoLeader)
			assert.False(t, errors.Is(err, ErrUnknownOutcome))
		}
		assert.Equal(t, 1, countCalls(a))
	})
}

// The node that announces the end has a leader, and all its clients send now.
func TestElection_End(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl, a, b, rest := subscribeDuringElection(t)
		a.send = func(context.Context, *chatpb.SendRequest) (*chatpb.SendResponse, error) {
			time.Sleep(2 * retry.MinTimeout)
			return &chatpb.SendResponse{}, nil
		}
		must.Do(cl.endpoints.prefer(b.addr)) // as after a failure at a

		time.Sleep(retry.MinTimeout)
		rest <- func(s subscribeServer) error { return sendFrames(nil, messageFrame(1, 0))(0, nil, s) }
		synctest.Wait()

		assert.NoError(t, cl.SendSignal(t.Context(), ToRoom("r1"), "typing", nil))
		assert.NoError(t, trySend(t.Context(), cl))
		assert.Equal(t, 1, countCalls(a))
		assert.Equal(t, 0, countCalls(b))
	})
}

// The signals of an idle cluster soon resume, and so does the discovery.
func TestElection_IdleAfterwards(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl, a, _, rest := subscribeDuringElection(t)
		var requests atomic.Int32
		a.getStatus = func(context.Context) (*chatpb.GetStatusResponse, error) {
			requests.Add(1)
			return newStatus(true), nil
		}
		signal(cl.endpoints.failed)

		time.Sleep(retry.MinTimeout)
		rest <- func(s subscribeServer) error { return sendFrames(nil, messageFrame(1, 0))(0, nil, s) }
		time.Sleep(retry.MinTimeout)
		assert.Equal(t, 0, requests.Load())

		time.Sleep(retry.MinTimeout + time.Millisecond)
		assert.NoError(t, cl.SendSignal(t.Context(), ToRoom("r1"), "typing", nil))
		assert.Equal(t, 1, countCalls(a))
		assert.Equal(t, 1, requests.Load())
	})
}

// loseNode returns a client whose subscription has just lost its node, and the
// node at which it continues. That node responds with respond.
func loseNode(t *testing.T, o SubscribeOptions, respond func(subscribeServer) error) (*Client, *Subscription, *fakeNode) {
	t.Helper()
	c := newFakeCluster(t)
	a := c.startNode("a:1")
	b := c.startNode("b:1")
	a.subscribe = sendFrames(nil, messageFrame(1, 0))
	b.subscribe = func(_ int, _ *chatpb.SubscribeRequest, s subscribeServer) error { return respond(s) }
	cl := c.newClient(a, b)
	events := must.Get(cl.Subscribe(t.Context(), o))
	synctest.Wait()

	a.kill()
	synctest.Wait()
	return cl, events, b
}

func sendOneFrame(s subscribeServer) error { return sendFrames(nil, messageFrame(1, 0))(0, nil, s) }

func sendNoFrame(s subscribeServer) error { return waitDone(s.Context()) }

// A client that has lost its node drops signals until another node has told it
// whether the cluster elects.
func TestElection_Suspected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl, _, b := loseNode(t, SubscribeOptions{}, sendOneFrame)
		assert.NoError(t, cl.SendSignal(t.Context(), ToRoom("r1"), "typing", nil))
		assert.Equal(t, 0, countCalls(b))

		time.Sleep(2 * resumeJitter)
		assert.NoError(t, cl.SendSignal(t.Context(), ToRoom("r1"), "typing", nil))
		assert.Equal(t, 1, countCalls(b))
	})
}

// Its changes and its discovery wait for that, too, unless the node's response is
// an error.
func TestElection_SuspectedChangesWait(t *testing.T) {
	const delay = retry.MinTimeout - retry.MinBackoff
	for name, tt := range map[string]struct {
		respond func(subscribeServer) error
		latest  time.Duration
	}{
		"frame": {sendOneFrame, delay},                                                           // without the jitter
		"error": {func(subscribeServer) error { return wireError(chaterr.ErrLimit) }, 2 * delay}, // with the backoff
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cl, _, b := loseNode(t, SubscribeOptions{}, func(s subscribeServer) error {
					sleepContext(s.Context(), delay)
					return tt.respond(s)
				})
				start := time.Now()
				b.getStatus = func(context.Context) (*chatpb.GetStatusResponse, error) {
					assert.True(t, time.Since(start) >= delay, "the discovery has not waited")
					return newStatus(true), nil
				}

				assert.NoError(t, trySend(t.Context(), cl))
				took := time.Since(start)
				assert.True(t, delay <= took && took <= tt.latest, "the send took %v", took)
			})
		})
	}
}

// The error of a change names the wait only if its time has ended there.
func TestElection_SuspectedError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl, _, b := loseNode(t, SubscribeOptions{}, func(s subscribeServer) error {
			sleepContext(s.Context(), time.Second)
			return sendOneFrame(s)
		})
		b.send = func(ctx context.Context, _ *chatpb.SendRequest) (*chatpb.SendResponse, error) {
			return nil, waitDone(ctx)
		}
		send := func() string {
			ctx, cancel := context.WithTimeout(t.Context(), 700*time.Millisecond)
			defer cancel()
			return trySend(ctx, cl).Error()
		}

		assert.Contains(t, send(), errReconnecting.Error())
		assert.NotContains(t, send(), errReconnecting.Error())
	})
}

// A change in OnError does not wait for the subscription that has called it.
func TestElection_ChangeInOnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		failed := make(chan struct{}, 10)
		cl, _, _ := loseNode(t, SubscribeOptions{OnError: func(error) { failed <- struct{}{} }}, sendNoFrame)
		<-failed // the break
		assert.True(t, cl.endpoints.election.IsPossible())

		<-failed // the timeout
		assert.False(t, cl.endpoints.election.IsPossible())
	})
}

// A closed subscription brings no frame, so the changes go on.
func TestElection_SuspectedAndClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl, events, _ := loseNode(t, SubscribeOptions{}, sendNoFrame)
		must.Do(events.Close())
		assert.False(t, cl.endpoints.election.IsPossible())
	})
}

// A rejection for lack of a leader causes no immediate request for the nodes. A
// drain does.
func TestElection_Discovery(t *testing.T) {
	for rejection, isImmediate := range map[error]bool{chaterr.ErrNoLeader: false, chaterr.ErrDraining: true} {
		synctest.Test(t, func(t *testing.T) {
			c := newFakeCluster(t)
			a := c.startNode("a:1")
			a.send = func(context.Context, *chatpb.SendRequest) (*chatpb.SendResponse, error) {
				return nil, wireError(rejection)
			}
			var requests atomic.Int32
			a.getStatus = func(context.Context) (*chatpb.GetStatusResponse, error) {
				requests.Add(1)
				return newStatus(true), nil
			}
			cl := c.newClient(a)
			synctest.Wait()
			requests.Store(0)

			ctx, cancel := context.WithTimeout(t.Context(), minDiscoveryBackoff/4)
			defer cancel()
			assert.Error(t, trySend(ctx, cl))
			assert.Equal(t, isImmediate, requests.Load() > 0, "after %v", rejection)

			time.Sleep(2 * minDiscoveryBackoff)
			assert.Equal(t, 1, requests.Load())
		})
	}
}

// Behind a proxy, a new send stream may reach another node. At a node, it would
// only add to the overload.
func TestElection_TimeoutKeepsSendStream(t *testing.T) {
	for _, isNode := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			c := newFakeCluster(t)
			a := c.startNode("a:1")
			var attempts atomic.Int32
			a.send = func(context.Context, *chatpb.SendRequest) (*chatpb.SendResponse, error) {
				if attempts.Add(1) == 2 {
					time.Sleep(retry.MinTimeout + retry.MinBackoff/2)
				}
				return &chatpb.SendResponse{}, nil
			}
			cl := c.newClient(a)
			if isNode {
				cl.endpoints.update([]string{a.addr}, nil, false)
			}
			assert.NoError(t, trySend(t.Context(), cl))
			stream := cl.endpoints.endpoints[0].conn.sendStream

			ctx, cancel := context.WithTimeout(t.Context(), retry.MinTimeout+retry.MinBackoff/2)
			defer cancel()
			assert.Error(t, trySend(ctx, cl))
			assert.Equal(t, isNode, stream.acceptsSends())
		})
	}
}
