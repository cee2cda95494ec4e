package membership

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/peer/nodeinfo"
)

// checkChange expects that a change keeps the rules for single servers.
func checkChange(t *testing.T, c serverChange, leader string) {
	t.Helper()
	s := c.server
	switch c.kind {
	case addVoter:
		if s.Voter || !s.Ready || !s.mayVote() || s.Draining {
			t.Errorf("%+v became a voter", s)
		}
	case demoteVoter:
		if !s.Voter || s.ServerID == leader {
			t.Errorf("%+v was demoted under the leader %s", s, leader)
		}
	case removeServer:
		if s.ServerID == leader || (!s.Leaving && s.Silence < forgetAfter) {
			t.Errorf("%+v was removed under the leader %s", s, leader)
		}
	case transferLeadership:
		if !s.Voter || !s.Ready || s.ServerID == leader {
			t.Errorf("%+v became the leader after %s", s, leader)
		}
	default:
		t.Fatalf("unknown change %d", c.kind)
	}
}

// toleratedIf returns how many failures the cluster tolerates if only those
// servers respond for which answers returns true.
func toleratedIf(servers []serverState, answers func(serverState) bool) int {
	servers = slices.Clone(servers)
	for i, s := range servers {
		servers[i].Answers = answers(s)
	}
	return toleratedFailures(servers)
}

// checkPlan carries out all changes of planChange. They must end, never cost
// the quorum, and never tolerate fewer failures than both the first and the
// last configuration. checkResult has the goal of the changes.
func checkPlan(t *testing.T, servers []serverState, leader string, maxVoters int) {
	t.Helper()
	before := servers

	// The tolerated failures of each configuration. possible assumes that
	// unanswered calls were only lost, and ready assumes that all servers fail
	// that are not ready.
	var tolerated, possible, ready []int
	var changes []string
	for {
		tolerated = append(tolerated, toleratedFailures(servers))
		possible = append(possible, toleratedIf(servers, func(s serverState) bool { return s.Silence == 0 }))
		ready = append(ready, toleratedIf(servers, func(s serverState) bool { return s.Ready }))

		c, _, ok := planChange(servers, leader, maxVoters)
		if !ok {
			break
		}
		changes = append(changes, fmt.Sprint(c.kind, " ", c.server.ServerID))
		if len(changes) > 12 {
			t.Fatalf("%+v, leader %s: the changes do not end: %v", before, leader, changes)
		}
		checkChange(t, c, leader)
		servers, leader = c.apply(servers, leader)
	}

	for _, tolerated := range [][]int{tolerated, possible, ready} {
		first, last := tolerated[0], tolerated[len(tolerated)-1]
		if slices.Min(tolerated) < min(first, max(last, 0)) {
			t.Fatalf("%+v, leader %s, at most %d voters: the changes %v tolerate %v failures", before, leader, maxVoters, changes, tolerated)
		}
	}
	for _, s := range servers {
		if !s.Voter && (s.Silence >= forgetAfter || s.Leaving) {
			t.Fatalf("%+v, leader %s, at most %d voters: after the changes %v, there is %+v", before, leader, maxVoters, changes, s)
		}
	}

	if wrong := checkResult(before, servers, maxVoters); wrong != "" {
		t.Fatalf("%+v, leader %s, at most %d voters: after the changes %v, %s", before, leader, maxVoters, changes, wrong)
	}
}

// checkResult returns what is wrong with the servers after the last change, or
// "". It expects nothing while a server that stays is not ready.
func checkResult(before, after []serverState, maxVoters int) string {
	staying := filterServers(after, serverState.stays)
	voters := filterServers(after, func(s serverState) bool { return s.Voter })
	isNotReady := func(s serverState) bool { return !s.Ready }
	allWork := !slices.ContainsFunc(before, func(s serverState) bool { return !s.Ready || s.Draining })

	switch {
	case len(staying) == 0 || slices.ContainsFunc(staying, isNotReady):
		return ""
	case len(staying) == 2 && maxVoters > 1 && countServers(voters, serverState.stays) <= len(voters)/2:
		return "the two servers that stay do not form a quorum"
	case len(staying) < 3 && !allWork:
		return ""
	case slices.ContainsFunc(after, func(s serverState) bool { return s.Leaving }):
		return "a server is still leaving"
	case countServers(voters, serverState.stays) < len(voters):
		return "a server that does not stay votes"
	case len(findMayStop(after, maxVoters)) != countServers(after, func(s serverState) bool { return s.Draining }):
		return "a draining server may not stop"
	}

	candidates := filterServers(staying, func(s serverState) bool { return s.Voter || !s.Flaps })
	counted := max(len(candidates), min(len(staying), 3))
	if want := min([]int{0, 1, 2, 3, 3, 5}[min(counted, 5)], maxVoters); len(voters) != want {
		return fmt.Sprintf("there are %d voters, want %d", len(voters), want)
	}
	if fewer := largestZone(voters) - 1; seats(candidates, fewer) >= len(voters) && fewer > 0 {
		return fmt.Sprintf("a zone has more than %d voters", fewer)
	}
	return ""
}

// checkMayStop expects that no voter stops too early. The leader must not let it
// stop while a change is left. And if it stops without asking the leader, waiting
// must not have let the cluster tolerate more failures.
func checkMayStop(t *testing.T, servers []serverState, leader string, maxVoters int) {
	t.Helper()
	waiting := filterServers(servers, func(s serverState) bool { return s.Voter && s.Draining && s.Answers })
	if len(waiting) == 0 {
		return
	}

	servers = slices.Clone(servers)
	after := slices.Clone(servers)
	for i, s := range servers {
		servers[i].DrainingFor = returnWait
		after[i].Ready = s.Answers
	}

	_, _, hasChange := planChange(servers, leader, maxVoters)
	for c, _, ok := planChange(after, leader, maxVoters); ok; c, _, ok = planChange(after, leader, maxVoters) {
		after, leader = c.apply(after, leader)
		hasChange = true
	}
	runs := func(s serverState) bool { return s.Answers && !s.Draining }
	waitingHelps := toleratedIf(after, runs) > toleratedIf(servers, runs)

	permitted := findMayStop(servers, maxVoters)
	for _, s := range waiting {
		asks := mustAskLeader(configurationOf(servers), nodeinfo.Info{ServerID: s.ServerID}, nil, maxVoters)
		switch {
		case hasChange && slices.Contains(permitted, s.ServerID):
			t.Fatalf("%+v, at most %d voters: %s may stop before the last change", servers, maxVoters, s.ID)
		case waitingHelps && !asks:
			t.Fatalf("%+v, at most %d voters: %s does not ask the leader", servers, maxVoters, s.ID)
		}
	}
}

// zoneSizes returns the number of servers in each zone.
func zoneSizes(servers []serverState) map[string]int {
	sizes := map[string]int{}
	for _, s := range servers {
		sizes[cmp.Or(s.Zone, "only "+s.ServerID)]++
	}
	return sizes
}

func largestZone(servers []serverState) int {
	return slices.Max(slices.Collect(maps.Values(zoneSizes(servers))))
}

// seats returns how many of the servers can vote if no zone has more than
// perZone voters.
func seats(servers []serverState, perZone int) (n int) {
	for _, size := range zoneSizes(servers) {
		n += min(size, perZone)
	}
	return n
}

// TestPlanChange_AllClusters checks every cluster that has a quorum and consists
// of certain kinds of servers. The fewer the kinds, the larger the clusters.
func TestPlanChange_AllClusters(t *testing.T) {
	heavy.OrRace(t)
	const answers = -1
	var operators, platforms, zones []serverState
	for _, voter := range []bool{true, false} {
		for _, silence := range []time.Duration{answers, 0, time.Second, time.Hour, forgetAfter} {
			s := serverState{
				Server:  nodeinfo.Server{Voter: voter},
				Answers: silence == answers,
				Silence: max(silence, 0),
				Ready:   silence == answers,
			}
			with := func(change func(*serverState)) serverState {
				changed := s
				change(&changed)
				return changed
			}

			operators = append(operators, s,
				with(func(s *serverState) { s.Leaving = true }),
				with(func(s *serverState) { s.ReadReplica = true }),
				with(func(s *serverState) { s.Leaving, s.ReadReplica = true, true }))
			if silence != forgetAfter {
				platforms = append(platforms, s)
			}
			if silence <= time.Second {
				platforms = append(platforms, with(func(s *serverState) { s.Draining = true }))
			}
			if silence != answers {
				continue
			}

			notReady := with(func(s *serverState) { s.Ready = false })
			draining := with(func(s *serverState) { s.Draining = true })
			operators = append(operators, notReady, draining)
			platforms = append(platforms, notReady,
				with(func(s *serverState) { s.Flaps = true }),
				with(func(s *serverState) { s.LowDisk = true }))
			zones = append(zones, s)
			for _, zone := range []string{"x", "y", "z"} {
				zones = append(zones, with(func(s *serverState) { s.Zone = zone }))
			}
			draining.Zone = "x"
			zones = append(zones, draining)
		}
	}

	t.Run("operators", func(t *testing.T) { checkAllClusters(t, operators, heavy.Choose(4, 5)) })
	t.Run("platforms", func(t *testing.T) { checkAllClusters(t, platforms, heavy.Choose(5, 7)) })
	t.Run("zones", func(t *testing.T) { checkAllClusters(t, zones, heavy.Choose(6, 9)) })
}

// checkAllClusters calls checkPlan and checkMayStop for each cluster with up to
// size servers of these kinds, under each leader.
func checkAllClusters(t *testing.T, kinds []serverState, size int) {
	count := 0
	var extend func(servers []serverState, next int)
	extend = func(servers []serverState, next int) {
		if len(servers) > 0 && toleratedFailures(servers) >= 0 {
			for _, leader := range servers {
				if leader.Voter && leader.Answers {
					for _, maxVoters := range []int{1, 3, 5} {
						checkPlan(t, servers, leader.ServerID, maxVoters)
						checkMayStop(t, servers, leader.ServerID, maxVoters)
						count++
					}
				}
			}
		}
		if len(servers) == size {
			return
		}
		for k := next; k < len(kinds); k++ {
			s := kinds[k]
			s.ID = string(rune('a' + len(servers)))
			s.ServerID = s.ID
			extend(append(slices.Clip(servers), s), k)
		}
	}

	extend(nil, 0)
	t.Logf("%d clusters", count)
}

// TestPlanSteps_OtherRemovalWaits: while the removal of c waits for b, the
// failed server d can be removed. The error for c names b, and not the read
// replica e, which does not matter.
func TestPlanSteps_OtherRemovalWaits(t *testing.T) {
	server := func(id string) nodeinfo.Server { return nodeinfo.Server{ID: id, ServerID: id, Voter: id < "d"} }
	servers := []serverState{
		{Server: server("a"), Answers: true},
		{Server: server("b"), Silence: time.Second},
		{Server: server("c"), Answers: true, Leaving: true},
		{Server: server("d"), Silence: time.Hour, Leaving: true},
		{Server: server("e"), Silence: time.Hour, ReadReplica: true},
	}

	if steps, err := planSteps(servers, "a", 5, []string{"d"}); err != nil || len(steps) != 1 || steps[0].Server != "d" {
		t.Errorf("remove d: %v, %v", steps, err)
	}
	_, err := planSteps(servers, "a", 5, []string{"c"})
	if !errors.Is(err, chaterr.ErrQuorumAtRisk) || !strings.Contains(err.Error(), "until b responds") {
		t.Errorf("remove c: %v", err)
	}
}

// TestPlanChange_LeavingVoterRestarts: c stays during a restart, because its
// replacement d is down.
func TestPlanChange_LeavingVoterRestarts(t *testing.T) {
	server := func(id string) nodeinfo.Server { return nodeinfo.Server{ID: id, ServerID: id, Voter: id < "d"} }
	for silence, want := range map[time.Duration]bool{4 * time.Second: false, replaceVoterAfter: true} {
		servers := []serverState{
			{Server: server("a"), Answers: true, Ready: true},
			{Server: server("b"), Answers: true, Ready: true},
			{Server: server("c"), Silence: silence, Leaving: true},
			{Server: server("d"), Silence: time.Hour},
		}
		if _, _, got := planChange(servers, "a", 5); got != want {
			t.Errorf("after %v: removed is %t, want %t", silence, got, want)
		}
	}
}

// TestPlanChange_FullCluster: a failed replica makes room for a new node at
// once, but only if the cluster is full.
func TestPlanChange_FullCluster(t *testing.T) {
	servers := make([]serverState, maxServers)
	for i := range servers {
		s := &servers[i]
		s.ServerID = fmt.Sprintf("n%02d", i)
		s.Voter = i < 3
		s.ReadReplica = i >= 3
		s.Answers = true
		s.Ready = true
		if i == 1 || i >= 10 {
			s.Answers = false
			s.Ready = false
			s.Silence = time.Second
		}
	}

	c, _, ok := planChange(servers, "n00", 5)
	if !ok || c.kind != removeServer || c.server.ServerID != "n10" {
		t.Fatalf("got %+v, %t; want the removal of n10", c, ok)
	}

	servers, _ = c.apply(servers, "n00")
	if c, _, ok := planChange(servers, "n00", 5); ok {
		t.Errorf("with room for a node: got %+v, want no change", c)
	}
}

// TestPlanChange_LowDisks: a server with little disk space loses its vote first,
// and gets one only if draining voters would otherwise end the quorum.
func TestPlanChange_LowDisks(t *testing.T) {
	for cluster, want := range map[string]string{
		"A- B- C D E!":      "A C D",
		"A B C! d-":         "A B C",
		"A! B! C! d- e- f-": "A d e",
	} {
		servers := parseServers(cluster)
		leader := "C"
		for c, _, ok := planChange(servers, leader, 5); ok; c, _, ok = planChange(servers, leader, 5) {
			servers, leader = c.apply(servers, leader)
		}

		var voters []string
		for _, s := range filterServers(servers, func(s serverState) bool { return s.Voter }) {
			voters = append(voters, s.ID)
		}
		if got := strings.Join(voters, " "); got != want {
			t.Errorf("%s: the voters are %s, want %s", cluster, got, want)
		}
	}
}

// parseServers reads a cluster such as "A B! c~". An upper-case server votes, "!"
// drains, "-" has little disk space, "~" is catching up, "?" has missed a call, "f"
// has just failed, and "x" has failed long ago.
func parseServers(cluster string) (servers []serverState) {
	for text := range strings.FieldsSeq(cluster) {
		id, marks := text[:1], text[1:]
		s := serverState{
			Server:      nodeinfo.Server{ID: id, ServerID: id, Voter: id < "a"},
			Answers:     !strings.ContainsAny(marks, "?fx"),
			Ready:       !strings.ContainsAny(marks, "~?fx"),
			LowDisk:     strings.Contains(marks, "-"),
			Draining:    strings.Contains(marks, "!"),
			DrainingFor: returnWait,
		}
		switch {
		case strings.Contains(marks, "f"):
			s.Silence = 5 * time.Second
		case strings.Contains(marks, "x"):
			s.Silence = time.Hour
		}
		servers = append(servers, s)
	}
	return servers
}
