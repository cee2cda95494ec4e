package membership

import (
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"

	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/membership/cluster"
)

func codesAndTexts(findings []cluster.Finding) string {
	var texts []string
	for _, f := range findings {
		texts = append(texts, string(f.Code)+" "+f.Text)
	}
	return strings.Join(texts, "\n")
}

// TestFindDifferences checks the findings about servers that respond to the
// leader.
func TestFindDifferences(t *testing.T) {
	now := time.Now()
	for name, tt := range map[string]struct {
		contact contact
		lag     uint64
		want    string
	}{
		"the same":                  {contact{info: nodeinfo.Info{Level: 3, Options: "Timeout=0s MaxVoters=5"}}, 7, ""},
		"it has an earlier version": {contact{info: nodeinfo.Info{Level: 2}}, 0, "LEVEL_HELD the cluster cannot rise above feature level 2, because b does not support a higher one"},
		"it has other options":      {contact{info: nodeinfo.Info{Level: 3, Options: "MaxVoters=3 New=1 Timeout=1h0m0s"}}, 0, "OPTIONS_DIFFER MaxVoters is 5 on a and 3 on b; Timeout is 0s on a and 1h0m0s on b"},
		"it falls behind":           {contact{info: nodeinfo.Info{Level: 3}, behindSince: now.Add(-time.Hour), behindBy: 100}, 120_000, "SERVER_LAGS b is 120000 log entries behind"},
		"it catches up":             {contact{info: nodeinfo.Info{Level: 3}, behindSince: now.Add(-time.Hour), behindBy: 130_000}, 120_000, ""},
		"it has just fallen behind": {contact{info: nodeinfo.Info{Level: 3}, behindSince: now.Add(-time.Minute), behindBy: 100}, 120_000, ""},
	} {
		m := New(Options{
			Self:   nodeinfo.Info{ID: "a", Level: 3, Options: "Timeout=0s MaxVoters=5"},
			Raft:   &fakeServers{level: 2},
			Logger: zap.NewNop(),
		})
		tt.contact.info.ID = "b"
		tt.contact.lastResponse = now
		servers := []ServerStatus{{Server: nodeinfo.Server{ID: "b", ServerID: "b"}, Alive: true, Lag: tt.lag}}

		got := codesAndTexts(m.findDifferences(Status{Servers: servers}, map[string]contact{"b": tt.contact}))
		if !strings.HasPrefix(got, tt.want) || (tt.want == "" && got != "") {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

// replayingRaft has the servers of a time before this node existed.
type replayingRaft struct {
	Raft
	leader string
}

func (r replayingRaft) Leader() string { return r.leader }
func (replayingRaft) Applied() uint64  { return 0 }
func (replayingRaft) Level() uint32    { return 0 }

func (replayingRaft) RemovedServers() []nodeinfo.Removal { return nil }
func (replayingRaft) Servers() ([]nodeinfo.Server, uint64, error) {
	return []nodeinfo.Server{{ID: "a", ServerID: "a", Voter: true}, {ID: "gone", ServerID: "gone", Voter: true}}, 1, nil
}

// A new node that replays the log of its leader must not take an old
// configuration for a lost quorum, and advise a recovery.
func TestStatus_OldConfiguration(t *testing.T) {
	for leader, want := range map[string]bool{"a": false, "": true} {
		m := New(Options{
			Self:        nodeinfo.Info{ID: "new", ServerID: "new"},
			Raft:        replayingRaft{leader: leader},
			AddressBook: NewAddressBook(),
			Store:       &memoryStore{current: nodeinfo.Cluster{ID: "c"}},
			Logger:      zap.NewNop(),
		})

		got := codesAndTexts(m.StatusWith(func(s nodeinfo.Server) bool { return s.ID == "a" }).Findings)
		if strings.Contains(got, "NO_QUORUM") != want {
			t.Errorf("leader %q: got %q", leader, got)
		}
	}
}

// TestFindSharedMachines: voters on one machine are a problem, unless all
// servers run on the machine of a developer.
func TestFindSharedMachines(t *testing.T) {
	for addresses, want := range map[string]string{
		"10.0.0.5:1 10.0.0.5:2 10.0.0.6:1":    "VOTERS_SHARE_MACHINE the voters a and b run on the machine 10.0.0.5, and fail together",
		"10.0.0.5:1 10.0.0.6:1 10.0.0.7:1":    "",
		"localhost:1 127.0.0.1:2 localhost:3": "",
		"http://proxy/a/ http://proxy/b/":     "",
		"http://app-1/chat/ app-1:2":          "VOTERS_SHARE_MACHINE the voters a and b run on the machine app-1, and fail together",
		"[::1]:1 [::1]:2":                     "",
		"app-1:1 app-1:2":                     "VOTERS_SHARE_MACHINE the voters a and b run on the machine app-1, and fail together",
	} {
		var servers []ServerStatus
		for i, address := range strings.Fields(addresses) {
			servers = append(servers, ServerStatus{Server: nodeinfo.Server{ID: string(rune('a' + i)), Address: address, Voter: true}})
		}
		if got := codesAndTexts(findSharedMachines(servers)); got != want {
			t.Errorf("%s: got %q, want %q", addresses, got, want)
		}
	}
}
