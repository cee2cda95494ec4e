// Package tracing records where the time of a call goes, as spans of
// OpenTelemetry's global tracer provider. While the application has set no
// provider, its functions neither allocate nor read the clock.
//
// Each call has one span, such as "chat.Send", and its steps are the children
// of this span. The sampler of the application decides about each call: no
// trace context from the network is read here. Spans have no names of users or
// rooms and no texts, and therefore no texts of errors either.
package tracing

import (
	"cmp"
	"context"
	"path"
	"reflect"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"
	"google.golang.org/grpc/status"

	"example.com/chat/internal/base/grpcerr"
)

// scope is the name of the tracer.
const scope = "example.com/chat"

// Enabled reports whether the application has set a tracer provider. The
// placeholder of package otel allocates for each span, and has no other mark
// than its type. TestWithoutProvider fails if that type is renamed.
func Enabled() bool {
	return reflect.TypeOf(otel.GetTracerProvider()).String() != "*global.tracerProvider"
}

// Span is a span that has begun. The zero Span records nothing.
type Span struct{ span trace.Span }

// tracerKey is the context key of the tracer of a call that is recorded.
type tracerKey struct{}

// StartCall begins the span of a call, as a child of the span in ctx if there
// is one. The last element of method, such as a full gRPC method, names it.
func StartCall(ctx context.Context, method string) (context.Context, Span) {
	if !Enabled() {
		return ctx, Span{}
	}
	return startCall(ctx, method)
}

// StartStreamCall is [StartCall] for a call on a stream or a socket. The span
// in ctx is that of the connection, which can last for days and was sampled
// only once. So the call begins a new trace, with a link to that span.
func StartStreamCall(ctx context.Context, method string) (context.Context, Span) {
	if !Enabled() {
		return ctx, Span{}
	}
	return startCall(ctx, method, trace.WithNewRoot(), trace.WithLinks(trace.LinkFromContext(ctx)))
}

func startCall(ctx context.Context, method string, options ...trace.SpanStartOption) (context.Context, Span) {
	tracer := otel.Tracer(scope)
	ctx, span := tracer.Start(ctx, "chat."+path.Base(method), options...)
	if !span.IsRecording() {
		return ctx, Span{} // ctx tells the spans of hooks that the call is not sampled
	}
	return context.WithValue(ctx, tracerKey{}, tracer), Span{span}
}

// IsRecorded reports whether ctx belongs to a call that is recorded.
func IsRecorded(ctx context.Context) bool { return ctx.Value(tracerKey{}) != nil }

// StartStep begins the span of a step. It does nothing outside of a recorded
// call, or the span of a subscription would collect steps forever.
func StartStep(ctx context.Context, name string) (context.Context, Span) {
	tracer, ok := ctx.Value(tracerKey{}).(trace.Tracer)
	if !ok {
		return ctx, Span{}
	}
	ctx, span := tracer.Start(ctx, "chat."+name)
	return ctx, Span{span}
}

// RecordProposal adds the steps "queue" and "commit" of a command that has just
// got its outcome. dequeued is zero if the command has never left the queue.
// forwarded is true if this node has passed the command on to the leader.
func RecordProposal(ctx context.Context, queued, dequeued time.Time, forwarded bool) {
	tracer, ok := ctx.Value(tracerKey{}).(trace.Tracer)
	if !ok {
		return
	}

	_, queue := tracer.Start(ctx, "chat.queue", trace.WithTimestamp(queued))
	if dequeued.IsZero() {
		queue.End()
		return
	}
	queue.End(trace.WithTimestamp(dequeued))

	_, commit := tracer.Start(ctx, "chat.commit", trace.WithTimestamp(dequeued),
		trace.WithAttributes(attribute.Bool("chat.forwarded", forwarded)))
	commit.End()
}

// End ends the span. If err is not nil, the span gets its reason, such as
// NO_SUCH_ROOM, or else its gRPC code.
func (s Span) End(err error) {
	if s.span == nil {
		return
	}
	if err != nil {
		err = grpcerr.ToStatus(err)
		reason := cmp.Or(grpcerr.Reason(err), status.Code(err).String())
		s.span.SetAttributes(attribute.String("error.type", reason))
		s.span.SetStatus(codes.Error, reason)
	}
	s.span.End()
}
