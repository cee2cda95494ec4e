// Package heavy selects which expensive tests run, and their size. There are
// three levels:
//
//	go test ./...             skips the slowest tests
//	go test -tags heavy ./... runs them, too, as .ci/run does
//	go test -tags full ./...  uses the full sizes, as make release-check does
//
// To link a test with a whole node takes two seconds, even if the test is then
// skipped. A package that has hardly any fast tests therefore has the
// constraint "heavy || full" on its test files.
//
// An environment variable would not do: go test reuses the result of an earlier
// run if it does not notice that a variable has changed, and it does not notice
// variables that decide the default of a flag.
package heavy

import "testing"

// Choose returns the size of a test: small, unless it has the build tag full.
func Choose[T any](small, full T) T {
	if isFull {
		return full
	}
	return small
}

// Only skips a test without the build tag heavy or full. It is for tests that
// take many seconds and have no useful small form.
func Only(t testing.TB) {
	t.Helper()
	if !Enabled {
		t.Skip("this test needs -tags heavy")
	}
}

// OnlyFull skips a test without the build tag full. It is for tests that take a
// minute, and that test our tools, or whose subject a faster test covers, too.
func OnlyFull(t testing.TB) {
	t.Helper()
	if !isFull {
		t.Skip("this test needs -tags full")
	}
}

// OrRace is Only for tests of half a second or more that also run with the race
// detector.
func OrRace(t testing.TB) {
	t.Helper()
	if !hasRaceDetector {
		Only(t)
	}
}
