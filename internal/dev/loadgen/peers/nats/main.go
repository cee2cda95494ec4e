// Command nats measures a cluster of three NATS servers with a JetStream stream
// that has three replicas on disk.
//
//	go run ./nats -mode put -conc 64 -sync always
package main

import (
	"context"
	"encoding/binary"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sort"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"net/url"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"example.com/chat/internal/dev/loadgen/peers/bench"
)

var (
	mode              = flag.String("mode", "put", "put, async, deliver, failover, load or fanout")
	concurrency       = flag.Int("conc", 64, "number of concurrent publishers, of messages in flight in async, or of subscribers in fanout")
	size              = flag.Int("size", 200, "size of a message in bytes")
	syncMode          = flag.String("sync", "always", "always: sync each message to disk; default: sync every two minutes")
	dedup             = flag.Bool("dedup", false, "publish with message IDs, by which JetStream detects duplicates")
	duration          = flag.Duration("d", 3*time.Second, "duration of the measurement")
	dir               = flag.String("dir", "data/nats", "directory for the servers' data, which is removed first")
	failovers         = flag.Int("trials", 10, "number of failovers")
	messages          = flag.Int("n", 1000000, "number of messages in load")
	rooms             = flag.Int("rooms", 100, "number of subjects")
	interval          = flag.Duration("pace", 10*time.Millisecond, "interval between the messages of a publisher in deliver")
	window            = flag.Int("window", 1, "number of messages in flight in fanout")
	fanoutConnections = flag.Int("fanconns", 8, "number of connections of the subscribers in fanout")
	processes         = flag.Bool("processes", false, "start each server in its own process")
	node              = flag.Int("node", -1, "internal: index of the server that this process runs")
	firstPort         = flag.Int("port", 14220, "first of 13 consecutive ports")
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func startServer(i int) *server.Server {
	o := &server.Options{ServerName: fmt.Sprint("n", i), Host: "127.0.0.1", Port: *firstPort + i, JetStream: true, NoLog: true, NoSigs: true,
		StoreDir: filepath.Join(*dir, fmt.Sprint("n", i)), SyncAlways: *syncMode == "always",
		Cluster: server.ClusterOpts{Name: "c", Host: "127.0.0.1", Port: *firstPort + 10 + i}}
	for j := 0; j < 3; j++ {
		u, _ := url.Parse(fmt.Sprintf("nats://127.0.0.1:%d", *firstPort+10+j))
		o.Routes = append(o.Routes, u)
	}
	s, err := server.NewServer(o)
	check(err)
	s.Start()
	return s
}

func serverURLs() string {
	var u []string
	for i := 0; i < 3; i++ {
		u = append(u, fmt.Sprintf("nats://127.0.0.1:%d", *firstPort+i))
	}
	return strings.Join(u, ",")
}

func connectTo(u string) (*nats.Conn, jetstream.JetStream) {
	var nc *nats.Conn
	var err error
	for i := 0; i < 200; i++ {
		if nc, err = nats.Connect(u, nats.MaxReconnects(-1), nats.ReconnectWait(20*time.Millisecond), nats.ReconnectJitter(0, 0)); err == nil {
			break
		}
		time.Sleep(50 * time.Millisecond)
	}
	check(err)
	js, err := jetstream.New(nc, jetstream.WithPublishAsyncMaxPending(100000))
	check(err)
	return nc, js
}

func createStream(js jetstream.JetStream) jetstream.Stream {
	var st jetstream.Stream
	var err error
	for i := 0; i < 100; i++ {
		ctx, c := context.WithTimeout(context.Background(), 2*time.Second)
		st, err = js.CreateOrUpdateStream(ctx, jetstream.StreamConfig{Name: "CHAT", Subjects: []string{"chat.>"}, Replicas: 3, Storage: jetstream.FileStorage})
		c()
		if err == nil {
			return st
		}
		time.Sleep(100 * time.Millisecond)
	}
	panic(err)
}

func findLeader(st jetstream.Stream) int {
	for {
		ctx, c := context.WithTimeout(context.Background(), 2*time.Second)
		in, err := st.Info(ctx)
		c()
		if err == nil && in.Cluster != nil && strings.HasPrefix(in.Cluster.Leader, "n") {
			i, _ := strconv.Atoi(in.Cluster.Leader[1:])
			return i
		}
		time.Sleep(10 * time.Millisecond)
	}
}

func startProcess(i int) *exec.Cmd {
	c := exec.Command(os.Args[0], "-node", fmt.Sprint(i), "-dir", *dir, "-sync", *syncMode, "-port", fmt.Sprint(*firstPort))
	c.Stderr = os.Stderr
	c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	check(c.Start())
	return c
}

var lastMessageID atomic.Int64

// publishOptions returns a new message ID if -dedup is set.
func publishOptions() []jetstream.PublishOpt {
	if !*dedup {
		return nil
	}
	return []jetstream.PublishOpt{jetstream.WithMsgID(strconv.FormatInt(lastMessageID.Add(1), 36))}
}

func main() {
	flag.Parse()
	if *node >= 0 {
		startServer(*node)
		select {}
	}
	os.RemoveAll(*dir)
	params := map[string]any{"mode": *mode, "conc": *concurrency, "sync": *syncMode, "dedup": *dedup, "fanconns": *fanoutConnections, "size": *size, "rooms": *rooms, "n": *messages}
	subjects := make([]string, *rooms)
	for i := range subjects {
		subjects[i] = fmt.Sprint("chat.room", i)
	}
	if *mode == "failover" || *mode == "load" {
		runProcesses(subjects, params)
		return
	}
	var servers []*exec.Cmd
	for i := 0; i < 3; i++ {
		if *processes {
			servers = append(servers, startProcess(i))
		} else {
			startServer(i)
		}
	}
	_, js0 := connectTo(serverURLs())
	stream := createStream(js0)
	time.Sleep(500 * time.Millisecond)
	leader := findLeader(stream)
	var conns []jetstream.JetStream
	for i := 0; i < 4; i++ {
		_, js := connectTo(fmt.Sprintf("nats://127.0.0.1:%d", *firstPort+leader))
		conns = append(conns, js)
	}
	newMessage := func() []byte {
		b := make([]byte, *size)
		binary.LittleEndian.PutUint64(b, uint64(time.Now().UnixNano()))
		return b
	}
	warm := time.Second
	meter := bench.StartMeter(warm)
	var result bench.Result
	switch *mode {
	case "put":
		result = bench.RunCallers(*concurrency, warm, *duration, func(c, i int) error {
			_, err := conns[c%4].Publish(context.Background(), subjects[(c*31+i)%*rooms], newMessage(), publishOptions()...)
			return err
		})
	case "async":
		sem := make(chan struct{}, *concurrency)
		var mu sync.Mutex
		var latencies []int64
		t0, t1 := time.Now().Add(warm), time.Now().Add(warm+*duration)
		for i := 0; time.Now().Before(t1); i++ {
			sem <- struct{}{}
			a := time.Now()
			f, err := conns[i%4].PublishAsync(subjects[i%*rooms], newMessage(), publishOptions()...)
			check(err)
			go func() {
				select {
				case <-f.Ok():
					if b := time.Now(); a.After(t0) && b.Before(t1) {
						mu.Lock()
						latencies = append(latencies, int64(b.Sub(a)))
						mu.Unlock()
					}
				case <-f.Err():
				}
				<-sem
			}()
		}
		mu.Lock()
		result = bench.Summarize(latencies, *duration)
		mu.Unlock()
	case "deliver": // publishers at the leader, and a consumer at another server
		nc, js := connectTo(fmt.Sprintf("nats://127.0.0.1:%d", *firstPort+(leader+1)%3))
		_ = nc
		cons, err := js.OrderedConsumer(context.Background(), "CHAT", jetstream.OrderedConsumerConfig{DeliverPolicy: jetstream.DeliverNewPolicy})
		check(err)
		var mu sync.Mutex
		var latencies []int64
		cc, err := cons.Consume(func(m jetstream.Msg) {
			t := time.Now().UnixNano() - int64(binary.LittleEndian.Uint64(m.Data()))
			mu.Lock()
			latencies = append(latencies, t)
			mu.Unlock()
		})
		check(err)
		time.Sleep(300 * time.Millisecond)
		bench.RunCallers(*concurrency, 0, *duration, func(c, i int) error {
			time.Sleep(*interval)
			_, err := conns[c%4].Publish(context.Background(), subjects[i%*rooms], newMessage(), publishOptions()...)
			return err
		})
		time.Sleep(300 * time.Millisecond)
		cc.Stop()
		mu.Lock()
		result = bench.Summarize(latencies, *duration)
		mu.Unlock()
		params["pace"] = interval.String()
	case "fanout": // core NATS without JetStream, all connections to one server
		var got atomic.Int64
		for k := 0; k < *fanoutConnections; k++ {
			nc, _ := connectTo(fmt.Sprintf("nats://127.0.0.1:%d", *firstPort))
			for j := 0; j < *concurrency / *fanoutConnections; j++ {
				sb, err := nc.Subscribe("fan.x", func(*nats.Msg) { got.Add(1) })
				check(err)
				sb.SetPendingLimits(-1, -1)
			}
			nc.Flush()
		}
		pub, _ := connectTo(fmt.Sprintf("nats://127.0.0.1:%d", *firstPort))
		var latencies []int64
		var begun []time.Time
		t0 := time.Now()
		per := int64(*concurrency / *fanoutConnections * *fanoutConnections)
		for time.Since(t0) < *duration {
			begun = append(begun, time.Now())
			pub.Publish("fan.x", newMessage())
			pub.Flush()
			for len(begun)-len(latencies) >= *window {
				if got.Load() < int64(len(latencies)+1)*per {
					time.Sleep(20 * time.Microsecond)
					continue
				}
				latencies = append(latencies, int64(time.Since(begun[len(latencies)])))
			}
		}
		result = bench.Summarize(latencies, time.Since(t0))
		result.Extra["deliveries_per_s"] = result.Ops * float64(per)
	}
	meter.AddTo(&result)
	result.Name, result.Params, result.Version = "nats-jetstream", params, bench.ModuleVersion("github.com/nats-io/nats-server/v2")
	result.Print()
	for _, s := range servers {
		_ = s.Process.Kill()
		_ = s.Wait()
	}
	os.Exit(0)
}

// runProcesses runs the modes that kill servers, which are processes of their
// own.
func runProcesses(subjects []string, params map[string]any) {
	var servers [3]*exec.Cmd
	for i := range servers {
		servers[i] = startProcess(i)
	}
	_, js := connectTo(serverURLs())
	stream := createStream(js)
	time.Sleep(time.Second)
	publish := func(to time.Duration) error {
		ctx, c := context.WithTimeout(context.Background(), to)
		defer c()
		_, err := js.Publish(ctx, subjects[0], make([]byte, *size), jetstream.WithRetryAttempts(0))
		return err
	}
	if *mode == "failover" {
		var latencies []int64
		for t := 0; t < *failovers; t++ {
			for k := 0; k < 50; k++ {
				if publish(time.Second) != nil {
					time.Sleep(50 * time.Millisecond)
				}
			}
			leader := findLeader(stream)
			a := time.Now()
			servers[leader].Process.Kill()
			for publish(150*time.Millisecond) != nil {
				time.Sleep(5 * time.Millisecond)
			}
			latencies = append(latencies, int64(time.Since(a)))
			servers[leader].Wait()
			servers[leader] = startProcess(leader)
			time.Sleep(4 * time.Second)
		}
		result := bench.Summarize(latencies, time.Second)
		result.Ops = 0
		result.Name, result.Params, result.Version = "nats-jetstream", params, bench.ModuleVersion("github.com/nats-io/nats-server/v2")
		sort.Slice(latencies, func(i, j int) bool { return latencies[i] < latencies[j] })
		result.Extra = map[string]float64{"min_ms": float64(latencies[0]) / 1e6, "median_ms": float64(latencies[len(latencies)/2]) / 1e6, "max_ms": float64(latencies[len(latencies)-1]) / 1e6}
		result.Print()
		os.Exit(0)
	}
	// In load, store the messages, and measure memory, disk usage and the
	// restart after kill -9 of all servers.
	t0 := time.Now()
	for i := 0; i < *messages; i++ {
		for js.PublishAsyncPending() > 5000 {
			time.Sleep(200 * time.Microsecond)
		}
		b := make([]byte, *size)
		binary.LittleEndian.PutUint64(b, uint64(i))
		if _, err := js.PublishAsync(subjects[i%*rooms], b, publishOptions()...); err != nil {
			i--
			time.Sleep(time.Millisecond)
		}
	}
	<-js.PublishAsyncComplete()
	load := time.Since(t0)
	time.Sleep(3 * time.Second)
	memory, disk := 0.0, bench.DirectoryMiB(*dir)/3
	for _, c := range servers {
		memory = max(memory, bench.ResidentMiB(fmt.Sprint(c.Process.Pid)))
	}
	for _, c := range servers {
		c.Process.Kill()
		c.Wait()
	}
	a := time.Now()
	for i := range servers {
		servers[i] = startProcess(i)
	}
	for publish(250*time.Millisecond) != nil {
		time.Sleep(10 * time.Millisecond)
	}
	restart := time.Since(a)
	result := bench.Result{Name: "nats-jetstream", Params: params, N: int64(*messages), Ops: float64(*messages) / load.Seconds(),
		Extra: map[string]float64{"rss_mib_node": memory, "disk_mib_node": disk, "restart_to_write_ms": float64(restart.Milliseconds())}}
	result.Print()
	for _, c := range servers {
		c.Process.Kill()
	}
	os.Exit(0)
}
