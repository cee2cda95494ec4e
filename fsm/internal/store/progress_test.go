package store

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"example.com/chat/internal/dev/randomized"
)

// Each waiter wakes at its index and not earlier, in any order of calls. A
// waiter whose context ends is removed immediately.
func TestProgress_Waiters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n = 500
		var p progress
		var mu sync.Mutex
		wokenAt := map[uint64]int{}
		cancelled := 0
		errCancelled := errors.New("cancelled")
		ctx, cancel := context.WithCancelCause(t.Context())

		r := randomized.Rand(t)
		want := map[uint64]int{}
		for range n {
			index := 1 + r.Uint64N(n/2)
			patient := r.IntN(4) > 0
			with := ctx
			if patient {
				with = t.Context()
				want[index]++
			}
			go func() {
				err := p.wait(with, index, nil, nil)
				mu.Lock()
				defer mu.Unlock()
				switch {
				case err == nil && p.get() < index:
					t.Errorf("woken at index %d, want %d", p.get(), index)
				case err == nil:
					wokenAt[index]++
				case err == errCancelled && !patient:
					cancelled++
				default:
					t.Errorf("got %v", err)
				}
			}()
		}
		synctest.Wait()
		if len(p.waiters) != n {
			t.Fatalf("%d waiters, want %d", len(p.waiters), n)
		}

		cancel(errCancelled)
		synctest.Wait()
		patient := 0
		for _, k := range want {
			patient += k
		}
		if cancelled != n-patient || len(p.waiters) != patient {
			t.Fatalf("%d waiters were cancelled and %d remain, want %d and %d", cancelled, len(p.waiters), n-patient, patient)
		}

		for index := uint64(0); index <= n/2; {
			index += r.Uint64N(20)
			p.advance(index)
			p.advance(index / 2) // a lower index has no effect
			synctest.Wait()
			if p.get() != index {
				t.Fatalf("at %d, want %d", p.get(), index)
			}
			for at, k := range want {
				if got := wokenAt[at]; (at <= index && got != k) || (at > index && got != 0) {
					t.Errorf("at index %d: woke %d of %d waiters for %d", index, got, k, at)
				}
			}
		}

		keepsWaiter := slices.ContainsFunc(p.waiters[:cap(p.waiters)], func(w *waiter) bool { return w != nil })
		if len(p.waiters) != 0 || keepsWaiter {
			t.Error("the heap is not empty")
		}
		if err := p.wait(ctx, p.get(), nil, nil); err != nil {
			t.Errorf("index already applied: got %v", err)
		}
	})
}

// A fault wakes all waiters.
func TestProgress_Stop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p progress
		errFault := errors.New("test error")
		fault := make(chan struct{})
		got := make(chan error, 100)
		for i := range cap(got) {
			go func() { got <- p.wait(t.Context(), uint64(1+i%7), fault, func() error { return errFault }) }()
		}
		synctest.Wait()

		close(fault)
		for range cap(got) {
			if err := <-got; err != errFault {
				t.Errorf("got %v, want %v", err, errFault)
			}
		}
		if len(p.waiters) != 0 {
			t.Errorf("%d waiters are left", len(p.waiters))
		}
	})
}
