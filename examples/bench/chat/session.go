//go:build unix

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"example.com/chat/examples/bench/internal/harness"
	"example.com/chat/rpc/chatpb"
)

// session is the page of a user in the profiles busy and crowd. Like client.js,
// it leaves a node that fails or is silent, resumes at another node, and repeats
// its calls there.
type session struct {
	busy *busy
	user int
	page *page

	ctx   context.Context
	leave context.CancelFunc

	mu       sync.Mutex // guards the fields below
	browser  *browser   // nil before the first connection
	replaced chan struct{}
	cursor   string
	received map[string]int // how often, by room and text
}

// newSession stays connected until ctx ends, or the user leaves.
func (b *busy) newSession(ctx context.Context, user int) *session {
	s := &session{busy: b, user: user, replaced: make(chan struct{}), received: map[string]int{}}
	s.ctx, s.leave = context.WithCancel(ctx)
	s.page = newPage(harness.UserName(user), func(method string, request proto.Message) ([]byte, error) {
		start := time.Now()
		response, err := s.call(method, request)
		if s.ctx.Err() == nil {
			b.timings.Add("call of a page", start, err)
		}
		return response, err
	})

	go s.stayConnected()
	return s
}

func (s *session) stayConnected() {
	b := s.connectPatiently()
	for b != nil {
		<-b.ctx.Done()
		if s.ctx.Err() != nil {
			return
		}

		if errors.Is(context.Cause(b.ctx), errNoResponse) {
			s.busy.countRejection("late heartbeat")
		}
		resume := s.busy.countInterruption()
		delay := max(minRetryDelay+rand.N(reconnectSpread), minBackoff)
		_ = harness.Sleep(s.ctx, delay) // the next call checks the context
		b = s.connectPatiently()
		resume()
	}
}

// connectPatiently makes attempts with the backoff of client.js behind a load
// balancer. It returns nil if the user leaves.
func (s *session) connectPatiently() *browser {
	start := time.Now()
	for s.ctx.Err() == nil {
		b := &browser{onRejection: s.busy.countRejection}
		err := s.connect(b)
		if err == nil {
			return b
		}
		b.end(err)
		if errors.Is(context.Cause(b.ctx), errNoResponse) {
			s.busy.countRejection("slow handshake or subscription")
		}

		growth := min(time.Since(start)/2, maxBackoff-minBackoff)
		_ = harness.Sleep(s.ctx, minBackoff+growth-rand.N(growth/2+1)) // the loop checks the context
	}
	return nil
}

// connect tries a random node, and resumes the subscription if there was one.
func (s *session) connect(b *browser) error {
	ctx, cancel := context.WithCancelCause(s.ctx)
	silence := newWatchdog(handshakeTimeout, func() { cancel(errNoResponse) })

	addr := s.busy.Addrs[rand.IntN(len(s.busy.Addrs))].Second
	err := b.connectTo(ctx, addr, s.user, func(frame []byte) {
		silence.reset(maxSilence)
		s.receive(b, frame)
	})
	if err != nil {
		return err
	}
	silence.conn.Store(b.socket.conn)

	s.mu.Lock()
	cursor := s.cursor
	s.mu.Unlock()
	if cursor == "" { // the page subscribes later
		silence.reset(callTimeout)
	} else {
		silence.reset(maxSilence)
		request := &chatpb.SubscribeRequest{Cursor: cursor, RoomSignals: true}
		if _, err := b.call(chatpb.EventService_Subscribe_FullMethodName, request); err != nil {
			return err
		}
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.browser = b
	close(s.replaced)
	s.replaced = make(chan struct{})
	return nil
}

// receive lets the user see half of the messages, as in mix.
func (s *session) receive(from *browser, frame []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if from.ctx.Err() != nil { // the next connection gets this frame
		return
	}

	if cursor, ok := findField(frame, frameCursorField); ok {
		s.cursor = string(cursor)
	}
	forEachMessage(frame, func(m message) {
		s.received[string(m.room)+string(m.text)]++
		if s.busy.timings.AddDelivery(string(m.text)) && rand.IntN(2) == 0 {
			s.page.show(m)
		}
	})
}

// call repeats a call whose connection has ended, with the same operation ID.
func (s *session) call(method string, request proto.Message) ([]byte, error) {
	ctx, cancel := context.WithTimeoutCause(s.ctx, callTimeout, errNoResponse)
	defer cancel()

	var lost error
	for {
		s.mu.Lock()
		b, replaced := s.browser, s.replaced
		s.mu.Unlock()

		if b != nil {
			response, err := b.call(method, request)
			if err == nil || b.ctx.Err() == nil {
				return response, err
			}
			lost = err
		}

		select {
		case <-replaced:
		case <-ctx.Done():
			return nil, fmt.Errorf("connect again: %w", cmp.Or(lost, context.Cause(ctx)))
		}
	}
}

// check fails unless the user has received each of the wanted messages, and no
// message twice.
func (s *session) check(wanted []string) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	for message, count := range s.received {
		if count > 1 {
			return fmt.Errorf("%s has received %q %d times", s.page.user, message, count)
		}
	}
	for _, message := range wanted {
		if s.received[message] == 0 {
			return fmt.Errorf("%s has not received %q", s.page.user, message)
		}
	}
	return nil
}
