package offline_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log"
	"net"
	"os"
	"path/filepath"
	"time"

	"google.golang.org/grpc"

	"example.com/chat"
	"example.com/chat/fsm/bucket"
	"example.com/chat/fsm/offline"
)

// A running cluster writes a backup. Restore creates a new cluster of one node
// from the backup, and other nodes can then join this node. Users keep their
// accounts and messages, and log in again.
func ExampleRestore() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	dir, err := os.MkdirTemp("", "chat-")
	must(err)
	defer os.RemoveAll(dir)
	nodes, stop := startCluster(ctx, dir, "node-1")

	file, err := os.Create(filepath.Join(dir, "monday.backup"))
	must(err)
	must(nodes[0].Admin().Backup(ctx, file))
	must(errors.Join(file.Sync(), file.Close()))
	backup, err := offline.Verify(ctx, file.Name())
	must(err)
	stop()

	file, err = os.Open(file.Name())
	must(err)
	defer file.Close()
	dataDir := filepath.Join(dir, "node-2")
	must(offline.Restore(ctx, file, offline.RestoreOptions{
		NodeID:    "node-2",
		DataDir:   dataDir,
		Advertise: "127.0.0.1:8443",
	}))
	restored, err := offline.Verify(ctx, dataDir)
	must(err)
	fmt.Println("node:", restored.NodeID)
	fmt.Println("new cluster:", restored.ClusterID != backup.ClusterID)

	// Output:
	// node: node-2
	// new cluster: true
}

// With a BackupWindow, a cluster keeps a continuous backup in its bucket.
// VerifyBucket proves it, and RestoreAt goes back to any time in the window.
func ExampleRestoreAt() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	dir, err := os.MkdirTemp("", "chat-")
	must(err)
	defer os.RemoveAll(dir)
	b, err := bucket.OpenDir(filepath.Join(dir, "bucket"))
	must(err)

	node, err := chat.New(chat.Options{
		NodeID:          "node-1",
		DataDir:         filepath.Join(dir, "node-1"),
		Advertise:       "127.0.0.1:8443",
		BootstrapExpect: 1,
		Bucket:          b,
		BackupWindow:    7 * 24 * time.Hour,
	})
	must(err)
	node.Register(grpc.NewServer())
	for node.Status().Backup.Oldest.IsZero() { // until the first base is stored
		must(ctx.Err())
		time.Sleep(10 * time.Millisecond)
	}
	must(node.Close())

	backup, err := offline.VerifyBucket(ctx, b)
	must(err)
	restored, err := offline.RestoreAt(ctx, backup.Ranges[0].From, offline.RestoreOptions{
		Bucket:     b,
		NodeID:     "node-2",
		DataDir:    filepath.Join(dir, "node-2"),
		Advertise:  "127.0.0.1:8443",
		TakeBucket: true, // omit this for a test, while the old cluster runs
	})
	must(err)
	fmt.Println("restored the same cluster:", restored.OldClusterID == backup.ClusterID)

	_, err = offline.RestoreAt(ctx, time.Now().AddDate(-1, 0, 0), offline.RestoreOptions{
		Bucket:    b,
		NodeID:    "node-3",
		DataDir:   filepath.Join(dir, "node-3"),
		Advertise: "127.0.0.1:8443",
	})
	fmt.Println("last year is too old:", errors.Is(err, offline.ErrTimeNotInBackup))

	// Output:
	// restored the same cluster: true
	// last year is too old: true
}

// After the permanent loss of quorum, Recover creates a new cluster from
// one node. Without the names of the lost nodes, it changes nothing and returns
// its plan.
func ExampleRecover() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	dir, err := os.MkdirTemp("", "chat-")
	must(err)
	defer os.RemoveAll(dir)
	_, stop := startCluster(ctx, dir, "node-1", "node-2")
	stop()
	dataDir := filepath.Join(dir, "node-1")

	plan, err := offline.Recover(ctx, dataDir)
	if errors.Is(err, offline.ErrServersNotNamed) {
		fmt.Println("confirm the loss of", plan.Removed[0].ID)
	}

	_, err = offline.Recover(ctx, dataDir, "node-2")
	must(err)
	found, err := offline.Verify(ctx, dataDir)
	must(err)
	fmt.Println("the directory of", found.NodeID, "is valid")

	// Output:
	// confirm the loss of node-2
	// the directory of node-1 is valid
}

// Before an upgrade, run Replay with the old and the new version of the
// program, each on its own copy of the data directory of a stopped node. Both
// must return the same hash.
func ExampleReplay() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	dir, err := os.MkdirTemp("", "chat-")
	must(err)
	defer os.RemoveAll(dir)
	_, stop := startCluster(ctx, dir, "node-1")
	stop()

	var hashes []uint64
	for _, version := range []string{"old", "new"} { // really two programs
		copied := filepath.Join(dir, version)
		must(os.CopyFS(copied, os.DirFS(filepath.Join(dir, "node-1"))))
		must(os.Chmod(copied, 0o700))
		replayed, err := offline.Replay(ctx, copied)
		must(err)
		hashes = append(hashes, replayed.Hash)
	}
	fmt.Println("the same hash:", hashes[0] == hashes[1])

	// Output:
	// the same hash: true
}

// clusterSecret can be new in each run, because all nodes are in one process. A
// real program reads the secret from a file that all its nodes have.
var clusterSecret = []byte(rand.Text() + rand.Text())

// startCluster runs a cluster until stop is called. The data directory of each
// node is the subdirectory of dir that is named after the node.
func startCluster(ctx context.Context, dir string, ids ...string) (nodes []*chat.Node, stop func()) {
	var listeners []net.Listener
	var addrs []string
	for range ids {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		must(err)
		listeners = append(listeners, listener)
		addrs = append(addrs, listener.Addr().String())
	}

	var servers []*grpc.Server
	for i, id := range ids {
		node, err := chat.New(chat.Options{
			NodeID:          id,
			DataDir:         filepath.Join(dir, id),
			Advertise:       addrs[i],
			Seeds:           addrs,
			BootstrapExpect: len(ids),
			ClusterSecret:   clusterSecret,
		})
		must(err)
		server := grpc.NewServer()
		node.Register(server)
		go server.Serve(listeners[i])
		nodes = append(nodes, node)
		servers = append(servers, server)
	}

	for _, node := range nodes {
		must(node.Ready(ctx))
	}
	return nodes, func() {
		for i, node := range nodes {
			must(node.Close())
			servers[i].Stop()
		}
	}
}

func must(err error) {
	if err != nil {
		log.Panic(err)
	}
}
