//go:build unix

// Command overload measures how a cluster and its real clients recover from a
// burst of messages, a pause of all nodes, the loss of the leader, or a stall of
// the Authenticator.
//
//	go -C examples/bench run ./overload -burst 6
//	go -C examples/bench run ./overload -clients go -fault pause -during 10s
//
// Each of three nodes gets a small share of a core, so that one machine can
// run enough clients to overload them. That limit needs root on Linux. Pages
// need Node.js and the npm package ws, which the command installs into a
// temporary directory unless NODE_PATH contains it.
//
// Calibrate -cpu, -users and -rate for your machine: before the fault, the p99
// must be below a second, and the column "generator" must stay below 80 %. To
// measure another commit, copy this directory into a checkout of that commit.
//
// The last line of the output contains the result. Its times count from the end
// of the fault or the burst:
//
//   - recovery: until the p99 of each second stays below 2 s.
//   - resumed: until a second has had half the normal deliveries. After a
//     kill with a burst, this time counts from the kill.
//   - all-live: until all clients stay live.
//   - elections: the number of new terms.
//   - out-of-order: messages that arrived after a later one of their sender,
//     although their send had not failed.
//   - failed-but-late: the same for failed sends, which the cluster may still
//     commit after the sender has continued with its next message.
//   - overdue: messages that have waited for over 2 s when the run ends.
package main

import (
	"bufio"
	"cmp"
	"context"
	_ "embed" // for pages.cjs
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"example.com/chat/examples/bench/internal/harness"
)

const (
	nodeCount  = 3
	roomSize   = 4                      // user i is in the room i/roomSize
	typingTime = 500 * time.Millisecond // from a page's "typing" to its message
	cpuPeriod  = 20_000                 // in µs; short, so that a node is slow but does not stall
	minCPU     = 100 * 1000 / cpuPeriod // gives the smallest possible quota, 1 ms
)

// config describes the run. Each child process receives it as JSON.
var config struct {
	Servers, Clients, Fault, Logs string
	Users, CPU                    int
	Rate, Burst                   float64
	Before, During, After         time.Duration

	Dir                 string // temporary
	GRPCAddrs, WebAddrs []string
	Index               int // of the node that receives this config
}

func main() {
	log.SetFlags(0)
	defer func() {
		if reason := recover(); reason != nil {
			log.Fatal("overload: ", reason)
		}
	}()

	// The command starts itself as "overload ROLE CONFIG".
	roles := map[string]func(context.Context){"node": runNode, "clients": runGoClients}
	if len(os.Args) == 3 && roles[os.Args[1]] != nil {
		check(json.Unmarshal([]byte(os.Args[2]), &config))
		roles[os.Args[1]](context.Background())
		return
	}

	parseFlags()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
	defer stop()
	runExperiment(ctx)
}

// require ends the command with a message unless ok is true. It panics so that
// deferred calls clean up, so the parent only calls it in its main goroutine.
func require(ok bool, format string, args ...any) {
	if !ok {
		panic(fmt.Sprintf(format, args...))
	}
}

func check(err error) { require(err == nil, "%v", err) }

func must[T any](value T, err error) T {
	check(err)
	return value
}

func parseFlags() {
	c := &config
	flag.StringVar(&c.Servers, "servers", "app",
		"app: the application's own servers, behind a proxy\nserve: Node.Serve, behind a proxy\ntls: Node.Serve with TLS, directly")
	flag.StringVar(&c.Clients, "clients", "pages", "pages: client.js with a Mirror\ngo: package client, always without TLS")
	flag.StringVar(&c.Fault, "fault", "none", "none\npause: stop all nodes for the time of -during\n"+
		"kill: kill the leader\nlogin: block the Authenticator for the time of -during")
	flag.IntVar(&c.Users, "users", 1000, "number of users, each with one client")
	flag.IntVar(&c.CPU, "cpu", 8, "`percent` of a core for each node, or 0 for no limit")
	flag.Float64Var(&c.Rate, "rate", 100, "normal number of messages per second")
	flag.Float64Var(&c.Burst, "burst", 1, "`factor` by which the rate rises for the time of -during")
	flag.DurationVar(&c.Before, "before", 15*time.Second, "time before the fault or the burst")
	flag.DurationVar(&c.During, "during", 30*time.Second, "duration of the fault or the burst")
	flag.DurationVar(&c.After, "after", 2*time.Minute, "longest wait for the recovery")
	flag.StringVar(&c.Logs, "logs", "", "`directory` in which to keep the logs of the nodes")
	flag.Parse()

	require(flag.NArg() == 0, "unexpected argument %q; -h lists the flags", flag.Arg(0))
	require(slices.Contains([]string{"app", "serve", "tls"}, c.Servers), "-servers must be app, serve or tls")
	require(slices.Contains([]string{"pages", "go"}, c.Clients), "-clients must be pages or go")
	require(slices.Contains([]string{"none", "pause", "kill", "login"}, c.Fault), "-fault must be none, pause, kill or login")
	require(c.Users > 0 && c.Users%roomSize == 0, "-users must be a positive multiple of %d", roomSize)
	require(c.Rate > 0 && c.Burst > 0, "-rate and -burst must be positive")
	require(c.CPU == 0 || c.CPU >= minCPU, "-cpu must be 0 or at least %d", minCPU)
	for _, d := range []time.Duration{c.Before, c.During, c.After} {
		require(d >= 0 && d%time.Second == 0, "-before, -during and -after must be whole seconds, and not negative")
	}

	if c.Fault == "kill" && c.Burst == 1 {
		c.During = 0
	}
	fmt.Printf("-servers %s -clients %s -users %d -cpu %d -rate %g -burst %g -fault %s -before %v -during %v\n",
		c.Servers, c.Clients, c.Users, c.CPU, c.Rate, c.Burst, c.Fault, c.Before, c.During)
}

//go:embed pages.cjs
var pagesScript []byte

// experiment controls the child processes: the nodes, and then the crowd, which
// runs all clients. A child prints its first line when it is ready, and exits
// when its input is closed.
type experiment struct {
	*ledger
	children          []child
	starting, running sync.WaitGroup
	fail              context.CancelCauseFunc // kills all children
}

type child struct {
	*os.Process
	input io.Writer
	kill  context.CancelFunc
}

func runExperiment(ctx context.Context) {
	config.Dir = must(os.MkdirTemp("", "overload"))
	defer func() { check(os.RemoveAll(config.Dir)) }()

	var groups []string
	for i := 0; config.CPU > 0 && i <= nodeCount; i++ {
		group, isV1 := newCgroup(i)
		defer func() { check(os.Remove(group)) }()
		limitCPU(group, isV1, i < nodeCount)
		groups = append(groups, group)
	}

	e := &experiment{ledger: newLedger()}
	ctx, e.fail = context.WithCancelCause(ctx)
	defer e.running.Wait()
	defer e.fail(nil)

	timeout := time.AfterFunc(10*time.Minute, func() { e.fail(errors.New("the setup takes too long; try fewer -users")) })
	e.startNodes(ctx)
	e.starting.Wait()
	check(context.Cause(ctx))

	e.startChild(ctx, "the crowd", crowdCommand(ctx), os.Stderr)
	e.starting.Wait()
	check(context.Cause(ctx))
	timeout.Stop()

	// The limits begin only now, so that the setup is fast.
	for i, group := range groups {
		setCgroup(group, "cgroup.procs", e.children[i].Pid)
	}
	e.measure(ctx)
}

func newCgroup(child int) (group string, isV1 bool) {
	root := "/sys/fs/cgroup"
	if _, err := os.Stat(root + "/cpu"); err == nil {
		root, isV1 = root+"/cpu", true
	}

	group = fmt.Sprint(root, "/overload-", os.Getpid(), "-", child)
	err := os.Mkdir(group, 0o755)
	require(err == nil, "%v; run as root on Linux, or pass -cpu 0 to run without a limit", err)
	return group, isV1
}

// limitCPU gives a cgroup a high weight, so that other programs do not slow it
// down. The cgroup of a node also gets a quota.
func limitCPU(group string, isV1, isNode bool) {
	quota := "-1"
	if isNode {
		quota = fmt.Sprint(cpuPeriod * config.CPU / 100)
	}

	if isV1 {
		setCgroup(group, "cpu.shares", 100_000)
		setCgroup(group, "cpu.cfs_period_us", cpuPeriod)
		setCgroup(group, "cpu.cfs_quota_us", quota)
	} else {
		setCgroup(group, "cpu.weight", 10_000)
		setCgroup(group, "cpu.max", strings.Replace(quota, "-1", "max", 1), cpuPeriod)
	}
}

func setCgroup(group, file string, values ...any) {
	err := os.WriteFile(filepath.Join(group, file), fmt.Appendln(nil, values...), 0o644)
	require(err == nil, "%v; with cgroup v2, first write +cpu to /sys/fs/cgroup/cgroup.subtree_control", err)
}

// startNodes passes open listeners to the nodes, so that no other program can
// take a port. It closes its own copies, so that a dead node refuses connections.
func (e *experiment) startNodes(ctx context.Context) {
	var files [nodeCount][]*os.File
	for i := range nodeCount {
		listen := func() string {
			l := must(net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}))
			files[i] = append(files[i], must(l.File()))
			check(l.Close())
			return l.Addr().String()
		}
		config.GRPCAddrs = append(config.GRPCAddrs, listen())
		config.WebAddrs = append(config.WebAddrs, listen())
		fmt.Printf("%s: http://%s/debug/pprof/\n", harness.NodeName(i), listen())
	}

	logs := cmp.Or(config.Logs, config.Dir)
	check(os.MkdirAll(logs, 0o755))
	for i := range nodeCount {
		config.Index = i
		logFile := must(os.Create(filepath.Join(logs, harness.NodeName(i)+".log")))
		name := "node " + harness.NodeName(i) + " (-logs keeps its log)"
		e.startChild(ctx, name, []string{must(os.Executable()), "node"}, logFile, files[i]...)

		for _, file := range append(files[i], logFile) {
			check(file.Close())
		}
	}
}

// crowdCommand returns the command that runs the clients. Pages need the package
// ws, because the WebSocket of Node.js cannot choose its local address.
func crowdCommand(ctx context.Context) []string {
	if config.Clients == "go" {
		return []string{must(os.Executable()), "clients"}
	}

	script := filepath.Join(config.Dir, "pages.cjs")
	check(os.WriteFile(script, pagesScript, 0o600))

	const findWS = `require("node:module").createRequire(process.argv[1]).resolve("ws")`
	if exec.CommandContext(ctx, "node", "-e", findWS, script).Run() != nil {
		output, err := exec.CommandContext(ctx, "npm", "install", "--prefix", config.Dir,
			"--no-audit", "--no-fund", "--ignore-scripts", "--prefer-offline", "ws@8.23.4").CombinedOutput()
		require(err == nil, "install ws: %v; install Node.js and npm, or pass -clients go\n%s", err, output)
	}
	return []string{"node", "--max-old-space-size=6000", "--max-semi-space-size=128", script}
}

// startChild starts a command with the config as its last argument, and records
// its output. The experiment fails if the child exits by itself.
func (e *experiment) startChild(ctx context.Context, name string, args []string, stderr *os.File, files ...*os.File) {
	ctx, kill := context.WithCancel(ctx)
	cmd := exec.CommandContext(ctx, args[0], append(args[1:], string(must(json.Marshal(config))))...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl+C reaches only the parent
	cmd.Stderr = stderr
	cmd.ExtraFiles = files
	input, output := must(cmd.StdinPipe()), must(cmd.StdoutPipe())
	check(cmd.Start())
	e.children = append(e.children, child{cmd.Process, input, kill})

	e.starting.Add(1)
	markReady := sync.OnceFunc(e.starting.Done)
	e.running.Go(func() {
		defer markReady()
		for lines := bufio.NewScanner(output); lines.Scan(); markReady() {
			if err := e.record(lines.Text()); err != nil {
				e.fail(fmt.Errorf("%s has printed %q: %w", name, lines.Text(), err))
			}
		}

		_ = cmd.Wait() // ProcessState describes the exit
		if ctx.Err() == nil {
			e.fail(fmt.Errorf("%s has stopped: %v", name, cmd.ProcessState))
		}
	})
}

// measure runs the load and the fault, and prints the table and the result.
func (e *experiment) measure(ctx context.Context) {
	start := time.Now().Add(typingTime)
	go e.offerLoad(ctx, start)

	history := []second{e.takeSecond()} // history[i] ends i seconds after the start
	fmt.Println("   s offered/s delivered/s   p50 s   p99 s waiting  live socket/s http/s connections/s generator term")

	faultEnd := config.Before + config.During
	for elapsed := time.Duration(0); elapsed < faultEnd+config.After; elapsed += time.Second {
		for i, node := range e.children[:nodeCount] {
			switch {
			case config.Fault == "kill" && elapsed == config.Before && i == history[len(history)-1].leader:
				node.kill()
			case config.Fault == "pause" && elapsed == faultEnd:
				check(node.Signal(syscall.SIGCONT))
			case config.Fault == "pause" && elapsed == config.Before:
				check(node.Signal(syscall.SIGSTOP))
			case config.Fault == "login" && elapsed == config.Before:
				check(node.Signal(syscall.SIGUSR1))
			}
		}
		check(harness.Sleep(ctx, time.Until(start.Add(elapsed+time.Second))))

		history = append(history, e.takeSecond())
		if (len(history)-1)%rowSeconds == 0 {
			printRow(history)
			if hasRecovered(history) {
				break
			}
		}
	}
	e.printResult(history)
}

// offerLoad lets random users send at random times, however slow the nodes are.
func (e *experiment) offerLoad(ctx context.Context, start time.Time) {
	if config.Clients == "pages" {
		start = start.Add(-typingTime)
	}

	var due time.Duration
	for number := 0; ctx.Err() == nil; number++ {
		rate := config.Rate
		if due >= config.Before && due < config.Before+config.During {
			rate *= config.Burst
		}
		due += time.Duration(rand.ExpFloat64() / rate * float64(time.Second))
		time.Sleep(time.Until(start.Add(due)))

		// The write only fails if the crowd has stopped, which ends the run.
		_, _ = fmt.Fprintln(e.children[nodeCount].input, rand.IntN(config.Users), number, "is a message about nothing much at all")
	}
}
