//go:build unix

package main

import (
	"errors"
	"flag"
	"io"
	"os"
	"strings"
	"testing"

	"example.com/chat/internal/dev/bench/harness"
	"example.com/chat/internal/dev/heavy"
)

// TestTable_Medians expects the median of the ratios, which is not the ratio of
// the medians, and empty cells for a system without the figure.
func TestTable_Medians(t *testing.T) {
	table := &table{titles: []string{"chat", "NATS", "etcd"}}
	for repetition, values := range [][]float64{{1000, 2000}, {4000, 1000}, {20000, 10000}} {
		for system, value := range values {
			table.add(1024, harness.Figure{Name: "sends/s", Value: value}, system, repetition)
		}
	}
	want := `| n | figure | chat | NATS | etcd | chat / NATS | chat / etcd |
|---|---|---|---|---|---|---|
| 1,024 | sends/s | 4,000 | 2,000 |  | 2 |  |
`
	if got := table.format(); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestFormatMedian(t *testing.T) {
	for value, want := range map[float64]string{
		0: "0", 0.4567: "0.457", 12.34: "12.3", 99.96: "100", 123.4: "123", -123.4: "-123", 1234567: "1,234,567",
	} {
		if got := formatMedian([]float64{value}); got != want {
			t.Errorf("%v: got %q, want %q", value, got, want)
		}
	}
}

func TestParseArgs_Flags(t *testing.T) {
	c, err := parseArgs(strings.Fields("-n 1,2 send -only chat,etcd load -for 2s"), io.Discard)
	if err != nil || len(c.profiles) != 2 {
		t.Fatalf("got %+v, %v, want two profiles", c, err)
	}
	p := c.profiles[0]
	if got, want := formatFlags(p), "-n 1,2 -warm 1s -for 2s -reps 3"; got != want || len(p.Systems) != 2 {
		t.Errorf("got %q and %v, want %q and two systems", got, p.Systems, want)
	}
}

// TestParseArgs_Errors expects that the error says which values are valid.
func TestParseArgs_Errors(t *testing.T) {
	for args, want := range map[string]string{
		"none":            `unknown profile "none": want send, deliver`,
		"send -n 0":       "must be positive numbers",
		"send -n 1,x":     "must be positive numbers",
		"send -for -1s":   "must be positive",
		"send -nodes 3":   "see -h",
		"long -only nats": "no such driver",
	} {
		if _, err := parseArgs(strings.Fields(args), io.Discard); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", args, err, want)
		}
	}
}

func TestParseArgs_Help(t *testing.T) {
	var help strings.Builder
	if _, err := parseArgs(nil, &help); !errors.Is(err, flag.ErrHelp) {
		t.Errorf("got %v, want %v", err, flag.ErrHelp)
	}
	if want := "Defaults: -n 1,16,64,256,1024"; !strings.Contains(help.String(), want) {
		t.Errorf("the help lacks %q:\n%s", want, &help)
	}
}

// TestComparison_Before builds the driver of chat, and compares this checkout
// with itself. The tests of that driver run the other profiles.
func TestComparison_Before(t *testing.T) {
	heavy.Only(t)
	dir := t.TempDir()
	args := strings.Fields("send -only chat -n 2 -reps 1 -warm 10ms -for 50ms -before ../../.. -dir")
	c, err := parseArgs(append(args, dir), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	c.out, c.progress.out = &out, io.Discard
	if err := c.run(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"| chat | before | chat / before |", "| 2 | sends/s |"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the output lacks %q:\n%s", want, &out)
		}
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("the run has left %v, %v", left, err)
	}
}
