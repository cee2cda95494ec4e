//go:build unix

package main

import (
	"slices"
	"strings"

	"example.com/chat/examples/bench/internal/harness"
	"example.com/chat/examples/internal/chart"
)

// formatProfile returns the results of a profile as a Markdown table, or the
// empty string if there are none.
func formatProfile(p harness.Profile, all results) string {
	all = all.of(p.Name)
	var systems []string
	measured := distinct(all, func(r result) string { return r.system })
	for _, s := range slices.Insert(slices.Clone(p.Systems), 1, harness.System{Title: beforeTitle}) {
		if slices.Contains(measured, s.Title) {
			systems = append(systems, s.Title)
		}
	}

	switch len(systems) {
	case 0:
		return ""
	case 1:
		return formatSizes(all, series{profile: p.Name, system: systems[0]})
	}
	return formatSystems(all, p.Name, systems)
}

// formatSystems returns a table with the range of each system, and of the ratio
// of the first system to each other system.
func formatSystems(all results, profile string, systems []string) string {
	header := append([]string{"figure", "n"}, systems...)
	for _, other := range systems[1:] {
		header = append(header, systems[0]+" / "+other)
	}

	text := formatHeader(header...)
	for _, figure := range distinct(all, func(r result) string { return r.figure }) {
		for _, n := range all.sizes() {
			cells := []string{figure, chart.FormatNumber(float64(n))}
			for _, system := range systems {
				cells = append(cells, formatRange(all.values(series{profile, n, system, figure})))
			}
			if strings.Join(cells[2:], "") == "" { // no system has the figure at this size
				continue
			}
			for _, other := range systems[1:] {
				ratios := all.ratios(series{profile, n, systems[0], figure}, series{profile, n, other, figure})
				cells = append(cells, formatRange(ratios))
			}
			text += formatCells(cells...)
		}
	}
	return text
}

// formatSizes returns a table for one system, with the range at each size.
func formatSizes(all results, s series) string {
	header := []string{"figure"}
	for _, n := range all.sizes() {
		header = append(header, "n = "+chart.FormatNumber(float64(n)))
	}

	text := formatHeader(header...)
	for _, s.figure = range distinct(all, func(r result) string { return r.figure }) {
		cells := []string{s.figure}
		for _, s.n = range all.sizes() {
			cells = append(cells, formatRange(all.values(s)))
		}
		text += formatCells(cells...)
	}
	return text
}

// formatRange returns the smallest and the largest value, or one number if they
// look the same.
func formatRange(values []float64) string {
	if len(values) == 0 {
		return ""
	}
	ends := []string{chart.FormatNumber(slices.Min(values)), chart.FormatNumber(slices.Max(values))}
	return strings.Join(slices.Compact(ends), "–")
}

func formatHeader(cells ...string) string {
	return formatCells(cells...) + strings.Repeat("|---", len(cells)) + "|\n"
}

func formatCells(cells ...string) string { return "| " + strings.Join(cells, " | ") + " |\n" }
