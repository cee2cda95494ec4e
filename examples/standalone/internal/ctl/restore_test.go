package ctl

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
)

func TestParseTime(t *testing.T) {
	now := time.Date(2026, 3, 1, 15, 0, 0, 0, time.FixedZone("", 3600))
	for text, want := range map[string]string{
		"2026-03-01T13:05:09Z":         "2026-03-01T13:05:09.000Z",
		"2026-03-01T15:05:09.25+02:00": "2026-03-01T13:05:09.250Z",
		"2026-03-01T14:05:09.123+0100": "2026-03-01T13:05:09.123Z", // as in the log
		"2026-03-01 14:05:09":          "2026-03-01T13:05:09.000Z",
		"2026-03-01 14:05":             "2026-03-01T13:05:00.000Z",
		"1h10m ago":                    "2026-03-01T12:50:00.000Z",
		"2d ago":                       "2026-02-27T14:00:00.000Z",
		"-1h ago":                      "",
		"10m":                          "",
		"2026-03-01":                   "",
		"0001-01-01T00:00:00Z":         "",
	} {
		if got, err := parseTime(text, now); (err != nil) != (want == "") || (err == nil && formatTime(got) != want) {
			t.Errorf("%q: got %v, %v, want %q", text, got, err, want)
		}
	}
}

func TestRestore_Rejects(t *testing.T) {
	t.Chdir(t.TempDir())
	const restore = "restore --id a --port 1 --data-dir never "
	for args, want := range map[string]string{
		restore:                                 "--from or --bucket is missing",
		restore + "--bucket . --time yesterday": "10m ago",
		restore + "--from x --time 2026-03-01T10:00": "only one point in time",
		restore + "--bucket . --time=":               "--time is empty",
		"drill --bucket .":                           "does not contain a continuous backup",
		restore + "--from x --take-bucket":           "needs --bucket",
		restore + "--bucket .":                       "does not contain a continuous backup",
		"verify":                                     "either PATH or --bucket",
		"verify x --bucket y":                        "either PATH or --bucket",
	} {
		if err := runTool(t, args); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", args, err, want)
		}
	}
}

// TestNodeSettings checks that a tool reads the settings of a node with the
// priorities of a node, and that restore prints a command that has them all.
func TestNodeSettings(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("CHAT_BUCKET", "my bucket")
	assert.NoError(t, os.WriteFile("n.json", []byte(`{"id":"a", "servers":{"a":"h:1"}, "bucket":"b", "expect":3}`), 0o600))

	c := &call{node: nodeSettings{flags: newNodeFlags()}}
	all, _ := c.defineFlags()
	restore := offlineTools[slices.IndexFunc(offlineTools, func(t tool) bool { return t.name == "restore" })]
	restore.run = func(context.Context, *call) error { return nil }
	cmd := c.newCommand(restore, all)
	c.acceptNodeSettings(cmd, restore)
	cmd.SetArgs([]string{"--config-file", "n.json", "--leave"})
	assert.NoError(t, cmd.Execute())

	flags := " --id a --host h --port 1 --data-dir " + filepath.Join("data", "a") + " --bucket 'my bucket'"
	program := ShellCommand(os.Args[0])
	assert.Equal(t, program+" node"+flags+" --config-file n.json --leave=true", c.nodeCommand("h:1", false))
	assert.Equal(t, program+flags, c.nodeCommand("h:1", true))
}
