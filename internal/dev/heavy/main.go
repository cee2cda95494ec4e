package heavy

import (
	"flag"
	"runtime/debug"
	"testing"
)

// Run runs the tests of a package that simulates many clusters. Call it from
// TestMain.
//
// Such tests keep little memory and allocate much, so the garbage collector
// runs all the time. Run lets the heap grow further between two collections,
// which saves a sixth of the CPU time. Benchmarks keep the default, because
// they stand for the programs of our users.
func Run(m *testing.M) int {
	flag.Parse()
	if flag.Lookup("test.bench").Value.String() == "" {
		debug.SetGCPercent(400)
	}
	return m.Run()
}
