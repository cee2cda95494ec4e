package main

import (
	"io"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

// newLogger returns a logger for warnings, errors, the audit log and security
// events. If verbose is true, it also writes all other informational lines.
func newLogger(w io.Writer, verbose bool) *zap.Logger {
	c := zap.NewProductionEncoderConfig()
	c.EncodeTime = zapcore.ISO8601TimeEncoder
	core := zapcore.NewCore(zapcore.NewConsoleEncoder(c), zapcore.Lock(zapcore.AddSync(w)), zapcore.InfoLevel)
	if !verbose {
		core = quietCore{core}
	}
	return zap.New(core)
}

// quietCore omits informational lines, except for those of the loggers "audit"
// and "security".
type quietCore struct{ zapcore.Core }

func (c quietCore) With(fields []zapcore.Field) zapcore.Core { return quietCore{c.Core.With(fields)} }

func (c quietCore) Check(e zapcore.Entry, checked *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if e.Level < zapcore.WarnLevel && e.LoggerName != "audit" && e.LoggerName != "security" {
		return checked
	}
	return c.Core.Check(e, checked)
}
