//go:build heavy || full || race

package simtest

import (
	"fmt"
	"sync"
	"time"
)

// history is the one history that all nodes of all clusters with one name must
// have. It receives what any node acknowledges or returns, also nodes that the
// cluster later replaces. All messages are in one room.
type history struct {
	start time.Time

	mu         sync.Mutex // guards what follows
	texts      map[uint64]string
	seqs       map[string]uint64
	origins    map[uint64]string // node and time at which a message was first seen
	last       uint64            // highest sequence number of an acknowledged message
	acked      int               // number of acknowledgements
	violations []string
}

func newHistory() *history {
	return &history{start: time.Now(), texts: map[uint64]string{}, seqs: map[string]uint64{}, origins: map[uint64]string{}}
}

// maxViolations limits what one schedule reports: the first violation is
// usually the cause of the others.
const maxViolations = 5

func (h *history) recordViolation(format string, args ...any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.recordViolationLocked(format, args...)
}

func (h *history) recordViolationLocked(format string, args ...any) {
	if len(h.violations) < maxViolations {
		h.violations = append(h.violations, fmt.Sprintf("%.3fs: ", time.Since(h.start).Seconds())+fmt.Sprintf(format, args...))
	}
}

func (h *history) violated() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.violations) > 0
}

// add checks a message that a node has returned: each sequence number has one
// text, and each text one sequence number.
func (h *history) add(node string, seq uint64, text string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.addLocked(node, seq, text)
}

func (h *history) addLocked(node string, seq uint64, text string) {
	if known, ok := h.texts[seq]; ok {
		if known != text {
			h.recordViolationLocked("message %d is %q at %s, but %q at %s", seq, text, node, known, h.origins[seq])
		}
		return
	}
	if known, ok := h.seqs[text]; ok {
		h.recordViolationLocked("%q is message %d at %s, but message %d at %s", text, seq, node, known, h.origins[known])
		return
	}

	h.texts[seq] = text
	h.seqs[text] = seq
	h.origins[seq] = fmt.Sprintf("%s (%.3fs)", node, time.Since(h.start).Seconds())
}

// acknowledge checks the receipt of a message.
func (h *history) acknowledge(node string, seq uint64, text string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.addLocked(node, seq, text)
	h.last = max(h.last, seq)
	h.acked++
}

// newest returns the highest sequence number of an acknowledged message.
func (h *history) newest() uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.last
}

// acknowledgements returns how many messages were acknowledged.
func (h *history) acknowledgements() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.acked
}
