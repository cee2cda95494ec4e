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

	// NeedsTexts is true if the messages are the lines of the file [Job.Texts].
	// Otherwise they are random.
	NeedsTexts bool

	// run is nil if the function is in [Driver.Profiles].
	run func(context.Context, *Cluster) error
}

// System is a cluster that a profile measures.
type System struct {
	Title string // of its column

	// Driver is the name of the driver's directory.
	Driver string

	// Protocol is the protocol of users who have a connection each. It is empty
	// if the driver has only one, and for the Go client of chat.
	Protocol string

	Nodes int

	// Authorizer gives the nodes of chat an Authorizer that allows everything.
	Authorizer bool

	// Backup gives the nodes of chat a continuous backup to a directory.
	Backup bool
}

var (
	chat       = System{Title: "chat", Driver: "chat", Nodes: 3}
	nats       = System{Title: "NATS", Driver: "nats", Nodes: 3}
	etcd       = System{Title: "etcd", Driver: "etcd", Nodes: 3}
	centrifuge = System{Title: "centrifuge", Driver: "centrifuge", Nodes: 1}
)

// host returns nodes of chat with an Authorizer, as most applications have.
func host(title, protocol string, nodes int) System {
	return System{Title: title, Driver: "chat", Protocol: protocol, Nodes: nodes, Authorizer: true}
}

// These are the protocols of chat. HTTP2 has binary messages, as client.js
// sends them without a WebSocket.
const WebSocket, HTTP2, GRPC = "WebSocket", "HTTP/2", "gRPC"

func withEachProtocol(nodes int) (systems []System) {
	for _, protocol := range []string{WebSocket, HTTP2, GRPC} {
		systems = append(systems, host(protocol, protocol, nodes))
	}
	return systems
}

// Profiles lists all profiles. Their defaults reproduce the published figures.
var Profiles = []Profile{
	{
		Name: "send",
		Help: `n senders share 4 clients of the leader and 100 rooms. Each sender
			waits for its receipt before it sends again.`,
		Systems: []System{chat, nats, etcd},
		N:       []int{1, 16, 64, 256, 1024}, Warm: 500 * time.Millisecond, For: 2 * time.Second, Repetitions: 3,
		run: withStore(storeRun.measureSends),
	},
	{
		Name: "authorizer",
		Help: `The load of send, with and without an Authorizer that does nothing.
			There is one node, so that replication does not hide the difference.`,
		Systems: []System{host("with Authorizer", "", 1), {Title: "without", Driver: "chat", Nodes: 1}},
		N:       []int{64}, Warm: 500 * time.Millisecond, For: 2 * time.Second, Repetitions: 3,
		run: withStore(storeRun.measureSends),
	},
	{
		Name: "backup",
		Help: `The load of send, with and without a continuous backup. The bucket is a
			directory on the disk of the nodes.`,
		Systems: []System{
			{Title: "with backup", Driver: "chat", Nodes: 3, Backup: true},
			{Title: "without", Driver: "chat", Nodes: 3},
		},
		N: []int{64, 1024}, Warm: time.Second, For: 5 * time.Second, Repetitions: 5,
		run: withStore(storeRun.measureSends),
	},
	{
		Name: "fanout",
		Help: `n members of one room have a connection with TLS each, and receive one
			message at a time. Their memory is measured after the first message.`,
		Systems: append(withEachProtocol(1), centrifuge),
		N:       []int{2000}, For: 1500 * time.Millisecond, Repetitions: 3,
		run: runFanout,
	},
	{
		Name: "calls",
		Help: `n users have a connection with TLS and a room each, and send with a call
			for each message.`,
		Systems: withEachProtocol(1),
		N:       []int{64}, Warm: 500 * time.Millisecond, For: 1500 * time.Millisecond, Repetitions: 3,
	},
	{
		Name: "storm",
		Help: `n users in rooms of ten have a connection with TLS to one follower, and
			watch the presence of their room. After -warm, the follower is killed,
			and they resume at the other nodes with the delays of client.js.`,
		Systems: withEachProtocol(3),
		N:       []int{10_000}, Warm: 2 * time.Second, Repetitions: 1,
	},
	{
		Name: "deliver",
		Help: `n senders at the leader pause for 10 ms before each message. A
			subscriber at another node measures the age of the messages.`,
		Systems: []System{chat, nats, etcd},
		N:       []int{1}, For: 3 * time.Second, Repetitions: 1,
		run: withStore(storeRun.measureDelivery),
	},
	{
		Name: "failover",
		Help: `The leader is killed n times, and a client sends immediately. Before
			each round, the killed node restarts and has -warm to catch up.`,
		Systems: []System{chat, nats, etcd},
		N:       []int{3}, Warm: 2 * time.Second, Repetitions: 1,
		run: withStore(storeRun.measureFailovers),
	},
	{
		Name: "load",
		Help: `n messages of 200 random bytes fill 1,000 rooms. After a pause of -for,
			memory and disk are measured. Then all nodes are killed and restarted.`,
		Systems: []System{chat, nats},
		N:       []int{1_000_000}, For: 15 * time.Second, Repetitions: 1,
		run: withStore(storeRun.measureLoad),
	},
	{
		Name: "lines",
		Help: `n real lines fill 1,000 rooms of one node. After a pause of -for, memory
			and disk are measured. A member of all rooms lists them. After a restart,
			this member searches twice for a word that no message has.`,
		Systems: []System{host("chat", "", 1)},
		N:       []int{1_000_000}, For: 15 * time.Second, Repetitions: 1,
		NeedsTexts: true,
	},
	{
		Name: "joins",
		Help: `n users join a room that has more than 1,000 members. A member is
			connected meanwhile, and afterwards resumes from before the joins.`,
		Systems: []System{host("chat", GRPC, 1)},
		N:       []int{1000}, Repetitions: 1,
	},
	{
		Name:    "import",
		Help:    `n messages of 1,000 senders are imported into eight rooms concurrently.`,
		Systems: []System{chat},
		N:       []int{1_000_000}, Repetitions: 1,
	},
	{
		Name: "files",
		Help: `n users upload 100 MiB each through one node, concurrently, into a
			directory beside the logs or into -s3. Four other users of that node send
			with pauses of 10 ms: first for -for without uploads, and then during them.
			With a -for below a second, the files have only 1 MiB.`,
		Systems: []System{host(HTTP2, HTTP2, 3), host(GRPC, GRPC, 3)},
		N:       []int{20}, For: 5 * time.Second, Repetitions: 1,
	},
	{
		Name: "large",
		Help: `Real lines fill 20,000 rooms in stages, up to n. At each stage, a node
			with an empty disk replaces a lost one while 64 senders send. Then sends
			and pages of history are measured, each for -for. After a restart, a
			member of 1,000 rooms searches them.`,
		Systems: []System{host("chat", "", 3)},
		N:       []int{20_000_000}, Warm: 500 * time.Millisecond, For: 4 * time.Second, Repetitions: 1,
		NeedsTexts: true,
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
