package ctl

import (
	"fmt"
	"io"
	"time"

	"example.com/chat/fsm/offline"
)

// progressPrinter returns a function that prints the progress from time to
// time. It prints to the standard error, because the output can be a backup.
func (c *call) progressPrinter() func(offline.Progress) {
	last := time.Now()
	return func(p offline.Progress) {
		if time.Since(last) >= progressInterval {
			last = time.Now()
			_, _ = fmt.Fprintln(c.log, p) // the work matters more
		}
	}
}

// backupWriter returns a writer to w that prints the progress of a backup.
func (c *call) backupWriter(w io.Writer) io.Writer {
	return io.MultiWriter(w, &byteCounter{
		progress: offline.Progress{Step: "writing the backup", Unit: "bytes"}, report: c.progressPrinter(),
	})
}

// byteCounter reports the number of bytes that are written to it.
type byteCounter struct {
	progress offline.Progress
	report   func(offline.Progress)
}

func (w *byteCounter) Write(p []byte) (int, error) {
	w.progress.Done += int64(len(p))
	w.report(w.progress)
	return len(p), nil
}
