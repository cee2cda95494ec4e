package limit

import (
	"sync"
	"time"
)

// maxCallers is the number of callers that Rates and Backoff remember. Another
// caller replaces any of them.
const maxCallers = 65_536

// Rates limits how often each caller does something. It is safe for concurrent
// use.
//
// It stores one time for each caller (the generic cell rate algorithm): when
// the caller would have used up nothing any more.
type Rates[K comparable] struct {
	interval, burst time.Duration // interval is 0 without a limit

	mu        sync.Mutex // guards usedUntil
	usedUntil map[K]time.Time
}

// NewRates allows n events in each period, and as many at once as are allowed
// in the time burst. A negative n disables the limit.
func NewRates[K comparable](n int, period, burst time.Duration) *Rates[K] {
	r := &Rates[K]{burst: burst, usedUntil: map[K]time.Time{}}
	if n > 0 {
		r.interval = period / time.Duration(n)
	}
	return r
}

// Take counts an event of a caller. If the caller had too many, it does not
// count the event, and returns the time until the next one is allowed.
func (r *Rates[K]) Take(caller K) (wait time.Duration) { return r.TakeN(caller, 1) }

// TakeN counts n events at once. If they are more than the burst allows, the
// caller must wait until none counts any more.
func (r *Rates[K]) TakeN(caller K, n int) (wait time.Duration) {
	if r.interval == 0 {
		return 0
	}
	cost := time.Duration(n) * r.interval
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	until := r.usedUntil[caller]
	if until.Before(now) {
		until = now
	}
	if wait = until.Sub(now) + min(cost, r.burst) - r.burst; wait > 0 {
		return wait
	}
	makeRoom(r.usedUntil)
	r.usedUntil[caller] = until.Add(cost)
	return 0
}

// Count counts an event that has already happened, even if the caller had too
// many.
func (r *Rates[K]) Count(caller K) { r.CountN(caller, 1) }

// CountN is Count for n events.
func (r *Rates[K]) CountN(caller K, n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	until := r.usedUntil[caller]
	if now := time.Now(); until.Before(now) {
		until = now
	}
	makeRoom(r.usedUntil)
	r.usedUntil[caller] = until.Add(time.Duration(n) * r.interval)
}

// Wait returns the time until the events of a caller no longer exceed the
// burst, or 0.
func (r *Rates[K]) Wait(caller K) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	until, ok := r.usedUntil[caller]
	if !ok {
		return 0
	}
	return max(0, time.Until(until)-r.burst)
}

// Return undoes a Take.
func (r *Rates[K]) Return(caller K) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if until, ok := r.usedUntil[caller]; ok {
		r.usedUntil[caller] = until.Add(-r.interval)
	}
}

func makeRoom[K comparable, V any](callers map[K]V) {
	for other := range callers {
		if len(callers) < maxCallers {
			return
		}
		delete(callers, other)
	}
}

const (
	// freeFailures is the number of failures before the first wait.
	freeFailures = 5
	maxBackoff   = time.Minute
	// forgetTime is the time without a failure after which earlier ones do not
	// count.
	forgetTime = time.Hour
)

// Backoff makes a caller wait after repeated failures: after the fifth one for
// a second, and then twice as long after each further one, up to a minute. It
// is safe for concurrent use.
type Backoff[K comparable] struct {
	mu       sync.Mutex // guards failures
	failures map[K]failures
}

type failures struct {
	count int
	last  time.Time
}

// NewBackoff returns a Backoff without failures.
func NewBackoff[K comparable]() *Backoff[K] { return &Backoff[K]{failures: map[K]failures{}} }

// Wait returns the time until the next attempt of a caller, or 0.
func (b *Backoff[K]) Wait(caller K) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	f := b.failures[caller]
	if f.count < freeFailures {
		return 0
	}
	delay := min(time.Second<<min(f.count-freeFailures, 10), maxBackoff)
	return max(0, delay-time.Since(f.last))
}

// Fail counts a failure.
func (b *Backoff[K]) Fail(caller K) {
	b.mu.Lock()
	defer b.mu.Unlock()
	f := b.failures[caller]
	if time.Since(f.last) > forgetTime {
		f.count = 0
	}
	makeRoom(b.failures)
	b.failures[caller] = failures{f.count + 1, time.Now()}
}

// Reset forgets the failures of a caller.
func (b *Backoff[K]) Reset(caller K) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.failures, caller)
}
