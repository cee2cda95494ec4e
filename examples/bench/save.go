//go:build unix

package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"example.com/chat/examples/bench/internal/harness"
)

// resultsName is a file in the directory of -save.
const resultsName = "results.csv"

// publishedRows has the figures that a document shows, by profile. They help a
// user to choose or to size a cluster. results.csv has all figures.
var publishedRows = map[string][]string{
	"mix": {
		"send, p50 ms", "send, p99 ms", "delivery, p50 ms", "delivery, p99 ms", "opening of the app, p99 ms",
		"message, CPU µs", "highest rate with a p99 below 250 ms, per second",
	},
	"follower": {"send, per second", "send, p99 ms", "send, CPU µs"},
	"failover": {
		"kill -9 to the next receipt, median ms", "kill -9 to the next receipt, maximum ms",
		"SIGSTOP to the next receipt, median ms", "SIGSTOP to the next receipt, maximum ms",
	},
	"fanout": {"memory of an idle client, KiB", "delivery, CPU µs"},
	"lively": {
		"delivery, p50 ms", "delivery, p99 ms", "message in another room, p50 ms", "message in another room, p99 ms",
		"cores",
	},
	"crowd": {
		"users online", "before the kill, p99 ms", "before the kill, cores",
		"after the kill, p99 ms", "after the kill, interrupted pages", "after the kill, all pages are live again, s",
		"after the kill, failed sends", "memory, MiB", "disk, MiB", "highest rate with a p99 below 1000 ms, per second",
		"replacement of a node, s", "during the replacement, p99 ms", "deliveries, each exactly once",
		"restore, size of the bucket, MiB", "restore and start, s",
	},
}

// loadResults reads the results of earlier runs from the directory of -save.
func (c *comparison) loadResults() (err error) {
	if c.save == "" {
		return nil
	}
	if err := os.MkdirAll(c.save, 0o755); err != nil {
		return err
	}
	c.results, err = readResults(filepath.Join(c.save, resultsName))
	return err
}

// saveResults writes all results to the directory of -save, and updates the
// charts, and the tables in the document.
func (c *comparison) saveResults() error {
	if c.save == "" {
		return nil
	}
	if err := c.results.write(filepath.Join(c.save, resultsName)); err != nil {
		return err
	}

	for _, p := range harness.Profiles {
		if chart, ok := charts[p.Name]; ok && len(c.results.of(p.Name)) > 0 {
			svg := chart.draw(p, c.results.of(p.Name))
			if err := os.WriteFile(filepath.Join(c.save, p.Name+".svg"), []byte(svg), 0o644); err != nil {
				return err
			}
		}
	}
	return c.saveTables()
}

// saveTables writes the tables that the document marks.
func (c *comparison) saveTables() error {
	if c.document == "" {
		return nil
	}
	data, err := os.ReadFile(c.document)
	if err != nil {
		return err
	}

	document := string(data)
	published := slices.DeleteFunc(slices.Clone(c.results), isDetail)
	for _, p := range harness.Profiles {
		document = replaceTable(document, p.Name, formatProfile(p, published))
	}
	return os.WriteFile(c.document, []byte(document), 0o644)
}

// isDetail reports whether a result matters only to those who optimize the
// library. The document omits such results.
func isDetail(r result) bool {
	return r.system == beforeTitle || !slices.Contains(publishedRows[r.profile], r.figure)
}

// replaceTable puts a table between the comments <!-- name --> and <!-- end -->
// of a document. Without these comments, or with an empty table, it changes
// nothing.
func replaceTable(document, name, table string) string {
	begin := formatComment(name)
	end := formatComment("end")
	before, rest, _ := strings.Cut(document, begin)
	_, after, isMarked := strings.Cut(rest, end)
	if !isMarked || table == "" {
		return document
	}
	return before + begin + table + "\n" + end + after
}

func formatComment(text string) string { return "<!-- " + text + " -->\n" }
