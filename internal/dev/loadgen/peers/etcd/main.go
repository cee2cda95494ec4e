// Command etcd measures a cluster of three embedded etcd servers.
//
//	go run ./etcd -mode put -conc 64
package main

import (
	"context"
	"encoding/binary"
	"flag"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"sort"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"

	"example.com/chat/internal/dev/loadgen/peers/bench"
)

var (
	mode              = flag.String("mode", "put", "put, deliver, failover, load or fanout")
	concurrency       = flag.Int("conc", 64, "number of concurrent callers, or of watchers in fanout")
	size              = flag.Int("size", 200, "size of a value in bytes")
	duration          = flag.Duration("d", 3*time.Second, "duration of the measurement")
	dir               = flag.String("dir", "data/etcd", "directory for the servers' data, which is removed first")
	failovers         = flag.Int("trials", 10, "number of failovers")
	messages          = flag.Int("n", 1000000, "number of messages in load")
	rooms             = flag.Int("rooms", 100, "number of key prefixes")
	interval          = flag.Duration("pace", 10*time.Millisecond, "interval between the messages of a publisher in deliver")
	fanoutConnections = flag.Int("fanconns", 8, "number of connections of the watchers in fanout")
	processes         = flag.Bool("processes", false, "start each server in its own process")
	node              = flag.Int("node", -1, "internal: index of the server that this process runs")
	firstPort         = flag.Int("port", 15220, "first of 13 consecutive ports")
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}
func endpointURL(p int) url.URL { return url.URL{Scheme: "http", Host: fmt.Sprintf("127.0.0.1:%d", p)} }

func startServer(i int) *embed.Etcd {
	c := embed.NewConfig()
	c.Name, c.Dir, c.LogLevel = fmt.Sprint("n", i), filepath.Join(*dir, fmt.Sprint("n", i)), "fatal"
	c.LogOutputs = []string{"/dev/null"}
	c.ListenClientUrls, c.AdvertiseClientUrls = []url.URL{endpointURL(*firstPort + i)}, []url.URL{endpointURL(*firstPort + i)}
	c.ListenPeerUrls, c.AdvertisePeerUrls = []url.URL{endpointURL(*firstPort + 10 + i)}, []url.URL{endpointURL(*firstPort + 10 + i)}
	c.QuotaBackendBytes = 8 << 30
	for j := 0; j < 3; j++ {
		if j > 0 {
			c.InitialCluster += ","
		} else {
			c.InitialCluster = ""
		}
		c.InitialCluster += fmt.Sprintf("n%d=http://127.0.0.1:%d", j, *firstPort+10+j)
	}
	e, err := embed.StartEtcd(c)
	check(err)
	return e
}

func endpoints() []string {
	return []string{endpoint(0), endpoint(1), endpoint(2)}
}
func endpoint(i int) string { return fmt.Sprintf("127.0.0.1:%d", *firstPort+i) }

func connectTo(e ...string) *clientv3.Client {
	c, err := clientv3.New(clientv3.Config{Endpoints: e, DialTimeout: 5 * time.Second, Logger: zap.NewNop()})
	check(err)
	return c
}

func findLeader(c *clientv3.Client) int {
	for {
		for i := 0; i < 3; i++ {
			ctx, cf := context.WithTimeout(context.Background(), time.Second)
			s, err := c.Status(ctx, endpoint(i))
			cf()
			if err == nil && s.Leader == s.Header.MemberId {
				return i
			}
		}
		time.Sleep(20 * time.Millisecond)
	}
}

func startProcess(i int) *exec.Cmd {
	c := exec.Command(os.Args[0], "-node", fmt.Sprint(i), "-dir", *dir, "-port", fmt.Sprint(*firstPort))
	c.Stderr = os.Stderr
	c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	check(c.Start())
	return c
}

func main() {
	flag.Parse()
	if *node >= 0 {
		startServer(*node)
		select {}
	}
	os.RemoveAll(*dir)
	params := map[string]any{"mode": *mode, "conc": *concurrency, "fanconns": *fanoutConnections, "size": *size, "rooms": *rooms, "n": *messages}
	if *mode == "failover" || *mode == "load" {
		runProcesses(params)
		return
	}
	var servers []*exec.Cmd
	for i := 0; i < 3; i++ {
		if *processes {
			servers = append(servers, startProcess(i))
		} else {
			go startServer(i)
		}
	}
	client := connectTo(endpoints()...)
	leader := findLeader(client)
	var conns []*clientv3.Client
	for i := 0; i < 4; i++ {
		conns = append(conns, connectTo(endpoint(leader)))
	}
	var seq atomic.Int64
	newMessage := func() string {
		b := make([]byte, *size)
		binary.LittleEndian.PutUint64(b, uint64(time.Now().UnixNano()))
		return string(b)
	}
	put := func(c, i int) error {
		_, err := conns[c%4].Put(context.Background(), fmt.Sprintf("room%d/%012d", i%*rooms, seq.Add(1)), newMessage())
		return err
	}
	warm := time.Second
	meter := bench.StartMeter(warm)
	var result bench.Result
	switch *mode {
	case "put":
		result = bench.RunCallers(*concurrency, warm, *duration, put)
	case "deliver":
		w := connectTo(endpoint((leader + 1) % 3))
		var mu sync.Mutex
		var latencies []int64
		ch := w.Watch(context.Background(), "room", clientv3.WithPrefix())
		go func() {
			for m := range ch {
				now := time.Now().UnixNano()
				mu.Lock()
				for _, e := range m.Events {
					latencies = append(latencies, now-int64(binary.LittleEndian.Uint64(e.Kv.Value)))
				}
				mu.Unlock()
			}
		}()
		time.Sleep(300 * time.Millisecond)
		bench.RunCallers(*concurrency, 0, *duration, func(c, i int) error { time.Sleep(*interval); return put(c, i) })
		time.Sleep(300 * time.Millisecond)
		mu.Lock()
		result = bench.Summarize(latencies, *duration)
		mu.Unlock()
		params["pace"] = interval.String()
	case "fanout": // all watchers watch one key
		var got atomic.Int64
		for k := 0; k < *fanoutConnections; k++ {
			cl := connectTo(endpoint(leader))
			for j := 0; j < *concurrency / *fanoutConnections; j++ {
				ch := cl.Watch(context.Background(), "fan")
				go func() {
					for m := range ch {
						got.Add(int64(len(m.Events)))
					}
				}()
			}
		}
		time.Sleep(2 * time.Second)
		var latencies []int64
		per := int64(*concurrency / *fanoutConnections * *fanoutConnections)
		t0 := time.Now()
		for time.Since(t0) < *duration {
			a := time.Now()
			want := got.Load() + per
			_, err := conns[0].Put(context.Background(), "fan", newMessage())
			check(err)
			for got.Load() < want {
				time.Sleep(20 * time.Microsecond)
			}
			latencies = append(latencies, int64(time.Since(a)))
		}
		result = bench.Summarize(latencies, time.Since(t0))
		result.Extra["deliveries_per_s"] = result.Ops * float64(per)
	}
	meter.AddTo(&result)
	result.Name, result.Params, result.Version = "etcd", params, bench.ModuleVersion("go.etcd.io/etcd/server/v3")
	result.Print()
	for _, s := range servers {
		_ = s.Process.Kill()
		_ = s.Wait()
	}
	os.Exit(0)
}

// runProcesses runs the modes that kill servers, which are processes of their
// own.
func runProcesses(params map[string]any) {
	var servers [3]*exec.Cmd
	for i := range servers {
		servers[i] = startProcess(i)
	}
	client := connectTo(endpoints()...)
	findLeader(client)
	put := func(to time.Duration) error {
		ctx, c := context.WithTimeout(context.Background(), to)
		defer c()
		_, err := client.Put(ctx, "k", string(make([]byte, *size)))
		return err
	}
	if *mode == "failover" {
		var latencies []int64
		for t := 0; t < *failovers; t++ {
			for k := 0; k < 50; k++ {
				put(time.Second)
			}
			leader := findLeader(client)
			a := time.Now()
			servers[leader].Process.Kill()
			for put(150*time.Millisecond) != nil {
				time.Sleep(5 * time.Millisecond)
			}
			latencies = append(latencies, int64(time.Since(a)))
			servers[leader].Wait()
			servers[leader] = startProcess(leader)
			time.Sleep(3 * time.Second)
		}
		result := bench.Summarize(latencies, time.Second)
		result.Ops = 0
		result.Name, result.Params, result.Version = "etcd", params, bench.ModuleVersion("go.etcd.io/etcd/server/v3")
		sort.Slice(latencies, func(i, j int) bool { return latencies[i] < latencies[j] })
		result.Extra = map[string]float64{"min_ms": float64(latencies[0]) / 1e6, "median_ms": float64(latencies[len(latencies)/2]) / 1e6, "max_ms": float64(latencies[len(latencies)-1]) / 1e6}
		result.Print()
		os.Exit(0)
	}
	t0 := time.Now()
	var i atomic.Int64
	var wg sync.WaitGroup
	leaderClient := connectTo(endpoint(findLeader(client)))
	for g := 0; g < 512; g++ {
		wg.Add(1)
		go func() {
			defer wg.Done()
			for {
				k := i.Add(1)
				if k > int64(*messages) {
					return
				}
				_, err := leaderClient.Put(context.Background(), fmt.Sprintf("room%d/%012d", k%int64(*rooms), k), string(make([]byte, *size)))
				if err != nil {
					time.Sleep(time.Millisecond)
				}
			}
		}()
	}
	wg.Wait()
	load := time.Since(t0)
	time.Sleep(3 * time.Second)
	memory, disk := 0.0, bench.DirectoryMiB(*dir)/3
	for _, c := range servers {
		memory = max(memory, bench.ResidentMiB(fmt.Sprint(c.Process.Pid)))
		c.Process.Kill()
		c.Wait()
	}
	a := time.Now()
	for i := range servers {
		servers[i] = startProcess(i)
	}
	for put(250*time.Millisecond) != nil {
		time.Sleep(10 * time.Millisecond)
	}
	restart := time.Since(a)
	result := bench.Result{Name: "etcd", Params: params, N: int64(*messages), Ops: float64(*messages) / load.Seconds(),
		Extra: map[string]float64{"rss_mib_node": memory, "disk_mib_node": disk, "restart_to_write_ms": float64(restart.Milliseconds())}}
	result.Print()
	for _, c := range servers {
		c.Process.Kill()
	}
	os.Exit(0)
}
