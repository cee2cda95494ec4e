package main

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"example.com/chat"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

// Users choose the content of events, so a poison event, which always fails,
// must not block the others. But after a wrong deployment, all events fail with
// the same errors, and must wait. Only a probe tells the two cases apart: a
// comparable event that the receiver accepts meanwhile. A ping would say
// nothing about real events. None of this needs state that a failover would
// lose.

const (
	// confirmations is the number of equal results in a row that the sender
	// believes. During a deployment, only some instances behind a load balancer
	// may work.
	confirmations = 5

	// gracePeriod is the age up to which an event is retried after a failure
	// that may be temporary.
	gracePeriod = 2 * time.Minute
)

// delivery is an event during one call of deliver.
type delivery struct {
	chat.Event
	failedAsProbe bool
}

// retryOrSkip handles an event that has failed with err. It returns nil if a
// retry succeeds, or if the event keeps failing while a probe keeps succeeding.
func (s sender) retryOrSkip(ctx context.Context, d *delivery, later []*delivery, err error) error {
	if !d.mayBePoison(err) {
		return err
	}
	var probe *chatpb.Event
	// The second round covers a receiver that has recovered just before the
	// first probe.
	for range 2 {
		if err = s.retry(ctx, d); !d.mayBePoison(err) {
			return err
		}
		if probe == nil {
			probe = s.findProbe(ctx, d, later)
		}
		for range confirmations {
			if probe == nil || s.post(ctx, probe) != nil {
				return err
			}
		}
	}
	slog.Warn("skipped an event that the webhook receiver rejects; check its size limit and its validation",
		"cursor", d.Cursor, "kind", d.Kind, "user", d.User, "room", d.RoomID, "seq", d.Message.Seq, "error", err)
	return nil
}

func (d *delivery) mayBePoison(err error) bool {
	return errors.Is(err, errRejected) ||
		err != nil && !errors.Is(err, errRetryLater) && time.Since(d.Time) > gracePeriod
}

// retry sends an event until it succeeds, or its failure is confirmed. One
// timeout is enough for that, because deliver has only a minute.
func (s sender) retry(ctx context.Context, d *delivery) (err error) {
	for range confirmations {
		if err = s.post(ctx, d.Proto); !d.mayBePoison(err) || errors.Is(err, context.DeadlineExceeded) {
			break
		}
	}
	return err
}

// findProbe returns a later event that the receiver has accepted. That is a
// message or an event of the same kind, because a broken receiver may still
// accept the kinds that it ignores.
//
// There may be no later event, or a user may fill the whole batch with poison.
// The probe is then a stub of the event, or nil during the grace period.
func (s sender) findProbe(ctx context.Context, d *delivery, later []*delivery) *chatpb.Event {
	for _, other := range later {
		if other.failedAsProbe || other.Kind != d.Kind && other.Kind != client.MessageSent {
			continue
		}
		switch err := s.post(ctx, other.Proto); {
		case err == nil:
			return other.Proto
		case errors.Is(err, errRetryLater):
			return nil
		}
		other.failedAsProbe = true
	}
	if time.Since(d.Time) <= gracePeriod {
		return nil
	}
	stub := proto.CloneOf(d.Proto)
	stub.Cursor += ".stub" // so that the event itself is no duplicate of it
	removeContent(stub.ProtoReflect())
	return stub
}

// removeContent removes what users have written. A text keeps an ordinary size,
// so that a receiver whose size limit is too low rejects the stub too.
func removeContent(m protoreflect.Message) {
	for f, v := range m.Range {
		switch name := f.Name(); {
		case name == "text":
			m.Set(f, protoreflect.ValueOfString("(omitted)"+strings.Repeat(" ", min(len(v.String()), 500))))
		case f.IsList(), f.IsMap(), name == "data", name == "display_name", name == "topic", name == "avatar_uri",
			name == "reason":
			m.Clear(f)
		case f.Message() != nil:
			removeContent(v.Message())
		}
	}
}
