package handler

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/base/tracing"
	"example.com/chat/internal/fanout"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/guard"
	"example.com/chat/rpc/internal/httpcall"
)

const (
	connectMethod = "/raftchat.v1.EventService/Connect"

	// maxInFlight is the number of sends on a stream that may wait for their
	// outcomes to be written. It must allow at least one full frame.
	maxInFlight = guard.MaxFrameSends

	// maxFrameOutcomes is the largest number of outcomes in one frame.
	maxFrameOutcomes = 512

	// closeTimeout limits how long a stream continues after its session has
	// ended or the node has begun to reject calls. In this time, the accepted
	// sends can finish, and the caller can read their outcomes.
	closeTimeout = 5 * time.Second

	// readTimeout limits how long a stream with too many unwritten outcomes
	// waits for the caller to read. It also limits the time between the
	// caller's CloseSend and the end of the stream.
	readTimeout = time.Minute

	// A turn includes up to sendsPerTurn further sends within turnTime, like the
	// turn of a connection on the port of Serve.
	sendsPerTurn = 32
	turnTime     = 10 * time.Millisecond
)

// connectStream is one Connect stream. Beside its handler, it has the
// goroutines readFrames and writeFrames, and those of hookSends while the
// application is asked about messages.
//
// Recv and Send may block until the handler returns. Therefore the handler
// calls neither Recv nor Send, and remains able to end the stream of a caller
// that does not read.
type connectStream struct {
	*Service
	caller     state.Actor
	stream     grpc.BidiStreamingServer[chatpb.ConnectRequest, chatpb.ConnectResponse]
	ctx        context.Context
	cancel     context.CancelCauseFunc
	writerWake chan struct{} // one slot; wakes writeFrames
	frameSent  chan struct{} // one slot; wakes waitForReader
	sendClosed chan struct{} // closed after CloseSend
	lastNumber uint64        // number of the last send; only for readFrames

	// The rest of the current turn; only for readFrames.
	turnSends int
	turnEnd   time.Time

	// hookSends asks the application about messages. A slow answer does not
	// delay the other messages of the stream.
	hookSends fanout.RunQueue

	mu       sync.Mutex            // guards the fields below
	inFlight int                   // sends whose outcomes are not written yet
	outcomes []*chatpb.SendOutcome // not written yet

	// closeErr is the reason why the stream accepts no more sends. It is io.EOF
	// after CloseSend, and nil while the stream accepts sends.
	closeErr error
}

// sendCall is a send that has no outcome yet.
type sendCall struct {
	number uint64
	span   tracing.Span
}

// Connect receives messages from the caller, and returns an outcome for each
// message. EventService in raftchat.v1 documents the protocol.
func (s eventService) Connect(stream grpc.BidiStreamingServer[chatpb.ConnectRequest, chatpb.ConnectResponse]) error {
	caller := callerFromContext(stream.Context())
	if err := s.openStream(s.connectStreams, caller, maxConnectStreams); err != nil {
		return err
	}
	defer s.closeStream(s.connectStreams, caller)

	// Each stream can hold an incomplete frame in memory. Therefore only the
	// first streams of an account may take any time. Further streams count as
	// slow calls, which the guard limits.
	if s.countConnectStreams(caller.Account) <= maxConnectStreams {
		guard.UntrackCall(stream.Context())
	}

	c := &connectStream{
		Service:    s.Service,
		caller:     caller,
		stream:     stream,
		writerWake: make(chan struct{}, 1),
		frameSent:  make(chan struct{}, 1),
		sendClosed: make(chan struct{}),
	}
	c.ctx, c.cancel = context.WithCancelCause(stream.Context())
	defer c.cancel(nil)

	go c.runAndCancel(c.readFrames)
	go c.runAndCancel(c.writeFrames)
	//nolint:errorlint // Only a bare EOF is the regular end of a stream.
	if err := c.waitForEnd(); err != io.EOF {
		return s.retryIfHostUser(stream.Context(), err)
	}
	return nil
}

func (s *Service) countConnectStreams(account uint64) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.connectStreams[state.Actor{Account: account}]
}

// runAndCancel runs one goroutine of the stream. When run returns or panics,
// the stream ends.
func (c *connectStream) runAndCancel(run func() error) {
	c.cancel(c.runWithRecover(connectMethod, run))
}

// waitForEnd returns the error with which the stream ends. When the session
// ends or the node rejects calls, the stream has closeTimeout to write the
// outcomes of accepted sends.
func (c *connectStream) waitForEnd() error {
	session := c.options.Hub.Watch(c.caller)
	defer session.Close()
	ticker := time.NewTicker(sessionCheckInterval)
	defer ticker.Stop()

	sendClosed := c.sendClosed
	var sendClosedTimeout <-chan time.Time
	serving := c.servingContext(c.ctx)
	expiry := c.newStreamExpiry(c.ctx)

	closeErr := c.checkSession() // the session may have ended before Watch
	for closeErr == nil {
		select {
		case <-session.C:
			closeErr = c.checkSession()
		case <-ticker.C:
			closeErr = cmp.Or(c.checkSession(), expiry.check())
		case <-serving.Done():
			closeErr = context.Cause(serving)
		case <-sendClosed:
			sendClosed = nil
			sendClosedTimeout = time.After(readTimeout)
		case <-sendClosedTimeout:
			return errNotReading
		case <-c.options.Failed: // clients retry the unacknowledged sends on another node
			return chaterr.ErrFault
		case <-c.ctx.Done():
			return context.Cause(c.ctx)
		}
	}

	c.startClosing(closeErr)
	select {
	case <-time.After(closeTimeout):
		return closeErr
	case <-c.options.Failed:
		return chaterr.ErrFault
	case <-c.ctx.Done():
		return context.Cause(c.ctx)
	}
}

func (c *connectStream) checkSession() error {
	return c.Service.checkSession(c.ctx, c.caller)
}

// startClosing makes the stream reject new sends with err. The stream ends with
// err when the outcomes of all earlier sends are written.
func (c *connectStream) startClosing(err error) {
	c.mu.Lock()
	if c.closeErr == nil {
		c.closeErr = err
	}
	c.mu.Unlock()
	signal(c.writerWake)
}

// signal wakes the reader of a channel with one slot. It never blocks.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// readFrames receives and handles the frames of the caller until the stream
// ends.
func (c *connectStream) readFrames() error {
	for {
		if err := c.pauseAfterFailures(); err != nil {
			return err
		}

		frame, err := c.stream.Recv()
		//nolint:errorlint // Only a bare EOF is the regular end of a stream.
		if err == io.EOF {
			c.startClosing(err)
			close(c.sendClosed)
			<-c.ctx.Done()
			return nil
		}
		if err != nil {
			return err
		}

		if err := c.handleFrame(frame); err != nil {
			return err
		}
	}
}

// pauseAfterFailures waits while the sends of the account fail faster than
// failuresPerSecond. A rejected send does not wait for the log, so a caller
// that retries rejected sends immediately could otherwise occupy all CPUs.
func (c *connectStream) pauseAfterFailures() error {
	for {
		wait := c.failedCalls.Wait(rateKey(c.ctx))
		if wait == 0 {
			return nil
		}
		select {
		case <-time.After(wait + rand.N(wait)/2):
			// The pause is random, so that the streams of an account do not all
			// continue at the same time.
		case <-c.ctx.Done():
			return context.Cause(c.ctx)
		}
	}
}

// handleFrame submits the sends of a frame, and does not wait for their
// results. Each send gets an outcome, also if it is rejected.
func (c *connectStream) handleFrame(frame *chatpb.ConnectRequest) error {
	// An empty frame counts as a failure, because no other rate limit covers
	// it.
	if len(frame.Sends) == 0 {
		c.failedCalls.CountN(rateKey(c.ctx), 1)
	}

	turnErr := c.waitFrameTurn(frame)
	stall := c.checkStall(c.ctx)
	if stall != nil {
		// Close only after the sends of this frame are counted, so that the
		// caller receives their outcomes.
		defer c.startClosing(stall)
	}

	commands := make([]*state.Command, 0, len(frame.Sends))
	calls := make([]sendCall, 0, len(frame.Sends))
	for _, r := range frame.Sends {
		c.lastNumber++
		ctx, span := tracing.StartStreamCall(c.ctx, chatpb.MessageService_Send_FullMethodName)
		call := sendCall{c.lastNumber, span}
		cleanCall(ctx, r)

		err := cmp.Or(c.countSend(), turnErr, stall)
		if err == nil && c.needsHook(ctx, r) {
			c.hookSends.Add(func() { c.handleHookSend(ctx, call, r) })
			continue
		}

		var command *state.Command
		if err == nil {
			command, err = c.newSendCommand(ctx, r)
		}
		if err == nil {
			err = c.hideReusedNumbers(ctx, command, command.OperationId)
		}
		if err != nil {
			c.addOutcome(call, nil, err)
			if err := c.waitForReader(); err != nil {
				return err
			}
			continue
		}

		if span == (tracing.Span{}) {
			commands = append(commands, command)
			calls = append(calls, call)
			continue
		}

		// A recorded send needs its own context, and must keep its place.
		c.submit(c.ctx, commands, calls)
		commands = nil
		calls = nil
		c.submit(ctx, []*state.Command{command}, []sendCall{call})
	}

	c.submit(c.ctx, commands, calls)
	return nil
}

// waitFrameTurn waits in the queue of an overloaded node. More frames arrive
// meanwhile, and a busy caller would fall further behind if each of them had to
// wait. So a turn includes the sends that follow immediately.
func (c *connectStream) waitFrameTurn(frame *chatpb.ConnectRequest) error {
	if !c.needsTurn(c.ctx) {
		return nil
	}

	c.turnSends -= max(len(frame.Sends), 1)
	if c.turnSends >= 0 && time.Now().Before(c.turnEnd) {
		return nil
	}

	if err := c.waitTurn(c.ctx); err != nil {
		return err
	}
	c.turnSends = sendsPerTurn
	c.turnEnd = time.Now().Add(turnTime)
	return nil
}

// submit proposes the command of each call.
func (c *connectStream) submit(ctx context.Context, commands []*state.Command, calls []sendCall) {
	if len(commands) > 0 {
		c.setLimits(ctx, commands...)
		c.options.Replica.Submit(ctx, commands, func(i int, r *state.Result, err error) {
			c.addOutcome(calls[i], r, err)
		})
	}
}

// needsHook reports whether functions or rules of the application decide about
// a message before it is sent.
func (s *Service) needsHook(ctx context.Context, r *chatpb.SendRequest) bool {
	o := s.options
	mustCheckRecipient := r.GetTarget().GetUser() != "" && (o.LookupUser != nil || s.limitsRecipients(ctx))
	return o.Authorizer != nil || o.BeforeCommit != nil || mustCheckRecipient
}

// limitsRecipients reports whether there can be users to whom the caller may not
// send a first message. These are hidden users and the application's guests.
func (s *Service) limitsRecipients(ctx context.Context) bool {
	return s.callerReach(ctx) != reachEverybody || s.hidesGuests(ctx)
}

var errGoexit = errors.New("a function of the application called runtime.Goexit")

// handleHookSend makes sure that a send gets an outcome, even if a function of
// the application panics or ends the goroutine, as t.Fatal does.
func (c *connectStream) handleHookSend(ctx context.Context, call sendCall, req *chatpb.SendRequest) {
	err := errGoexit
	defer func() {
		if err != nil {
			c.addOutcome(call, nil, err)
		}
	}()
	err = c.runWithRecover(connectMethod, func() error { return c.authorizeAndSubmit(ctx, call, req) })
}

// authorizeAndSubmit asks the application about a message and submits it.
// Unless it returns an error, the outcome is queued later.
func (c *connectStream) authorizeAndSubmit(ctx context.Context, call sendCall, req *chatpb.SendRequest) error {
	ctx, err := c.authorizeByHook(ctx, chatpb.MessageService_Send_FullMethodName, req)
	var command *state.Command
	if err == nil {
		command, err = c.draftSendCommand(ctx, req)
	}
	if err == nil {
		command, err = c.prepareProposal(ctx, command)
	}
	if err != nil {
		return err
	}

	c.options.Replica.Submit(ctx, []*state.Command{command}, func(_ int, r *state.Result, err error) {
		c.addOutcome(call, r, proposalError(ctx, r, err))
	})
	return nil
}

// errNotReading ends the stream of a caller that does not read the outcomes.
var errNotReading = fmt.Errorf("%w: the caller sends messages and does not read their outcomes", chaterr.ErrOverloaded)

// waitForReader waits while the stream has too many unwritten outcomes. Without
// this wait, the outcomes of rejected sends could use any amount of memory. It
// returns errNotReading if the caller reads nothing for readTimeout.
func (c *connectStream) waitForReader() error {
	for {
		c.mu.Lock()
		queued := len(c.outcomes)
		c.mu.Unlock()
		if queued < 2*maxInFlight {
			return nil
		}

		select {
		case <-c.frameSent:
		case <-time.After(readTimeout):
			return errNotReading
		case <-c.ctx.Done():
			return context.Cause(c.ctx)
		}
	}
}

// countSend counts a received send as in flight. It returns an error if the
// stream does not accept the send.
func (c *connectStream) countSend() error {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.inFlight++
	switch {
	case c.closeErr != nil:
		return c.closeErr
	case c.inFlight > maxInFlight:
		return fmt.Errorf("%w: the stream has %d sends without an outcome", chaterr.ErrOverloaded, maxInFlight)
	}
	return nil
}

// addOutcome queues the outcome of a send for writeFrames.
func (c *connectStream) addOutcome(call sendCall, result *state.Result, err error) {
	if err == nil {
		err = state.Err(result)
	}
	call.span.End(err)

	var outcome *chatpb.SendOutcome
	if err == nil {
		outcome = toOutcome(call.number, result)
	} else {
		c.failedCalls.CountN(rateKey(c.ctx), 1)
		failure := httpcall.ToFailure(c.toStatus(connectMethod, c.hideNotMember(c.ctx, err)))
		outcome = &chatpb.SendOutcome{Number: call.number, Outcome: &chatpb.SendOutcome_Failure{Failure: failure}}
	}

	c.mu.Lock()
	c.outcomes = append(c.outcomes, outcome)
	c.mu.Unlock()
	signal(c.writerWake)
}

// writeFrames writes the first frame, which tells the caller maxInFlight, and
// then the outcomes. A frame has all outcomes that are ready, up to
// maxFrameOutcomes.
func (c *connectStream) writeFrames() error {
	first := &chatpb.ConnectResponse{Index: c.options.Replica.Applied(), MaxInFlight: maxInFlight}
	if err := c.stream.Send(first); err != nil {
		return err
	}

	for {
		select {
		case <-c.writerWake:
		case <-c.ctx.Done():
			return nil
		}
		runtime.Gosched() // more outcomes usually follow immediately

		outcomes, closeErr := c.takeOutcomes()
		if closeErr != nil {
			return closeErr
		}
		if len(outcomes) == 0 {
			continue
		}

		c.allowRetries(outcomes)
		frame := &chatpb.ConnectResponse{Outcomes: outcomes, Index: c.options.Replica.Applied()}
		if err := c.stream.Send(frame); err != nil {
			return err
		}
		c.markWritten(len(outcomes))
		signal(c.frameSent)
	}
}

// allowRetries applies retryIfHostUser to outcomes. addOutcome cannot do that:
// it must not block, and retryIfHostUser reads the state.
func (c *connectStream) allowRetries(outcomes []*chatpb.SendOutcome) {
	for _, o := range outcomes {
		if codes.Code(o.GetFailure().GetCode()) != codes.Unauthenticated {
			continue
		}
		if err := c.retryIfHostUser(c.ctx, chaterr.ErrUnauthenticated); errors.Is(err, errAuthenticateAgain) {
			failure := httpcall.ToFailure(grpcerr.NameHostRejection(errAuthenticateAgain))
			o.Outcome = &chatpb.SendOutcome_Failure{Failure: failure}
		}
	}
}

// takeOutcomes returns the outcomes for the next frame. closeErr is set if the
// stream is closing and all outcomes are written.
func (c *connectStream) takeOutcomes() (outcomes []*chatpb.SendOutcome, closeErr error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.inFlight == 0 {
		return nil, c.closeErr
	}

	n := min(len(c.outcomes), maxFrameOutcomes)
	outcomes = c.outcomes[:n:n]
	c.outcomes = c.outcomes[n:]
	if len(c.outcomes) == 0 {
		c.outcomes = nil
	}
	return outcomes, nil
}

// markWritten records that n outcomes were written.
func (c *connectStream) markWritten(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.inFlight -= n
	canEnd := c.closeErr != nil && c.inFlight == 0
	if len(c.outcomes) > 0 || canEnd {
		signal(c.writerWake)
	}
}
