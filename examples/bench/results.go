//go:build unix

package main

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"slices"
	"strconv"

	"example.com/chat/internal/base/textinput"
)

// series names the values that the repetitions of a measurement yield.
type series struct {
	profile string
	n       int
	system  string // title
	figure  string
}

// result is one measured value.
type result struct {
	series
	repetition int
	value      float64
	isSaved    bool // by an earlier run
}

// results are in the order of their measurement.
type results []result

var resultsHeader = []string{"profile", "n", "system", "figure", "repetition", "value"}

// readResults reads a CSV file. A file that does not exist has no results.
func readResults(name string) (all results, err error) {
	data, err := textinput.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}

	records, err := csv.NewReader(bytes.NewReader(data)).ReadAll()
	if err != nil || len(records) == 0 || !slices.Equal(records[0], resultsHeader) {
		return nil, errors.Join(fmt.Errorf("read %s: want the columns %v", name, resultsHeader), err)
	}

	for _, fields := range records[1:] {
		r := result{series: series{profile: fields[0], system: fields[2], figure: fields[3]}, isSaved: true}
		if _, err := fmt.Sscan(fields[1]+" "+fields[4]+" "+fields[5], &r.n, &r.repetition, &r.value); err != nil {
			return nil, fmt.Errorf("read %s: %q: %w", name, fields, err)
		}
		all = append(all, r)
	}
	return all, nil
}

func (all results) write(name string) error {
	records := [][]string{resultsHeader}
	for _, r := range all {
		records = append(records, []string{
			r.profile, strconv.Itoa(r.n), r.system, r.figure, strconv.Itoa(r.repetition), fmt.Sprintf("%.7g", r.value),
		})
	}

	var data bytes.Buffer
	if err := csv.NewWriter(&data).WriteAll(records); err != nil {
		return err
	}
	return os.WriteFile(name, data.Bytes(), 0o644)
}

// of returns the results of a profile.
func (all results) of(profile string) results {
	return slices.DeleteFunc(slices.Clone(all), func(r result) bool { return r.profile != profile })
}

// distinct returns the values of a field in the order of their first results.
func distinct[T comparable](all results, field func(result) T) (values []T) {
	for _, r := range all {
		if v := field(r); !slices.Contains(values, v) {
			values = append(values, v)
		}
	}
	return values
}

// sizes returns the sizes of the load in ascending order.
func (all results) sizes() []int {
	return slices.Sorted(slices.Values(distinct(all, func(r result) int { return r.n })))
}

// median returns the median of a series, or NaN if it has no values.
func (all results) median(s series) float64 { return median(all.values(s)) }

func (all results) values(s series) (values []float64) {
	for _, r := range all {
		if r.series == s {
			values = append(values, r.value)
		}
	}
	return values
}

// ratios divides the values of each repetition. These were measured at nearly
// the same time, so their ratio varies less than the values.
func (all results) ratios(dividend, divisor series) (ratios []float64) {
	for _, a := range all {
		if a.series != dividend {
			continue
		}
		for _, b := range all {
			if b.series == divisor && b.repetition == a.repetition && b.value > 0 {
				ratios = append(ratios, a.value/b.value)
			}
		}
	}
	return ratios
}

func median(values []float64) float64 {
	if len(values) == 0 {
		return math.NaN()
	}
	slices.Sort(values)
	return (values[(len(values)-1)/2] + values[len(values)/2]) / 2
}
