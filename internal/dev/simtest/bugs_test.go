//go:build heavy || long || race

package simtest

import (
	"flag"
	"testing"

	"example.com/chat/internal/dev/mutant"
)

var bugs = flag.Bool("bugs", false, "run TestSimulation_FindsBugs, which compiles the nodes once for each bug")

// TestSimulation_FindsBugs brings back defects that the nodes once had, and
// expects that TestSimulation finds them.
func TestSimulation_FindsBugs(t *testing.T) {
	if !*bugs {
		t.Skip("run it with -bugs")
	}
	const (
		serverID = `return nodeID + "/" + instance`
		probeOld = `running, err := m.probeServer(ctx, old)`
		// fails if old is the leader itself
		callOld  = `running, err := m.options.Peers.Probe(ctx, old.ID, old.Address)`
		isSafe   = `case !isSafeWithout(servers, departing, needed) || !hasSuccessor:`
		isMarked = `if r.ServerID == n.ServerID {`
	)
	for name, tt := range map[string]struct{ file, code, replacement, schedule, violation string }{
		"a replaced server votes in the place of the new one": {"internal/peer/nodeinfo/nodeinfo.go", serverID, "return nodeID", "replacements", "message "},
		"a server without data leads a cluster of one":        {"internal/peer/nodeinfo/nodeinfo.go", serverID, "return nodeID", "bootstrapNodes", "message "},
		"a leader does not know that it runs":                 {"membership/join.go", probeOld, callOld, "duplicates", "has replaced it"},
		"a leader removes voters that it needs":               {"membership/serverchange.go", isSafe, "case !hasSuccessor:", "operators", "removed the quorum"},
		"a leader reads without asking the voters":            {"fsm/internal/replica/readindex.go", "r.confirmTerm(ctx, run, term)", "true", "bursts", "a linearizable read"},
		"a removed server returns":                            {"membership/join.go", isMarked, "if false {", "operators", "is a server again"},
	} {
		t.Run(name, func(t *testing.T) {
			mutant.Expect(t, []mutant.Edit{{File: tt.file, Old: tt.code, New: tt.replacement}}, tt.violation,
				"-tags", "heavy", "-run", "TestSimulation$/"+tt.schedule, "-seeds", "100")
		})
	}
}
