//go:build unix

package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	_ "net/http/pprof" // for the third listener of a node
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"example.com/chat"
	"example.com/chat/examples/bench/internal/harness"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/client"
)

// runNode is an application that embeds a node with the default limits.
func runNode(ctx context.Context) {
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin) // returns when the parent exits
		os.Exit(1)
	}()

	go blockLoginsOnSignal()

	name := harness.NodeName(config.Index)
	node := must(chat.New(chat.Options{
		NodeID:          name,
		DataDir:         filepath.Join(config.Dir, name),
		Advertise:       config.GRPCAddrs[config.Index],
		Seeds:           config.GRPCAddrs,
		BootstrapExpect: nodeCount,
		ClusterSecret:   []byte(strings.Repeat("0123456789abcdef", 4)),
		Authenticator:   authenticateByName,
		Logger:          must(zap.NewProduction()),
	}))
	startServers(node)
	check(node.Ready(ctx))

	if config.Index == 0 {
		check(harness.ForEach(ctx, config.Users/roomSize, 32, func(i int) error {
			room := admin.Room{Key: fmt.Sprint("r", i)}
			for member := range roomSize {
				room.Members = append(room.Members, fmt.Sprint("u", i*roomSize+member))
			}
			_, err := node.Admin().EnsureRoom(ctx, room)
			return err
		}))
	}

	for {
		status := node.Status()
		fmt.Println("status", config.Index, status.Term, status.Leader == name)
		time.Sleep(250 * time.Millisecond)
	}
}

// startServers serves the inherited listeners in the way that -servers selects.
func startServers(node *chat.Node) {
	inherit := func(fd uintptr) net.Listener { return must(net.FileListener(os.NewFile(fd, "listener"))) }
	grpcListener, webListener := inherit(3), inherit(4)
	go func() { log.Fatal(http.Serve(inherit(5), nil)) }()

	if config.Servers == "app" {
		server := grpc.NewServer()
		node.Register(server)
		go func() { log.Fatal(server.Serve(grpcListener)) }()

		mux := http.NewServeMux()
		mux.Handle("/chat/", node.Handler("/chat/"))
		go func() { log.Fatal(http.Serve(webListener, mux)) }()
		return
	}

	var options []chat.ServeOption
	if config.Servers == "tls" {
		options = append(options, chat.WithTLS(must(harness.ServerTLS())))
	}
	go func() { log.Fatal(node.Serve(grpcListener)) }()
	go func() { log.Fatal(node.Serve(webListener, options...)) }()
}

// loginGate is locked while the Authenticator is blocked.
var loginGate sync.RWMutex

// blockLoginsOnSignal blocks the Authenticator after SIGUSR1, for -during.
func blockLoginsOnSignal() {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGUSR1)
	<-signals

	loginGate.Lock()
	defer loginGate.Unlock()
	time.Sleep(config.During)
}

// authenticateByName takes the token for the name of the user.
func authenticateByName(ctx context.Context) (chat.Identity, error) {
	loginGate.RLock()
	defer loginGate.RUnlock()

	header := strings.Join(metadata.ValueFromIncomingContext(ctx, "authorization"), "")
	name, ok := strings.CutPrefix(header, "Bearer ")
	if !ok {
		return chat.Identity{}, chat.Reject("no token")
	}
	return chat.Identity{ID: name, DisplayName: name}, nil
}

type goClients struct{ live, calls, dials, failed atomic.Int64 }

// runGoClients is the crowd of Go clients.
func runGoClients(ctx context.Context) {
	var g goClients
	queues := make([]chan string, config.Users)
	check(harness.ForEach(ctx, config.Users, 20, func(user int) error {
		queues[user] = make(chan string, 1000) // far above the backlog of one user
		g.connect(ctx, user, queues[user])
		return nil
	}))

	go func() {
		for range time.Tick(250 * time.Millisecond) {
			var usage syscall.Rusage
			_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // the arguments are valid
			busy := time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
			fmt.Println("usage", g.live.Load(), g.failed.Load(), g.calls.Load(), 0, g.dials.Load(), busy.Milliseconds())
		}
	}()

	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var user int
		must(fmt.Sscan(lines.Text(), &user))
		fmt.Println("sent", lines.Text())
		queues[user] <- lines.Text()
	}
}

// connect starts the client of a user, which sends one text at a time.
func (g *goClients) connect(ctx context.Context, user int, texts <-chan string) {
	name, neighbor := fmt.Sprint("u", user), fmt.Sprint("u", user^1)
	c := must(client.Dial(ctx, config.GRPCAddrs, client.WithToken(name), client.WithDialer(g.dial), client.WithPerRPCCredentials(g)))

	var wasLive atomic.Bool
	events := must(c.Subscribe(ctx, client.SubscribeOptions{OnLive: func(isLive bool) {
		switch {
		case wasLive.Swap(isLive) == isLive:
		case isLive:
			g.live.Add(1)
		default:
			g.live.Add(-1)
		}
	}}))

	go func() {
		for event, err := range events.All(ctx) {
			require(err == nil, "the subscription of %s has ended: %v", name, err)
			if event.Kind == client.MessageSent && event.Message.Sender == neighbor {
				fmt.Println("delivered", event.Message.Text)
			}
		}
	}()
	go func() {
		room := client.ToKey(fmt.Sprint("r", user/roomSize))
		for text := range texts {
			_, err := c.Send(ctx, room, client.Draft{Text: text})
			if err == nil {
				continue
			}

			fmt.Println("failed", text)
			if g.failed.Add(1) == 1 {
				log.Print("first failed send: ", err)
			}
		}
	}()
}

// dial connects from another address than the nodes do, as a client on another
// machine does. With Serve, the tunnels would otherwise wait behind the crowd.
func (g *goClients) dial(ctx context.Context, addr string) (net.Conn, error) {
	g.dials.Add(1)
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}}
	return dialer.DialContext(ctx, "tcp", addr)
}

// GetRequestMetadata counts the RPCs that reach a connection.
func (g *goClients) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	g.calls.Add(1)
	return nil, nil
}

func (*goClients) RequireTransportSecurity() bool { return false }
