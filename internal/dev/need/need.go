// Package need skips a test if the machine lacks something that the test needs.
//
// A package with a skipped test passes, so a workflow could lose a test without
// notice. Each function therefore has a variable that turns the skip into a
// failure, and a workflow sets that variable.
package need

import (
	"os"
	"testing"
)

// Root skips the test if err is not nil. It takes the error of a step that only
// root may do, such as a mount. With CHAT_ROOT=required, the test fails instead.
// "make test-root" runs each package whose test files call Root.
func Root(t testing.TB, err error) {
	t.Helper()
	skipOrFail(t, "CHAT_ROOT", err)
}

// System is [Root] for what an ordinary user has on most Linux machines, such as
// git, symbolic links and free space. Its variable is CHAT_SYSTEM.
func System(t testing.TB, err error) {
	t.Helper()
	skipOrFail(t, "CHAT_SYSTEM", err)
}

// Python is [Root] for python3, which .ci/run installs. Its variable is
// CHAT_PYTHON.
func Python(t testing.TB, err error) {
	t.Helper()
	skipOrFail(t, "CHAT_PYTHON", err)
}

func skipOrFail(t testing.TB, variable string, err error) {
	t.Helper()
	if err == nil {
		return
	}
	if os.Getenv(variable) != "required" {
		t.Skipf("%v; with %s=required, this is a failure", err, variable)
	}
	t.Fatalf("%s=required, but this machine cannot run the test: %v", variable, err)
}
