//go:build heavy || full || race

package simtest

import (
	"flag"
	"slices"
	"testing"

	"example.com/chat/internal/dev/mutant"
)

var bugs = flag.Bool("bugs", false, "run TestSimulation_FindsBugs, which compiles the nodes once for each bug")

// TestSimulation_FindsBugs brings back defects that the nodes once had, and
// expects that TestSimulation finds them.
func TestSimulation_FindsBugs(t *testing.T) {
	if !*bugs {
		t.Skip(`run it with -bugs, as "make release-check" does`)
	}
	t.Setenv("CHAT_RANDOM_RUNS", "100")

	const (
		serverID = `return nodeID + "/" + instance`
		probeOld = `running, err := m.probeServer(ctx, old)`
		// fails if old is the leader itself
		callOld  = `running, err := m.options.Peers.Probe(ctx, old.ID, old.Address)`
		isSafe   = `case !isSafeWithout(servers, departing, needed) || !hasSuccessor:`
		isStall  = `case stall != nil && !wasStalled:`
		isMarked = `if r.ServerID == n.ServerID {`

		checkOld  = `isGone, err = m.probeOldServer(ctx, old, n)`
		readMarks = `if err := m.options.Raft.Linearizable(ctx); err != nil {`
		// Only requests measure the silence of a server, and a gap restarts it.
		countByRequests = `
			if last, ok := lastProbes.Swap([2]any{m, old.ServerID}, time.Now()); !ok || time.Since(last.(time.Time)) > 2*callTimeout {
				m.silences.recordResponse(old.ServerID, old.Address)
			}`
	)
	edit := func(file, code, replacement string) []mutant.Edit {
		return []mutant.Edit{{File: file, Old: code, New: replacement}}
	}
	sameID := edit("internal/peer/nodeinfo/nodeinfo.go", serverID, "return nodeID")
	// Either of these two checks alone keeps the quorum.
	unchecked := append(edit("membership/serverchange.go", isSafe, "case !hasSuccessor:"),
		edit("membership/reconcile.go", "if responding > len(voters)/2 {", "if responding >= 0 {")...)
	slowHandover := slices.Concat(
		edit("membership/reconcile.go", "isStable || isNeededNow", "isStable || false && isNeededNow"),
		edit("membership/contact.go", "c.unanswered > 0 || c.info.Draining\n", "c.unanswered > 0\n"),
		edit("membership/contact.go", "isNewLeader && !hasDrainingVoter(servers, contacts)", "isNewLeader"),
		edit("membership/membership.go", "return handoverInterval", "return updateInterval"),
		edit("membership/membership.go", "another leader\n\tm.triggerUpdate()", "another leader"),
	)
	alternates := append(edit("rpc/client/endpoints.go", "if timedOut || now.Sub(start) >= retry.MinBackoff {", "if false {"),
		edit("rpc/client/endpoints.go", "return ep.isDown || ep.isSilent", "return false")...)
	readyAfterMove := append(edit("membership/membership.go", "(isListed && m.options", "(isServer && m.options"),
		edit("membership/membership.go", `problem == "" && m.hasMoved()`, "false")...)
	underLock := func(code string) string {
		return "if _, _, err = m.lockConfig(ctx); err == nil {\n" + code + "\nm.unlockConfig()\n}\n"
	}
	probesInTurn := append(edit("membership/join.go", checkOld, underLock(checkOld+countByRequests)),
		edit("membership/join.go", "const maxServers = 64", "const maxServers = 64\nvar lastProbes sync.Map")...)
	readsUnderLock := edit("membership/join.go", readMarks, underLock("err = m.options.Raft.Linearizable(ctx)")+"if err != nil {")
	for name, tt := range map[string]struct {
		edits               []mutant.Edit
		schedule, violation string
	}{
		"a replaced server votes in the place of the new one": {sameID, "replacements", "message "},
		"a server without data leads a cluster of one":        {sameID, "bootstrapNodes", "message "},
		"a leader does not know that it runs":                 {edit("membership/join.go", probeOld, callOld), "duplicates", "has replaced it"},
		"a leader removes voters that it needs":               {unchecked, "operators", "removed the quorum"},
		"a leader reads without asking the voters":            {edit("fsm/internal/replica/readindex.go", "r.confirmTerm(ctx, run, term)", "true"), "bursts", "a linearizable read"},
		"a node misses a sleep":                               {edit("fsm/internal/replica/clock/measure.go", "<= maxSleep", "<= 0"), "recoveries", "has the time"},
		"a slow disk stops a node":                            {edit("fsm/internal/replica/diskstall.go", isStall, isStall+" r.abandonDisk(stall)"), "recoveries", "has failed"},
		"a restart brings the past back":                      {edit("rpc/internal/handler/call_freshness.go", "freshness == CaughtUp", "true"), "recoveries", "after its restart"},
		"a node takes its vote with it":                       {edit("membership/serverchange.go", "case !s.mayVote() || s.Draining:", "case !s.mayVote():"), "fleets", "has taken its vote|no leader"},
		"a leader is slow to hand over":                       {slowHandover, "fleets", "a Drain has taken|has taken its vote|no leader"},
		"a client rarely asks for the nodes":                  {edit("rpc/client/discovery.go", "= 8 * time.Second", "= 10 * time.Minute"), "fleets", "a send of the user|the user has received"},
		"the voters ignore the zones":                         {edit("membership/serverchange.go", `isBeside := s.Zone != ""`, `isBeside := s.Zone == ""`), "fleets", "not spread"},
		"a client alternates between silent nodes":            {alternates, "fleets", "a send of the user"},
		"a voter stops before a standby votes":                {edit("membership/handover.go", "if hasStepIf(responds) || hasStepIf(mayRespond) {", "if false && hasStepIf(responds) && hasStepIf(mayRespond) {"), "fleetsWithData", "a send of the user|not ready"},
		"a node is ready at an unknown address":               {readyAfterMove, "fleetsWithData", "a send"},
		"a drain ignores its deadline":                        {edit("rpc/internal/drain/handover.go", "if !ok {", "if ok || !ok {"), "fleetsWithData", "not ready"},
		"a removed server returns":                            {edit("membership/join.go", isMarked, "if false {"), "operators", "is a server again"},
		"nodes that return together block each other":         {probesInTurn, "overlaps", "not stable"},
		"a read keeps a new address from being stored":        {readsUnderLock, "overlaps", "not stable"},
	} {
		t.Run(name, func(t *testing.T) {
			mutant.Expect(t, tt.edits, tt.violation, "-tags", "heavy", "-run", "TestSimulation$/"+tt.schedule+"$")
		})
	}
}
