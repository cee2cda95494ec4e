// Package zaplog adapts a *zap.Logger to the logger types of raft, memberlist
// and Pebble.
package zaplog

import (
	"fmt"
	"log"
	"runtime"

	"go.uber.org/zap"
)

// NewStd returns a logger for memberlist. All lines have the level debug:
// memberlist reports nodes that restart, which package membership does as well
// if they do not return.
func NewStd(l *zap.Logger) *log.Logger {
	std, err := zap.NewStdLogAt(l, zap.DebugLevel)
	if err != nil {
		panic(err) // only for an unknown level
	}
	return std
}

// Pebble is a pebble.Logger. Pebble calls Fatalf when it cannot continue, and
// relies on Fatalf not returning. Pebble's default logger exits the process;
// this one calls Fatal and ends the goroutine.
type Pebble struct {
	L     *zap.Logger
	Fatal func(error)
}

func (p Pebble) Infof(format string, args ...any)  { p.L.Debug(fmt.Sprintf(format, args...)) }
func (p Pebble) Errorf(format string, args ...any) { p.L.Error(fmt.Sprintf(format, args...)) }

// Fatalf calls p.Fatal and ends the goroutine.
func (p Pebble) Fatalf(format string, args ...any) {
	p.Fatal(fmt.Errorf("pebble: "+format, args...))
	runtime.Goexit()
}
