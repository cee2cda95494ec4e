package sink

import "time"

// forgetAfter is the number of successes after which a size that has timed out may
// be tried again. The cause may have been an outage.
const forgetAfter = 100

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

	// These fields describe the last timeout, and the batches since.
	tooMany   int           // the last size above 1 that has timed out, or 0
	budget    time.Duration // less than timeout if a proxy gives up earlier
	fastest   time.Duration
	successes int
}

// NewBatchSize returns a BatchSize that begins with its largest size.
func NewBatchSize(largest int, timeout time.Duration) *BatchSize {
	return &BatchSize{largest: largest, timeout: timeout, limit: largest}
}

// Limit returns the most items that the next batch should have.
func (b *BatchSize) Limit() int { return b.limit }

// RecordTimeout notes that a batch with this many items has run out of time.
func (b *BatchSize) RecordTimeout(items int, took time.Duration) {
	b.limit = 1
	b.budget = min(took, b.timeout)
	b.fastest = b.timeout
	b.successes = 0
	if items > 1 {
		b.tooMany = items
	}
}

// RecordSuccess allows twice as many items if they would probably not time out.
func (b *BatchSize) RecordSuccess(items int, took time.Duration) {
	b.fastest = min(b.fastest, took)
	b.successes++
	if b.successes == forgetAfter {
		b.tooMany = 0
		b.budget = b.timeout
	}

	// Some receivers need about as long for many items as for one.
	isConstant := took <= b.fastest*5/4 && (b.tooMany == 0 || 2*items < b.tooMany)
	if 2*took < b.budget*3/4 || isConstant {
		b.limit = min(max(b.limit, 2*items), b.largest)
	}
}
