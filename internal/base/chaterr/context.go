package chaterr

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"
)

// FromContext returns nil while ctx lasts. Afterwards, it returns an error that
// matches both the error of ctx and its cause. It omits the cause [io.EOF],
// which a reader would take for the end of complete data.
func FromContext(ctx context.Context) error {
	err := ctx.Err()
	if err == nil {
		return nil
	}

	cause := context.Cause(ctx)
	switch {
	case errors.Is(cause, io.EOF):
		return err
	case errors.Is(cause, err):
		return cause
	default:
		return fmt.Errorf("%w: %w", err, cause)
	}
}

// WithContext makes the error of a call also match the error of ctx, if ctx has
// ended. It returns nil for nil, because the call has then taken effect.
func WithContext(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}

	ended := ctx.Err()
	deadline, hasDeadline := ctx.Deadline()
	if ended == nil && hasDeadline && !time.Now().Before(deadline) {
		ended = context.DeadlineExceeded // another timer has fired before that of ctx
	}

	for _, missing := range []error{context.Cause(ctx), ended} {
		if missing != nil && !errors.Is(err, missing) {
			err = fmt.Errorf("%w: %w", missing, err)
		}
	}
	return err
}
