package limit

import "context"

type exemptKey struct{}

// Exempt returns a context whose commands do not count for the rates of their
// account, and are not refused by these rates.
func Exempt(ctx context.Context) context.Context { return context.WithValue(ctx, exemptKey{}, true) }

// IsExempt reports whether ctx, or one of its parents, comes from [Exempt].
func IsExempt(ctx context.Context) bool { return ctx.Value(exemptKey{}) != nil }
