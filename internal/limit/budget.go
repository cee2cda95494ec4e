package limit

import "sync"

// maxLateReservation is the largest reservation in bytes after the shared bytes
// of a Budget are used up.
const maxLateReservation = 2 << 20

// Budget bounds the memory that callers hold and that cannot be taken from
// them. It is safe for concurrent use.
type Budget[K comparable] struct {
	shared, perCaller int

	mu    sync.Mutex // guards the fields below
	total int
	held  map[K]int
}

// NewBudget returns a Budget that refuses a caller with perCaller bytes or more
// while all callers have shared bytes or more. During this time, it also
// refuses each reservation of more than 2 MiB.
func NewBudget[K comparable](shared, perCaller int) *Budget[K] {
	return &Budget[K]{shared: shared, perCaller: perCaller, held: map[K]int{}}
}

// Reserve counts bytes until the first call of release. It returns false if the
// caller is refused.
func (b *Budget[K]) Reserve(caller K, bytes int) (release func(), ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.total >= b.shared && (b.held[caller] >= b.perCaller || bytes > maxLateReservation) {
		return nil, false
	}
	b.addLocked(caller, bytes)
	return func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.addLocked(caller, -bytes)
		bytes = 0
	}, true
}

func (b *Budget[K]) addLocked(caller K, bytes int) {
	b.total += bytes
	if b.held[caller] += bytes; b.held[caller] == 0 {
		delete(b.held, caller)
	}
}
