package handler

import (
	"context"
	"errors"
	"fmt"
	"math"
	"runtime"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/limit"
	"example.com/chat/rpc/internal/guard"
	"example.com/chat/rpc/internal/httpcall"
)

const (
	// progressTimeout is the time that a transfer waits for its client to send
	// or read [httpcall.FileFrameBytes].
	progressTimeout = 30 * time.Second

	// accessCheckInterval is the time after which a running transfer checks the
	// access of its caller again.
	accessCheckInterval = 5 * time.Second
)

var errTooManyTransfers = fmt.Errorf("%w: too many files are being transferred; transfer fewer at a time",
	chaterr.ErrOverloaded)

// transfers are the uploads or the downloads of a node. They are safe for
// concurrent use.
type transfers struct {
	shares  *limit.Shares[uint64] // by queueKey
	running atomic.Int64
	bytes   atomic.Uint64 // since the start
}

func newTransfers(limitOfNode int) *transfers {
	t := &transfers{shares: limit.NewShares[uint64](limitOfNode)}
	t.shares.PerCaller = limitOfNode / 4
	return t
}

// Transfers describes the uploads or the downloads of a node, for metrics.
type Transfers struct {
	// Running is the number of transfers at the moment.
	Running int
	// Bytes is the content that has passed since the start of the node.
	Bytes uint64
}

// Transfers returns the state of the uploads and the downloads.
func (s *Service) Transfers() (uploads, downloads Transfers) {
	return Transfers{int(s.uploads.running.Load()), s.uploads.bytes.Load()},
		Transfers{int(s.downloads.running.Load()), s.downloads.bytes.Load()}
}

// filePacer keeps the rate of fileBytesPerCPU. Accounts are served round-robin,
// so a small photo does not wait behind the many large files of another
// account.
type filePacer struct {
	queue *limit.FairQueue[uint64] // by queueKey
	bytes *rate.Limiter
}

func newFilePacer() filePacer {
	return filePacer{
		queue: limit.NewFairQueue[uint64](1, 1, math.MaxInt), // maxUploads and maxDownloads bound the queue
		bytes: rate.NewLimiter(rate.Limit(fileBytesPerCPU)*rate.Limit(runtime.GOMAXPROCS(0)), fileBurstBytes),
	}
}

// wait returns when a frame with this many bytes may pass. Each frame holds the
// queue for a few milliseconds at most.
func (p filePacer) wait(ctx context.Context, bytes int) error {
	return p.queue.Do(ctx, queueKey(ctx), func() error {
		cost := min(max(bytes, minFrameCost), fileBurstBytes)
		time.Sleep(p.bytes.ReserveN(time.Now(), cost).Delay())
		return nil
	})
}

// transfer is one upload or download. A transfer may take any time, so it has
// limits of its own in the place of a deadline.
type transfer struct {
	*Service
	kind   *transfers
	method string

	// ctx ends with the call, and with the reason as its cause if the transfer
	// stalls or loses its place, or if the node stops.
	ctx    context.Context
	cancel context.CancelCauseFunc

	// The transfer has waited this long for its client, and has passed this
	// many bytes, since it has last completed a whole frame.
	waited time.Duration
	passed int

	lastCheck time.Time // see accessCheckInterval
}

// runTransfer calls run with a new transfer of the caller. If the node has
// ended the transfer, the result is the reason for that.
func (s *Service) runTransfer(ctx context.Context, kind *transfers, method string, run func(*transfer) error) error {
	if err := s.options.Bucket.Ready(); err != nil {
		return err
	}

	t := &transfer{Service: s, kind: kind, method: method}
	t.ctx, t.cancel = context.WithCancelCause(ctx)
	defer t.cancel(nil)
	remove, ok := kind.shares.Add(queueKey(ctx), func() { t.cancel(errTooManyTransfers) })
	if !ok {
		return errTooManyTransfers
	}
	defer remove()

	kind.running.Add(1)
	defer kind.running.Add(-1)
	guard.UntrackCall(ctx)
	serving := s.servingContext(ctx)
	stop := context.AfterFunc(serving, func() { t.endAfterRejection(context.Cause(serving)) })
	defer stop()

	err := run(t)
	if err != nil && t.ctx.Err() != nil {
		err = context.Cause(t.ctx)
	}
	return err
}

// endAfterRejection gives a transfer closeTimeout to finish, which is enough
// for a photo. Clients retry larger transfers on another node.
func (t *transfer) endAfterRejection(reason error) {
	if errors.Is(reason, chaterr.ErrDraining) {
		select {
		case <-time.After(closeTimeout):
		case <-t.options.Failed:
		case <-t.ctx.Done():
		}
	}
	t.cancel(reason)
}

// waitForClient calls exchange, which receives or sends a frame. It returns
// early if the transfer ends or stalls, and the stream must then not be used
// again.
//
// On a gRPC server, only the return of the handler ends a blocked Recv or Send.
// Therefore exchange has a goroutine of its own.
func (t *transfer) waitForClient(exchange func() error) error {
	if t.ctx.Err() != nil {
		return context.Cause(t.ctx)
	}

	start := time.Now()
	done := make(chan struct{})
	err := errGoexit
	go func() {
		defer close(done)
		err = t.runWithRecover(t.method, exchange)
	}()

	stalled := time.NewTimer(progressTimeout - t.waited)
	defer stalled.Stop()
	select {
	case <-done:
		t.waited += time.Since(start)
		return err
	case <-stalled.C:
		t.cancel(chaterr.ErrTransferStalled)
	case <-t.ctx.Done():
	}

	// net/http forbids the use of a request after its handler has returned.
	if call, ok := httpcall.From[httpcall.BlockingCall](t.ctx); ok {
		call.Interrupt()
		<-done
	}
	return context.Cause(t.ctx)
}

// pass counts the content of a frame as progress, and waits for the filePacer.
func (t *transfer) pass(bytes int) error {
	t.kind.bytes.Add(uint64(bytes))
	t.passed += bytes
	if t.passed >= httpcall.FileFrameBytes {
		t.waited = 0
		t.passed = 0
	}
	return t.filePacer.wait(t.ctx, bytes)
}
