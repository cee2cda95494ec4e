package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/methodkind"
	"example.com/chat/rpc/internal/requester"
	"example.com/chat/rpc/internal/retry"
)

const (
	// maxBucketRetries limits the retries after ErrBucketUnavailable. They are
	// few, because each of them sends a whole file again.
	maxBucketRetries    = 3
	minBucketRetryDelay = 200 * time.Millisecond
)

// tryNodes calls try for one node after another, until a node serves or rejects
// the call, or the time is up. try must use the token and the limit of its
// attempt, and must end when the client is closed.
//
// No attempt begins after the end of ctx, and the error then matches that of
// ctx, wherever the call was waiting. While the cluster is slow or may be
// electing, a signal is dropped: the result is zero, and there is no error.
func tryNodes[A any](ctx context.Context, c *Client, req proto.Message,
	try func(ctx context.Context, a attempt) attemptResult[A]) (A, error) {
	var zero A
	if err := chaterr.FromContext(ctx); err != nil {
		return zero, err
	}
	size := proto.Size(req)
	if size > maxRequestBytes {
		return zero, grpcerr.Invalid("request", "is %d bytes long, which exceeds all documented limits", size)
	}

	kind := methodkind.OfRequest(req)
	r := retries{client: c, req: req, kind: kind, callerCtx: ctx, ctx: ctx, start: time.Now(), token: c.tokenFor(ctx)}
	defer r.releaseDeadline()

	for !c.drops(kind) {
		a, err := r.beginAttempt(size)
		if err != nil {
			return zero, chaterr.WithContext(ctx, err)
		}

		var result attemptResult[A]
		if err := a.awaitOpen(r.ctx); err != nil {
			result = attemptResult[A]{err: err, timedOut: true}
		} else {
			result = try(r.ctx, a)
		}
		c.endpoints.release(a.conn)
		if result.err == nil {
			r.recordSuccess(a)
			return result.response, nil
		}

		failed := failedAttempt{a, result.err, result.maybeReceived, result.timedOut, result.hasProgressed, result.isFinal}
		if err := r.prepareRetry(failed); err != nil {
			return zero, chaterr.WithContext(ctx, err)
		}
	}
	return zero, nil
}

// retries has what the attempts of one call share, and decides what follows a
// failure.
type retries struct {
	client *Client
	req    proto.Message
	kind   methodkind.Kind // the policy learns nothing from the duration of a long call
	token  *sessionToken

	// ctx is callerCtx with the time limit of the whole call, which counts from
	// start. The limit is added only after the first failure. Most calls never
	// need it, and creating it costs more than the rest of a send.
	callerCtx, ctx context.Context
	cancel         context.CancelFunc // nil without that limit
	start          time.Time

	// timeout is the least time for the next attempt, even if other calls have
	// been fast.
	timeout  time.Duration
	timedOut []*endpoint

	maybeDone       bool  // an attempt without a response may have taken effect
	lastErr         error // of the last attempt that was not cut short by ctx
	hasLeftBusyNode bool
	bucketRetries   int
	denied          streak
	renewTime       time.Time // see needsNewToken
}

// failedAttempt is an attempt with the fields of its attemptResult.
type failedAttempt struct {
	attempt
	err                                             error
	maybeReceived, timedOut, hasProgressed, isFinal bool
}

// beginAttempt picks the node for the next attempt, or returns the error of the
// call. The caller must release the connection.
func (r *retries) beginAttempt(size int) (attempt, error) {
	if err := r.awaitElection(); err != nil {
		return attempt{}, err
	}
	if r.lastErr != nil {
		if r.ctx.Err() != nil {
			return attempt{}, r.giveUpError(r.lastErr)
		}
		r.token = r.client.newestToken(r.token.login)
	}
	if r.token.login.ctx.Err() != nil && needsSession(r.req) {
		return attempt{}, r.rejectionError(errLoginEnded)
	}

	limit, err := r.client.endpoints.pick()
	if err != nil {
		return attempt{}, r.giveUpError(err)
	}
	limit.timeout = max(limit.timeout, r.timeout)
	return attempt{waitLimit: limit, token: r.token.value, size: size, start: time.Now()}, nil
}

var (
	errElecting     = fmt.Errorf("%w: the cluster is electing a leader", chaterr.ErrNoLeader)
	errReconnecting = fmt.Errorf("%w: the connection has broken, and no node has responded since; retry later",
		chaterr.ErrNoLeader)
)

// awaitElection holds a change back while the cluster may be electing, because an
// attempt could only delay the election. It fails if the time of the call ends first.
func (r *retries) awaitElection() error {
	election := &r.client.endpoints.election
	if !r.kind.IsStored() || !election.IsPossible() {
		return nil
	}
	if err := r.limitTime(false); err != nil {
		return err
	}

	switch {
	case election.Wait(r.ctx):
		r.token = r.client.newestToken(r.token.login)
		return nil
	case election.IsRunning():
		return r.giveUpError(errElecting)
	default:
		return r.giveUpError(errReconnecting)
	}
}

func (r *retries) recordSuccess(a attempt) {
	endpoints := &r.client.endpoints
	took := time.Since(a.start)
	if !r.kind.IsLong() {
		endpoints.policy.RecordResponse(took)
	}
	endpoints.policy.RecordSuccess(r.kind.IsStored)
	endpoints.markWorking(a.conn)

	// The cluster is fast, so the nodes that have not responded are down.
	if took < retry.SlowResponse {
		for _, ep := range r.timedOut {
			endpoints.checkStreams(ep)
		}
	}
}

// prepareRetry returns nil when the next attempt is due, and otherwise the error
// of the call.
func (r *retries) prepareRetry(f failedAttempt) (err error) {
	if f.isFinal {
		return r.rejectionError(f.err)
	}
	if err := r.limitTime(f.hasProgressed); err != nil {
		return err
	}

	class := classifyError(f.err)
	if f.timedOut { // the cause of ctx may be the error of another call
		class = outcomeUnknown
	}
	r.recordFailure(f, class)

	switch {
	case !f.timedOut && needsNewToken(r.token, f.err, f.start, r.renewTime):
		if r.renewTime, err = r.client.renewToken(r.ctx, r.token); err != nil {
			return r.rejectionError(err)
		}
		return nil
	case class == rejected:
		return r.handleRejection(f)
	case class == overloaded:
		return r.handleOverload(f)
	default:
		return r.handleNodeFailure(f, class)
	}
}

// limitTime adds the time limit to ctx. It begins anew if a transfer has got
// further.
func (r *retries) limitTime(hasProgressed bool) error {
	if hasProgressed {
		r.releaseDeadline()
		r.start = time.Now()
	}
	if r.cancel != nil {
		return nil
	}

	// A request that cannot be encoded would fail on every node, but gRPC reports
	// it like the error of a proxy.
	if _, err := proto.Marshal(r.req); err != nil {
		return fmt.Errorf("%w: %w", chaterr.ErrInvalid, err)
	}
	r.ctx, r.cancel = r.client.withCallDeadline(r.callerCtx, r.start)
	return nil
}

func (r *retries) releaseDeadline() {
	if r.cancel != nil {
		r.cancel()
		r.cancel = nil
	}
}

func (r *retries) recordFailure(f failedAttempt, class errorClass) {
	if r.lastErr == nil || r.ctx.Err() == nil {
		r.lastErr = f.err
	}
	if class == outcomeUnknown && f.maybeReceived && !r.kind.IsRead() {
		r.maybeDone = true
	}

	took := time.Since(f.start)
	if !r.kind.IsLong() {
		learnFromFailure(&r.client.endpoints.policy, f.err, f.timedOut, took)
	}

	if f.timedOut {
		r.timedOut = append(r.timedOut, f.conn.endpoint)
	}
	switch {
	case f.timedOut && f.maybeReceived:
		r.timeout = min(2*max(r.timeout, retry.MinTimeout), retry.MaxTimeout)
	case isFromNode(f.err):
		r.timeout = 0
	}
}

// learnFromFailure learns from the error of an attempt that has taken the time
// d. A caller's deadline can cut an attempt short, which shows nothing.
func learnFromFailure(p *retry.Policy, err error, timedOut bool, d time.Duration) {
	switch {
	case timedOut && d >= retry.MinTimeout:
		p.RecordTimeout(d)
	case timedOut:
	case classifyError(err) == overloaded:
		p.RecordResponse(max(d, retry.SlowResponse))
	case isFromNode(err) && d >= retry.MinTimeout: // a node of a fast cluster may wait for a dead leader
		p.RecordResponse(d)
	}
}

// handleRejection returns the error of the call, unless the cause of the
// rejection may pass.
func (r *retries) handleRejection(f failedAttempt) error {
	c := r.client
	c.endpoints.markWorking(f.conn)

	// A clock has changed, so learn the time for the next call. This call gets no
	// new ID, because a delayed attempt could still succeed.
	hasWrongTime := errors.Is(f.err, chaterr.ErrOperationFromFuture) || errors.Is(f.err, chaterr.ErrOperationTooOld)
	if hasWrongTime && !r.kind.IsRead() {
		_, _ = c.Status(r.ctx)
	}

	switch {
	case r.waitForBucket(f):
	case waitForRate(r.ctx, f.err):
	case !replacesSession(r.req) && c.waitForSuccessor(r.ctx, r.token, f.err) != nil:
	default:
		return r.rejectionError(f.err)
	}
	return nil
}

// waitForBucket reports whether to retry after ErrBucketUnavailable. Perhaps only
// this node cannot reach the bucket, or the bucket has failed only this request.
func (r *retries) waitForBucket(f failedAttempt) bool {
	if !errors.Is(f.err, chaterr.ErrBucketUnavailable) || r.bucketRetries == maxBucketRetries {
		return false
	}

	r.bucketRetries++
	if r.bucketRetries == 1 && r.client.endpoints.preferOther(f.conn.endpoint) {
		return true
	}
	return sleepContext(r.ctx, retry.AddJitter(max(grpcerr.RetryDelay(f.err), minBucketRetryDelay)))
}

// waitForRate handles a call that came too early for a rate limit or for a room
// in slow mode. It waits until the cluster accepts the call, and returns true.
// It returns false immediately for other errors, and if ctx would end during
// the wait.
func waitForRate(ctx context.Context, err error) bool {
	if !grpcerr.TooEarly.Matches(err) || requester.HasUserLimits(ctx) {
		return false
	}

	delay := grpcerr.RetryDelay(err)
	deadline, _ := ctx.Deadline() // limitTime has set it
	endsInTime := time.Now().Add(delay).Before(deadline)
	if delay <= 0 || !endsInTime {
		return false
	}
	return sleepContext(ctx, delay)
}

// handleOverload tries one other node, because only this node may be busy.
func (r *retries) handleOverload(f failedAttempt) error {
	endpoints := &r.client.endpoints
	endpoints.markWorking(f.conn)
	if !r.hasLeftBusyNode {
		r.hasLeftBusyNode = endpoints.preferOther(f.conn.endpoint)
		if r.hasLeftBusyNode {
			return nil
		}
	}

	backoff := endpoints.policy.RecordFailure(f.start, true)
	return r.sleep(max(backoff, retry.AddJitter(grpcerr.RetryDelay(f.err))))
}

// handleNodeFailure continues on the next node.
func (r *retries) handleNodeFailure(f failedAttempt, class errorClass) error {
	// The caller or Close has canceled the call, so the node is not at fault.
	if errors.Is(r.ctx.Err(), context.Canceled) {
		return r.giveUpError(r.lastErr)
	}
	if err := r.client.options.checkStopped(); err != nil {
		if r.maybeDone {
			return fmt.Errorf("%w: %s", chaterr.ErrUnknownOutcome, err.Error())
		}
		return err
	}

	deniedTime := r.denied.update(isAccessDenied(f.err))
	if deniedTime >= maxDeniedTime {
		return r.rejectionError(f.err)
	}

	r.client.endpoints.noteError(f.conn, f.err)
	r.client.endpoints.markFailed(f.conn, f.start, class == notDone, f.timedOut)
	return r.sleep(r.client.endpoints.retryDelay())
}

// sleep waits for a backoff, and gives up the call if its time ends first.
func (r *retries) sleep(backoff time.Duration) error {
	if !sleepContext(r.ctx, backoff) {
		return r.giveUpError(r.lastErr)
	}
	return nil
}

// rejectionError returns the error of a rejected call. If an earlier attempt may
// have succeeded, the outcome remains unknown, unless the rejection proves the
// opposite.
func (r *retries) rejectionError(err error) error {
	switch {
	case !r.maybeDone:
		return err
	case errors.Is(err, chaterr.ErrNoToken): // the error of the function may match any sentinel
		return fmt.Errorf("%w: %w", chaterr.ErrUnknownOutcome, err)
	case errors.Is(err, chaterr.ErrUnauthenticated):
		return errSessionEnded
	case !grpcerr.ProvesNoEffect(err):
		return fmt.Errorf("%w: %w", chaterr.ErrUnknownOutcome, err)
	default:
		return err
	}
}

// giveUpError returns the error of a call that no node has completed. lastErr
// is the error of the last attempt. If lastErr would mislead the caller about
// the outcome, the result includes only its text and does not wrap it.
func (r *retries) giveUpError(lastErr error) error {
	cause := cmp.Or(context.Cause(r.ctx), lastErr)
	switch {
	case r.maybeDone:
		//nolint:errorlint // lastErr could claim another outcome.
		return fmt.Errorf("%w: %w: %v", chaterr.ErrUnknownOutcome, cause, lastErr)
	case r.client.ctx.Err() != nil:
		return chaterr.ErrClosed
	case errors.Is(lastErr, chaterr.ErrNoLeader) || errors.Is(lastErr, chaterr.ErrOverloaded) ||
		errors.Is(lastErr, chaterr.ErrUnknownOutcome):
		return fmt.Errorf("%w: %w", cause, lastErr)
	default:
		//nolint:errorlint // lastErr could claim another outcome.
		return fmt.Errorf("%w: %w: %v", cause, chaterr.ErrNoLeader, lastErr)
	}
}

// drops reports whether the client drops a request instead of sending it.
func (c *Client) drops(kind methodkind.Kind) bool {
	endpoints := &c.endpoints
	return kind.IsSignal() && (endpoints.policy.IsSlow() || endpoints.election.IsPossible()) && c.ctx.Err() == nil
}

// needsSession reports whether a request acts as the user of its token. The
// other requests continue after a logout.
func needsSession(req proto.Message) bool {
	switch req.(type) {
	case *chatpb.LoginRequest, *chatpb.RegisterRequest, *chatpb.CreateGuestRequest, *chatpb.GetStatusRequest:
		return false
	default:
		return true
	}
}

// replacesSession reports whether a request comes from replaceToken. Such a
// call must not wait for a new token, because it would wait for itself.
func replacesSession(req proto.Message) bool {
	switch req.(type) {
	case *chatpb.LoginRequest, *chatpb.ChangePasswordRequest:
		return true
	default:
		return false
	}
}
