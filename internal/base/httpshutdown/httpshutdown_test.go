package httpshutdown

import (
	"context"
	"errors"
	"net/http"
	"runtime"
	"testing"

	"example.com/chat/internal/base/chaterr"
)

func callOnServer(s *http.Server) context.Context {
	return context.WithValue(context.Background(), http.ServerContextKey, s)
}

// The first stream of a server may arrive after Shutdown has begun.
func TestWatcher_LateStream(t *testing.T) {
	server := &http.Server{}
	if err := server.Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	ctx := NewWatcher(t.Context()).Context(callOnServer(server))
	if err := context.Cause(ctx); !errors.Is(err, chaterr.ErrDraining) {
		t.Errorf("got %v, want ErrDraining", err)
	}
}

func TestWatcher_OneContextPerLiveServer(t *testing.T) {
	w, call := NewWatcher(t.Context()), callOnServer(&http.Server{})
	w.Context(callOnServer(&http.Server{}))
	runtime.GC()
	if first := w.Context(call); w.Context(call) != first || len(w.contexts) != 1 {
		t.Errorf("got %d contexts, want the same one for both calls", len(w.contexts))
	}
}
