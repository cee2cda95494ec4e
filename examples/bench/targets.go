//go:build unix

package main

import (
	"cmp"
	"fmt"
	"math"

	"example.com/chat/examples/bench/internal/harness"
)

// target is a bound for a figure, or for its ratio to another figure.
type target struct {
	text string
	series

	// per has the fields in which the divisor differs from series. It is zero
	// if the target is no ratio.
	per series

	// One of these bounds applies. atLeast does if it is not 0.
	atMost, atLeast float64
}

const million = 1_000_000

// targets are what this library wants to achieve at the default sizes.
var targets = []target{
	ratioAtMost("delivery to a browser with TLS, CPU time / centrifuge", 1.15,
		series{"fanout", 2000, harness.WebSocket, "delivery, CPU µs"}, "centrifuge"),
	ratioAtMost("memory of an idle browser with TLS / centrifuge", 0.8,
		series{"fanout", 2000, harness.WebSocket, "memory of an idle client, KiB"}, "centrifuge"),
	ratioAtMost("send from a browser, CPU time / the same over HTTP/2", 0.45,
		series{"calls", 64, harness.WebSocket, "send, CPU µs"}, harness.HTTP2),
	ratioAtMost("send with an `Authorizer` that does nothing, CPU time / without", 1.3,
		series{"authorizer", 64, "with Authorizer", "send, CPU µs"}, "without"),
	{
		text: "sends a second with a continuous backup / without", atLeast: 0.95,
		series: series{"backup", 1024, "with backup", "send, per second"}, per: series{system: "without"},
	},
	atMost("10,000 browsers resume, elections", 0, series{"storm", 10_000, harness.WebSocket, "elections"}),
	atMost("10,000 browsers resume, log entries", 0, series{"storm", 10_000, harness.WebSocket, "log entries"}),
	atMost("10,000 browsers resume, attempts rejected by a live node", 0,
		series{"storm", 10_000, harness.WebSocket, "attempts rejected by a live node"}),
	ratioAtMost("disk for a million messages of 200 random bytes / NATS", 1.2,
		series{"load", million, "chat", "disk, MiB"}, "NATS"),
	atMost("disk for a million real lines, MiB", 130, series{"lines", million, "chat", "disk, MiB"}),
	atMost("list of 1,000 rooms in two pages, calls of the application", 4,
		series{"lines", million, "chat", "list of rooms, calls of the Authorizer"}),
	atMost("first search through a million messages, calls", 5,
		series{"lines", million, "chat", "first search, calls"}),
	atMost("events for 1,000 joins of others in a large room", 0,
		series{"joins", 1000, "chat", "events about members, connected and resumed"}),
	atMost("20 concurrent uploads of 100 MiB, added memory, MiB", 200,
		series{"files", 20, harness.HTTP2, "added memory, MiB"}),
	atMost("median of sends during these uploads / without them", 2,
		series{"files", 20, harness.HTTP2, "send during the uploads, p50 / quiet"}),
	keepsPace(1, 0.81), keepsPace(16, 1.05), keepsPace(64, 1.15), keepsPace(256, 1.11), keepsPace(1024, 1.51),
	atMostDoubles("send, CPU µs"),
	atMostDoubles("send, p50 ms"),
	atMostDoubles("page of history, CPU µs"),
	atMostDoubles("send during a replacement, p50 ms"),
	atMostDoubles("restart after kill -9, s"),
	atMostDoubles("memory, MiB"),
}

func atMost(text string, bound float64, s series) target {
	return target{text: text, series: s, atMost: bound}
}

func ratioAtMost(text string, bound float64, s series, otherSystem string) target {
	return target{text: text, series: s, per: series{system: otherSystem}, atMost: bound}
}

func atMostDoubles(figure string) target {
	return target{
		text:   figure + ", with 20 million messages / with one million",
		series: series{"large", 20 * million, "chat", figure}, per: series{n: million}, atMost: 2,
	}
}

// keepsPace returns the target that the rate of sends stays at an earlier ratio
// to NATS, within the noise of a tenth.
func keepsPace(senders int, earlier float64) target {
	return target{
		text:   fmt.Sprintf("sends / NATS, %s at a time (earlier %v)", formatNumber(float64(senders)), earlier),
		series: series{"send", senders, "chat", "send, per second"}, per: series{system: "NATS"}, atLeast: 0.9 * earlier,
	}
}

// measure returns the value of the target, or NaN if a result is missing.
func (t target) measure(all results) float64 {
	if t.per == (series{}) {
		return all.median(t.series)
	}
	return all.ratio(t.series, series{t.profile, cmp.Or(t.per.n, t.n), cmp.Or(t.per.system, t.system), t.figure})
}

// formatTargets returns a Markdown table of the targets that have results, or
// the empty string if there are none.
func formatTargets(all results) (text string) {
	for _, t := range targets {
		value := t.measure(all)
		if math.IsNaN(value) {
			continue
		}
		bound, isMet := "≤ "+formatNumber(t.atMost), value <= t.atMost
		if t.atLeast != 0 {
			bound, isMet = "≥ "+formatNumber(t.atLeast), value >= t.atLeast
		}
		verdict := "**missed**"
		if isMet {
			verdict = "met"
		}
		text += formatCells(t.text, formatNumber(value), bound, verdict)
	}
	if text == "" {
		return ""
	}
	return formatHeader("figure", "measured", "target", "") + text
}
