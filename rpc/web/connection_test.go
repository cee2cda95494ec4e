package web

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

// TestAdapter_EmptyBody: only HTTP/2 needs a read deadline for an empty body.
func TestAdapter_EmptyBody(t *testing.T) {
	for version, want := range map[int]bool{1: false, 2: true} {
		a, _ := adapt(httptest.NewRecorder(), &http.Request{ProtoMajor: version})
		if got := errors.Is(a.SetReadDeadline(time.Now()), http.ErrNotSupported); got != want {
			t.Errorf("HTTP/%d: tries to set the deadline: got %t, want %t", version, got, want)
		}
	}
}
