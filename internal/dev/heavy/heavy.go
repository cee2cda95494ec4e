// Package heavy selects which expensive tests run, and their size. There are
// three levels:
//
//	go test ./...             skips the slowest tests
//	go test -tags heavy ./... runs them, too, as .ci/run does
//	go test -tags long ./...  uses more random schedules and longer loads, as make long does
//
// To link a test with a whole node takes two seconds, even if the test is then
// skipped. A package that has hardly any fast tests therefore has the
// constraint "heavy || long" on its test files.
//
// An environment variable would not do: go test reuses the result of an earlier
// run if it does not notice that a variable has changed, and it does not notice
// variables that decide the default of a flag.
package heavy

import "testing"

// Choose returns the size of a test: full with the build tag long, and
// otherwise small.
func Choose[T any](small, full T) T {
	if isLong {
		return full
	}
	return small
}

// Only skips a test without the build tag heavy or long. It is for tests that
// take many seconds and have no useful small form.
func Only(t testing.TB) {
	t.Helper()
	if !Enabled {
		t.Skip("this test needs -tags heavy")
	}
}

// OnlyLong skips a test without the build tag long. It is for tests that take a
// minute, and that test our tools, or whose subject a faster test covers, too.
func OnlyLong(t testing.TB) {
	t.Helper()
	if !isLong {
		t.Skip("this test needs -tags long")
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
