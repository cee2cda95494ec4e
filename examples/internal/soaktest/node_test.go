//go:build linux && full

package soaktest

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/pprof"
	"os"
	"runtime"
	"runtime/metrics"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"

	"example.com/chat"
	"example.com/chat/fsm/bucket/s3"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/jwtauth"
	"example.com/chat/rpc/webhook"
)

// nodeVariable makes the test binary run a node. Its value is a nodeConfig.
const nodeVariable = "CHAT_SOAK_NODE"

const (
	clusterSecret = "the cluster secret of the soak test"
	backupKey     = "the key of the backup of the soak test"
	jwtSecret     = "the secret of the tokens of the soak test"
	hostKey       = "the-host-key-of-the-soak-test-0123456789"
	webhookSecret = "whsec_dGhlIHdlYmhvb2sgc2VjcmV0IG9mIHRoZSBzb2FrIHRlc3Q="

	botName = "echo"
	// backupWindow is short, so that old backups and files are deleted.
	backupWindow = 10 * time.Minute
)

// nodeConfig has the options in which nodes, or their starts, differ.
type nodeConfig struct {
	ID, DataDir, Address string
	Seeds                []string
	Expect               int
	Bucket, Webhook      string
}

func TestMain(m *testing.M) {
	if text := os.Getenv(nodeVariable); text != "" {
		var c nodeConfig
		if err := json.Unmarshal([]byte(text), &c); err != nil {
			log.Fatal(err)
		}
		log.Fatal(runNode(c))
	}
	m.Run()
}

// runNode is an application with all features. It runs until it is killed, or
// until the test has ended and its standard input is closed.
func runNode(c nodeConfig) error {
	logConfig := zap.NewProductionConfig()
	logConfig.Sampling = nil
	tokens := must.Get(jwtauth.New(context.Background(), jwtauth.Options{Secrets: [][]byte{[]byte(jwtSecret)}}))
	sink := must.Get(webhook.New(webhook.Options{URL: c.Webhook, Secrets: []string{webhookSecret}}))

	node, err := chat.New(chat.Options{
		NodeID:          c.ID,
		DataDir:         c.DataDir,
		Advertise:       c.Address,
		Seeds:           c.Seeds,
		BootstrapExpect: c.Expect,
		ClusterSecret:   []byte(clusterSecret),
		Bucket:          must.Get(s3.Open(c.Bucket)),
		BackupWindow:    backupWindow,
		BackupKey:       []byte(backupKey),
		PublicDirectory: true,
		Authenticator:   tokens.Authenticate,
		HostKeys:        []string{hostKey},
		Web:             chat.WebOptions{Admin: true},
		Sinks:           map[string]chat.Sink{"webhook": sink},
		Bots:            map[string]chat.Bot{botName: {Answer: echo}},
		Logger:          must.Get(logConfig.Build()),
	})
	if err != nil {
		return err
	}
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin) // any end is the end of the test
		_ = node.Close()
	}()

	mux := http.NewServeMux()
	mux.Handle("/chat/", node.Handler("/chat/"))
	mux.HandleFunc("/debug/pprof/", pprof.Index) // to find a leak while the test runs
	mux.HandleFunc("/usage", func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(measureUsage()) })
	return node.Serve(must.Get(net.Listen("tcp", c.Address)), chat.WithHandler(mux))
}

// echo repeats the question in two pieces, so that faults interrupt streams.
func echo(_ context.Context, q chat.Question, a *chat.Answer) error {
	if _, err := io.WriteString(a, "you said: "); err != nil {
		return err
	}
	time.Sleep(time.Second)
	_, err := io.WriteString(a, q.Message.Text)
	return err
}

// usage has the resources of a process that must level off.
type usage struct {
	ResidentMiB, HeapMiB, Goroutines, Descriptors float64

	// FilesMiB and GoMiB are parts of the resident memory: the mapped files,
	// such as the program, and all that the Go runtime holds. The rest is from
	// malloc, which only Pebble calls.
	FilesMiB, GoMiB float64

	// Stacks counts the goroutines by the functions on their stacks.
	Stacks map[string]int
}

func measureUsage() usage {
	var size, residentPages, filePages float64
	must.Get(fmt.Sscan(string(must.Get(os.ReadFile("/proc/self/statm"))), &size, &residentPages, &filePages))
	pageMiB := float64(os.Getpagesize()) / (1 << 20)

	return usage{
		ResidentMiB: residentPages * pageMiB,
		FilesMiB:    filePages * pageMiB,
		GoMiB:       readMiB("/memory/classes/total:bytes") - readMiB("/memory/classes/heap/released:bytes"),
		HeapMiB:     readMiB("/gc/heap/live:bytes"),
		Goroutines:  float64(runtime.NumGoroutine()),
		Descriptors: float64(countDescriptors()),
		Stacks:      countStacks(),
	}
}

func readMiB(metric string) float64 {
	samples := []metrics.Sample{{Name: metric}}
	metrics.Read(samples)
	return float64(samples[0].Value.Uint64()) / (1 << 20)
}

// countDescriptors omits the tables, whose number follows the size of the state.
func countDescriptors() (n int) {
	for _, entry := range must.Get(os.ReadDir("/proc/self/fd")) {
		target, _ := os.Readlink("/proc/self/fd/" + entry.Name()) // it may be closed by now
		if !strings.HasSuffix(target, ".sst") {
			n++
		}
	}
	return n
}

func countStacks() map[string]int {
	var records []runtime.StackRecord
	n, isComplete := runtime.GoroutineProfile(nil)
	for !isComplete {
		records = make([]runtime.StackRecord, 2*n)
		n, isComplete = runtime.GoroutineProfile(records)
	}

	counts := map[string]int{}
	for _, record := range records[:n] {
		var stack strings.Builder
		frames := runtime.CallersFrames(record.Stack())
		for more := true; more; {
			var frame runtime.Frame
			frame, more = frames.Next()
			stack.WriteString("\n\t" + frame.Function)
		}
		counts[stack.String()]++
	}
	return counts
}
