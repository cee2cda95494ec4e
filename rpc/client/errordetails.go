package client

import (
	"time"

	"example.com/chat/internal/base/grpcerr"
)

// ErrorDetails tell a program why the application has rejected a call, so that
// it can translate the text or show a countdown. A hook sets them with
// chat.RejectWith, and a client reads them with [DetailsOf].
type ErrorDetails struct {
	// Reason is the application's own name for the cause, such as "COOLDOWN".
	// It never changes [Reason] or what errors.Is reports.
	Reason string

	// Metadata has further facts, such as the end of that cooldown.
	Metadata map[string]string

	// RetryDelay is how long the user should wait before trying again, or 0.
	// After a hook's rejection, clients neither wait nor retry by themselves.
	RetryDelay time.Duration
}

// DetailsOf returns the details of a rejection by the application, or the zero
// value if err has none. If the application has returned a gRPC status, they are
// those of its google.rpc.ErrorInfo and google.rpc.RetryInfo.
//
// RetryDelay is also set for chat's own errors that name a delay, such as
// [ErrRateLimited] and [ErrSlowDown].
func DetailsOf(err error) ErrorDetails { return ErrorDetails(grpcerr.DetailsOf(err)) }
