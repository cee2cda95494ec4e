package web

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"reflect"
	"strings"
	"sync/atomic"
	"time"
)

// maxWrappers ends the search through wrappers that refer to each other.
const maxWrappers = 100

// adapter stands between the handler and the middleware of the application,
// which may have wrapped the response and the request body in any way. It uses
// what the wrappers offer, and rejects none of them. DESIGN.md has the rules.
//
// The methods for deadlines are safe for concurrent use.
type adapter struct {
	w       http.ResponseWriter // of the middleware
	request *http.Request       // of the middleware

	// deadlines is nil if the middleware does not support them. isHidden means
	// that they are behind a wrapper without Unwrap.
	deadlines deadlineSetter
	isHidden  bool

	isEncoded bool // the middleware has set Content-Encoding
	hasHeader bool // WriteHeader was called
	bodyBytes int64
	readErr   error // ends all reads; io.EOF after the body

	// onBuffered runs at the first flush that is not supported. It may be nil.
	onBuffered func()
	isBuffered bool

	running                            atomic.Int32 // reads, writes and flushes
	bodyEnded, readExpired, writeEnded atomic.Bool
}

type unwrapper interface{ Unwrap() http.ResponseWriter }

type deadlineSetter interface {
	SetReadDeadline(time.Time) error
	SetWriteDeadline(time.Time) error
}

var (
	_ http.Flusher  = (*adapter)(nil)
	_ http.Hijacker = (*adapter)(nil)
)

// adapt returns the response and the request that the handler must use.
func adapt(w http.ResponseWriter, r *http.Request) (*adapter, *http.Request) {
	a := &adapter{w: w, request: r, isEncoded: w.Header().Get("Content-Encoding") != ""}
	a.deadlines, a.isHidden = findWriter[deadlineSetter](w)
	if _, hasTimeout := r.Context().Deadline(); hasTimeout && a.isHidden {
		a.deadlines = nil // the middleware may take the connection away; see setDeadline
	}
	// With HTTP/2, a client can keep even an empty body open.
	a.bodyEnded.Store(r.ContentLength == 0 && r.ProtoMajor == 1)

	adapted := *r
	if r.Body != nil && r.Body != http.NoBody {
		adapted.Body = adaptedBody{a}
	}
	vary := strings.ToLower(strings.Join(w.Header().Values("Vary"), ","))
	middlewareCompresses := a.isEncoded || strings.Contains(vary, "accept-encoding")
	if middlewareCompresses {
		adapted.Header = r.Header.Clone()
		adapted.Header.Del("Accept-Encoding")
	}
	return a, &adapted
}

// findWriter returns the outermost writer that has the type T, or nil.
//
// Many wrappers, such as that of gin's gzip, embed the next writer but predate
// the method Unwrap. findWriter follows the embedded field too, and reports
// that as isHidden. Content must never take this shortcut.
func findWriter[T any](w http.ResponseWriter) (found T, isHidden bool) {
	for range maxWrappers {
		switch t := w.(type) {
		case T:
			return t, isHidden
		case unwrapper:
			w = t.Unwrap()
		case nil:
			return found, false
		default:
			w = embeddedWriter(w)
			isHidden = true
		}
	}
	return found, false
}

// embeddedWriter returns the exported field ResponseWriter of w, or nil.
func embeddedWriter(w http.ResponseWriter) (next http.ResponseWriter) {
	wrapper := reflect.Indirect(reflect.ValueOf(w))
	if wrapper.Kind() != reflect.Struct {
		return nil
	}
	field, ok := wrapper.Type().FieldByName("ResponseWriter")
	if !ok {
		return nil
	}

	if v, err := wrapper.FieldByIndexErr(field.Index); err == nil && v.CanInterface() {
		next, _ = v.Interface().(http.ResponseWriter)
	}
	return next
}

// callOptional calls an optional method of a wrapper. Many wrappers assert that
// the next writer has the method too, so a panic means "not supported".
func callOptional(method func() error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: %v", http.ErrNotSupported, p)
		}
	}()
	return method()
}

func (a *adapter) Header() http.Header { return a.w.Header() }

func (a *adapter) WriteHeader(status int) {
	a.hasHeader = true
	if a.isEncoded {
		a.Header().Del("Content-Length") // simple compressors forget that
	}
	// After a read timeout, net/http cancels all later requests of an HTTP/1
	// connection, also those for the application's own routes.
	if a.readExpired.Load() && a.request.ProtoMajor == 1 {
		a.Header().Set("Connection", "close")
	}
	a.w.WriteHeader(status)
}

func (a *adapter) Write(p []byte) (int, error) {
	if !a.hasHeader {
		a.WriteHeader(http.StatusOK)
	}
	a.running.Add(1)
	defer a.running.Add(-1)

	var err error
	rest := p
	// gin's gzip passes on each write that begins like gzip data unchanged,
	// even in the middle of a compressed response.
	if a.isEncoded && bytes.HasPrefix(p, []byte{0x1f, 0x8b}) {
		_, err = a.w.Write(p[:1])
		rest = p[1:]
	}
	if err == nil {
		_, err = a.w.Write(rest) // compressors with a buffer return wrong counts
	}

	if err != nil {
		a.writeEnded.Store(true)
		return 0, err
	}
	return len(p), nil
}

// Flush sends what was written, if the middleware allows that. If the client
// has disconnected, the next write fails.
func (a *adapter) Flush() {
	// The Flush of go-zero would still use a response that has timed out.
	if a.isBuffered || a.writeEnded.Load() || errors.Is(a.request.Context().Err(), context.Canceled) {
		return
	}

	a.hasHeader = true
	a.running.Add(1)
	defer a.running.Add(-1)
	a.isBuffered = callOptional(a.flushAll) != nil
	if a.isBuffered && a.onBuffered != nil {
		a.onBuffered()
	}
}

// flushAll flushes the response. The Flush of many wrappers, such as gin's,
// silently does nothing if the next writer lacks that method. So flushAll
// continues behind such a gap, or reports that it cannot.
func (a *adapter) flushAll() error {
	w := a.w
	needsFlush := true
	for range maxWrappers {
		wrapper, canUnwrap := w.(unwrapper)
		switch w.(type) {
		case interface{ Result() *http.Response }: // httptest.ResponseRecorder, a popular buffer
			return http.ErrNotSupported
		case http.Flusher, interface{ FlushError() error }:
			if needsFlush {
				if err := http.NewResponseController(w).Flush(); err != nil || isBare(w) {
					return err
				}
			}
			needsFlush = false
		case unwrapper:
			needsFlush = true
		default:
			return http.ErrNotSupported
		}

		if canUnwrap {
			w = wrapper.Unwrap()
			continue
		}
		w = embeddedWriter(w)
		if w == nil {
			break
		}
	}
	return nil
}

// Hijack takes over the connection, or returns an error that names the fix.
func (a *adapter) Hijack() (conn net.Conn, buffers *bufio.ReadWriter, err error) {
	if hijacker, _ := findWriter[http.Hijacker](a.w); hijacker != nil {
		err = callOptional(func() (err error) {
			conn, buffers, err = hijacker.Hijack()
			return err
		})
	}
	if err != nil || conn == nil || buffers == nil {
		return nil, nil, fmt.Errorf("a middleware of the application blocks WebSockets: "+
			"%T has no working Hijack or Unwrap method; let requests with the Upgrade header bypass it", a.w)
	}
	return conn, buffers, nil
}

// SetReadDeadline does nothing after the body. net/http then waits for the next
// request already, and a timeout would cancel this one.
func (a *adapter) SetReadDeadline(t time.Time) error {
	if a.bodyEnded.Load() {
		return nil
	}
	if !t.IsZero() && time.Until(t) <= 0 {
		a.readExpired.Store(true)
	}
	return a.setDeadline(deadlineSetter.SetReadDeadline, t)
}

func (a *adapter) SetWriteDeadline(t time.Time) error {
	return a.setDeadline(deadlineSetter.SetWriteDeadline, t)
}

// setDeadline leaves a connection alone that may serve another request by now,
// because a timeout middleware has responded without waiting for the handler.
func (a *adapter) setDeadline(set func(deadlineSetter, time.Time) error, t time.Time) error {
	isAbandoned := a.isHidden && a.request.Context().Err() != nil && a.running.Load() == 0
	mayBeReused := isAbandoned || a.writeEnded.Load()
	if a.deadlines == nil || mayBeReused {
		return http.ErrNotSupported
	}
	return callOptional(func() error { return set(a.deadlines, t) })
}

// isBare reports whether w is a writer of net/http itself.
func isBare(w http.ResponseWriter) bool {
	_, hasDeadlines := w.(deadlineSetter)
	_, isWrapper := w.(unwrapper)
	return hasDeadlines && !isWrapper
}

var errBodyConsumed = errors.New("the middleware has read the body without restoring it")

// adaptedBody is a request body that stays at its end. The body of PocketBase,
// for example, would start again.
type adaptedBody struct{ *adapter }

func (b adaptedBody) Close() error { return b.request.Body.Close() }

func (b adaptedBody) Read(p []byte) (n int, err error) {
	if b.readErr != nil {
		return 0, b.readErr
	}

	b.running.Add(1)
	defer b.running.Add(-1)
	n, b.readErr = b.request.Body.Read(p)
	b.bodyBytes += int64(n)

	if errors.Is(b.readErr, io.EOF) {
		if b.request.ProtoMajor == 1 {
			// net/http does this too, unless a middleware has read ahead.
			_ = b.SetReadDeadline(time.Time{})
		}
		b.bodyEnded.Store(true)
		if b.bodyBytes == 0 && b.request.ContentLength > 0 {
			b.readErr = errBodyConsumed
		}
	}
	return n, b.readErr
}

// explainReadError returns the cause and the fix if the application's server or
// middleware has ended the request body early, and otherwise "".
func (a *adapter) explainReadError() string {
	err := a.readErr
	_, isNetwork := errors.AsType[net.Error](err)
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded) && a.deadlines == nil:
		return fmt.Sprintf("took longer than the ReadTimeout of the application's server; "+
			"raise it, or give the middleware %T an Unwrap method", a.w)
	case err == nil, errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), isNetwork,
		errors.Is(a.request.Context().Err(), context.Canceled):
		return ""
	}
	return fmt.Sprintf("was cut off after %d bytes (%v); if a middleware of the application limits or reads "+
		"request bodies, exempt the routes of the chat", a.bodyBytes, err)
}

// withoutDeadline returns a context that ends if ctx is canceled, but not at
// its deadline. Frameworks give all requests the same few seconds, whereas a
// stream or a transfer takes any time and has limits of its own.
func withoutDeadline(ctx context.Context) (context.Context, context.CancelCauseFunc) {
	if _, ok := ctx.Deadline(); !ok {
		return context.WithCancelCause(ctx)
	}

	detached, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		if errors.Is(ctx.Err(), context.Canceled) {
			cancel(context.Cause(ctx))
		}
	})
	return detached, func(cause error) {
		stop()
		cancel(cause)
	}
}
