package e2e

import (
	"context"
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"example.com/chat"
	"example.com/chat/fsm/bucket/buckettest"
	"example.com/chat/internal/base/testknobs"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/simnet"
)

// fleet is a network with a DNS. Node 7 has the ID n07, the name n07 and the IP
// address 10.0.0.7. Each node has BootstrapExpect 3, no bucket, and the name
// "chat" as its only seed.
type fleet struct {
	t      *testing.T
	net    *simnet.Net
	logs   *observer.ObservedLogs // the warnings of all nodes
	logger *zap.Logger

	// These fields apply to the nodes that start afterwards.
	address func(host string) string
	tls     func(id string) *tls.Config // may be nil
	change  func(*chat.Options)

	// Unless sites is nil, gRPC runs on an HTTP server, which serve adds here.
	sites map[*chat.Node]*http.Server

	mu       sync.Mutex // guards the fields below
	records  map[string][]netip.Addr
	backends []netip.Addr // of the load balancer
}

// balancerIP leads to a random one of the backends.
var balancerIP = netip.MustParseAddr("10.0.1.1")

func runFleet(t *testing.T, test func(t *testing.T, f *fleet)) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // for the timeouts of gossip
		core, logs := observer.New(zap.WarnLevel)
		test(t, &fleet{
			t:       t,
			net:     simnet.New(time.Millisecond),
			logs:    logs,
			logger:  zap.New(core),
			address: func(host string) string { return host + ":443" },
			change:  func(*chat.Options) {},
			records: map[string][]netip.Addr{},
		})
	})
}

func fleetID(i int) string { return fmt.Sprintf("n%02d", i) }

// fleetIPs returns the IP addresses of the nodes from first to last.
func fleetIPs(first, last int) (ips []netip.Addr) {
	for i := first; i <= last; i++ {
		ips = append(ips, netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}))
	}
	return ips
}

func fleetHost(i int) string { return netip.AddrPortFrom(fleetIPs(i, i)[0], 443).String() }

func (f *fleet) setRecords(name string, ips ...netip.Addr) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.records[name] = ips
}

// setBalancer makes the seed the name of a load balancer.
func (f *fleet) setBalancer(backends ...netip.Addr) {
	f.setRecords("chat", balancerIP)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.backends = backends
}

func (f *fleet) lookupHost(_ context.Context, host string) ([]netip.Addr, error) {
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{ip}, nil
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.records[host]) == 0 {
		return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
	}
	return slices.Clone(f.records[host]), nil
}

// dialer returns a dialer that uses the first record of a name.
func (f *fleet) dialer(from string) func(context.Context, string) (net.Conn, error) {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		host, _, _ := net.SplitHostPort(addr)
		ips, err := f.lookupHost(ctx, host)
		if err != nil {
			return nil, err
		}

		ip := ips[0]
		if ip == balancerIP {
			f.mu.Lock()
			ip = f.backends[rand.IntN(len(f.backends))]
			f.mu.Unlock()
		}
		return f.net.Dialer(from)(ctx, netip.AddrPortFrom(ip, 443).String())
	}
}

// start starts the nodes from first to last, with empty data directories.
func (f *fleet) start(first, last int) (nodes []*chat.Node) {
	for i := first; i <= last; i++ {
		id := fleetID(i)
		f.setRecords(id, fleetIPs(i, i)...)
		o := chat.Options{
			DataDir:         id,
			NodeID:          id,
			Advertise:       f.address(id),
			Seeds:           []string{f.address("chat")},
			BootstrapExpect: 3,
			ClusterSecret:   urlSecret,
			Dial:            f.dialer(fleetHost(i)),
			Logger:          f.logger.Named(id),
			Test:            testknobs.InMemory(id),
		}
		o.Test.LookupHost = f.lookupHost
		if f.tls != nil {
			o.PeerTLS = f.tls(id)
			o.ClusterSecret = nil
		}
		f.change(&o)

		node := must.Get(chat.New(o))
		f.serve(node, o, f.net.Listen(fleetHost(i)))
		nodes = append(nodes, node)
	}
	return nodes
}

func (f *fleet) serve(node *chat.Node, o chat.Options, l net.Listener) {
	var options []grpc.ServerOption
	if o.PeerTLS != nil {
		options = append(options, grpc.Creds(credentials.NewTLS(o.PeerTLS)))
	}
	server := grpc.NewServer(options...)
	site := &http.Server{Handler: node.Handler("/chat/"), TLSConfig: o.PeerTLS.Clone(), ErrorLog: zap.NewStdLog(zap.NewNop())}
	node.Register(server)

	switch {
	case f.sites != nil:
		site.Handler = server
		site.Protocols = &http.Protocols{}
		site.Protocols.SetUnencryptedHTTP2(true)
		f.sites[node] = site
		go func() { _ = site.Serve(l) }()
	case strings.HasPrefix(o.Advertise, "https:"):
		go func() { _ = site.ServeTLS(l, "", "") }()
	case strings.HasPrefix(o.Advertise, "http:"):
		go func() { _ = site.Serve(l) }()
	default:
		go func() { _ = server.Serve(l) }()
	}

	f.t.Cleanup(func() {
		o.Test.Crash.Store(true)
		_ = site.Close()
		server.Stop()
		_ = node.Close()
	})
}

// startMembers forms a cluster of the nodes from first to first+2.
func (f *fleet) startMembers(first int) []*chat.Node {
	f.setRecords("chat", fleetIPs(first, first+2)...)
	members := f.start(first, first+2)
	expectOneCluster(f.t, 5*time.Second, members)
	time.Sleep(8 * time.Second) // until the members call their seeds rarely
	return members
}

func expectOneCluster(t *testing.T, limit time.Duration, nodes []*chat.Node) {
	t.Helper()
	ctx := within(t, limit)
	for _, n := range nodes {
		assert.NoError(t, n.Ready(ctx))
		assert.Equal(t, nodes[0].Status().ClusterID, n.Status().ClusterID)
	}
}

// expectNoCluster expects that the nodes form no cluster for some time, and then
// all give a reason.
func expectNoCluster(t *testing.T, nodes []*chat.Node, reason string) {
	t.Helper()
	time.Sleep(15 * time.Second)
	for _, n := range nodes {
		assert.Zero(t, n.Status().ClusterID)
		assert.Contains(t, n.Status().Detail, reason)
	}
}

// TestSeed_Forms starts three nodes whose only seed is a name of all three. They
// form a cluster without a warning.
func TestSeed_Forms(t *testing.T) {
	heavy.OrRace(t)
	ca := newAuthority(t)
	for name, tt := range map[string]struct {
		format    string
		certified string // a name in the certificates beside the node ID
		want      string // the reason for which no cluster forms
	}{
		"gRPC":                    {"%s:443", "", ""},
		"gRPC with certificates":  {"%s:443", "chat", ""},
		"gRPC with another name":  {"%s:443", "other", "not chat"},
		"http":                    {"http://%s:443/chat/", "", ""},
		"https with certificates": {"https://%s/chat/", "chat", ""},
		"https with another name": {"https://%s/chat/", "other", "not chat"},
	} {
		t.Run(name, func(t *testing.T) {
			runFleet(t, func(t *testing.T, f *fleet) {
				f.address = func(host string) string { return fmt.Sprintf(tt.format, host) }
				if tt.certified != "" {
					f.tls = func(id string) *tls.Config {
						return &tls.Config{
							Certificates: []tls.Certificate{ca.nodeCertificate(id, tt.certified)},
							RootCAs:      ca.pool,
							ClientCAs:    ca.pool,
							ClientAuth:   tls.RequireAndVerifyClientCert,
						}
					}
				}
				f.setRecords("chat", fleetIPs(1, 3)...)
				nodes := f.start(1, 3)

				if tt.want != "" {
					assert.Contains(t, fmt.Sprint(nodes[0].Ready(within(t, 2*time.Second))), tt.want)
					return
				}
				expectOneCluster(t, 3*time.Second, nodes)
				assert.Zero(t, formatLogs(t, f.logs))
			})
		})
	}
}

// TestSeed_NineJoinThree starts nine nodes that could form a cluster, while three
// nodes have one. The first records of the name are those of the new nodes.
func TestSeed_NineJoinThree(t *testing.T) {
	heavy.Only(t)
	for name, setSeed := range map[string]func(*fleet){
		"a name":          func(f *fleet) { f.setRecords("chat", fleetIPs(1, 12)...) },
		"a load balancer": func(f *fleet) { f.setBalancer(fleetIPs(1, 12)...) },
	} {
		t.Run(name, func(t *testing.T) {
			runFleet(t, func(t *testing.T, f *fleet) {
				members := f.startMembers(10)
				setSeed(f)
				expectOneCluster(t, 2*time.Minute, append(members, f.start(1, 9)...))
			})
		})
	}
}

// TestSeed_TwoGroups starts three nodes, and a moment later three with lower IDs.
// A stale record delays the check of the seeds. Only one cluster may form.
func TestSeed_TwoGroups(t *testing.T) {
	heavy.Only(t)
	for _, ms := range []time.Duration{100, 300, 1000, 2250} {
		t.Run(fmt.Sprint(ms*time.Millisecond), func(t *testing.T) {
			runFleet(t, func(t *testing.T, f *fleet) {
				for i := 4; i <= 9; i++ {
					f.net.Cut(fleetHost(i), fleetHost(20))
				}

				f.setRecords("chat", append(fleetIPs(7, 9), fleetIPs(20, 20)...)...)
				first := f.start(7, 9)
				time.Sleep(ms * time.Millisecond)
				f.setRecords("chat", append(fleetIPs(4, 9), fleetIPs(20, 20)...)...)
				expectOneCluster(t, 30*time.Second, append(first, f.start(4, 6)...))
			})
		})
	}
}

// TestSeed_SlowProposer starts three nodes with lower IDs while a proposer has
// checked its seeds, and waits for its bucket. They must wait for that proposer,
// although they have no bucket that would stop them.
func TestSeed_SlowProposer(t *testing.T) {
	heavy.Only(t)
	runFleet(t, func(t *testing.T, f *fleet) {
		slow := buckettest.NewMemory()
		slow.Hang()
		f.change = func(o *chat.Options) { o.Bucket = slow }
		f.setRecords("chat", fleetIPs(7, 9)...)
		first := f.start(7, 9)
		time.Sleep(time.Second)

		f.change = func(*chat.Options) {}
		f.setRecords("chat", fleetIPs(4, 9)...)
		second := f.start(4, 6)
		time.Sleep(3 * time.Second)
		assert.Contains(t, second[0].Status().Detail, "is forming a cluster with other nodes")

		slow.Heal()
		expectOneCluster(t, 30*time.Second, append(first, second...))
	})
}

// TestSeed_BalancerChanges connects two new nodes to each other through a load
// balancer. They must not stay on these connections when it has members again.
func TestSeed_BalancerChanges(t *testing.T) {
	heavy.Only(t)
	runFleet(t, func(t *testing.T, f *fleet) {
		f.change = func(o *chat.Options) {
			o.Seeds = nil
			o.BootstrapExpect = 1
		}
		member := f.start(3, 3)

		f.change = func(*chat.Options) {}
		f.setBalancer(fleetIPs(1, 2)...)
		nodes := f.start(1, 2)
		time.Sleep(30 * time.Second)

		f.setBalancer(fleetIPs(3, 3)...)
		expectOneCluster(t, 15*time.Second, append(member, nodes...))
	})
}

// TestSeed_MembersAreSilent cuts new nodes off from the three members, as if
// those were still starting. The new nodes wait, and then join.
func TestSeed_MembersAreSilent(t *testing.T) {
	heavy.OrRace(t)
	runFleet(t, func(t *testing.T, f *fleet) {
		members := f.startMembers(4)
		for i := range 9 {
			f.net.Cut(fleetHost(1+i/3), fleetHost(4+i%3))
		}
		f.setRecords("chat", fleetIPs(1, 6)...)
		nodes := f.start(1, 3)
		expectNoCluster(t, nodes, "waiting for the seed chat:443 via 10.0.0.4 and 2 more")

		f.net.HealAll()
		expectOneCluster(t, 15*time.Second, append(members, nodes...))
	})
}

// TestSeed_UnusedAddresses gives the name addresses that drop all packets.
func TestSeed_UnusedAddresses(t *testing.T) {
	heavy.OrRace(t)
	ipv6 := func(i int) netip.Addr { return netip.MustParseAddr(fmt.Sprint("fd00::", i)) }
	for name, tt := range map[string]struct {
		working, unused []netip.Addr
		limit           time.Duration
	}{
		"an old record":     {fleetIPs(1, 3), fleetIPs(9, 9), 4 * time.Second},
		"IPv6 of all nodes": {fleetIPs(1, 3), []netip.Addr{ipv6(1), ipv6(2), ipv6(3)}, 4 * time.Second},
		"IPv6 of one node":  {fleetIPs(2, 2), []netip.Addr{ipv6(2)}, 1900 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			runFleet(t, func(t *testing.T, f *fleet) {
				for _, ip := range tt.unused {
					f.net.Cut(fleetHost(1), netip.AddrPortFrom(ip, 443).String())
				}
				f.setRecords("chat", slices.Concat(tt.working, tt.unused)...)
				expectOneCluster(t, tt.limit, f.start(1, 3))
			})
		})
	}
}

// TestSeed_TooManyAddresses: the addresses above the limit may have a cluster.
func TestSeed_TooManyAddresses(t *testing.T) {
	heavy.Only(t)
	runFleet(t, func(t *testing.T, f *fleet) {
		f.setRecords("chat", fleetIPs(1, 129)...)
		nodes := f.start(1, 3)
		assert.Contains(t, fmt.Sprint(nodes[0].Ready(within(t, time.Second))), "more than 128 IP addresses")
	})
}

// TestSeed_LateRecords lets the records of a correct setup appear one after the
// other. No node may report a mistake meanwhile.
func TestSeed_LateRecords(t *testing.T) {
	heavy.Only(t)
	t.Parallel()
	runFleet(t, func(t *testing.T, f *fleet) {
		// Nodes 4 and 5 only join, and are the first ones in the name.
		f.change = func(o *chat.Options) { o.BootstrapExpect = 0 }
		nodes := f.start(4, 5)
		for _, records := range [][]netip.Addr{nil, fleetIPs(4, 4), fleetIPs(4, 5)} {
			f.setRecords("chat", records...)
			time.Sleep(5 * time.Second)
			for _, n := range nodes {
				assert.Contains(t, n.Status().Detail, "no cluster found")
			}
		}

		f.change = func(*chat.Options) {}
		nodes = append(nodes, f.start(1, 3)...)
		f.setRecords("n03")
		f.setRecords("chat", fleetIPs(1, 5)...)
		time.Sleep(20 * time.Second)

		f.setRecords("n03", fleetIPs(3, 3)...)
		expectOneCluster(t, 20*time.Second, nodes)
		assert.Zero(t, formatLogs(t, f.logs.FilterField(zap.String("code", "SETUP_WRONG"))))
	})
}

// TestSeed_NameNeverResolves: a record that stays missing is a mistake.
func TestSeed_NameNeverResolves(t *testing.T) {
	heavy.Only(t)
	runFleet(t, func(t *testing.T, f *fleet) {
		nodes := f.start(1, 2)
		f.setRecords("n02")
		f.setRecords("chat", fleetIPs(1, 2)...)
		time.Sleep(65 * time.Second)
		assert.Contains(t, nodes[0].Status().Detail, "n02:443 does not work: lookup n02: no such host")
	})
}

// TestSeed_LoadBalancer expects that new nodes form no cluster through a load
// balancer, and say why. They continue by themselves when the seed becomes a
// name of all nodes.
func TestSeed_LoadBalancer(t *testing.T) {
	heavy.Only(t)
	t.Parallel()
	runFleet(t, func(t *testing.T, f *fleet) {
		f.setBalancer(fleetIPs(1, 3)...)
		nodes := f.start(1, 3)
		time.Sleep(30 * time.Second) // until all nodes have met by chance
		expectNoCluster(t, nodes, "different nodes respond at the seed chat:443")

		f.setRecords("chat", fleetIPs(1, 3)...)
		expectOneCluster(t, 5*time.Second, nodes)
	})
}
