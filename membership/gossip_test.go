package membership

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"
	"github.com/hashicorp/memberlist"
	"go.uber.org/zap"

	"example.com/chat/internal/peer/nodeinfo"
)

// TestDescribeSeeds: the list of seeds has the reason why gossip could not
// connect to a seed, on one line and with a limited length. The reason
// disappears after a connection, or when gossip sees the node.
func TestDescribeSeeds(t *testing.T) {
	m := &Membership{options: Options{Seeds: []string{"a:1", "b:1", "c:1"}}, gossipErrors: map[string]string{}}
	want := func(want string) {
		t.Helper()
		if got := m.describeSeeds(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	want("a:1, b:1, c:1")

	m.recordGossipResult("a:1", errors.New("1 error occurred:\n\t* failed to join 10.0.0.0:1: dial a:1: refused\n\n"))
	m.recordGossipResult("c:1", errors.New("the cluster\nsecrets differ"))
	m.recordGossipResult("gone:1", errors.New("no such host"))
	want("a:1 (dial a:1: refused), b:1, c:1 (the cluster secrets differ)")

	m.recordGossipResult("c:1", nil)
	want("a:1 (dial a:1: refused), b:1, c:1")

	m.pruneGossipErrors([]string{"b:1"})
	want("a:1, b:1, c:1")

	m.recordGossipResult("b:1", errors.New(strings.Repeat("x", 10_000)))
	if got := len(m.describeSeeds()); got > maxGossipError+100 || len(m.gossipErrors) != 1 {
		t.Errorf("%d bytes, %d errors", got, len(m.gossipErrors))
	}

	for i := range 6 {
		m.recordGossipResult(fmt.Sprint("c:1 via 10.0.0.", i), errors.New("down"))
	}
	m.pruneGossipErrors([]string{"c:1"})
	want("a:1, b:1, c:1 (10.0.0.0: down; 10.0.0.1: down; 10.0.0.2: down; 10.0.0.3: down; 2 more)")
}

// Without a transport, memberlist would listen on a TCP and a UDP port, and
// accept unauthenticated gossip there.
func TestGossipConfig_NoOwnPort(t *testing.T) {
	transport := &memberlist.MockTransport{}
	m := &Membership{options: Options{Transport: transport}}
	if got := m.gossipConfig().Transport; got != transport {
		t.Errorf("memberlist uses the transport %v, want that of the options", got)
	}
}

// TestMissingAddresses_WithoutCluster: a node that has not joined repeats the
// exchange with its seeds, because their metadata may be outdated.
func TestMissingAddresses_WithoutCluster(t *testing.T) {
	for clusterID, want := range map[string][]string{"": {"b:1", "c:1"}, "c": {"c:1"}} {
		m := New(Options{
			Self:        nodeinfo.Info{ID: "a", Address: "a:1"},
			Seeds:       []string{"a:1", "b:1", "c:1"},
			Raft:        new(joiningNode),
			Store:       &memoryStore{current: nodeinfo.Cluster{ID: clusterID}},
			AddressBook: NewAddressBook(),
			Logger:      zap.NewNop(),
		})
		m.options.AddressBook.setAlive(nodeinfo.Info{ID: "b", Address: "b:1"})
		assert.Equal(t, want, m.missingAddresses())
	}
}
