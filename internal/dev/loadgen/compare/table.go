package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// workload is what all programs do in turn. It fills one line of the table for
// each metric.
type workload struct {
	title   string
	args    map[string][]string // by system; a system without arguments does not take part
	metrics []metric
	results [][]*result // by repetition and program; nil for a program that did not take part
}

// metric is a number from a result.
type metric struct {
	title string
	value func(*result) float64
}

var (
	cpuPerOp  = metric{"CPU µs per operation", extraValue("cpu_us_per_op")}
	medianMS  = metric{"p50 ms", func(r *result) float64 { return r.P50 / 1000 }}
	p99MS     = metric{"p99 ms", func(r *result) float64 { return r.P99 / 1000 }}
	opsMetric = func(title string) metric { return metric{title, func(r *result) float64 { return r.Ops }} }
)

func extraValue(name string) func(*result) float64 {
	return func(r *result) float64 { return r.Extra[name] }
}

// workloads returns the workloads of the given profiles. NATS deduplicates
// messages, because chat does, and syncs each message to disk except in stream.
// In send, each node is a process of its own, as in production: in one process,
// a goroutine that waits for the disk keeps one of the few processors of the Go
// runtime from the other nodes for a moment.
func (c *comparison) workloads(profiles []string) (workloads []*workload, err error) {
	duration := c.duration.String()
	for _, profile := range profiles {
		switch profile {
		case "send":
			for _, senders := range []string{"1", "16", "64", "256", "1024"} {
				title := senders + " senders"
				if senders == "1" {
					title = "1 sender"
				}
				workloads = append(workloads, &workload{title: title, args: map[string][]string{
					systemChat: {"-profile", "send", "-processes", "-n", senders, "-for", duration},
					systemNATS: {"-mode", "put", "-processes", "-conc", senders, "-sync", "always", "-dedup", "-d", duration},
					systemEtcd: {"-mode", "put", "-processes", "-conc", senders, "-d", duration},
				}, metrics: []metric{opsMetric("sends/s"), p99MS}})
			}
		case "stream":
			workloads = append(workloads, &workload{title: "4,096 sends in flight, NATS without fsync", args: map[string][]string{
				systemChat: {"-profile", "stream", "-for", duration},
				systemNATS: {"-mode", "async", "-conc", "4096", "-sync", "default", "-dedup", "-d", duration},
			}, metrics: []metric{opsMetric("sends/s"), cpuPerOp}})
		case "deliver":
			workloads = append(workloads, &workload{title: "send to delivery by another node, 100 sends/s", args: map[string][]string{
				systemChat: {"-profile", "deliver", "-for", duration},
				systemNATS: {"-mode", "deliver", "-conc", "1", "-sync", "always", "-dedup", "-d", duration},
				systemEtcd: {"-mode", "deliver", "-conc", "1", "-d", duration},
			}, metrics: []metric{medianMS, p99MS}})
		case "fanout":
			peerArgs := []string{"-mode", "fanout", "-conc", "1000", "-fanconns", "50", "-d", duration}
			workloads = append(workloads, &workload{title: "1,000 subscribers on 50 connections, core NATS", args: map[string][]string{
				systemChat: {"-profile", "fanout", "-n", "1000", "-clients", "50", "-for", duration},
				systemNATS: peerArgs,
				systemEtcd: peerArgs,
			}, metrics: []metric{{"deliveries/s", extraValue("deliveries_per_s")}, cpuPerOp}})
		case "failover":
			rounds := strconv.Itoa(c.rounds)
			peerArgs := []string{"-mode", "failover", "-trials", rounds}
			workloads = append(workloads, &workload{title: "kill -9 of the leader to the next acknowledged send", args: map[string][]string{
				systemChat: {"-profile", "failover", "-n", rounds},
				systemNATS: peerArgs,
				systemEtcd: peerArgs,
			}, metrics: []metric{{"median ms", extraValue("median_ms")}, {"maximum ms", extraValue("max_ms")}}})
		case "load":
			messages := strconv.Itoa(c.messages)
			workloads = append(workloads, &workload{title: messages + " messages in 1,000 rooms", args: map[string][]string{
				systemChat: {"-profile", "load", "-n", messages},
				systemNATS: {"-mode", "load", "-n", messages, "-rooms", "1000", "-dedup"},
				systemEtcd: {"-mode", "load", "-n", messages, "-rooms", "1000"},
			}, metrics: []metric{
				opsMetric("sends/s"), {"MiB of memory per node", extraValue("rss_mib_node")},
				{"MiB of disk per node", extraValue("disk_mib_node")},
				{"ms from kill -9 of all nodes to the next acknowledged send", extraValue("restart_to_write_ms")},
			}})
		default:
			return nil, fmt.Errorf("-only %q: want send, stream, deliver, fanout, failover or load", profile)
		}
	}
	return workloads, nil
}

// formatTable returns a Markdown table: for each metric the median of each
// program, and the median over the repetitions of the ratio of the first
// program to each other one.
func formatTable(programs []program, workloads []*workload) string {
	var b strings.Builder
	b.WriteString("| workload |")
	for _, p := range programs {
		fmt.Fprintf(&b, " %s |", p.name)
	}
	for _, p := range programs[1:] {
		fmt.Fprintf(&b, " %s / %s |", programs[0].name, p.name)
	}
	b.WriteString("\n|" + strings.Repeat("---|", 2*len(programs)) + "\n")
	for _, w := range workloads {
		for _, m := range w.metrics {
			fmt.Fprintf(&b, "| %s: %s |", w.title, m.title)
			for i := range programs {
				fmt.Fprintf(&b, " %s |", formatNumber(median(w.values(m, i))))
			}
			for i := range programs[1:] {
				fmt.Fprintf(&b, " %s |", formatNumber(median(w.ratios(m, i+1))))
			}
			b.WriteString("\n")
		}
	}
	return b.String()
}

// values returns the metric of one program in each repetition.
func (w *workload) values(m metric, program int) (values []float64) {
	for _, results := range w.results {
		if r := results[program]; r != nil {
			values = append(values, m.value(r))
		}
	}
	return values
}

// ratios returns the metric of the first program divided by that of another
// one, for each repetition.
func (w *workload) ratios(m metric, program int) (ratios []float64) {
	for _, results := range w.results {
		if a, b := results[0], results[program]; a != nil && b != nil && m.value(b) > 0 {
			ratios = append(ratios, m.value(a)/m.value(b))
		}
	}
	return ratios
}

// median returns -1 if there are no values.
func median(values []float64) float64 {
	if len(values) == 0 {
		return -1
	}
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// formatNumber returns three digits or an integer, and nothing for a negative
// number, which stands for a missing one.
func formatNumber(v float64) string {
	switch {
	case v < 0:
		return ""
	case v >= 100:
		return insertCommas(strconv.FormatFloat(v, 'f', 0, 64))
	default:
		return strconv.FormatFloat(v, 'g', 3, 64)
	}
}

// insertCommas separates the thousands.
func insertCommas(digits string) string {
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}
