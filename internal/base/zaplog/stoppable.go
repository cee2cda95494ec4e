package zaplog

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

// Stoppable returns a logger that writes to l until stop is called. stop waits
// for the writes in progress.
//
// Raft's transport and memberlist do not wait for their goroutines, which can
// log after a node was closed. By then the application may have closed its log,
// and the log of a finished test panics.
//
// The lines of the loggers "audit" and "security" are exempt from sampling.
// Audit lines also get a serial number, which shows any later loss.
func Stoppable(l *zap.Logger) (_ *zap.Logger, stop func()) {
	s := new(stopState)
	wrap := zap.WrapCore(func(c zapcore.Core) zapcore.Core { return stoppableCore{c, s} })
	return l.WithOptions(wrap), func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.stopped = true
	}
}

type stopState struct {
	mu      sync.RWMutex // guards stopped; held for reading during each write
	stopped bool

	auditLines atomic.Uint64
}

type stoppableCore struct {
	zapcore.Core
	state *stopState
}

func (c stoppableCore) With(fields []zap.Field) zapcore.Core {
	return stoppableCore{c.Core.With(fields), c.state}
}

func (c stoppableCore) Check(e zapcore.Entry, checked *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if !c.Enabled(e.Level) {
		return checked
	}
	return checked.AddCore(e, c)
}

// Write calls Check of the wrapped core, because samplers and tees select
// entries there.
func (c stoppableCore) Write(e zapcore.Entry, fields []zap.Field) error {
	c.state.mu.RLock()
	defer c.state.mu.RUnlock()
	if c.state.stopped {
		return nil
	}

	var checked *zapcore.CheckedEntry
	switch {
	case isFrom(e, "audit"):
		checked = checkUnsampled(c.Core, e)
		fields = append(slices.Clip(fields), zap.Uint64("serial", c.state.auditLines.Add(1)))
	case isFrom(e, "security"):
		checked = checkUnsampled(c.Core, e)
	default:
		checked = c.Core.Check(e, nil)
	}
	if checked == nil {
		return nil
	}

	var failure strings.Builder // a CheckedEntry reports errors only as text
	checked.ErrorOutput = zapcore.AddSync(&failure)
	checked.Write(fields...)
	if failure.Len() > 0 {
		return errors.New(strings.TrimSpace(failure.String()))
	}
	return nil
}
