package operator

import (
	"strings"
	"testing"
	"time"

	"example.com/chat/internal/peer/nodeinfo"
)

// A restored cluster stops only a node that has just started, and only from the
// place of one of its servers.
func TestSplitBrain_TestOfBackup(t *testing.T) {
	for name, change := range map[string]func(*ownCluster, *otherCluster){
		"replaced":      func(*ownCluster, *otherCluster) {},
		"in use":        func(own *ownCluster, _ *otherCluster) { own.Uptime = returnTime },
		"other address": func(_ *ownCluster, o *otherCluster) { o.Address = "test:1" },
		"other node":    func(_ *ownCluster, o *otherCluster) { o.NodeID = "test" },
		"other backup":  func(_ *ownCluster, o *otherCluster) { o.ID = nodeinfo.NewRestoredID("other") },
		"alone":         func(_ *ownCluster, o *otherCluster) { o.Servers = 1 },
	} {
		own := ownCluster{ID: "old", NodeID: "n2", Servers: []nodeinfo.Server{{ID: "n1", Address: "n1:1"}, {ID: "n2"}}}
		other := otherCluster{ID: nodeinfo.NewRestoredID("old"), NodeID: "n1", Answered: true, Address: "n1:1", Servers: 3}
		change(&own, &other)

		var s splitBrain
		s.Record(own, other)
		if err := s.Rejection(); (err != nil) != (name == "replaced") {
			t.Errorf("%s: the rejection is %v", name, err)
		}
	}
}

// A node that returns to a working successor continues to reject clients
// without contact. A recovery by mistake has no such effect.
func TestSplitBrain_ContactEnds(t *testing.T) {
	for _, tt := range []struct {
		id      string
		servers int
		uptime  time.Duration
		rejects bool
	}{
		{nodeinfo.NewRecoveredID("old"), 3, 0, true},
		{nodeinfo.NewRestoredID("old"), 3, 0, true},
		{nodeinfo.NewRecoveredID("old"), 1, 0, false},
		{nodeinfo.NewRecoveredID("old"), 3, returnTime, false},
	} {
		var s splitBrain
		s.Record(ownCluster{ID: "old", NodeID: "n2", Servers: []nodeinfo.Server{{ID: "n1", Address: "n1:1"}, {ID: "n2"}}, Uptime: tt.uptime},
			otherCluster{ID: tt.id, NodeID: "n1", Answered: true, Address: "n1:1", Servers: tt.servers})

		s.time = s.time.Add(-splitBrainTime)
		if err := s.Rejection(); (err != nil) != tt.rejects {
			t.Errorf("%+v: the rejection is %v", tt, err)
		}
	}
}

// A forgotten node of an earlier cluster stops a single node only while that
// one is new. The advice covers both cases.
func TestSplitBrain_FormedAlone(t *testing.T) {
	for applied, rejects := range map[uint64]bool{maxNewEntries: true, maxNewEntries + 1: false} {
		var s splitBrain
		s.Record(ownCluster{ID: "new", NodeID: "n1", Servers: []nodeinfo.Server{{ID: "n1"}}, FormedAlone: true, Applied: applied},
			otherCluster{ID: "old", NodeID: "n2", CallsAsServer: true})
		if err := s.Rejection(); (err != nil) != rejects {
			t.Errorf("with %d entries, the rejection is %v", applied, err)
		}
		if fix := s.Findings()[0].Fix; !strings.HasPrefix(fix, "Do not delete anything") || !strings.Contains(fix, "stop all nodes of n2's cluster") {
			t.Errorf("with %d entries, the advice is %q", applied, fix)
		}
	}
}

// A single voter that has lost its directory does not advise to discard its
// read replica, which has the only copy.
func TestSplitBrain_ReplicaHasData(t *testing.T) {
	var s splitBrain
	s.Record(ownCluster{ID: "new", NodeID: "n1", Servers: []nodeinfo.Server{{ID: "n1"}}, FormedAlone: true}, otherCluster{ID: "old", NodeID: "n2"})
	if fix := s.Findings()[0].Fix; !strings.Contains(fix, "If your data is on n2, stop n1,") {
		t.Errorf("the advice is %q", fix)
	}
}
