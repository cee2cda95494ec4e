// Package httpshutdown tells a stream that its [http.Server] shuts down.
// Shutdown waits for responses and ignores WebSockets, so streams must end by
// themselves. That includes the streams of a gRPC server whose ServeHTTP is
// mounted on the HTTP server.
package httpshutdown

import (
	"context"
	"maps"
	"net/http"
	"reflect"
	"sync"
	"sync/atomic"
	"weak"

	"example.com/chat/internal/base/chaterr"
)

// Watcher has a context for each [http.Server] through which streams have
// arrived. It is safe for concurrent use, and keeps no server alive.
type Watcher struct {
	parent context.Context

	mu       sync.Mutex // guards contexts
	contexts map[weak.Pointer[http.Server]]serverContext
}

type serverContext struct {
	ctx    context.Context
	cancel context.CancelCauseFunc
}

// NewWatcher returns a Watcher whose contexts also end with parent.
func NewWatcher(parent context.Context) *Watcher {
	w := &Watcher{parent: parent, contexts: map[weak.Pointer[http.Server]]serverContext{}}
	// The contexts are not children of parent, which would keep them after
	// their servers are gone.
	context.AfterFunc(parent, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		for _, c := range w.contexts {
			c.cancel(context.Cause(parent))
		}
	})
	return w
}

// Context returns a context that ends with the parent, and with ErrDraining
// when the server of a call shuts down.
func (w *Watcher) Context(call context.Context) context.Context {
	server, _ := call.Value(http.ServerContextKey).(*http.Server)
	w.mu.Lock()
	defer w.mu.Unlock()
	if server == nil || w.parent.Err() != nil {
		return w.parent
	}

	key := weak.Make(server)
	if c, ok := w.contexts[key]; ok {
		return c.ctx
	}

	maps.DeleteFunc(w.contexts, func(old weak.Pointer[http.Server], _ serverContext) bool { return old.Value() == nil })
	ctx, cancel := context.WithCancelCause(context.Background())
	w.contexts[key] = serverContext{ctx, cancel}
	server.RegisterOnShutdown(func() { cancel(chaterr.ErrDraining) })
	if isShuttingDown(server) {
		cancel(chaterr.ErrDraining)
	}
	return ctx
}

// isShuttingDown reports whether Shutdown has begun, after which the server
// calls no further function of RegisterOnShutdown. That matters if the first
// stream of a server was still in a middleware. net/http has no method for the
// question. If its field changes, such a stream ends only with Drain, and
// TestWatcher_LateStream fails.
func isShuttingDown(server *http.Server) bool {
	field := reflect.ValueOf(server).Elem().FieldByName("inShutdown")
	if !field.IsValid() || field.Type() != reflect.TypeFor[atomic.Bool]() {
		return false
	}
	inShutdown := (*atomic.Bool)(field.Addr().UnsafePointer())
	return inShutdown.Load()
}
