package tracing

import (
	"context"
	"testing"
	"time"
)

// traceSend makes the calls of this package that a send with a hook makes.
func traceSend(ctx context.Context) {
	_, _ = LocalParent{}.GetRequestMetadata(ctx)
	_, onStream := StartStreamCall(ctx, "/raftchat.v1.MessageService/Send")
	ctx, call := StartCall(WithLocalParent(ctx), "/raftchat.v1.MessageService/Send")
	ctx, hook := StartStep(ctx, "Authorizer")
	hook.End(nil)
	RecordProposal(ctx, time.Time{}, time.Time{}, false)
	call.End(context.Canceled)
	onStream.End(nil)
}

// TestWithoutProvider expects no allocations if the application does not trace.
// TestTracing in internal/e2e has the other case.
func TestWithoutProvider(t *testing.T) {
	if got := testing.AllocsPerRun(10, func() { traceSend(t.Context()) }); got != 0 || Enabled() {
		t.Errorf("got %v allocations and Enabled() = %v, want 0 and false", got, Enabled())
	}
}

func BenchmarkWithoutProvider(b *testing.B) {
	b.ReportAllocs()
	for ctx := b.Context(); b.Loop(); {
		traceSend(ctx)
	}
}
