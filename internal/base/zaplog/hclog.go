package zaplog

import (
	"errors"
	"fmt"
	"io"
	"log"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

// NewHC returns a logger for raft that writes to l. Raft reports normal events,
// such as elections, as warnings or errors, although it handles them itself. So
// its warnings get the level info, and its errors about other servers get the
// level debug. Faults of this node, such as a log entry that cannot be written,
// remain errors.
func NewHC(l *zap.Logger) hclog.Logger { return hclogLogger{logger: l, toLevel: raftLevel} }

// NewHCDebug returns a logger that writes all lines to l at the level debug. It
// is for raft's transport, which reports an error whenever another server
// closes a connection.
func NewHCDebug(l *zap.Logger) hclog.Logger {
	return hclogLogger{logger: l, toLevel: func(hclog.Level, []any) zapcore.Level { return zap.DebugLevel }}
}

// hclogLogger implements [hclog.Logger] with a zap logger.
type hclogLogger struct {
	logger      *zap.Logger
	toLevel     func(level hclog.Level, args []any) zapcore.Level
	name        string
	impliedArgs []any
}

var _ hclog.Logger = hclogLogger{}

// raftLevel returns the zap level for a line of raft. Raft reports elections
// and differences between logs as warnings, and each failed call to another
// server as an error. None of these needs an operator.
func raftLevel(level hclog.Level, args []any) zapcore.Level {
	switch {
	case level == hclog.Error && !isExpectedError(args):
		return zap.ErrorLevel
	case level == hclog.Warn && isAheadOfLog(args):
		return zap.DebugLevel
	case level == hclog.Warn || level == hclog.Info:
		return zap.InfoLevel
	default:
		return zap.DebugLevel
	}
}

// isAheadOfLog reports whether a line is about a message that continues after the
// end of this node's log, as a commit notification that has overtaken its entry.
func isAheadOfLog(args []any) bool {
	if len(args) < 4 || args[0] != "previous-index" || args[2] != "last-index" {
		return false
	}
	previous, _ := args[1].(uint64)
	last, _ := args[3].(uint64)
	return previous > last
}

// isExpectedError reports whether the arguments of a line of raft describe an
// error that is not this node's fault. Such an error is about another server,
// about a log entry that the leader has removed and replaces by a snapshot,
// about a snapshot that comes too early, or about the shutdown of raft.
func isExpectedError(args []any) bool {
	for i := 0; i+1 < len(args); i += 2 {
		if args[i] == "peer" || args[i] == "target" {
			return true
		}
		err, _ := args[i+1].(error)
		if errors.Is(err, raft.ErrLogNotFound) || errors.Is(err, raft.ErrRaftShutdown) || isEarlySnapshot(err) {
			return true
		}
	}
	return false
}

// isEarlySnapshot reports whether raft has declined a snapshot because there are
// no new entries, or because the node has not applied the last change of the
// servers yet, as while it catches up. The second error has only its text.
func isEarlySnapshot(err error) bool {
	if err == nil {
		return false
	}
	return errors.Is(err, raft.ErrNothingNewToSnapshot) || strings.HasPrefix(err.Error(), "cannot take snapshot now")
}

func (h hclogLogger) Log(level hclog.Level, msg string, args ...any) {
	if e := h.logger.Check(h.toLevel(level, args), msg); e != nil {
		e.Write(toFields(args)...)
	}
}

// toFields converts hclog's alternating names and values to zap fields. A value
// of type [hclog.Format] consists of a format string and its arguments, and
// becomes the formatted text.
func toFields(args []any) (f []zap.Field) {
	for i := 0; i+1 < len(args); i += 2 {
		v := args[i+1]
		if format, ok := v.(hclog.Format); ok && len(format) > 0 {
			v = fmt.Sprintf(fmt.Sprint(format[0]), format[1:]...)
		}
		f = append(f, zap.Any(fmt.Sprint(args[i]), v))
	}
	return f
}

func (h hclogLogger) Trace(msg string, args ...any) { h.Log(hclog.Trace, msg, args...) }
func (h hclogLogger) Debug(msg string, args ...any) { h.Log(hclog.Debug, msg, args...) }
func (h hclogLogger) Info(msg string, args ...any)  { h.Log(hclog.Info, msg, args...) }
func (h hclogLogger) Warn(msg string, args ...any)  { h.Log(hclog.Warn, msg, args...) }
func (h hclogLogger) Error(msg string, args ...any) { h.Log(hclog.Error, msg, args...) }

func (h hclogLogger) IsTrace() bool { return false }
func (h hclogLogger) IsDebug() bool { return h.logger.Core().Enabled(zap.DebugLevel) }
func (h hclogLogger) IsInfo() bool  { return h.logger.Core().Enabled(zap.InfoLevel) }
func (h hclogLogger) IsWarn() bool  { return h.logger.Core().Enabled(zap.WarnLevel) }
func (h hclogLogger) IsError() bool { return h.logger.Core().Enabled(zap.ErrorLevel) }

func (h hclogLogger) With(args ...any) hclog.Logger {
	h.logger = h.logger.With(toFields(args)...)
	h.impliedArgs = append(slices.Clip(h.impliedArgs), args...)
	return h
}

func (h hclogLogger) Named(name string) hclog.Logger {
	h.logger = h.logger.Named(name)
	h.name = name
	return h
}

// ResetNamed adds a name like Named, because the names of a zap logger cannot
// be removed.
func (h hclogLogger) ResetNamed(name string) hclog.Logger { return h.Named(name) }

func (h hclogLogger) ImpliedArgs() []any   { return h.impliedArgs }
func (h hclogLogger) Name() string         { return h.name }
func (h hclogLogger) SetLevel(hclog.Level) {}

func (h hclogLogger) GetLevel() hclog.Level {
	switch {
	case h.IsDebug():
		return hclog.Debug
	case h.IsInfo():
		return hclog.Info
	case h.IsWarn():
		return hclog.Warn
	default:
		return hclog.Error
	}
}

func (h hclogLogger) StandardLogger(*hclog.StandardLoggerOptions) *log.Logger {
	return NewStd(h.logger)
}

func (h hclogLogger) StandardWriter(*hclog.StandardLoggerOptions) io.Writer {
	return NewStd(h.logger).Writer()
}
