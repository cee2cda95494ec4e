package ctl

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"example.com/chat/examples/internal/cli"
	"example.com/chat/fsm/offline"
	"example.com/chat/membership/cluster"
)

// TestShellCommand checks that the command uses go run if go run has built the
// program.
func TestShellCommand(t *testing.T) {
	const run = "/tmp/go-build1234/b001/exe/standalone"
	for arg, want := range map[string]string{
		"standalone":       "standalone",
		"./bin/standalone": "./bin/standalone",
		run:                "go run example.com/chat/examples/standalone@latest",
		"/home/x/.cache/go-build/ab/abcd-d/standalone": "go run example.com/chat/examples/standalone@latest",
	} {
		if got := ShellCommand(arg); got != want {
			t.Errorf("%s: %q, want %q", arg, got, want)
		}
	}

	t.Chdir("../../../..")
	if got, want := ShellCommand(run), "go run ./examples/standalone"; got != want {
		t.Errorf("in the tree: %q, want %q", got, want)
	}

	t.Chdir(t.TempDir())
	assert.NoError(t, os.WriteFile("go.mod", []byte("module shop\n\ntool example.com/chat/examples/standalone\n"), 0o600))
	assert.Equal(t, "go tool standalone", ShellCommand(run))
}

// newNodeFlags returns some of the flags of a node.
func newNodeFlags() *pflag.FlagSet {
	s := pflag.NewFlagSet("", pflag.ContinueOnError)
	for _, name := range []string{"id", "host", "port", "data-dir", "bucket", "config-file", "expect"} {
		s.String(name, "", "")
	}
	s.Bool("leave", false, "")
	return s
}

// runTool runs a command line with a tool, and returns its error.
func runTool(t *testing.T, line string) error {
	root := &cobra.Command{Use: "standalone"}
	AddCommands(root, newNodeFlags(), nil)
	return cli.Execute(t.Context(), root, strings.Fields(line), io.Discard, io.Discard)
}

// TestFlags_Environment checks that variables replace the flags for the
// connection, and that the command line has priority.
func TestFlags_Environment(t *testing.T) {
	t.Setenv("CHAT_SERVERS", "a:1,b:2")
	t.Setenv("CHAT_SECRET_FILE", "from-variable")
	for line, want := range map[string]string{
		"status":                               "from-variable",
		"status --secret-file given":           "given",
		"admin list-rooms":                     "from-variable",
		"admin --secret-file given list-rooms": "given",
	} {
		if err := runTool(t, line); err == nil || !strings.Contains(err.Error(), want+": ") {
			t.Errorf("%s: got %v, want an error about the file %s", line, err, want)
		}
	}
}

// TestFlags_OfOtherTool checks that a tool rejects a flag of another tool, even
// if that flag is the beginning of one of its own flags.
func TestFlags_OfOtherTool(t *testing.T) {
	if err := runTool(t, "replay --data x"); err == nil || !strings.Contains(err.Error(), "unknown flag: --data") {
		t.Errorf("got %v", err)
	}
}

// TestStatus_NoLeader checks the advice for each reason why there is no leader.
// Such a node must say nothing about the backup, which it does not write.
func TestStatus_NoLeader(t *testing.T) {
	for code, want := range map[cluster.Code]string{
		cluster.WaitingForNodes: " node --restore\n",
		cluster.NoQuorum:        " recover --yes\n",
		cluster.ClusterReplaced: "stop",
	} {
		var out strings.Builder
		c := &call{out: &out, flags: flags{set: newNodeFlags()}}
		err := c.printStatus(cluster.Status{
			ClusterID: "c",
			Backup:    cluster.Backup{Window: time.Hour},
			Findings:  []cluster.Finding{{Code: code, Fix: "stop"}},
		})
		if got := out.String(); err != nil || !strings.Contains(got, want) || strings.Contains(got, "the backup ") ||
			strings.Contains(got, "do not respond") {
			t.Errorf("%s: got %v, want %q\n%s", code, err, want, got)
		}
	}
}

// TestFindEmergencies_JoiningNode: a node that is asking a leader to admit it
// needs neither a start nor a recovery.
func TestFindEmergencies_JoiningNode(t *testing.T) {
	s := cluster.Status{Leader: "n1", Servers: []cluster.Server{{ID: "n1", Alive: true}, {ID: "n2"}}}
	if got := findEmergencies(s); len(got) != 1 || got[0] != oneLost {
		t.Errorf("while n2 is down: got %v", got)
	}

	s.Findings = []cluster.Finding{{Code: cluster.WaitingForNodes, Node: "n2"}}
	if got := findEmergencies(s); len(got) > 0 {
		t.Errorf("while n2 is asking to join: got %v", got)
	}
}

// TestStatus_NoLeaderAndNoCertainReason: status advises starting nodes only if
// some do not respond, and diagnose does not send the operator back to status.
func TestStatus_NoLeaderAndNoCertainReason(t *testing.T) {
	slowDisk := []cluster.Finding{{Code: cluster.SlowDisk}}
	for _, tt := range []struct {
		isAlive  bool
		findings []cluster.Finding
		want     string
	}{
		{true, nil, "next step: retry the command"},
		{true, slowDisk, "next step: run the diagnose command"},
		{false, slowDisk, "next step: start the nodes"},
	} {
		var out strings.Builder
		c := &call{out: &out, flags: flags{set: newNodeFlags()}}
		servers := []cluster.Server{{ID: "n1", Alive: tt.isAlive}}
		assert.NoError(t, c.printStatus(cluster.Status{Servers: servers, Findings: tt.findings}))
		assert.Contains(t, out.String(), tt.want)
		assert.Contains(t, out.String(), "diagnose")
		assert.NotContains(t, describeNoLeader(tt.findings).Error(), "status")
	}
	assert.Contains(t, describeNoLeader(slowDisk).Error(), "SLOW_DISK")
}

// TestStatus_Zones: the status names the zones whose loss would end the quorum.
func TestStatus_Zones(t *testing.T) {
	for zones, want := range map[string]string{
		"a b c": "survives the loss of any one zone\n",
		"a a b": "does not survive the loss of zone a\n",
		"a ? ?": "does not survive the loss of zone a\n", // a new leader knows only its own
		"a b":   "does not survive the loss of zone a or b\n",
	} {
		s := cluster.Status{Leader: "n1", Servers: []cluster.Server{{ID: "n9", Role: cluster.Standby, Stopped: true}}}
		for zone := range strings.FieldsSeq(zones) {
			s.Voters++
			id := fmt.Sprint("n", s.Voters)
			zone = strings.Trim(zone, "?")
			s.Servers = append(s.Servers, cluster.Server{ID: id, Role: cluster.Voter, Alive: true, Zone: zone})
		}

		var out strings.Builder
		assert.NoError(t, (&call{out: &out, flags: flags{set: newNodeFlags()}}).printStatus(s))
		assert.Contains(t, out.String(), want)
		assert.Contains(t, out.String(), "n1    -        a     leader")
		assert.Contains(t, out.String(), "standby, stopped")
		assert.NotContains(t, out.String(), "is lost", "a stopped standby is not an emergency")
	}
}

// TestProgress_Log checks that a log gets a whole line from time to time, with
// the rate and, if the total is known, the remaining time.
func TestProgress_Log(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		p := progress{log: &log}
		for done := range int64(4) {
			p.show(offline.Progress{Step: "applying", Unit: "entries", Done: 100 * done, Total: 1000})
			time.Sleep(time.Second)
		}

		p = progress{log: &log}
		for range 4 {
			_, _ = p.Write(make([]byte, 1<<20)) // cannot fail
			time.Sleep(time.Second)
		}
		p.clear()

		want := `^applying +20% .*\(200/1000, 100 entries/s\) \[2s:8s\]\nwriting the backup \(3.0 MiB, [\d.]+ MiB/s\) \[2s\]\n$`
		if !regexp.MustCompile(want).MatchString(log.String()) || strings.Contains(log.String(), "\r") {
			t.Errorf("got %q, want %s", &log, want)
		}
	})
}
