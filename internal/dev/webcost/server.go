package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"runtime/debug"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/centrifugal/centrifuge"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"example.com/chat"
	"example.com/chat/rpc/web"
)

// runServer runs a node and a centrifuge server until the standard input ends.
// It prints the addresses for gRPC and HTTP. Without a seed, the node forms a
// cluster.
func runServer(seed string) error {
	dir, err := os.MkdirTemp("", "webcost-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	forGRPC, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	forHTTP, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	options := chat.Options{
		NodeID: fmt.Sprint("node", os.Getpid()), DataDir: dir + "/node", Advertise: forGRPC.Addr().String(), BootstrapExpect: 1, Authenticator: bearerName,
		Limits:        chat.Limits{MessagesPerSecond: -1, MessageBytesPerSecond: -1, RoomsPerDay: -1},
		ClusterSecret: []byte("only for a measurement on loopback"),
	}
	if seed != "" {
		options.BootstrapExpect, options.Seeds = 0, []string{seed}
	}
	node, err := chat.New(options)
	if err != nil {
		return err
	}
	grpcServer := grpc.NewServer(chat.ServerOptions()...)
	node.Register(grpcServer)
	go grpcServer.Serve(chat.LimitListener(forGRPC))
	if err := errors.Join(node.Start(context.Background()), node.Ready(context.Background())); err != nil {
		return err
	}
	broker, err := newCentrifuge()
	if err != nil {
		return err
	}
	mux := http.NewServeMux()
	mux.Handle("/chat/", http.StripPrefix("/chat", web.NewHandler(node, web.Options{})))
	mux.Handle("/centrifuge", centrifuge.NewWebsocketHandler(broker, centrifuge.WebsocketConfig{}))
	mux.HandleFunc("/publish", func(w http.ResponseWriter, r *http.Request) { servePublish(w, r, broker) })
	mux.HandleFunc("/status", func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(node.Status()) })
	mux.HandleFunc("/usage", func(w http.ResponseWriter, r *http.Request) { serveUsage(w, r, node) })
	go http.Serve(chat.LimitListener(forHTTP), mux)
	fmt.Println(forGRPC.Addr(), forHTTP.Addr())
	_, err = io.Copy(io.Discard, os.Stdin)
	return errors.Join(err, node.Close())
}

// bearerName is an Authenticator that accepts each name as a token.
func bearerName(ctx context.Context) (string, error) {
	md, _ := metadata.FromIncomingContext(ctx)
	return strings.TrimPrefix(strings.Join(md.Get("authorization"), ""), "Bearer "), nil
}

// presencePrefix begins the names of the channels that have presence.
const presencePrefix = "presence"

func newCentrifuge() (*centrifuge.Node, error) {
	node, err := centrifuge.New(centrifuge.Config{})
	if err != nil {
		return nil, err
	}
	node.OnConnecting(func(_ context.Context, e centrifuge.ConnectEvent) (centrifuge.ConnectReply, error) {
		return centrifuge.ConnectReply{Credentials: &centrifuge.Credentials{UserID: e.Token}}, nil
	})
	node.OnConnect(func(c *centrifuge.Client) {
		c.OnSubscribe(func(e centrifuge.SubscribeEvent, reply centrifuge.SubscribeCallback) {
			on := strings.HasPrefix(e.Channel, presencePrefix)
			reply(centrifuge.SubscribeReply{Options: centrifuge.SubscribeOptions{EmitPresence: on, EmitJoinLeave: on, PushJoinLeave: on}}, nil)
		})
	})
	return node, node.Run()
}

func servePublish(w http.ResponseWriter, r *http.Request, broker *centrifuge.Node) {
	var options []centrifuge.PublishOption
	if r.FormValue("history") == "true" {
		options = append(options, centrifuge.WithHistory(100, time.Hour))
	}
	if _, err := broker.Publish(r.FormValue("channel"), []byte(strconv.Quote(r.FormValue("text"))), options...); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
	}
}

// usage is what the process has used.
type usage struct {
	Memory        int64 // resident bytes
	ProcessorTime time.Duration
	Committed     uint64 // log entries
	Term          uint64 // elections
}

func serveUsage(w http.ResponseWriter, request *http.Request, node *chat.Node) {
	if !request.URL.Query().Has("quick") {
		debug.FreeOSMemory()
	}
	status := node.Status()
	u := usage{Committed: status.Committed, Term: status.Term}
	var r syscall.Rusage
	statm, err := os.ReadFile("/proc/self/statm")
	if err == nil {
		u.Memory, err = strconv.ParseInt(strings.Fields(string(statm))[1], 10, 64) // pages
	}
	if err = errors.Join(err, syscall.Getrusage(syscall.RUSAGE_SELF, &r)); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	u.Memory *= int64(os.Getpagesize())
	u.ProcessorTime = time.Duration(r.Utime.Nano() + r.Stime.Nano())
	_ = json.NewEncoder(w).Encode(u) // fails if the caller has disconnected
}
