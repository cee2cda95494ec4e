//go:build unix

package harness

import (
	"context"
	"fmt"
	"strings"
	"time"
)

// Profile is a kind of load, together with the systems that it compares.
type Profile struct {
	Name string

	// Help describes the load, and the meaning of the flags -n, -warm and -for.
	Help string

	// Systems are the columns of the table. The table has the ratio of the
	// first system to each other system.
	Systems []System

	// N, Warm, For and Repetitions are the defaults of the flags. Each number
	// in N gives one [Job] for each system.
	N           []int
	Warm, For   time.Duration
	Repetitions int

	// OneProcess runs the nodes in the process of the clients. Otherwise each
	// node has its own process, as in production.
	OneProcess bool

	run func(context.Context, *Cluster) error
}

// System is a cluster that a profile measures.
type System struct {
	Title string // of its column

	// Driver is the name of the driver's directory.
	Driver string

	// Protocol selects how clients talk to the nodes. The driver defines the
	// values, and the empty string is its default.
	Protocol string

	Nodes int
}

var (
	chat       = System{"chat", "chat", "", 3}
	nats       = System{"NATS", "nats", "", 3}
	etcd       = System{"etcd", "etcd", "", 3}
	centrifuge = System{"centrifuge", "centrifuge", "", 1}

	// These are single nodes of chat, with each protocol of its clients.
	chatGRPC    = System{"gRPC", "chat", "grpc", 1}
	chatConnect = System{"HTTP, as client.js", "chat", "connect", 1}
	chatJSON    = System{"HTTP, JSON", "chat", "json", 1}
)

// Profiles lists all profiles. Their defaults repeat the published figures.
var Profiles = []Profile{
	{
		Name: "send",
		Help: `n senders share 4 clients of the leader and 100 rooms. Each sender
			waits for its receipt before it sends again.`,
		Systems: []System{chat, nats, etcd},
		N:       []int{1, 16, 64, 256, 1024}, Warm: time.Second, For: 5 * time.Second, Repetitions: 3,
		run: withStore(storeRun.measureSends),
	},
	{
		Name: "deliver",
		Help: `n senders at the leader pause for 10 ms before each message. A
			subscriber at another node measures the age of the messages.`,
		Systems: []System{chat, nats, etcd},
		N:       []int{1}, Warm: time.Second, For: 5 * time.Second, Repetitions: 3,
		OneProcess: true,
		run:        withStore(storeRun.measureDelivery),
	},
	{
		Name: "fanout",
		Help: `n subscribers of one room, 20 on each connection, receive one message
			at a time. Core NATS stores nothing.`,
		Systems: []System{chat, {"core NATS", "nats", "core", 3}, etcd},
		N:       []int{1000}, Warm: time.Second, For: 5 * time.Second, Repetitions: 3,
		OneProcess: true,
		run:        withStore(storeRun.measureFanout),
	},
	{
		Name: "failover",
		Help: `The leader is killed n times, and a client sends at once. Before each
			round, the killed node restarts and has -warm to catch up.`,
		Systems: []System{chat, nats, etcd},
		N:       []int{3}, Warm: 4 * time.Second, Repetitions: 3,
		run: withStore(storeRun.measureFailovers),
	},
	{
		Name: "load",
		Help: `n messages fill 1,000 rooms. After a pause of -for, memory and disk
			are measured. Then all nodes are killed and restarted.`,
		Systems: []System{chat, nats, etcd},
		N:       []int{1_000_000}, For: 3 * time.Second, Repetitions: 1,
		run: withStore(storeRun.measureLoad),
	},
	{
		Name: "connected",
		Help: `n users in rooms of ten have a connection each, and watch the presence
			of their room. -warm after the first has connected, they are silent for
			-for. Then the rooms get 100 signals a second, and then 100 messages a
			second, each for 0.4 times -for.`,
		Systems: []System{
			{"gRPC, 3 nodes", "chat", "grpc", 3},
			{"HTTP, 3 nodes", "chat", "connect", 3},
			{"HTTP, 1 node", "chat", "connect", 1},
			centrifuge,
		},
		// 25 s is a multiple of the intervals of chat's heartbeats and of
		// centrifuge's pings.
		N: []int{10_000}, Warm: 65 * time.Second, For: 25 * time.Second, Repetitions: 1,
		run: withGateway((*gatewayRun).measureConnected),
	},
	{
		Name: "idle",
		Help: `n subscribers of one node have a connection each, and are silent for
			-for. With JSON, they read text/event-stream.`,
		Systems: []System{chatGRPC, chatConnect, chatJSON, centrifuge},
		N:       []int{2000}, For: 15 * time.Second, Repetitions: 1,
		run: withGateway((*gatewayRun).measureIdle),
	},
	{
		Name:    "calls",
		Help:    `n callers send to one node, with a unary call for each message.`,
		Systems: []System{chatGRPC, chatConnect, chatJSON},
		N:       []int{64}, Warm: time.Second, For: 2 * time.Second, Repetitions: 3,
		run: withGateway((*gatewayRun).measureCalls),
	},
	{
		Name: "import",
		Help: `One caller imports n messages of 1,000 senders into one room. Compare the
			rate with that of send -n 1024.`,
		Systems: []System{chat},
		N:       []int{1_000_000}, Repetitions: 3,
		run: measureImport,
	},
	{
		Name: "long",
		Help: `n messages pass through a cluster with a retention of one minute. A line
			after each -for shows whether disk and memory level off. At the end, or
			after Ctrl-C, a backup is restored and checked.`,
		Systems: []System{chat},
		N:       []int{100_000_000}, For: time.Minute, Repetitions: 1,
		run: func(ctx context.Context, c *Cluster) error { return c.driver.RunLong(ctx, c) },
	},
}

// FindProfile returns the profile with a name. Its error lists the valid names.
func FindProfile(name string) (Profile, error) {
	var names []string
	for _, p := range Profiles {
		if p.Name == name {
			return p, nil
		}
		names = append(names, p.Name)
	}
	return Profile{}, fmt.Errorf("unknown profile %q: want %s", name, strings.Join(names, ", "))
}
