//go:build heavy || full

package demo

import (
	"net"
	"testing"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc"

	"example.com/chat"
	"example.com/chat/fsm/bucket"
	"example.com/chat/rpc/client"
)

// startNode starts a cluster of one node in this process, and returns its
// addresses.
func startNode(t *testing.T) []string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(t, err)
	addr := listener.Addr().String()
	files, err := bucket.OpenDir(t.TempDir())
	assert.NoError(t, err)
	node, err := chat.New(chat.Options{NodeID: "a", DataDir: t.TempDir(), Advertise: addr, BootstrapExpect: 1, Bucket: files})
	assert.NoError(t, err)

	server := grpc.NewServer()
	node.Register(server)
	go func() { _ = server.Serve(listener) }() // returns after Stop
	t.Cleanup(func() {
		server.Stop()
		_ = node.Close() // the test has its result
	})
	return []string{addr}
}

// TestOpenConversations_Twice checks that a second start with the same data
// sends no message again.
func TestOpenConversations_Twice(t *testing.T) {
	t.Parallel()
	addrs := startNode(t)
	open := func() client.Room {
		t.Helper()
		c, err := openConversations(t.Context(), addrs)
		defer func() { _ = c.close() }() // the test has its result
		assert.NoError(t, err)
		room, err := c.users["bob"].Room(t.Context(), c.rooms[launch])
		assert.NoError(t, err)
		return room
	}

	first := open()
	second := open()
	if first.LastSeq == 0 || second.ID != first.ID || second.LastSeq != first.LastSeq {
		t.Errorf("got %+v after the second start, want %+v", second, first)
	}
}
