//go:build unix

package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/rpc/client"
)

// TestMain runs a node if the test binary was started as one.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == nodeCommand {
		main()
	}
	os.Exit(m.Run())
}

func TestSummarize(t *testing.T) {
	var latencies []time.Duration
	for i := 100; i >= 1; i-- {
		latencies = append(latencies, time.Duration(i)*time.Millisecond)
	}
	r := summarize(latencies, 10*time.Second)
	if r.N != 100 || r.Ops != 10 || r.P50 != 50_000 || r.P99 != 99_000 || r.Max != 100_000 {
		t.Errorf("got %+v", r)
	}
	if r := summarize(nil, time.Second); r.N != 0 || r.P99 != 0 {
		t.Errorf("of nothing: got %+v", r)
	}
}

// TestResult_Version expects the commit of the source, which the build
// information of a test lacks.
func TestResult_Version(t *testing.T) {
	commit, err := exec.Command("git", "rev-parse", "HEAD").Output()
	if err != nil {
		t.Skipf("not in a clone: %v", err)
	}
	t.Chdir(t.TempDir()) // the current directory must not matter
	var out bytes.Buffer
	if err := (result{}).printJSON(&out, params{}); err != nil {
		t.Fatal(err)
	}
	var r result
	if err := json.Unmarshal(out.Bytes(), &r); err != nil || !strings.Contains(r.Version, string(bytes.TrimSpace(commit))) {
		t.Errorf("%v, %q", err, out.String())
	}
}

func TestMessageAge(t *testing.T) {
	text := newMessageText(200)
	if d, ok := messageAge(text); len(text) != 200 || !ok || d < 0 || d > time.Minute {
		t.Errorf("a message of %d bytes, %v old, %v", len(text), d, ok)
	}
	if _, ok := messageAge("hello, this is no message of ours"); ok {
		t.Error("any text says when it was sent")
	}
}

// TestReceiptGapRecorder_LongestGaps expects that a gap belongs to a snapshot
// if they overlap.
func TestReceiptGapRecorder_LongestGaps(t *testing.T) {
	at := func(s int) time.Time { return time.Unix(int64(s), 0) }
	b := receiptGapRecorder{gaps: []gap{{at(1), at(3)}, {at(5), at(6)}, {at(10), at(14)}}}
	during, others := b.longestGaps([]nodeEvent{{Start: at(2), End: at(4)}, {Start: at(6), End: at(7)}})
	if during != 2*time.Second || others != 4*time.Second {
		t.Errorf("got %v and %v", during, others)
	}
}

// quickArgs returns arguments for a very short run.
func quickArgs(t *testing.T, profile string, args ...string) []string {
	return append([]string{"-profile", profile, "-warm", "10ms", "-for", "50ms", "-dir", filepath.Join(t.TempDir(), "new")}, args...)
}

// TestRun_Profiles runs each profile, most of them on one node.
func TestRun_Profiles(t *testing.T) {
	for _, tt := range []struct {
		profile string
		args    []string
		extra   []string // names of expected fields
	}{
		{"send", []string{"-nodes", "1", "-n", "1,2", "-clients", "2", "-rooms", "3"}, []string{"cpu_cores"}},
		{"send", []string{"-nodes", "1", "-n", "2", "-clients", "2", "-rooms", "3", "-accounts", "passwords"}, nil},
		{"send", []string{"-n", "2", "-clients", "3", "-rooms", "3", "-at", "all", "-processes"}, []string{"rss_mib_node"}},
		{"stream", []string{"-nodes", "1", "-n", "64", "-rooms", "4"}, nil},
		{"deliver", []string{"-nodes", "1", "-n", "2", "-clients", "2", "-rooms", "2", "-every", "1ms"}, nil},
		{"fanout", []string{"-nodes", "1", "-n", "9"}, []string{"deliveries_per_s"}},
		{"mixed", []string{"-nodes", "1", "-n", "4", "-clients", "2", "-rooms", "4", "-users", "20"}, []string{"deliveries_per_s"}},
		{"load", []string{"-n", "200,300", "-conc", "8", "-rooms", "3"}, []string{
			"disk_state_mib", "disk_log_mib", "page_p99_us", "snapshot_ms", "restart_clean_ms", "restart_kill_ms",
			"restart_all_kill_ms", "restart_to_write_ms", "catchup_ms", "live_ops_per_s", "live_p99_us",
		}},
		{"load", []string{"-nodes", "1", "-n", "100", "-conc", "4", "-rooms", "2"}, []string{"restart_kill_ms"}},
		{"failover", []string{"-n", "1"}, []string{"median_ms"}},
	} {
		t.Run(strings.Join(append([]string{tt.profile}, tt.args...), "_"), func(t *testing.T) {
			if tt.profile != "send" {
				heavy.Only(t)
			}
			t.Parallel()
			var out bytes.Buffer
			if err := run(t.Context(), quickArgs(t, tt.profile, tt.args...), &out, io.Discard); err != nil {
				t.Fatalf("%v, %q", err, out.String())
			}
			for line := range strings.Lines(out.String()) {
				var r result
				if err := json.Unmarshal([]byte(line), &r); err != nil || r.Params.Profile != tt.profile {
					t.Errorf("%v, %q", err, line)
				}
				for _, name := range tt.extra {
					if _, ok := r.Extra[name]; !ok { // the values may be 0 on a slow machine
						t.Errorf("no %s in %q", name, line)
					}
				}
			}
		})
	}
}

// TestRun_Servers measures a running cluster twice.
func TestRun_Servers(t *testing.T) {
	f, err := parseArgs(quickArgs(t, "send", "-nodes", "1"))
	if err != nil {
		t.Fatal(err)
	}
	c, err := openCluster(t.Context(), f, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := c.close(); err != nil {
			t.Error(err)
		}
	}()
	for range 2 {
		args := []string{"-servers", c.addrs[0], "-accounts", "host", "-warm", "1ms", "-for", "20ms", "-n", "2", "-clients", "1", "-rooms", "1"}
		var out bytes.Buffer
		if err := run(t.Context(), args, &out, io.Discard); err != nil || !json.Valid(out.Bytes()) {
			t.Errorf("%v, %q", err, out.String())
		}
	}
}

// TestRun_UsedDir expects that a directory with nodes of an earlier run is
// refused.
func TestRun_UsedDir(t *testing.T) {
	args := []string{"-dir", t.TempDir(), "-nodes", "1", "-accounts", "host", "-warm", "1ms", "-for", "20ms", "-n", "1", "-clients", "1", "-rooms", "1"}
	if err := run(t.Context(), args, io.Discard, io.Discard); err != nil {
		t.Fatal(err)
	}
	if err := run(t.Context(), args, io.Discard, io.Discard); err == nil || !strings.Contains(err.Error(), "earlier run") {
		t.Errorf("%v", err)
	}
}

// TestParseArgs_Errors expects that the error says which values are valid.
func TestParseArgs_Errors(t *testing.T) {
	for _, tt := range []struct{ args, says string }{
		{"-profile none", `-profile "none": want deliver, failover`},
		{"send", `unexpected argument "send"`},
		{"-n 0", "must be positive numbers"},
		{"-n 1,x", "must be positive numbers"},
		{"-nodes 2", "must be odd"},
		{"-size 1", "must be 16 to 16384 bytes"},
		{"-clients -1", "must be at least 1"},
		{"-clients 5 -rooms 4", "needs a room for each client"},
		{"-rooms 5000", "-clients must be at least 5"},
		{"-at moon", "want leader, follower, all"},
		{"-accounts none", "want host or passwords"},
		{"-processes -servers a:1", "no nodes are started"},
		{"-profile load -servers a:1", "stops nodes"},
		{"-profile failover -nodes 1", "needs three nodes or more"},
		{"-profile fanout -n 65 -clients 2", "-clients must be at least 3"},
		{"-profile stream -n 4096 -clients 3", "-clients must be at least 4"},
		{"-profile mixed -servers a:1", "thousands of passwords"},
		{"-profile mixed -users 2 -clients 3 -rooms 3", "a user for each client"},
		{"-profile mixed -rooms 900", "must be at most 495"},
		{"-profile load -conc 5000", "must be 1 to 4096"},
		{"-profile load -n 2,1", "ascending order"},
		{"-profile long -n 1,2", "needs a single one"},
		{"-profile long -retention 1s", "at least 1m"},
		{"-profile long -conc 4", "1 to 1024 for each client"},
		{"-memprofile f", "only valid for load"},
		{"-profile load -n 1,2 -memprofile f", "needs a single one"},
	} {
		if _, err := parseArgs(strings.Fields(tt.args)); err == nil || !strings.Contains(err.Error(), tt.says) {
			t.Errorf("%s: %v, want %q", tt.args, err, tt.says)
		}
	}
}

// TestTargetChooser_Distribution expects mostly direct messages, none to the
// sender, and more messages to the first rooms and users.
func TestTargetChooser_Distribution(t *testing.T) {
	all := population{smallRooms: [][]string{{"s1", "s2", "s3"}}, bigRooms: []string{"b1", "b2"}, active: []*user{{}}}
	for i := range 1000 {
		all.accounts = append(all.accounts, fmt.Sprint("one", i))
	}
	s := newTargetChooser(all, 0)
	count := map[client.Target]int{}
	for range 10_000 {
		count[s.nextTarget()]++
	}
	rooms := 0
	for _, r := range []string{"s1", "s2", "s3", "b1", "b2"} {
		rooms += count[client.ToRoom(r)]
	}
	if rooms < 1500 || rooms > 2500 || count[client.ToRoom("s1")] < count[client.ToRoom("s3")] ||
		count[client.ToUser("one0")] > 0 || count[client.ToUser("one1")] < count[client.ToUser("one400")] {
		t.Errorf("%d of 10,000 to rooms; %v", rooms, count)
	}
}
