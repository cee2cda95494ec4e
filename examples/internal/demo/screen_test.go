package demo

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"
)

// exampleView returns a view with all elements.
func exampleView() view {
	at := time.Date(2026, 1, 2, 12, 1, 31, 0, time.UTC)
	return view{
		uptime: 72 * time.Second, readyAfter: 800 * time.Millisecond, faults: 1, sinceFault: 12 * time.Second, outage: 460 * time.Millisecond,
		nodes: []nodeView{
			{id: "server1", addr: "127.0.0.1:8001", pid: 11, role: "down, restarts in 3 s"},
			{id: "server2", addr: "127.0.0.1:8002", pid: 12, role: "leader", term: 4, applied: 1200, answers: true},
			{id: "server3", addr: "127.0.0.1:8003", pid: 13, role: "follower", term: 4, applied: 1199, lag: 1, answers: true},
		},
		tolerance:     "tolerates no further failure",
		counts:        counts{Sent: 1100, Acknowledged: 1099, Delivered: 1099, P50: 2.04, P99: 9.5},
		url:           "http://localhost:8000",
		clientCommand: "go run ./examples/standalone client",
		addr:          "127.0.0.1:8001", dir: "/tmp/chat-1",
		events: []event{
			{time: at, text: "killed the leader, server1 (kill -9)", warning: true},
			{time: at.Add(time.Second), text: "server2 is the leader; no writes for 0.46 s; 0 lost, 0 duplicated"},
		},
	}
}

const frame80 = `Open http://localhost:8000 in a browser: two people chat there
3 nodes on this machine, ready in 0.8 s, up 1m12s

  node     address              pid  role                    term  applied  lag
  server1  127.0.0.1:8001         -  down, restarts in 3 s
  server2  127.0.0.1:8002        12  leader                     4     1200    0
  server3  127.0.0.1:8003        13  follower                   4     1199    1
The cluster tolerates no further failure

Sent 1100  acknowledged 1099  delivered 1099
Lost 0  duplicated 0
Latency 2.0 ms (p50), 9.5 ms (p99)
Leader failures 1  last 12s ago, no writes for 0.46 s

Other terminals: go run ./examples/standalone client --servers 127.0.0.1:8001
Logs: /tmp/chat-1/*.log

12:01:31 killed the leader, server1 (kill -9)
12:01:32 server2 is the leader; no writes for 0.46 s; 0 lost, 0 duplicated

c chat here   k kill -9 the leader   p pause it   a add a node   q quit`

const frame40 = `Open http://localhost:8000 to chat
3 nodes, ready in 0.8 s, up 1m12s

  node     role       term  applied  lag
  server1  down, restarts in 3 s
  server2  leader        4     1200    0
  server3  follower      4     1199    1
The cluster tolerates no further failure

Sent 1100  acked 1099  received 1099
Lost 0  duplicated 0
Latency 2.0 ms (p99 9.5 ms)
Failures 1  12s ago, outage 0.46 s

Logs: /tmp/chat-1/*.log

12:01:31 killed the leader, server1 (ki…
12:01:32 server2 is the leader; no writ…

c chat  k kill  p pause  a add  q quit`

// TestRenderFrame compares frames of three widths, without colours.
func TestRenderFrame(t *testing.T) {
	for width, want := range map[int]string{80: frame80, 120: frame80, 40: frame40} {
		lines := renderFrame(exampleView(), width, strings.Count(want, "\n")+1, false)
		if got := strings.Join(lines, "\n"); got != want {
			t.Errorf("%d columns:\n%s\nwant:\n%s", width, got, want)
		}
	}
}

// TestRenderFrame_Fits checks for many screen sizes that the frame fits, that
// it shows the keys, and that colours do not change the text.
func TestRenderFrame_Fits(t *testing.T) {
	v := exampleView()
	for range 200 {
		v.events = append(v.events, v.events...)[:min(2*len(v.events), 200)]
	}
	for _, width := range []int{1, 10, 39, 40, 71, 72, 80, 120, 300} {
		for _, height := range []int{1, 2, 10, 24, 25, 60} {
			bare := renderFrame(v, width, height, false)
			if len(bare) != height {
				t.Errorf("%d x %d: %d lines", width, height, len(bare))
			}
			for _, l := range bare {
				if utf8.RuneCountInString(l) > width || strings.ContainsAny(l, "\x1b\n") {
					t.Errorf("%d x %d: %q", width, height, l)
				}
			}
			if last := bare[len(bare)-1]; width >= 40 && !strings.Contains(last, "q quit") {
				t.Errorf("%d x %d: the last line is %q", width, height, last)
			}
			coloured := strings.Join(renderFrame(v, width, height, true), "\n")
			for _, c := range []string{bold, dim, red, green, yellow, plain} {
				coloured = strings.ReplaceAll(coloured, c, "")
			}
			if coloured != strings.Join(bare, "\n") {
				t.Errorf("%d x %d: colours change the text", width, height)
			}
		}
	}
}

// TestVerifier_Counts checks the counts for each kind of lost and duplicated
// messages.
func TestVerifier_Counts(t *testing.T) {
	acked := func(n int, seq uint64) func(*verifier) { return func(v *verifier) { v.recordReceipt(n, seq) } }
	delivered := func(n int, seq uint64) func(*verifier) { return func(v *verifier) { v.recordDelivery(n, seq) } }
	for name, tt := range map[string]struct {
		do   []func(*verifier)
		want [3]int // delivered, lost, doubled
	}{
		"good":                       {[]func(*verifier){acked(1, 7), delivered(1, 7), delivered(2, 8), acked(2, 8)}, [3]int{2, 0, 0}},
		"never acknowledged":         {[]func(*verifier){delivered(1, 7), delivered(3, 8), acked(3, 8)}, [3]int{2, 0, 0}},
		"sequence number used twice": {[]func(*verifier){acked(1, 7), acked(2, 7), delivered(2, 7)}, [3]int{1, 1, 0}},
		"lost, others delivered":     {[]func(*verifier){acked(1, 7), acked(2, 8), delivered(2, 8)}, [3]int{1, 1, 0}},
		"acknowledged too late":      {[]func(*verifier){delivered(2, 8), acked(1, 7), acked(2, 8)}, [3]int{1, 1, 0}},
		"lost at the end":            {[]func(*verifier){acked(1, 7), delivered(1, 7), acked(2, 8)}, [3]int{1, 1, 0}},
		"applied twice":              {[]func(*verifier){acked(1, 7), delivered(1, 7), delivered(1, 8)}, [3]int{1, 0, 1}},
		"delivered twice":            {[]func(*verifier){acked(1, 7), delivered(1, 7), acked(2, 8), delivered(2, 8), delivered(1, 7)}, [3]int{2, 0, 1}},
		"other number than receipt":  {[]func(*verifier){acked(1, 7), delivered(1, 8), delivered(2, 9), acked(2, 10)}, [3]int{2, 0, 2}},
	} {
		synctest.Test(t, func(t *testing.T) { // finish waits for missing messages
			v := newVerifier()
			for _, do := range tt.do {
				do(v)
			}
			if c := v.finish(); [3]int{c.Delivered, c.Lost, c.Duplicated} != tt.want {
				t.Errorf("%s: got %+v, want %v", name, c, tt.want)
			}
		})
	}
}

// TestVerifier_Outage checks that an outage lasts until the first send after
// the fault is acknowledged.
func TestVerifier_Outage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVerifier()
		before := time.Now()
		time.Sleep(time.Second)
		v.startOutage()
		time.Sleep(300 * time.Millisecond)
		v.recordLatency(before)
		if d := v.lastOutage(); d != 0 {
			t.Errorf("a send from before the fault has ended the outage: %v", d)
		}
		after := time.Now()
		time.Sleep(160 * time.Millisecond)
		v.recordLatency(after)
		v.recordLatency(time.Now())
		if d := v.lastOutage(); d != 460*time.Millisecond {
			t.Errorf("got %v", d)
		}
	})
}

// TestVerifier_Percentiles checks that old latencies are not part of the
// percentiles.
func TestVerifier_Percentiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVerifier()
		for i := range maxLatencies + 100 { // the first hundred are overwritten
			v.recordLatency(time.Now().Add(-time.Duration(i) * time.Millisecond))
		}
		if c := v.currentCounts(); c.P50 != 600 || c.P99 != 1090 {
			t.Errorf("got %v and %v", c.P50, c.P99)
		}
	})
}
