package handler

import (
	"context"
	"testing"

	"github.com/alecthomas/assert/v2"
)

// client.js sends no timeout. It cancels a call that gets no response in time,
// and an overloaded node reads the call and its cancellation in one turn.
func TestCheckDeadline_Canceled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	assert.NoError(t, checkDeadline(ctx))

	cancel()
	assert.IsError(t, checkDeadline(ctx), context.Canceled)
}
