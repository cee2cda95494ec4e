//go:build linux && full

package soaktest

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"example.com/chat/rpc/client"
)

// ledger records what was acknowledged and what has arrived. It is safe for
// concurrent use.
type ledger struct {
	mu        sync.Mutex
	receipts  map[string][]string    // by room: the text of each sequence number
	delivered map[[2]string][]string // by receiver and room: texts in their order
	erased    map[string]bool        // by text
	counts    map[string]int
	latencies []time.Duration // of the sends since the last call of takeLatencies
}

func newLedger() *ledger {
	return &ledger{
		receipts:  map[string][]string{},
		delivered: map[[2]string][]string{},
		erased:    map[string]bool{},
		counts:    map[string]int{},
	}
}

func (l *ledger) count(what string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.counts[what]++
}

func (l *ledger) addReceipt(r client.Receipt, text string, latency time.Duration) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.counts["receipts"]++
	l.latencies = append(l.latencies, latency)

	texts := l.receipts[r.RoomID]
	for uint64(len(texts)) < r.Seq {
		texts = append(texts, "")
	}
	if other := texts[r.Seq-1]; other != "" {
		return fmt.Errorf("%q and %q both have the number %d", text, other, r.Seq)
	}
	texts[r.Seq-1] = text
	l.receipts[r.RoomID] = texts
	return nil
}

func (l *ledger) addVisitorText(text string, isErased bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.erased[text] = isErased
}

func (l *ledger) addDelivery(receiver, room, text string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	key := [2]string{receiver, room}
	l.delivered[key] = append(l.delivered[key], text)
}

// takeLatencies returns those of the sends since its last call, sorted.
func (l *ledger) takeLatencies() (latencies []time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	latencies = l.latencies
	l.latencies = nil
	slices.Sort(latencies)
	return latencies
}

func (l *ledger) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return fmt.Sprint(l.counts)[len("map"):]
}

// checkDeliveries expects that a receiver has each acknowledged message of a
// room once, and in order.
func (l *ledger) checkDeliveries(receiver, room string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return compareTexts(l.delivered[[2]string{receiver, room}], l.receipts[room])
}

// checkHistory expects the acknowledged messages that were not erased.
func (l *ledger) checkHistory(room string, history []client.Message) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	var texts []string
	for _, m := range history {
		if m.Text != "" {
			texts = append(texts, m.Text)
		}
	}
	want := slices.DeleteFunc(slices.Clone(l.receipts[room]), func(text string) bool { return l.erased[text] })
	return compareTexts(texts, want)
}

func compareTexts(got, want []string) error {
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			return fmt.Errorf("message %d is %q, want %q", i+1, got[i], want[i])
		}
	}
	if len(got) != len(want) {
		return fmt.Errorf("got %d messages, want %d", len(got), len(want))
	}
	return nil
}
