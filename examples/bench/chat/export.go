//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"example.com/chat/examples/bench/internal/harness"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/admin/exporter"
)

// runExport is the profile export.
func runExport(ctx context.Context, c *harness.Cluster) (err error) {
	cluster, err := dialAdmin(ctx, c)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, cluster.Close()) }()

	_, send, err := connectSenders(ctx, c, fileSenders)
	if err != nil {
		return err
	}
	pause := func() error { return harness.Sleep(ctx, c.For) }
	quiet, _, err := measureDuring(ctx, c, send, pause)
	if err != nil {
		return err
	}

	imported, err := measureImport(ctx, c, cluster)
	if err != nil {
		return err
	}

	// The nodes now index the messages, which also delays sends.
	before, peaksBefore, err := measureDuring(ctx, c, send, pause)
	if err != nil {
		return err
	}

	var during []time.Duration
	var peaks []memory
	var exporterPeak memory
	exporterPeak.observe(harness.ReadOwnUsage(1)) // frees the garbage of the import
	exported, err := c.MeasureGrowth(0, func() (err error) {
		during, peaks, err = measureDuring(ctx, c, send, func() error {
			return exportMessages(ctx, c, cluster, &exporterPeak)
		})
		return err
	})
	if err != nil {
		return err
	}

	var added memory
	for node, peak := range peaks {
		added.residentMiB = max(added.residentMiB, peak.residentMiB-peaksBefore[node].residentMiB)
		added.goMiB = max(added.goMiB, peak.goMiB-peaksBefore[node].goMiB)
	}

	c.AddFigure("import, messages per second", float64(c.N)/imported.Elapsed.Seconds())
	c.AddFigure("export, messages per second", float64(c.N)/exported.Elapsed.Seconds())
	c.AddFigure("memory of the exporting process, MiB", exporterPeak.residentMiB)
	c.AddFigure("added memory of a node, MiB", added.residentMiB)
	c.AddFigure("added memory of Go in a node, MiB", added.goMiB)
	c.AddFigure("elections", float64(exported.Elections))
	c.AddPercentiles("quiet send", quiet)
	c.AddPercentiles("send before the export", before)
	c.AddPercentiles("send during the export", during)
	c.AddFigure("send during the export, longest ms", harness.Milliseconds(slices.Max(during)))
	return nil
}

// exportMessages exports the cluster, and records the memory of this process in
// peak after each page.
func exportMessages(ctx context.Context, c *harness.Cluster, cluster *admin.Client, peak *memory) error {
	progress := func(s exporter.Summary) {
		peak.observe(harness.ReadOwnUsage(0))
		c.ShowProgress("%d messages exported", s.Messages)
	}
	summary, err := exporter.Export(ctx, cluster, filepath.Join(c.Dir, "export.jsonl"), exporter.Options{Progress: progress})
	if err != nil {
		return err
	}

	// The export also has the messages of the senders.
	if summary.Messages < c.N {
		return fmt.Errorf("the export has only %d of %d messages", summary.Messages, c.N)
	}
	return nil
}
