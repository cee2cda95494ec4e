package sink

import "time"

// BatchSize keeps batches small enough for a receiver that has a fixed time for
// each. Without it, a slow receiver would repeat the start of a batch forever.
//
// Suppose that an item takes half a second, and a batch may take a minute. A batch
// of 256 items times out. The next ones have 1, 2, 4 and so on, up to 64, because
// twice as many would not fit. A BatchSize is not safe for concurrent use.
type BatchSize struct {
	largest int
	timeout time.Duration
	limit   int

	tooMany int           // the last size above 1 that has timed out, or 0
	fastest time.Duration // of the batches since the last timeout
}

// NewBatchSize returns a BatchSize that begins with its largest size.
func NewBatchSize(largest int, timeout time.Duration) *BatchSize {
	return &BatchSize{largest: largest, timeout: timeout, limit: largest}
}

// Limit returns the most items that the next batch should have.
func (b *BatchSize) Limit() int { return b.limit }

// RecordTimeout notes that a batch with this many items has run out of time.
func (b *BatchSize) RecordTimeout(items int) {
	b.limit = 1
	b.fastest = b.timeout
	if items > 1 {
		b.tooMany = items
	}
}

// RecordSuccess allows twice as many items if they would probably take less than
// three quarters of the timeout.
func (b *BatchSize) RecordSuccess(items int, took time.Duration) {
	b.fastest = min(b.fastest, took)

	// Some receivers need as long for one item as for many. So the time of the
	// fastest batch counts only once, unless the double has timed out before.
	expected := 2 * took
	if b.tooMany == 0 || 2*items < b.tooMany {
		expected -= b.fastest
	}

	if expected < b.timeout*3/4 {
		b.limit = min(max(b.limit, 2*items), b.largest)
	}
}
