package fencing

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"example.com/chat/fsm/bucket"
	"example.com/chat/internal/base/chaterr"
)

const (
	// stallTimeout is how long the bucket may make no progress in a call.
	stallTimeout = 30 * time.Second
	// listTimeout is how long List may take for the next key. It is longer,
	// because a directory must first read all its names.
	listTimeout = 5 * time.Minute
	// longPause is the pause in an upload from which a failure is probably the
	// fault of the client. S3 ends a request that is idle for 20 seconds.
	longPause = 5 * time.Second
	// maxAbandoned is the number of calls that may hang after the end of their
	// contexts. Each of them can hold a thread, so further calls fail
	// immediately.
	maxAbandoned = 256
	// chunkSize is the most bytes that pass to or from the bucket at a time.
	chunkSize = 64 << 10
	// logInterval is the shortest time between two lines about failed calls.
	logInterval = time.Minute
)

var errStalled = errors.New("the bucket does not respond")

// task is a goroutine that calls the application's bucket. A file system that
// hangs ignores contexts, so the node itself never makes such a call.
type task struct {
	bucket *Bucket
	done   chan struct{} // closed when the goroutine has set err
	err    error
	left   atomic.Bool // set by the first to leave: the goroutine or its caller
}

// start runs f as a task. If the caller has abandoned the task, the task calls
// cleanUp afterwards, which may be nil.
func (b *Bucket) start(f func() error, cleanUp func()) *task {
	t := &task{bucket: b, done: make(chan struct{})}
	if b.abandoned.Load() >= maxAbandoned {
		f = func() error { return errStalled }
	}

	go func() {
		t.err = f()
		close(t.done)
		if t.left.Swap(true) {
			if cleanUp != nil {
				cleanUp()
			}
			b.abandoned.Add(-1)
		}
	}()
	return t
}

// wait returns the error of the task. If the task stalls, wait cancels ctx.
// When ctx ends, wait abandons the task and returns false.
func (t *task) wait(ctx context.Context, cancel context.CancelCauseFunc) (finished bool, err error) {
	stall := time.AfterFunc(stallTimeout, func() { cancel(errStalled) })
	defer stall.Stop()
	select {
	case <-t.done:
	case <-ctx.Done():
		if t.abandon() {
			return false, context.Cause(ctx)
		}
	}
	return true, t.err
}

// abandon leaves the task to itself, or returns false if it has ended.
func (t *task) abandon() bool {
	if t.left.Swap(true) {
		return false
	}
	t.bucket.abandoned.Add(1)
	return true
}

// withClose returns a context that also ends with Close.
func (b *Bucket) withClose(ctx context.Context) (context.Context, context.CancelCauseFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	if b.ctx.Err() != nil {
		cancel(chaterr.ErrClosed)
	}
	stop := context.AfterFunc(b.ctx, func() { cancel(chaterr.ErrClosed) })
	return ctx, func(cause error) {
		stop()
		cancel(cause)
	}
}

// convert returns the error for the caller, given the result and the context of
// a task. It records the failures of the bucket for the findings.
func (b *Bucket) convert(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	if ctx.Err() != nil {
		if err = context.Cause(ctx); !errors.Is(err, errStalled) {
			return err
		}
	}

	b.logRate.Do(func() { b.options.Logger.Warn("a call of the bucket has failed", zap.Error(err)) })
	b.mu.Lock()
	defer b.mu.Unlock()
	b.failure = err
	return privateError{chaterr.ErrBucketUnavailable, err}
}

// call runs f as a task and waits for it. After an error f may still run, so
// the caller must not use the variables that f sets.
func (b *Bucket) call(ctx context.Context, f func(context.Context) error) error {
	ctx, cancel := b.withClose(ctx)
	defer cancel(nil)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}

	t := b.start(func() error { return f(ctx) }, nil)
	_, err := t.wait(ctx, cancel)
	return b.convert(ctx, err)
}

func (b *Bucket) delete(ctx context.Context, key string) error {
	if err := bucket.CheckKey(key); err != nil {
		return err
	}
	return b.call(ctx, func(ctx context.Context) error { return b.options.Bucket.Delete(ctx, key) })
}

// put passes r to the bucket through a pipe. So an abandoned task cannot touch
// r, and put can tell a slow reader from a slow bucket.
func (b *Bucket) put(ctx context.Context, key string, r io.Reader, size int64) error {
	if err := bucket.CheckKey(key); err != nil {
		return err
	}

	ctx, cancel := b.withClose(ctx)
	defer cancel(nil)
	from, to := io.Pipe()
	context.AfterFunc(ctx, func() { to.CloseWithError(context.Cause(ctx)) })
	t := b.start(func() error { return b.options.Bucket.Put(ctx, key, b.limitToSpace(key, from, size), size) }, nil)
	go func() { // a bucket that fails stops reading
		select {
		case <-t.done:
			from.CloseWithError(io.ErrClosedPipe)
		case <-ctx.Done():
		}
	}()

	stall := time.AfterFunc(stallTimeout, func() { cancel(errStalled) })
	stall.Stop()
	r = bucket.ExactReader(r, size)
	buffer := make([]byte, max(1, min(size, chunkSize)))
	var readErr, writeErr error
	paused := false
	for readErr == nil && writeErr == nil {
		n := 0
		start := time.Now()
		n, readErr = r.Read(buffer)
		if time.Since(start) >= longPause {
			paused = true
		}
		if n > 0 {
			stall.Reset(stallTimeout)
			_, writeErr = to.Write(buffer[:n])
			stall.Stop()
		}
	}
	to.CloseWithError(readErr)

	_, err := t.wait(ctx, cancel)
	switch {
	case readErr != nil && readErr != io.EOF:
		return readErr
	case errors.Is(err, errFull): // the bucket itself works
		b.fullLogRate.Do(func() { b.options.Logger.Warn("rejected an upload because the bucket is almost full; add disk space") })
		return errFull
	case err != nil && paused && ctx.Err() == nil: // no user can cause a finding
		return privateError{chaterr.ErrBucketUnavailable, err}
	case err == nil && writeErr != nil:
		err = fmt.Errorf("put %s: the bucket has not read all bytes", key)
	}
	return b.convert(ctx, err)
}

// list passes objects to yield until it returns false.
func (b *Bucket) list(ctx context.Context, prefix, after string, yield func(bucket.Object) bool) error {
	ctx, cancel := b.withClose(ctx)
	defer cancel(nil)

	objects := make(chan bucket.Object)
	t := b.start(func() error {
		for o, err := range b.options.Bucket.List(ctx, prefix, after) {
			if err != nil {
				return err
			}
			select {
			case objects <- o:
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		return nil
	}, nil)
	defer t.abandon()

	stall := time.AfterFunc(listTimeout, func() { cancel(errStalled) })
	defer stall.Stop()
	for {
		select {
		case o := <-objects:
			stall.Stop()
			if !yield(o) {
				return nil
			}
			stall.Reset(listTimeout)
		case <-t.done:
			return b.convert(ctx, t.err)
		case <-ctx.Done():
			return b.convert(ctx, ctx.Err())
		}
	}
}

// object is an open object. Each of its methods runs a task.
type object struct {
	bucket *Bucket
	ctx    context.Context
	cancel context.CancelCauseFunc

	// mu guards the fields below, because http.ServeContent can still read
	// while its caller closes. An abandoned task keeps r and buffer, and closes
	// r.
	mu     sync.Mutex
	r      io.ReadSeekCloser
	buffer []byte
	ended  bool // r is closed, or an abandoned task has it
}

func (b *Bucket) open(ctx context.Context, key string) (io.ReadSeekCloser, error) {
	if err := bucket.CheckKey(key); err != nil {
		return nil, err
	}

	o := &object{bucket: b}
	o.ctx, o.cancel = b.withClose(ctx)
	missing := false
	err := o.run(func() error {
		r, err := b.options.Bucket.Open(o.ctx, key)
		missing = errors.Is(err, fs.ErrNotExist)
		if err == nil {
			o.r = r
		} else if !missing {
			return err
		}
		return nil
	})

	if err == nil && missing {
		err = fmt.Errorf("open %s: %w", key, fs.ErrNotExist)
	}
	if err != nil {
		o.cancel(nil)
		return nil, err
	}
	return o, nil
}

// run is like Bucket.call, with the context of the object.
func (o *object) run(f func() error) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.ctx.Err() != nil {
		return o.bucket.convert(o.ctx, o.ctx.Err())
	}

	t := o.bucket.start(f, o.closeReader)
	finished, err := t.wait(o.ctx, o.cancel)
	o.ended = !finished
	return o.bucket.convert(o.ctx, err)
}

func (o *object) Read(p []byte) (int, error) {
	size := min(len(p), chunkSize)
	n := 0
	atEnd := false
	if err := o.run(func() (err error) {
		if len(o.buffer) < size {
			o.buffer = make([]byte, size)
		}
		if n, err = o.r.Read(o.buffer[:size]); err == io.EOF {
			atEnd = true
			err = nil
		}
		return err
	}); err != nil {
		return 0, err
	}

	copy(p, o.buffer[:n])
	if atEnd {
		return n, io.EOF
	}
	return n, nil
}

func (o *object) Seek(offset int64, whence int) (int64, error) {
	if whence == io.SeekStart && offset < 0 { // no failure of the bucket
		return 0, fmt.Errorf("seek to %d: %w", offset, fs.ErrInvalid)
	}

	var position int64
	if err := o.run(func() (err error) {
		position, err = o.r.Seek(offset, whence)
		return err
	}); err != nil {
		return 0, err
	}
	return position, nil
}

// Close does not wait for the bucket, and never fails.
func (o *object) Close() error {
	o.cancel(fs.ErrClosed)
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.ended {
		o.ended = true
		go o.closeReader()
	}
	return nil
}

func (o *object) closeReader() {
	if o.r != nil {
		_ = o.r.Close() // it was only read
	}
}
