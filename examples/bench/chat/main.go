//go:build unix

// Command chat is the driver with which the benchmark measures this library.
// The nodes have all features enabled except rate limits, and sync each
// message to the disks of a quorum before its receipt.
package main

import (
	"context"
	"net"
	"slices"
	"strings"
	"sync/atomic"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"example.com/chat"
	"example.com/chat/examples/bench/internal/harness"
)

func main() {
	harness.Main(harness.Driver{
		StartNode:       startNode,
		OpenStore:       openStore,
		FillConcurrency: 2048,
		DiskParts: []harness.DiskPart{
			{Name: "of the state", Pattern: "fsm/state-*"},
			{Name: "of the log", Pattern: "log"},
			{Name: "only in snapshots", Pattern: "fsm/snapshots"},
		},
		OpenGateway:   openGateway,
		OpenMessenger: openMessenger,
		NewWorker:     newCrowdWorker,
		Profiles: map[string]func(context.Context, *harness.Cluster) error{
			"mix":     runMix,
			"lines":   runLines,
			"import":  runImport,
			"export":  runExport,
			"large":   runLarge,
			"files":   runFiles,
			"product": runProduct,
			"busy":    runBusy,
			"crowd":   runCrowd,
		},
	})
}

// startNode starts a node that serves gRPC on its main address. If the job has
// a protocol, the node serves that on its second address, with TLS.
func startNode(config harness.NodeConfig) (describe func(*harness.Usage), err error) {
	options := nodeOptions(config)
	if err := setBucket(&options, config.Job); err != nil {
		return nil, err
	}
	node, err := chat.New(options)
	if err != nil {
		return nil, err
	}

	if config.Job.System.Protocol != "" {
		if err := serveUsers(node, config.Addrs[config.Index].Second); err != nil {
			return nil, err
		}
	}
	if err := serve(node, config.Addrs[config.Index].Main); err != nil {
		return nil, err
	}

	return func(u *harness.Usage) {
		nodeStatus := node.Status()
		u.LogEntries = nodeStatus.Committed
		u.Term = nodeStatus.Term
		u.AuthorizerCalls = authorizerCalls.Load()
	}, nil
}

func nodeOptions(config harness.NodeConfig) chat.Options {
	o := chat.Options{
		NodeID:          config.Name(),
		DataDir:         config.Dir(),
		Advertise:       config.Addrs[config.Index].Main,
		Seeds:           grpcAddrs(config.Addrs),
		BootstrapExpect: len(config.Addrs),
		ClusterSecret:   []byte(config.Job.Secret),
		PublicDirectory: true,
		Authenticator:   authenticateByName,
		Limits:          chat.Limits{MessagesPerSecond: -1, MessageBytesPerSecond: -1, RoomsPerDay: -1},
	}

	if config.Job.System.Authorizer {
		o.Authorizer = func(context.Context, chat.Action) error {
			authorizerCalls.Add(1)
			return nil
		}
		o.BatchAuthorizer = func(_ context.Context, actions []chat.Action) ([]bool, error) {
			authorizerCalls.Add(1)
			return slices.Repeat([]bool{true}, len(actions)), nil
		}
	}
	if config.Job.System.Sink {
		o.Sinks = map[string]chat.Sink{"push": {Deliver: notifyNobody}}
	}
	if config.Joins && len(config.Addrs) > 1 {
		o.BootstrapExpect = 0
	}
	return o
}

// authorizerCalls counts the calls of the Authorizer in this process.
var authorizerCalls atomic.Uint64

func grpcAddrs(nodes []harness.NodeAddrs) (addrs []string) {
	for _, n := range nodes {
		addrs = append(addrs, n.Main)
	}
	return addrs
}

// serveUsers starts a public server with TLS. The server runs until the process
// ends. If it fails, the calls of its clients report that.
func serveUsers(node *chat.Node, addr string) error {
	serverTLS, err := harness.ServerTLS()
	if err != nil {
		return err
	}
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	go func() { _ = node.Serve(l, chat.WithTLS(serverTLS)) }()
	return nil
}

// serve starts a server like that of serveUsers, but without TLS, and waits
// until the node is ready.
func serve(node *chat.Node, addr string) error {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	go func() { _ = node.Serve(l) }()
	return node.Ready(context.Background())
}

// authenticateByName accepts the name of a user as the token. Registering
// hashes a password, so thousands of accounts would take minutes. The nodes
// still check sessions and permissions as usual.
func authenticateByName(ctx context.Context) (chat.Identity, error) {
	header := strings.Join(metadata.ValueFromIncomingContext(ctx, "authorization"), "")
	name, ok := strings.CutPrefix(header, "Bearer ")
	if !ok {
		// Unlike chat.Reject, a status also compiles with the checkouts of -before.
		return chat.Identity{}, status.Error(codes.Unauthenticated, "the request has no token")
	}
	return chat.Identity{ID: name, DisplayName: displayName(name)}, nil
}

func displayName(user string) string { return "Name of " + user }

// withUser returns a context in which gRPC calls act for a user.
func withUser(ctx context.Context, name string) context.Context {
	return metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+name)
}
