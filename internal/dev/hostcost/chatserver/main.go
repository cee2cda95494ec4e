//go:build unix

// Command chatserver is plainserver with a chat node. It measures the idle node
// for the duration -idle, prints a JSON line with the result, and runs until it
// receives a line on standard input.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"log"
	"net"
	"os"
	"runtime"
	"strings"
	"syscall"
	"time"

	"google.golang.org/grpc"

	"example.com/chat"
)

// idleCost is the output.
type idleCost struct {
	Goroutines int `json:"goroutines"` // without those of the program before chat
	// in use after a garbage collection, without that of the program before
	// chat
	HeapMiB    float64 `json:"heap_mib"`
	RSSMiB     float64 `json:"rss_mib"`     // highest value of the process
	CPUPercent float64 `json:"cpu_percent"` // of one core
}

func main() {
	id := flag.String("id", "n1", "node ID")
	addrs := flag.String("addrs", "", "comma-separated addresses of all nodes, beginning with that of this node")
	dir := flag.String("dir", "", "data directory")
	duration := flag.Duration("idle", 10*time.Second, "duration of the measurement")
	flag.Parse()
	if err := run(*id, strings.Split(*addrs, ","), *dir, *duration); err != nil {
		log.Fatal(err)
	}
}

func run(id string, addrs []string, dir string, duration time.Duration) error {
	ctx := context.Background()
	lis, err := net.Listen("tcp", addrs[0])
	if err != nil {
		return err
	}
	server := grpc.NewServer()
	goroutinesBefore, heapBefore := runtime.NumGoroutine(), heapMiB()
	node, err := chat.New(chat.Options{
		NodeID: id, DataDir: dir, Advertise: addrs[0], Seeds: addrs, BootstrapExpect: len(addrs),
		ClusterSecret: bytes.Repeat([]byte("s"), 32),
		Limits:        chat.Limits{MessagesPerSecond: -1, MessageBytesPerSecond: -1, RoomsPerDay: -1},
	})
	if err != nil {
		return err
	}
	node.Register(server)
	go func() { _ = server.Serve(lis) }() // ends with the process
	if err := node.Start(ctx); err != nil {
		return err
	}
	if err := node.Ready(ctx); err != nil {
		return err
	}
	time.Sleep(5 * time.Second) // background work after the start ends
	cpuBefore, start := processorTime(), time.Now()
	time.Sleep(duration)
	cost := idleCost{
		Goroutines: runtime.NumGoroutine() - goroutinesBefore,
		CPUPercent: 100 * (processorTime() - cpuBefore).Seconds() / time.Since(start).Seconds(),
		HeapMiB:    heapMiB() - heapBefore,
		RSSMiB:     float64(resourceUsage().Maxrss) / 1024,
	}
	if err := json.NewEncoder(os.Stdout).Encode(cost); err != nil {
		return err
	}
	_, _ = os.Stdin.Read(make([]byte, 1)) // the other nodes need this one while they are measured
	return nil
}

func heapMiB() float64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.HeapInuse) / (1 << 20)
}

func processorTime() time.Duration {
	u := resourceUsage()
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

func resourceUsage() (u syscall.Rusage) {
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		log.Fatal(err)
	}
	return u
}
