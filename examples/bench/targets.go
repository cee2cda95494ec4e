//go:build unix

package main

import (
	"cmp"
	"fmt"
	"slices"

	"example.com/chat/examples/bench/internal/harness"
)

// target is a bound for a figure, or for its ratio to that of another system.
type target struct {
	text string
	series
	per string // the other system, or empty

	// One of these bounds applies. atLeast does if it is not 0.
	atMost, atLeast float64
}

const million = 1_000_000

// targets are what this library wants to achieve. Those with beforeTitle compare
// it with the last version that kept search filters in memory, and need -before.
var targets = slices.Concat(
	sendTargets("send", "sync of 1 ms, at the leader", 1, 1, 16, 64, 256, 1024),
	sendTargets("follower", "sync of 1 ms, at followers", 1, 1, 16, 64, 256, 1024),
	sendTargets("send-local", "local disk, at the leader", 0.95, 1, 16, 64),
	sendTargets("send-local", "local disk, at the leader", 1, 256, 1024),
	sendTargets("follower-local", "local disk, at followers", 0.75, 1, 16, 64),
	[]target{
		{text: "syncs that a receipt waits for", series: series{"syncs", 100, "chat", "send, p50 in syncs"}, atMost: 1.8},
		{text: "mix, log entries for a message", series: mixSeries("message, log entries"), atMost: 1.1},
		{text: "mix, CPU time / before", series: mixSeries("message, CPU µs"), per: beforeTitle, atMost: 0.7},
		{
			text:   "mix, highest rate / before",
			series: mixSeries("highest rate with a p99 below 250 ms, per second"), per: beforeTitle, atLeast: 1.5,
		},
		{
			text:   "first search through ten million messages / before",
			series: series{"lines", 10 * million, "chat", "first search, ms"}, per: beforeTitle, atMost: 0.02,
		},
		{text: "disk for a million real lines, MiB", series: series{"lines", million, "chat", "disk, MiB"}, atMost: 145},
		{text: "10,000 browsers resume, elections", series: series{"storm", 10_000, harness.WebSocket, "elections"}},
	},
)

func mixSeries(figure string) series { return series{"mix", 3000, "chat", figure} }

func sendTargets(profile, setting string, atLeast float64, senders ...int) (targets []target) {
	for _, n := range senders {
		targets = append(targets, target{
			text:   fmt.Sprintf("sends / NATS, %s, %s at a time", setting, formatNumber(float64(n))),
			series: series{profile, n, "chat", "send, per second"}, per: "NATS", atLeast: atLeast,
		})
	}
	return targets
}

// formatTargets returns a Markdown table of the targets that have results, or
// the empty string if there are none.
func formatTargets(all results) (text string) {
	for _, t := range targets {
		values := all.values(t.series)
		if t.per != "" {
			values = all.ratios(t.series, series{t.profile, t.n, t.per, t.figure})
		}
		if len(values) == 0 {
			continue
		}
		value, spread := median(values), ""
		if len(values) > 1 {
			spread = formatNumber(slices.Min(values)) + " to " + formatNumber(slices.Max(values))
		}
		bound, isMet := "≤ "+formatNumber(t.atMost), value <= t.atMost
		if t.atLeast != 0 {
			bound, isMet = "≥ "+formatNumber(t.atLeast), value >= t.atLeast
		}
		verdict := "**missed**"
		if isMet {
			verdict = "met"
		}
		text += formatCells(t.text, formatNumber(value), cmp.Or(spread, "one run"), bound, verdict)
	}
	if text == "" {
		return ""
	}
	return formatHeader("figure", "median", "spread", "target", "") + text
}
