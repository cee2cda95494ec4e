// Package heavy selects the size of expensive tests. By default they run in a small form, with fewer random schedules and
// shorter loads. With the build tag heavy they run in full, as in .ci/run:
//
//	go test -tags heavy ./...
//
// An environment variable would not do: go test reuses the result of an earlier run if it does not notice that a variable
// has changed, and it does not notice variables that decide the default of a flag.
package heavy

import "testing"

// Choose returns the size of a test: small by default, and full with the build tag heavy.
func Choose[T any](small, full T) T {
	if Enabled {
		return full
	}
	return small
}

// Only skips a test without the build tag heavy. It is for tests that take many seconds and have no useful small form.
func Only(t testing.TB) {
	t.Helper()
	if !Enabled {
		t.Skip("this test needs -tags heavy")
	}
}

// OrRace is Only for tests of some seconds that also run with the race detector.
func OrRace(t testing.TB) {
	t.Helper()
	if !hasRaceDetector {
		Only(t)
	}
}
