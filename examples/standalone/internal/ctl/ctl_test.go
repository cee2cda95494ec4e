package ctl

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"example.com/chat/membership/cluster"
)

// TestShellCommand checks that the command uses go run if go run has built the
// program.
func TestShellCommand(t *testing.T) {
	const run = "/tmp/go-build1234/b001/exe/standalone"
	for arg, want := range map[string]string{
		"standalone": "standalone", "./bin/standalone": "./bin/standalone", run: "go run example.com/chat/examples/standalone@latest",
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
}

// TestParse_Environment checks that variables replace the flags for the
// connection, and that the command line has priority.
func TestParse_Environment(t *testing.T) {
	t.Setenv("CHAT_SERVERS", "a:1,b:2")
	t.Setenv("CHAT_SECRET_FILE", "there")
	tool := newCall(tools[0], nil, nil)
	if err := tool.parse([]string{"--secret-file", "given"}); err != nil || len(tool.servers) != 2 || tool.secretFile != "given" {
		t.Errorf("tool: %q, %q, %v", tool.servers, tool.secretFile, err)
	}
}

// TestParse_FlagOfOtherTool checks that a tool refuses a flag that is only the
// beginning of one of its own flags.
func TestParse_FlagOfOtherTool(t *testing.T) {
	if err := newCall(tool{usage: "[--data-dir DIR]"}, nil, nil).parse([]string{"--data", "x"}); err == nil {
		t.Error("the tool accepts --data")
	}
}

// TestStatus_NoCluster checks that a node without a cluster says nothing about
// the backup, of which it knows only the window.
func TestStatus_NoCluster(t *testing.T) {
	var out strings.Builder
	err := printStatus(&out, cluster.Status{Backup: cluster.Backup{Window: time.Hour}})
	if err != nil || strings.Contains(out.String(), "backup") {
		t.Errorf("got %v\n%s", err, &out)
	}
}

// TestAdmin_Help checks that the help of each command fits into 80 columns.
func TestAdmin_Help(t *testing.T) {
	for _, c := range adminCommands {
		var out strings.Builder
		_, err := Run(t.Context(), []string{"admin", c.name, "--help"}, nil, &out, &out)
		if text := strings.ReplaceAll(out.String(), "\t", "    "); err != nil || regexp.MustCompile(".{81}").MatchString(text) {
			t.Errorf("%s: %v\n%s", c.name, err, text)
		}
	}
}
