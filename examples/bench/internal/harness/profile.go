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

	// Sync is the time that each fsync takes, on a simulated disk for each
	// node. If it is 0, the nodes share the real disk.
	Sync time.Duration

	// NeedsTexts is true if the messages are the lines of the file [Job.Texts].
	// Otherwise they are random.
	NeedsTexts bool

	// Phases are the parts that -phases can select.
	Phases []string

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

	// OnlyListens is true if the watchers of chat do not react to messages, as
	// those of the other systems. Otherwise they make the calls of a real page.
	OnlyListens bool

	// Rooms divides the members of the profile lively into several rooms. Zero
	// means one room.
	Rooms int

	// Packages are the packages of Debian that the system needs, each with a
	// pattern that matches one of its files. Without them, it is omitted.
	Packages map[string]string

	// Backup gives the nodes of chat a continuous backup to a directory.
	Backup bool

	// Sink gives the nodes of chat a sink that looks for users to notify.
	Sink bool

	// IsNice gives the nodes a lower priority than the clients. In an overload, the
	// requests then wait in the nodes, and not in the clients.
	IsNice bool
}

var (
	chat       = System{Title: "chat", Driver: "chat", Nodes: 3}
	nats       = System{Title: "NATS", Driver: "nats", Nodes: 3}
	etcd       = System{Title: "etcd", Driver: "etcd", Nodes: 3}
	centrifuge = System{Title: "centrifuge", Driver: "centrifuge", Nodes: 1}
	postgres   = System{Title: "PostgreSQL", Driver: "postgres", Nodes: 3}
	notifying  = System{Title: "with NOTIFY", Driver: "postgres", Protocol: Notify, Nodes: 3}
)

// These are the systems of the profiles that measure a [Messenger].
var (
	listeners = System{Title: "chat", Driver: "chat", Protocol: WebSocket, Nodes: 1, Authorizer: true, OnlyListens: true}
	pages     = host("pages", WebSocket, 1)
	tenRooms  = System{Title: "10 rooms", Driver: "chat", Protocol: WebSocket, Nodes: 1, Authorizer: true, Rooms: 10}
	bare      = System{Title: "bare", Driver: "bare", Nodes: 1}
	ejabberd  = System{Title: "ejabberd", Driver: "ejabberd", Nodes: 1, Packages: map[string]string{
		"ejabberd":        "/usr/share/ejabberd/sql/pg.sql",
		"erlang-p1-pgsql": "/usr/lib/erlang/lib/p1_pgsql-*",
		"postgresql":      "/usr/lib/postgresql/*/bin/initdb",
	}}
)

// WuKongIM is the driver that needs [Job.WuKongIM].
const WuKongIM = "wukongim"

// Notify is the protocol of PostgreSQL in which each INSERT notifies listeners.
const Notify = "NOTIFY"

// cloudSync is about the latency of a provider's fast network disks.
const cloudSync = time.Millisecond

// senders are the sizes of the profiles that measure throughput.
var senders = []int{1, 16, 64, 256, 1024}

// sendTime is the duration of the profiles that measure throughput. A run of a few
// seconds would end before Pebble compacts its tables, and so overstate the rate.
const sendTime = 20 * time.Second

// host returns nodes of chat with an Authorizer, as most applications have.
func host(title, protocol string, nodes int) System {
	return System{Title: title, Driver: "chat", Protocol: protocol, Nodes: nodes, Authorizer: true}
}

// These are the protocols of chat. HTTP2 has binary messages, as client.js
// sends them without a WebSocket.
const (
	WebSocket = "WebSocket"
	HTTP2     = "HTTP/2"
	GRPC      = "gRPC"
)

func withEachProtocol() (systems []System) {
	for _, protocol := range []string{WebSocket, HTTP2, GRPC} {
		systems = append(systems, host(protocol, protocol, 1))
	}
	return systems
}

// Profiles lists all profiles. Their defaults reproduce the published figures.
var Profiles = []Profile{
	{
		Name: "mix",
		Help: `n browsers at all three nodes are in rooms of 2 to 50 members. They
			send 100 lines of -texts a second at random times. They also type, move their
			read markers and open the app. Then the highest rate is searched.`,
		Systems:     []System{host("chat", WebSocket, 3)},
		Sync:        cloudSync,
		N:           []int{3000},
		Warm:        2 * time.Second,
		For:         4 * time.Second,
		Repetitions: 3,
		NeedsTexts:  true,
	},
	{
		Name: "paced",
		Help: `n messages a second arrive at random times at all three nodes. Each node
			has a subscriber.`,
		Systems:     []System{chat, nats, notifying},
		Sync:        cloudSync,
		N:           []int{100, 1000},
		Warm:        500 * time.Millisecond,
		For:         2 * time.Second,
		Repetitions: 3,
		run:         withStore(storeRun.measurePaced),
	},
	{
		Name: "follower",
		Help: `n senders share 4 clients of the two followers, and 100 rooms. Each
			sender waits for its receipt before it sends again. The clients of
			PostgreSQL use its primary.`,
		Systems:     []System{chat, nats, postgres, notifying},
		Sync:        cloudSync,
		N:           []int{1, 16, 256, 1024},
		Warm:        500 * time.Millisecond,
		For:         sendTime,
		Repetitions: 3,
		run:         withStore(storeRun.sendAtFollowers),
	},
	{
		Name:        "send",
		Help:        `The load of follower, but the clients use the leader.`,
		Systems:     []System{chat, nats, etcd},
		Sync:        cloudSync,
		N:           senders,
		Warm:        500 * time.Millisecond,
		For:         sendTime,
		Repetitions: 3,
		run:         withStore(storeRun.sendAtLeader),
	},
	{
		Name:        "follower-local",
		Help:        `The load of follower, on the real disk.`,
		Systems:     []System{chat, nats},
		N:           senders[:3],
		Warm:        500 * time.Millisecond,
		For:         sendTime,
		Repetitions: 3,
		run:         withStore(storeRun.sendAtFollowers),
	},
	{
		Name: "backup",
		Help: `The load of send on the real disk, with and without a continuous backup.
			The bucket is a directory on that disk.`,
		Systems: []System{
			{Title: "with backup", Driver: "chat", Nodes: 3, Backup: true},
			{Title: "without", Driver: "chat", Nodes: 3},
		},
		N:           []int{64, 1024},
		Warm:        time.Second,
		For:         sendTime,
		Repetitions: 5,
		run:         withStore(storeRun.sendAtLeader),
	},
	{
		Name: "rooms",
		Help: `n users with TLS are in rooms of ten, on one node. First they send 100
			messages a second, for the latency. Then 64 of them send at a time, for
			the throughput. Only the users of the column pages move read markers.`,
		Systems:     []System{listeners, pages, ejabberd},
		N:           []int{1000},
		Warm:        1200 * time.Millisecond,
		For:         2 * time.Second,
		Repetitions: 3,
		run:         withMessenger(messengerRun.measureSmallRooms),
	},
	{
		Name: "cluster",
		Help: `The load of rooms, but the members of each room are spread over three
			nodes. WuKongIM needs the flag -wukongim.`,
		Systems: []System{
			{Title: "chat", Driver: "chat", Protocol: WebSocket, Nodes: 3, Authorizer: true, OnlyListens: true},
			{Title: "WuKongIM", Driver: WuKongIM, Nodes: 3},
		},
		Sync:        cloudSync,
		N:           []int{1000},
		Warm:        2 * time.Second,
		For:         5 * time.Second,
		Repetitions: 3,
		run:         withMessenger(messengerRun.measureSmallRooms),
	},
	{
		Name: "lively",
		Help: `n members watch one room on one node, each over a WebSocket with TLS.
			Random members send 20 messages a second, and so do 100 users in
			rooms of two. The watchers make the calls of a real page.`,
		Systems:     []System{pages},
		N:           []int{5000, 15_000},
		Warm:        2 * time.Second,
		For:         5 * time.Second,
		Repetitions: 3,
		run:         withMessenger(messengerRun.measureLively),
	},
	{
		Name: "lively-variants",
		Help: `The load of lively. The watchers of the column chat only listen. After pages,
			two columns spread these pages over ten such rooms, or three nodes.`,
		Systems:     []System{listeners, pages, tenRooms, host("3 nodes", WebSocket, 3), centrifuge, bare},
		N:           []int{5000, 15_000},
		Warm:        2 * time.Second,
		For:         5 * time.Second,
		Repetitions: 3,
		run:         withMessenger(messengerRun.measureLively),
	},
	{
		Name: "arrival",
		Help: `n members open the room of lively within -for, with the calls of a real
			page. The run fails unless all get in, and receive all further messages.`,
		Systems:     []System{pages},
		N:           []int{5000},
		Warm:        500 * time.Millisecond,
		For:         10 * time.Second,
		Repetitions: 3,
		run:         withMessenger(messengerRun.measureArrival),
	},
	{
		Name: "fanout",
		Help: `n members of one room have a connection with TLS each, and receive one
			message at a time. Their memory is measured after the first message.`,
		Systems:     append(withEachProtocol(), centrifuge),
		N:           []int{2000},
		For:         1500 * time.Millisecond,
		Repetitions: 3,
		run:         runFanout,
	},
	{
		Name: "failover",
		Help: `The leader is killed n times, and then frozen n times. A client sends
			immediately. Before each round, the former leader restarts and has
			-warm to catch up.`,
		Systems:     []System{chat, nats, etcd},
		N:           []int{5},
		Warm:        2 * time.Second,
		Repetitions: 2,
		run:         withStore(storeRun.measureFailovers),
	},
	{
		Name: "load",
		Help: `n messages of 200 random bytes fill 1,000 rooms. After a pause of -for,
			memory and disk are measured. Then all nodes are killed and restarted.`,
		Systems:     []System{chat, nats},
		N:           []int{1_000_000},
		For:         15 * time.Second,
		Repetitions: 3,
		run:         withStore(storeRun.measureLoad),
	},
	{
		Name: "lines",
		Help: `n real lines fill 1,000 rooms of one node. When it has indexed them,
			and after a pause of -for, memory and disk are measured. A member of all
			rooms lists them. After a restart, this member searches twice for a word
			that no message has.`,
		Systems:     []System{host("chat", "", 1)},
		N:           []int{1_000_000, 10_000_000},
		For:         15 * time.Second,
		Repetitions: 3,
		NeedsTexts:  true,
	},
	{
		Name:        "import",
		Help:        `n messages of 1,000 senders are imported into eight rooms concurrently.`,
		Systems:     []System{chat},
		N:           []int{1_000_000},
		Repetitions: 3,
	},
	{
		Name: "export",
		Help: `The n messages of import are imported, and then exported to a file. Four
			users send with pauses of 10 ms: for -for before the import, for -for
			after it, and during the export.`,
		Systems:     []System{host("chat", GRPC, 3)},
		N:           []int{100_000, 1_000_000},
		For:         2 * time.Second,
		Repetitions: 3,
	},
	{
		Name: "files",
		Help: `n users upload 100 MiB each through one node, concurrently, into a
			directory beside the logs or into -s3. Four other users of that node send
			with pauses of 10 ms: first for -for without uploads, and then during them.
			With a -for below a second, the files have only 1 MiB.`,
		Systems:     []System{host(HTTP2, HTTP2, 3), host(GRPC, GRPC, 3)},
		N:           []int{20},
		For:         5 * time.Second,
		Repetitions: 3,
	},
	{
		Name: "large",
		Help: `Real lines fill 20,000 rooms in stages, up to n. At each stage, a node
			with an empty disk replaces a lost one while 64 senders send. Then sends
			and pages of history are measured, each for -for. After a restart, a
			member of 1,000 rooms searches them.`,
		Systems:     []System{host("chat", "", 3)},
		N:           []int{10_000_000},
		Warm:        500 * time.Millisecond,
		For:         4 * time.Second,
		Repetitions: 3,
		NeedsTexts:  true,
	},
	{
		Name: "product",
		Help: `n users are in one room, with a message each, and each tenth message has
			three replies. A seller has n/2 orders. When the nodes have been idle for
			-warm, each everyday call is repeated 100 times, or for -for. A restart,
			a failover, the replacement of a node and an erasure follow. See -keep.`,
		Systems:     []System{chat},
		N:           []int{1000, 1_000_000},
		Warm:        12 * time.Second, // longer than the pauses of indexing
		For:         2 * time.Second,
		Repetitions: 1,
	},
	{
		Name: "busy",
		Help: `The traffic of mix on a product of n users, with a backup and a sink. Up
			to 100,000 users have rooms with history. 3,000 of them are online, and
			they come and go. See -keep. The phases are:
			rate: a minute at 100 a second, then the highest rate in steps of -for.
			steady: -minutes at -rate, with a base backup.
			faults: at -rate, the leader is killed, and then replaced.
			idle: 15,000 pages do nothing.
			restore: a node is restored from the backup.`,
		Systems: []System{
			{
				Title: "chat", Driver: "chat", Protocol: WebSocket, Nodes: 3,
				Authorizer: true, Backup: true, Sink: true, IsNice: true,
			},
		},
		Phases:      []string{"rate", "steady", "faults", "idle", "restore"},
		N:           []int{3000, 1_000_000},
		Warm:        2 * time.Second,
		For:         10 * time.Second,
		Repetitions: 1,
		NeedsTexts:  true,
	},
	{
		Name: "crowd",
		Help: `The product and the traffic of busy, but the users of -online are at five
			nodes. At -rate, the leader is killed. The run fails if a send fails, or
			unless all pages are live again within a minute. These phases follow:
			rate: the rate doubles in two steps of -for, up to the highest one.
			replace: at -rate, a node with an empty disk replaces the killed one.
			restore: a node is restored from the backup.`,
		Systems: []System{
			{Title: "chat", Driver: "chat", Protocol: WebSocket, Nodes: 5, Authorizer: true, Backup: true, Sink: true},
		},
		Phases:      []string{"rate", "replace", "restore"},
		N:           []int{1_000_000},
		Warm:        2 * time.Second,
		For:         8 * time.Second,
		Repetitions: 2,
		NeedsTexts:  true,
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
