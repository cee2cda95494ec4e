//go:build unix

package main

import (
	"context"
	"encoding/json"
	"io"
	"strings"
	"testing"
	"time"

	"example.com/chat/fsm/state"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/rpc/client"
)

// lineWriter is a writer that receives one line in each call.
type lineWriter func(line string)

func (w lineWriter) Write(p []byte) (int, error) {
	w(string(p))
	return len(p), nil
}

// runLong runs the profile long, in which no message expires. It passes the
// number of messages in each line of the curve to onLine.
func runLong(ctx context.Context, t *testing.T, n string, onLine func(messages string)) (r result) {
	t.Helper()
	args := quickArgs(t, "long", "-n", n, "-conc", "16", "-clients", "2", "-rooms", "3", "-every", "50ms", "-retention", "1h")
	if err := run(ctx, args, lineWriter(func(line string) {
		if f := strings.Fields(line); f[0] != "#" {
			if err := json.Unmarshal([]byte(line), &r); err != nil {
				t.Errorf("%v, %q", err, line)
			}
		} else if len(f) == 1+len(strings.Fields(curveHeader)) && f[2] != "messages" {
			onLine(f[2])
		}
	}), io.Discard); err != nil {
		t.Fatal(err)
	}
	if r.N == 0 || r.Extra["restored_messages"] != float64(r.N) || r.Extra["apply_entry_max_ms"] == 0 {
		t.Errorf("got %+v, want all messages restored, and apply times", r)
	}
	return r
}

func TestLong_Complete(t *testing.T) {
	heavy.Only(t)
	t.Parallel()
	var last string
	if r := runLong(t.Context(), t, "101", func(messages string) { last = messages }); r.N != 101 || last != "101" {
		t.Errorf("the result has %d messages and the curve %q, want 101", r.N, last)
	}
}

// TestLong_Interrupted expects a result and a checked backup also after an
// interrupt.
func TestLong_Interrupted(t *testing.T) {
	heavy.Only(t)
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	runLong(ctx, t, "100000000", func(messages string) {
		if messages != "0" {
			cancel()
		}
	})
}

func TestOperationWindow(t *testing.T) {
	if operationWindow != state.OperationWindow {
		t.Errorf("got %v, want %v", operationWindow, state.OperationWindow)
	}
}

func TestApplyTimes_Merge(t *testing.T) {
	var a, sum applyTimes
	a.Entry.add(time.Second)
	a.Entry.add(slowApply)
	sum.merge(a)
	sum.merge(a)
	if want := (applyTimes{Entry: durationStats{time.Second, 2}}); sum != want {
		t.Errorf("got %+v, want %+v", sum, want)
	}
}

// TestCheckHistory checks a room that must have the messages 2 to 4.
func TestCheckHistory(t *testing.T) {
	text := newCheckedText("room", 20)
	for _, tt := range []struct {
		seqs  []uint64
		text  string
		valid bool
	}{
		{[]uint64{4, 3, 2}, text, true},
		{[]uint64{4, 3, 2, 1}, text, true},
		{nil, text, false},
		{[]uint64{4, 3}, text, false},
		{[]uint64{4, 2, 1}, text, false},
		{[]uint64{3, 2, 1}, text, false},
		{[]uint64{5, 4, 3, 2}, text, false},
		{[]uint64{4, 3, 2}, text + "x", false},
		{[]uint64{4, 3, 2}, newCheckedText("other", 20), false},
	} {
		history := func(yield func(client.Message, error) bool) {
			for _, seq := range tt.seqs {
				if !yield(client.Message{RoomID: "room", Seq: seq, Text: tt.text}, nil) {
					return
				}
			}
		}
		if _, err := checkHistory(history, 2, 4); (err == nil) != tt.valid {
			t.Errorf("%+v: %v", tt, err)
		}
	}
}
