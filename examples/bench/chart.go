//go:build unix

package main

import (
	"example.com/chat/examples/bench/internal/harness"
	"example.com/chat/examples/internal/chart"
)

// profileChart has a panel for each of some figures of a profile. Each panel
// has a line for each system, against the size of the load.
type profileChart struct {
	xTitle string
	panels []panel
}

type panel struct {
	title, figure string
	isLog         bool
}

// charts has the charts by the names of their profiles.
var charts = map[string]profileChart{
	"follower": {
		xTitle: "concurrent senders at followers",
		panels: []panel{
			{"Messages per second", "send, per second", false},
			{"Median latency, ms", "send, p50 ms", true},
			{"99th percentile, ms", "send, p99 ms", true},
		},
	},
}

// draw returns the SVG for the results of a profile, which must not be empty.
func (c profileChart) draw(p harness.Profile, all results) string {
	out := chart.Chart{XTitle: c.xTitle, IsLogX: true}
	for _, n := range all.sizes() {
		out.XTicks = append(out.XTicks, float64(n))
	}
	for _, s := range p.Systems {
		out.Names = append(out.Names, s.Title)
	}

	for _, panel := range c.panels {
		lines := make([][]chart.Point, len(p.Systems))
		for i, s := range p.Systems {
			for _, n := range all.sizes() {
				if value := all.median(series{p.Name, n, s.Title, panel.figure}); value > 0 {
					lines[i] = append(lines[i], chart.Point{X: float64(n), Y: value})
				}
			}
		}
		out.Panels = append(out.Panels, chart.Panel{Title: panel.title, IsLog: panel.isLog, Lines: lines})
	}
	return out.SVG()
}
