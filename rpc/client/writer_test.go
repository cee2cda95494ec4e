package client

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"example.com/chat/rpc/chatpb"
)

// newTestWriter returns a writer that passes the text of each call to call.
func newTestWriter(ctx context.Context, call func(ctx context.Context, text string) error) *MessageWriter {
	return newMessageWriter(ctx, Draft{OperationID: new(Client).NewOperationID()},
		func(ctx context.Context, d Draft) (Receipt, error) { return Receipt{Seq: 1}, call(ctx, d.Text) },
		func(ctx context.Context, req *chatpb.AppendMessageRequest) error { return call(ctx, req.Text) })
}

func TestMessageWriter_NoText(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for ctx, text := range map[context.Context]string{t.Context(): "\x00", ended: "too late"} {
		w := newTestWriter(ctx, func(context.Context, string) error {
			t.Error("the writer has made a call")
			return nil
		})

		_, err := io.WriteString(w, text)
		closeErr := w.Close()
		if !errors.Is(err, ctx.Err()) || !errors.Is(closeErr, ctx.Err()) {
			t.Errorf("got %v and %v, want %v", err, closeErr, ctx.Err())
		}
		if _, err := io.WriteString(w, "more"); err == nil {
			t.Error("a write after Close has succeeded")
		}
	}
}

// While the cluster has no leader, a writer accepts little text. It sends all
// of it later, unless its context or its patience ends.
func TestMessageWriter_Outage(t *testing.T) {
	for _, tt := range []struct {
		outage, deadline, most time.Duration
		want                   error
	}{
		{30 * time.Second, time.Hour, 40 * time.Second, nil},
		{time.Hour, 10 * time.Second, 10*time.Second + interruptTimeout, context.DeadlineExceeded},
		{time.Hour, time.Hour, streamTimeout + 2*interruptTimeout, ErrNoLeader},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), tt.deadline)
			defer cancel()
			start := time.Now()
			sent := 0
			w := newTestWriter(ctx, func(_ context.Context, text string) error {
				if sent > 0 && time.Since(start) < tt.outage {
					return ErrNoLeader
				}
				sent += len(text)
				return nil
			})

			var accepted atomic.Int64
			time.AfterFunc(5*time.Second, func() {
				if n := accepted.Load(); n > 2*(maxUnsentBytes+maxTextBytes) {
					t.Errorf("the writer holds %d bytes", n)
				}
			})

			var err error
			for i := 0; i < 300 && err == nil; i++ {
				_, err = io.WriteString(w, strings.Repeat("x", 1000))
				accepted.Add(1000)
			}
			closeErr := w.Close()
			took := time.Since(start)
			hasLostText := err == nil && sent != 300_000
			if !errors.Is(err, tt.want) || !errors.Is(closeErr, tt.want) || took > tt.most || hasLostText {
				t.Errorf("%+v: got %v and %v after %v, with %d bytes", tt, err, closeErr, took, sent)
			}
		})
	}
}

func TestMessage_Append(t *testing.T) {
	for _, tt := range []struct {
		state      StreamState
		offset     int
		text, want string
		ok         bool
	}{
		{StreamOpen, 2, "c", "abc", true},
		{StreamOpen, 1, "bc", "abc", true},
		{StreamOpen, 0, "a", "ab", true},
		{StreamOpen, 3, "d", "ab", false},
		{StreamStopped, 2, "c", "ab", true},
	} {
		m := Message{Text: "ab", StreamState: tt.state}
		if ok := m.Append(AppendedText{Offset: tt.offset, Text: tt.text}); ok != tt.ok || m.Text != tt.want {
			t.Errorf("%+v: got %q, %v", tt, m.Text, ok)
		}
	}
}
