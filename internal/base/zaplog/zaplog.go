// Package zaplog adapts a [zap.Logger] to the logger types of raft, memberlist
// and Pebble, and lets a zap logger write to [log/slog].
package zaplog

import (
	"fmt"
	"log"
	"runtime"

	"go.uber.org/zap"
)

// NewStd returns a logger for memberlist, which writes all lines to l at the
// level debug. memberlist complains even about nodes that only restart. If a
// node does not return, package membership reports it.
func NewStd(l *zap.Logger) *log.Logger {
	std, err := zap.NewStdLogAt(l, zap.DebugLevel)
	if err != nil {
		panic(err) // only for an unknown level
	}
	return std
}

// Pebble is the logger for a Pebble database. Pebble calls Fatalf when it
// cannot continue, and relies on Fatalf not returning. Pebble's default logger
// exits the process, which a library must not do. This logger calls Fatal and
// ends only the goroutine.
type Pebble struct {
	L     *zap.Logger // receives the lines of Infof and Errorf
	Fatal func(error) // receives the error of Fatalf
}

func (p Pebble) Infof(format string, args ...any)  { p.L.Debug(fmt.Sprintf(format, args...)) }
func (p Pebble) Errorf(format string, args ...any) { p.L.Error(fmt.Sprintf(format, args...)) }

// Fatalf calls p.Fatal and ends the goroutine.
func (p Pebble) Fatalf(format string, args ...any) {
	p.Fatal(fmt.Errorf("pebble: "+format, args...))
	runtime.Goexit()
}
