//go:build unix

package main

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"example.com/chat/internal/dev/bench/harness"
)

// table collects the figures of a profile.
type table struct {
	titles []string // of the systems
	rows   []row    // in the order of their first values
}

// row has the values of one figure at one size of the load.
type row struct {
	n    int
	name string

	// values has a map for each system, with the value of each repetition. A
	// system need not report each figure.
	values []map[int]float64
}

func (t *table) add(n int, f harness.Figure, system, repetition int) {
	i := slices.IndexFunc(t.rows, func(r row) bool { return r.n == n && r.name == f.Name })
	if i < 0 {
		r := row{n: n, name: f.Name}
		for range t.titles {
			r.values = append(r.values, map[int]float64{})
		}
		i, t.rows = len(t.rows), append(t.rows, r)
	}
	t.rows[i].values[system][repetition] = f.Value
}

// format returns the table as Markdown, with the median of each system, and the
// ratio of the first system to each other system.
func (t *table) format() string {
	header := append([]string{"n", "figure"}, t.titles...)
	for _, title := range t.titles[1:] {
		header = append(header, t.titles[0]+" / "+title)
	}
	text := formatCells(header) + strings.Repeat("|---", len(header)) + "|\n"
	for _, r := range t.rows {
		cells := []string{insertCommas(strconv.Itoa(r.n)), r.name}
		for _, values := range r.values {
			cells = append(cells, formatMedian(slices.Collect(maps.Values(values))))
		}
		for _, other := range r.values[1:] {
			cells = append(cells, formatMedian(ratios(r.values[0], other)))
		}
		text += formatCells(cells)
	}
	return text
}

func formatCells(cells []string) string { return "| " + strings.Join(cells, " | ") + " |\n" }

// ratios divides the values of each repetition. The values of one repetition
// were measured at nearly the same time, so the median of these ratios varies
// less than the ratio of the medians.
func ratios(first, other map[int]float64) (all []float64) {
	for repetition, value := range first {
		if other[repetition] > 0 {
			all = append(all, value/other[repetition])
		}
	}
	return all
}

// formatMedian returns the median with three digits, or as an integer if it has
// more digits. It returns the empty string if there are no values.
func formatMedian(values []float64) string {
	if len(values) == 0 {
		return ""
	}
	slices.Sort(values)
	median := (values[(len(values)-1)/2] + values[len(values)/2]) / 2
	if math.Abs(median) < 100 {
		return strconv.FormatFloat(median, 'g', 3, 64)
	}
	return insertCommas(strconv.FormatFloat(median, 'f', 0, 64))
}

// insertCommas separates the thousands of an integer.
func insertCommas(digits string) string {
	for i := len(digits) - 3; i > 0 && digits[i-1] != '-'; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}
