package backup

import (
	"context"
	"sync"
	"time"
)

// hedgeDelay is how long a request for which users wait may take before a second
// one begins. The delay doubles up to maxHedgeDelay.
const hedgeDelay, maxHedgeDelay = 1500 * time.Millisecond, 12 * time.Second

// hedge returns the result of an idempotent call of the bucket. While changes
// wait for the bucket, one request that hangs would stop the chat. So hedge then
// repeats the call at doubling intervals, and returns the first success.
//
// Earlier calls continue, because the bucket may only be slow, and may reject a
// duplicate. So hedge returns an error only when no call is running any more.
func hedge[T any](ctx context.Context, g *Gate, call func(context.Context) (T, error)) (T, error) {
	if !g.isNeeded() {
		return call(ctx)
	}

	var calls sync.WaitGroup
	defer calls.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	type result struct {
		value T
		err   error
	}
	results := make(chan result)
	returned := make(chan struct{})
	defer close(returned)
	attempt := func() {
		value, err := call(ctx)
		select {
		case results <- result{value, err}:
		case <-returned:
		}
	}

	calls.Go(attempt)
	running := 1
	delay := hedgeDelay
	next := time.After(delay)
	for {
		select {
		case r := <-results:
			running--
			if r.err == nil || running == 0 {
				return r.value, r.err
			}
		case <-next:
			calls.Go(attempt)
			running++
			delay = min(2*delay, maxHedgeDelay)
			next = time.After(delay)
		}
	}
}
