//go:build unix

package main

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"example.com/chat/examples/bench/internal/harness"
)

// chart is an SVG file with a panel for each of some figures of a profile. Each
// panel has a line for each system, against the size of the load.
type chart struct {
	xTitle string
	xUnit  float64 // divides the sizes
	isLogX bool
	panels []panel
}

type panel struct {
	title, figure string
	isLog         bool
}

// charts has the charts by the names of their profiles.
var charts = map[string]chart{
	"follower": {xTitle: "concurrent senders at followers", xUnit: 1, isLogX: true, panels: []panel{
		{"Messages per second", "send, per second", false},
		{"Median latency, ms", "send, p50 ms", true},
		{"99th percentile, ms", "send, p99 ms", true},
	}},
	"large": {xTitle: "million messages stored", xUnit: million, panels: []panel{
		{"Send, CPU µs", "send, CPU µs", false},
		{"Page of history, CPU µs", "page of history, CPU µs", false},
		{"Memory of a node, MiB", "memory, MiB", false},
		{"Restart after kill -9, s", "restart after kill -9, s", false},
		{"Replacement of a node, s", "replacement of a node, s", false},
		{"First search of 1,000 rooms, ms", "first search, ms", false},
	}},
}

// These sizes are in pixels. The plot is the area of a panel within its axes.
const (
	panelsInRow             = 3
	panelWidth, panelHeight = 280, 250
	plotLeft, plotTop       = 56, 36
	plotWidth, plotHeight   = 200, 165
	legendHeight            = 28
)

// A page can be light or dark whatever the browser prefers. So a chart has no
// background, and its colors have enough contrast with both white and black.
const textColor = "#737d8a"

// lineStyles also differ in their dashes, for readers who see no colors.
var lineStyles = []struct{ color, dashes string }{
	{"#2f81f7", "none"}, {"#d9690f", "7 4"}, {"#2a9d6f", "2 4"}, {"#a371f7", "8 3 2 3"},
}

// draw returns the SVG for the results of a profile, which are not empty.
func (c chart) draw(p harness.Profile, all results) string {
	var body strings.Builder
	height := (len(c.panels) + panelsInRow - 1) / panelsInRow * panelHeight
	for i, panel := range c.panels {
		fmt.Fprintf(&body, "<g transform='translate(%d %d)'>\n%s</g>\n",
			i%panelsInRow*panelWidth+plotLeft, i/panelsInRow*panelHeight+plotTop, c.drawPanel(panel, p, all))
	}
	if len(p.Systems) > 1 {
		for i, s := range p.Systems {
			x, y := float64(panelsInRow*panelWidth/2+150*i-75*len(p.Systems)), float64(height+legendHeight/2)
			body.WriteString(drawLine(i, [][2]float64{{x, y}, {x + 36, y}}) + drawText(x+44, y+4, "start", s.Title))
		}
		height += legendHeight
	}
	return fmt.Sprintf("<svg xmlns='http://www.w3.org/2000/svg' width='%d' height='%d' viewBox='0 0 %[1]d %[2]d' "+
		"font-family='system-ui, sans-serif' font-size='13' fill='%s'>\n%s</svg>\n",
		panelsInRow*panelWidth, height, textColor, &body)
}

// drawPanel has its origin at the top left corner of the plot.
func (c chart) drawPanel(p panel, profile harness.Profile, all results) string {
	lines := make([][][2]float64, len(profile.Systems))
	low, high := math.Inf(1), 0.0
	sizes := all.sizes()
	for i, s := range profile.Systems {
		for _, n := range sizes {
			if value := all.median(series{profile.Name, n, s.Title, p.figure}); value > 0 {
				lines[i] = append(lines[i], [2]float64{float64(n), value})
				low, high = min(low, value), max(high, value)
			}
		}
	}
	if high == 0 {
		return ""
	}
	x := axis{0, float64(sizes[len(sizes)-1]), false}
	if c.isLogX && len(sizes) > 1 {
		x = axis{float64(sizes[0]), x.high, true}
	}
	ticks := chooseTicks(low, high, p.isLog)
	y := axis{ticks[0], ticks[len(ticks)-1], p.isLog}

	svg := "<g font-weight='600' font-size='14'>" + drawText(plotWidth/2, -16, "middle", p.title) + "</g>\n"
	for _, tick := range ticks {
		at := plotHeight * (1 - y.locate(tick))
		svg += fmt.Sprintf("<path d='M0 %.1fh%d' stroke='%s' opacity='0.3'/>\n", at, plotWidth, textColor)
		svg += drawText(-8, at+4, "end", formatNumber(tick))
	}
	for _, n := range sizes {
		svg += drawText(plotWidth*x.locate(float64(n)), plotHeight+18, "middle", formatNumber(float64(n)/c.xUnit))
	}
	svg += drawText(plotWidth/2, plotHeight+37, "middle", c.xTitle)
	for i, line := range slices.Backward(lines) { // the first system is on top
		for k, point := range line {
			line[k] = [2]float64{plotWidth * x.locate(point[0]), plotHeight * (1 - y.locate(point[1]))}
		}
		svg += drawLine(i, line)
	}
	return svg
}

// axis maps the values from low to high to the positions from 0 to 1.
type axis struct {
	low, high float64
	isLog     bool
}

func (a axis) locate(value float64) float64 {
	if a.isLog {
		return math.Log(value/a.low) / math.Log(a.high/a.low)
	}
	return (value - a.low) / (a.high - a.low)
}

// chooseTicks returns at least two round values that enclose low and high,
// which are positive. A linear axis begins at 0.
func chooseTicks(low, high float64, isLog bool) []float64 {
	powerBelow := func(value float64) float64 { return math.Pow(10, math.Floor(math.Log10(value))) }
	step := powerBelow(high / 5)
	for _, factor := range []float64{2, 2.5, 2} { // 1, 2, 5 or 10 times a power of ten
		if 5*step < high {
			step *= factor
		}
	}
	ticks, next := []float64{0}, func(tick float64) float64 { return tick + step }
	if isLog {
		ticks, next = []float64{powerBelow(low)}, func(tick float64) float64 { return tick * 10 }
	}
	for len(ticks) < 2 || ticks[len(ticks)-1] < high {
		ticks = append(ticks, next(ticks[len(ticks)-1]))
	}
	return ticks
}

func drawText(x, y float64, anchor, text string) string {
	return fmt.Sprintf("<text x='%.1f' y='%.1f' text-anchor='%s'>%s</text>\n", x, y, anchor, text)
}

func drawLine(system int, points [][2]float64) string {
	var path, dots string
	style := lineStyles[system]
	for _, p := range points {
		path += fmt.Sprintf(" %.1f,%.1f", p[0], p[1])
		dots += fmt.Sprintf("<circle cx='%.1f' cy='%.1f' r='3' fill='%s'/>", p[0], p[1], style.color)
	}
	return fmt.Sprintf("<polyline points='%s' fill='none' stroke='%s' stroke-width='2' stroke-dasharray='%s'/>%s\n",
		path, style.color, style.dashes, dots)
}
