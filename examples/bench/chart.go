//go:build unix

package main

import (
	"slices"
	"strings"

	"example.com/chat/examples/bench/internal/harness"
	"example.com/chat/examples/internal/chart"
)

// profileChart has a panel for each of some figures of a profile. Each panel
// has a line for each system, against the size of the load.
type profileChart struct {
	xTitle string
	xUnit  float64 // divides the sizes
	isLogX bool
	panels []panel

	// isByMinute plots the minutes of the largest size instead.
	isByMinute bool
}

type panel struct {
	title, figure string
	isLog         bool
}

// charts has the charts by the names of their profiles.
var charts = map[string]profileChart{
	"follower": {
		xTitle: "concurrent senders at followers",
		xUnit:  1,
		isLogX: true,
		panels: []panel{
			{"Messages per second", "send, per second", false},
			{"Median latency, ms", "send, p50 ms", true},
			{"99th percentile, ms", "send, p99 ms", true},
		},
	},
	"busy": {
		xTitle:     "minute",
		isByMinute: true,
		panels: []panel{
			{"Send or delivery, p99 ms", "p99 ms", false},
			{"Opening of the app, p99 ms", "opening, p99 ms", false},
			{"Search, p99 ms", "search, p99 ms", false},
			{"Memory of a node, MiB", "memory, MiB", false},
			{"Lag of the backup, s", "lag of the backup, s", false},
			{"Lag of the sink, s", "lag of the sink, s", false},
		},
	},
	"large": {
		xTitle: "million messages stored",
		xUnit:  1e6,
		panels: []panel{
			{"Send, CPU µs", "send, CPU µs", false},
			{"Page of history, CPU µs", "page of history, CPU µs", false},
			{"Memory of a node, MiB", "memory, MiB", false},
			{"Restart after kill -9, s", "restart after kill -9, s", false},
			{"Replacement of a node, s", "replacement of a node, s", false},
			{"First search of 1,000 rooms, ms", "first search, ms", false},
		},
	},
}

// canDraw reports whether the results of a profile contain points for the chart.
func (c profileChart) canDraw(all results) bool {
	return slices.ContainsFunc(all, func(r result) bool {
		return !c.isByMinute || strings.HasPrefix(r.figure, harness.MinutePrefix)
	})
}

// draw returns the SVG for the results of a profile. See canDraw.
func (c profileChart) draw(p harness.Profile, all results) string {
	if c.isByMinute {
		return c.drawMinutes(p, all)
	}

	out := chart.Chart{XTitle: c.xTitle, IsLogX: c.isLogX}
	for _, n := range all.sizes() {
		out.XTicks = append(out.XTicks, float64(n)/c.xUnit)
	}
	for _, s := range p.Systems {
		out.Names = append(out.Names, s.Title)
	}

	for _, panel := range c.panels {
		lines := make([][]chart.Point, len(p.Systems))
		for i, s := range p.Systems {
			for _, n := range all.sizes() {
				if value := all.median(series{p.Name, n, s.Title, panel.figure}); value > 0 {
					lines[i] = append(lines[i], chart.Point{X: float64(n) / c.xUnit, Y: value})
				}
			}
		}
		out.Panels = append(out.Panels, chart.Panel{Title: panel.title, IsLog: panel.isLog, Lines: lines})
	}
	return out.SVG()
}

func (c profileChart) drawMinutes(p harness.Profile, all results) string {
	const tickDistance = 5
	n, system := slices.Max(all.sizes()), p.Systems[0].Title
	out := chart.Chart{XTitle: c.xTitle, XTicks: []float64{0, tickDistance}, Names: []string{system}}

	for _, panel := range c.panels {
		var line []chart.Point
		for minute := 1; ; minute++ {
			s := series{p.Name, n, system, harness.InMinute(panel.figure, minute)}
			if !slices.ContainsFunc(all, func(r result) bool { return r.series == s }) {
				break
			}
			if value := all.median(s); value > 0 {
				line = append(line, chart.Point{X: float64(minute), Y: value})
			}
			if last := out.XTicks[len(out.XTicks)-1]; float64(minute) > last {
				out.XTicks = append(out.XTicks, last+tickDistance)
			}
		}
		out.Panels = append(out.Panels, chart.Panel{Title: panel.title, Lines: [][]chart.Point{line}})
	}
	return out.SVG()
}
