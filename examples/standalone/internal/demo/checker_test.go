//go:build heavy || full

package demo

import (
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/rpc/client"
)

// parseMessage converts a word such as "a2:3" to the second message of the
// sender a, with the sequence number 3.
func parseMessage(word string) client.Message {
	n, seq, _ := strings.Cut(word[1:], ":")
	m := client.Message{Sender: word[:1], Text: word[:1] + " " + n}
	m.Seq, _ = strconv.ParseUint(seq, 10, 64)
	return m
}

// runChecker passes the words of a script to a checker. "+a:3" is the next
// receipt of the sender a, and all other words are messages of the view.
func runChecker(script string) *checker {
	c := newChecker("the view", 0, []string{"a", "b"})
	for word := range strings.FieldsSeq(script) {
		if receipt, ok := strings.CutPrefix(word, "+"); ok {
			m := parseMessage(receipt)
			c.addReceipt(m.Sender, m.Seq)
		} else {
			c.addMessage(parseMessage(word))
		}
	}
	return c
}

// TestChecker checks the counts and the description for each kind of fault.
func TestChecker(t *testing.T) {
	for name, tt := range map[string]struct {
		script string
		want   [3]int // delivered, lost, duplicated
		fault  string
	}{
		"good":                       {"+a:1 a1:1 b1:2 a2:3 +a:3 +b:2", [3]int{3, 0, 0}, ""},
		"failed sends":               {"a1:1 +a:0 +a:0 a3:2 +a:2", [3]int{2, 0, 0}, ""},
		"other users":                {"x9:1 +a:2 a1:2", [3]int{1, 0, 0}, ""},
		"sequence number used twice": {"+a:1 +a:1 a2:1", [3]int{1, 1, 0}, `lacks the acknowledged message "a 1"`},
		"lost, others delivered":     {"+a:1 +a:2 a2:2", [3]int{1, 1, 0}, "lacks"},
		"acknowledged too late":      {"a2:1 +a:1 +a:1", [3]int{1, 1, 0}, "lacks"},
		"lost at the end":            {"+a:1 a1:1 +a:2", [3]int{1, 1, 0}, `lacks the acknowledged message "a 2"`},
		"applied twice":              {"+a:1 a1:1 a1:2", [3]int{1, 0, 1}, `contains "a 1" twice`},
		"delivered twice":            {"+a:1 a1:1 +a:2 a2:2 a1:1", [3]int{2, 0, 1}, "twice"},
		"not as the receipt":         {"+a:1 b1:1 a1:2 +b:2", [3]int{2, 0, 2}, "but the receipt has"},
		"a gap":                      {"+a:1 a1:1 +a:3 a2:3", [3]int{2, 0, 0}, "sequence number 3 after 1"},
		"not as it was sent":         {"+a:0 +a:1 a2:1 a1:2", [3]int{1, 0, 0}, `"a 1" after message 2`},
	} {
		t.Run(name, func(t *testing.T) {
			c := runChecker(tt.script)
			c.finish()
			if got := [3]int{c.delivered, c.lost, c.duplicated}; got != tt.want {
				t.Errorf("got %v, want %v", got, tt.want)
			}
			if err := c.err(); (err == nil) != (tt.fault == "") || (err != nil && !strings.Contains(err.Error(), tt.fault)) {
				t.Errorf("got %v, want %q", err, tt.fault)
			}
		})
	}
}

// TestChecker_History checks that a history must agree with the receipts, and
// must be equal to the view of the subscriber.
func TestChecker_History(t *testing.T) {
	for name, tt := range map[string]struct {
		history          string
		lost, duplicated int
		late, differs    bool // late changes the time of the first message
	}{
		"good":                  {history: "a1:1 b1:2 a2:3"},
		"lost":                  {history: "a1:1 b1:2", lost: 1, differs: true},
		"duplicated":            {history: "a1:1 b1:2 a2:3 a1:4", duplicated: 1, differs: true},
		"an additional message": {history: "a1:1 b1:2 a2:3 b2:4", differs: true},
		"another time":          {history: "a1:1 b1:2 a2:3", late: true, differs: true},
	} {
		t.Run(name, func(t *testing.T) {
			c := runChecker("+a:1 +b:2 +a:3 a1:1 b1:2 a2:3")
			c.finish()
			var history []client.Message
			for word := range strings.FieldsSeq(tt.history) {
				history = append(history, parseMessage(word))
			}
			if tt.late {
				history[0].Time = time.Unix(1, 0)
			}

			c.checkHistory("n1", history)
			if c.lost != tt.lost || c.duplicated != tt.duplicated || (c.err() != nil) != tt.differs {
				t.Errorf("got %d lost, %d duplicated, %v; want %+v", c.lost, c.duplicated, c.err(), tt)
			}
		})
	}
}

// TestTraffic_Outage checks that an outage lasts until the first send after the
// fault is acknowledged.
func TestTraffic_Outage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr := &traffic{checker: runChecker("")}
		before := time.Now()
		time.Sleep(time.Second)
		tr.startOutage()

		time.Sleep(300 * time.Millisecond)
		tr.recordSend("a", before, 1, nil)
		tr.recordSend("a", time.Now(), 0, client.ErrNoLeader)
		if d := tr.lastOutage(); d != 0 {
			t.Errorf("a failed send, or a send from before the fault, has ended the outage: %v", d)
		}

		after := time.Now()
		time.Sleep(160 * time.Millisecond)
		tr.recordSend("a", after, 2, nil)
		time.Sleep(time.Second)
		tr.recordSend("a", time.Now(), 3, nil)
		if d := tr.lastOutage(); d != 460*time.Millisecond {
			t.Errorf("got %v", d)
		}
	})
}

// TestTraffic_Percentiles checks that old latencies are not part of the
// percentiles.
func TestTraffic_Percentiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr := &traffic{checker: runChecker("")}
		for i := range maxLatencies + 100 { // the first hundred are dropped
			tr.recordSend("a", time.Now().Add(-time.Duration(i)*time.Millisecond), uint64(i+1), nil)
		}
		if c := tr.currentCounts(); c.P50 != 600 || c.P99 != 1090 {
			t.Errorf("got %v and %v", c.P50, c.P99)
		}
	})
}

// TestTraffic_SecondStart checks that the messages of an earlier start with the
// same data count neither as duplicates nor as a gap.
func TestTraffic_SecondStart(t *testing.T) {
	t.Parallel()
	addrs := startNode(t)
	for range 2 {
		tr, err := startTraffic(t.Context(), addrs, 1)
		assert.NoError(t, err)
		tr.startOutage()
		if _, err = tr.waitForReceipt(t.Context()); err == nil {
			err = tr.finish(t.Context())
		}
		tr.close()
		if c := tr.currentCounts(); err != nil || c.Delivered == 0 || c.Delivered != c.Acknowledged {
			t.Errorf("got %v: %v", c, err)
		}
	}
}
