// Package must keeps the setup of tests short. A check of the behavior under
// test belongs to github.com/alecthomas/assert/v2, which shows the difference.
package must

import (
	"testing"
	"time"
)

// Do panics if err is not nil. Unlike t.Fatal, it works on any goroutine.
func Do(err error) {
	if err != nil {
		panic(err)
	}
}

// Get returns v, and panics if err is not nil:
//
//	node := must.Get(chat.New(options))
func Get[T any](v T, err error) T {
	Do(err)
	return v
}

// Eventually waits until isTrue returns true, and returns how long that took.
// It fails the test after a minute. It polls every 10 ms, so use it inside
// synctest.Test, where waiting takes no time.
func Eventually(t testing.TB, what string, isTrue func() bool) time.Duration {
	t.Helper()
	start := time.Now()
	for !isTrue() {
		if time.Since(start) > time.Minute {
			t.Fatalf("not within a minute: %s", what)
		}
		time.Sleep(10 * time.Millisecond)
	}
	return time.Since(start)
}
