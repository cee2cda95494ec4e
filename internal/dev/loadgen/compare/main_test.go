package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestFormatTable_Medians expects the median of the ratios, which is not the
// ratio of the medians, and empty cells for a program that did not take part.
func TestFormatTable_Medians(t *testing.T) {
	programs := []program{{name: "chat"}, {name: "NATS"}, {name: "etcd"}}
	w := &workload{title: "64 senders", metrics: []metric{opsMetric("sends/s")}}
	for _, ops := range [][2]float64{{1000, 2000}, {4000, 1000}, {20000, 10000}} {
		w.results = append(w.results, []*result{{Ops: ops[0]}, {Ops: ops[1]}, nil})
	}
	want := `| workload | chat | NATS | etcd | chat / NATS | chat / etcd |
|---|---|---|---|---|---|
| 64 senders: sends/s | 4,000 | 2,000 |  | 2 |  |
`
	if got := formatTable(programs, []*workload{w}); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestFormatNumber(t *testing.T) {
	for v, want := range map[float64]string{-1: "", 0: "0", 0.4567: "0.457", 12.34: "12.3", 99.96: "100", 123.4: "123", 1234567: "1,234,567"} {
		if got := formatNumber(v); got != want {
			t.Errorf("%v: got %q, want %q", v, got, want)
		}
	}
}

// TestWorkloads_Arguments expects that every profile has arguments for chat and
// for NATS.
func TestWorkloads_Arguments(t *testing.T) {
	c := comparison{messages: 10, rounds: 2}
	workloads, err := c.workloads(strings.Split("send,stream,deliver,fanout,failover,load", ","))
	if err != nil || len(workloads) != 10 {
		t.Fatalf("got %d workloads and error %v, want 10", len(workloads), err)
	}
	for _, w := range workloads {
		if len(w.args[systemChat]) == 0 || len(w.args[systemNATS]) == 0 || len(w.metrics) == 0 {
			t.Errorf("incomplete workload %+v", w)
		}
	}
	err = run(t.Context(), []string{"-only", "none"}, io.Discard, io.Discard)
	if err == nil || !strings.Contains(err.Error(), "want send") {
		t.Errorf("unknown profile: got error %v", err)
	}
}

func TestFindPrograms(t *testing.T) {
	before := t.TempDir()
	names := func(before string, etcd bool) string {
		programs, err := findPrograms(t.Context(), before, etcd)
		if err != nil {
			t.Fatal(err)
		}
		var names []string
		for _, p := range programs {
			names = append(names, p.name+" "+p.pkg)
		}
		return strings.Join(names, ", ")
	}
	if got, want := names("", true), "chat ./internal/dev/loadgen, NATS ./nats, etcd ./etcd"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got, want := names(before, false), "chat ./internal/dev/loadgen, before ./internal/loadgen, NATS ./nats"; got != want {
		t.Errorf("former directory: got %s, want %s", got, want)
	}
	if err := os.MkdirAll(filepath.Join(before, "internal", "dev", "loadgen"), 0o700); err != nil {
		t.Fatal(err)
	}
	if got, want := names(before, false), "chat ./internal/dev/loadgen, before ./internal/dev/loadgen, NATS ./nats"; got != want {
		t.Errorf("current directory: got %s, want %s", got, want)
	}
}
