package membership

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"sync/atomic"
	"testing"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"

	"example.com/chat/internal/peer/nodeinfo"
)

// emptyRaft is the raft of a node without a cluster.
type emptyRaft struct{ Raft }

func (emptyRaft) Servers() ([]nodeinfo.Server, uint64, error) { return nil, 0, nil }

func newNode(id string) nodeinfo.Info {
	return nodeinfo.Info{ID: id, ServerID: id + "/first", Address: id + ":1", Expect: 3}
}

// newSeedCheck returns checkSeeds of n2, whose candidates are n2, n3 and n4, and
// whose only seed is a name with the addresses from 10.0.0.0 upwards. respond
// receives the last byte of the called address.
func newSeedCheck(addresses byte, respond func(i byte) nodeinfo.Info) (check func() error) {
	m := New(Options{
		Self:        newNode("n2"),
		Seeds:       []string{"chat:1"},
		Raft:        emptyRaft{},
		AddressBook: NewAddressBook(),
		Logger:      zap.NewNop(),
		LookupSeed: func(context.Context, string) (ips []netip.Addr) {
			for i := range addresses {
				ips = append(ips, netip.AddrFrom4([4]byte{10, 0, 0, i}))
			}
			return ips
		},
		ProbeSeed: func(_ context.Context, addr string) (n nodeinfo.Info, err error) {
			if _, ip := nodeinfo.SplitVia(addr); ip.IsValid() {
				n = respond(ip.As4()[3])
			} else {
				n = respond(0)
			}
			if n.ID == "" {
				err = errors.New("no response")
			}
			return n, err
		},
	})
	return func() error { return m.checkSeeds([]nodeinfo.Info{newNode("n2"), newNode("n3"), newNode("n4")}) }
}

func TestCheckSeeds(t *testing.T) {
	type nodes = []nodeinfo.Info
	var silent nodeinfo.Info
	n2, n3, n4 := newNode("n2"), newNode("n3"), newNode("n4")
	inCluster := func(n nodeinfo.Info) nodeinfo.Info {
		n.ClusterID = "c"
		return n
	}
	member := inCluster(newNode("n9"))
	member.Formed = true
	joiner := newNode("n1")
	joiner.Expect = 0
	namesake := newNode("n3")
	namesake.ServerID = "n3/other"
	namesake.Proposing = true

	for name, tt := range map[string]struct {
		nodes nodes // at the addresses of the name
		want  string
	}{
		"the candidates":                 {nodes{n2, n3, n4}, "<nil>"},
		"further nodes":                  {nodes{n2, n3, n4, newNode("n5"), joiner}, "<nil>"},
		"a candidate that has adopted":   {nodes{n2, inCluster(n3), n4}, "<nil>"},
		"two silent nodes":               {nodes{n2, n3, n4, silent, silent}, "<nil>"},
		"one node at two addresses":      {nodes{n3, n3}, "<nil>"},
		"a member":                       {nodes{n2, n3, n4, member}, `"n9" at chat:1 via 10.0.0.3 is a member`},
		"a member that has just started": {nodes{n2, n3, n4, inCluster(newNode("n9"))}, "is a member"},
		"a better candidate":             {nodes{n2, n3, n4, newNode("n1")}, `until gossip sees node "n1"`},
		"a proposer with the same ID":    {nodes{n2, n3, n4, namesake}, "forming a cluster with other nodes"},
		"three silent nodes":             {nodes{n2, n3, n4, silent, silent, silent}, "10.0.0.3 and 2 more"},
		"a candidate that is not a seed": {nodes{n2, n3, silent}, `put the address of node "n4"`},
		"no record":                      {nodes{}, "waiting for the seed chat:1,"},
	} {
		t.Run(name, func(t *testing.T) {
			check := newSeedCheck(byte(len(tt.nodes)), func(i byte) nodeinfo.Info {
				if len(tt.nodes) == 0 {
					return silent
				}
				return tt.nodes[i]
			})
			assert.Contains(t, fmt.Sprint(check()), tt.want)
		})
	}
}

// A load balancer must not pass by chance, however often the check runs.
func TestCheckSeeds_LoadBalancer(t *testing.T) {
	var calls atomic.Int32
	check := newSeedCheck(1, func(byte) nodeinfo.Info {
		if calls.Add(1) == 1 {
			return newNode("n5")
		}
		return newNode(fmt.Sprint("n", 3+rand.IntN(2)))
	})
	for range 2000 {
		assert.Contains(t, fmt.Sprint(check()), "different nodes respond at the seed chat:1")
	}
}

// A node that returns with an empty directory or another ID is not a load
// balancer.
func TestCheckSeeds_ReplacedNode(t *testing.T) {
	n := newNode("n5")
	check := newSeedCheck(1, func(byte) nodeinfo.Info { return n })
	assert.NoError(t, check())

	for _, n = range []nodeinfo.Info{{ID: "n5", ServerID: "n5/second"}, newNode("n6")} {
		for range 3 {
			assert.Error(t, check())
		}
		assert.NoError(t, check())
	}
}
