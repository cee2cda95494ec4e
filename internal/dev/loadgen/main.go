//go:build unix

// Command loadgen measures the performance of a cluster. By default it starts
// three nodes on loopback, which use gRPC, sync each message to a majority of
// disks before its receipt, and have all features enabled. It prints a JSON
// line for each result, and shows its progress if standard error is a terminal.
//
//	go run ./internal/dev/loadgen -profile send -n 1,16,64,256,1024 -cpuprofile cpu.out
//	go run ./internal/dev/loadgen -profile stream
//	go run ./internal/dev/loadgen -profile deliver -n 1 -every 10ms
//	go run ./internal/dev/loadgen -profile fanout -n 1000 -clients 50
//	go run ./internal/dev/loadgen -profile mixed
//	go run ./internal/dev/loadgen -profile load -n 1000000,10000000 -dir /disk/to/measure
//	go run ./internal/dev/loadgen -profile failover -n 20
//	go run ./internal/dev/loadgen -profile long -size 40 -dir /disk/to/measure
//	go run ./internal/dev/loadgen -profile send -servers host1:8443,host2:8443,host3:8443
//
// The nodes run in this process, or in processes of their own with -processes
// and in the profiles load, long and failover. DESIGN.md describes the profiles
// and the fields of the results.
//
// Results of different machines, or of different times on one machine, are not
// comparable. The command compare runs this program and those for NATS
// JetStream and etcd in turn.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime/pprof"
	"strconv"
	"strings"
	"time"

	"golang.org/x/term"
)

func main() {
	if len(os.Args) > 1 && os.Args[1] == nodeCommand {
		exit(runNode(os.Args[2:], os.Stdin, os.Stdout))
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	context.AfterFunc(ctx, stop) // a second interrupt ends the program at once
	progress := io.Discard
	if term.IsTerminal(int(os.Stderr.Fd())) {
		progress = os.Stderr
	}
	err := run(ctx, os.Args[1:], os.Stdout, progress)
	stop()
	exit(err)
}

func exit(err error) {
	if err == nil || errors.Is(err, flag.ErrHelp) {
		os.Exit(0)
	}
	fmt.Fprintln(os.Stderr, "loadgen:", err)
	os.Exit(1)
}

// run writes the results to out.
func run(ctx context.Context, args []string, out, progress io.Writer) (err error) {
	f, err := parseArgs(args)
	if err != nil {
		return err
	}
	c, err := openCluster(ctx, f, progress)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	defer c.showProgress("")
	if f.cpuProfile != "" {
		file, err := os.Create(f.cpuProfile)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, file.Close()) }()
		if err := pprof.StartCPUProfile(file); err != nil {
			return err
		}
		defer pprof.StopCPUProfile()
	}
	for _, n := range f.counts {
		p := f.params
		p.N, p.cluster, p.out = n, c, out
		c.showProgress("%s, n = %d", p.Profile, n)
		r, err := profiles[p.Profile].run(ctx, c, p)
		c.showProgress("")
		if err == nil {
			err = r.printJSON(out, p)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// flags contains the values of the command line.
type flags struct {
	params
	counts     []int // -n; each count gives one result
	servers    []string
	dir        string
	cpuProfile string
}

// parseArgs reads the arguments, adds the defaults of the profile, and
// validates all of them.
func parseArgs(args []string) (f flags, err error) {
	set := flag.NewFlagSet("loadgen", flag.ContinueOnError)
	set.StringVar(&f.Profile, "profile", "send", profileNames())
	n := set.String("n", "", "load of the profile, such as the number of senders (see DESIGN.md); comma-separated numbers give one result each")
	servers := set.String("servers", "", "comma-separated addresses (host:port) of a running cluster to measure")
	set.IntVar(&f.Nodes, "nodes", 3, "number of nodes to start")
	set.BoolVar(&f.Processes, "processes", false, "start each node in its own process")
	set.IntVar(&f.Clients, "clients", 0, "number of clients, which senders or subscribers share; each client has its own account and connections (default: by profile)")
	set.StringVar(&f.At, "at", "leader", "nodes that clients use: leader, follower, or all in turn")
	set.StringVar(&f.Accounts, "accounts", "", "host: nodes accept names without passwords, like accounts of a host program; passwords: clients register (default: host, or passwords with -servers)")
	set.IntVar(&f.Size, "size", 200, "size of a message in bytes")
	set.IntVar(&f.Rooms, "rooms", 0, "number of rooms (default: by profile)")
	set.IntVar(&f.Users, "users", 5000, "number of accounts in mixed")
	set.IntVar(&f.Conc, "conc", 2048, "number of concurrent sends in long, and while load fills the rooms")
	set.IntVar(&f.Window, "window", 1, "number of messages in flight in fanout")
	set.DurationVar(&f.Every, "every", 0, "interval between the messages of a publisher in deliver (default 10ms), and between the lines of long (default 1m)")
	set.DurationVar(&f.Retention, "retention", time.Minute, "lifetime of messages and of the records of their operations in long")
	set.DurationVar(&f.Warm, "warm", time.Second, "duration of the warm-up before a measurement")
	set.DurationVar(&f.For, "for", 3*time.Second, "duration of a measurement")
	set.StringVar(&f.dir, "dir", "", "new or empty directory for the nodes' data, on the disk to measure (default: a temporary directory)")
	set.StringVar(&f.cpuProfile, "cpuprofile", "", "file for the CPU profile of this process")
	set.StringVar(&f.heapProfile, "memprofile", "", "file for the heap profile of the leader after load has filled the rooms")
	if err := set.Parse(args); err != nil {
		return f, err
	}
	if set.NArg() > 0 {
		return f, fmt.Errorf("unexpected argument %q", set.Arg(0))
	}
	profile, ok := profiles[f.Profile]
	if !ok {
		return f, fmt.Errorf("-profile %q: want %s", f.Profile, profileNames())
	}
	if *servers != "" {
		f.servers = strings.Split(*servers, ",")
		f.Nodes = len(f.servers)
	}
	if *n == "" {
		*n = strconv.Itoa(profile.n)
	}
	for text := range strings.SplitSeq(*n, ",") {
		count, err := strconv.Atoi(text)
		if err != nil || count < 1 {
			return f, fmt.Errorf("-n %q: must be positive numbers", *n)
		}
		f.counts = append(f.counts, count)
	}
	f.setDefaults(profile)
	return f, f.validate(profile)
}
