package handler

import (
	"cmp"
	"context"
	"regexp"

	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/fanout"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/httpcall"
)

// maxSignalBytes limits the data of a signal.
const maxSignalBytes = 1024

var signalName = regexp.MustCompile(`^[a-z0-9._-]{1,32}$`)

func (s eventService) SendSignal(ctx context.Context, r *chatpb.SendSignalRequest) (*chatpb.SendSignalResponse, error) {
	rateErr := s.takeSignalRate(ctx) // an invalid signal counts too
	if err := cmp.Or(checkSignal(r), rateErr); err != nil {
		return nil, err
	}
	if queueDelay(ctx) > maxSignalDelay {
		return &chatpb.SendSignalResponse{}, nil // an error would cause a retry
	}

	signal := nodeinfo.Signal{Account: callerFromContext(ctx).Account, Name: r.Name, Data: r.Data}
	err := s.withView(func(v *state.View) (err error) {
		if signal.Room, err = s.resolveTarget(ctx, v, r.Target); err == nil && signal.Room != 0 {
			signal.Parent, err = v.CheckSignal(signal.Account, signal.Room)
		}
		return err
	})

	// Room is 0 if the direct room or the thread does not exist yet. The signal
	// then has no receivers.
	if err == nil && signal.Room != 0 {
		s.sendSignal(ctx, signal)
	}
	return &chatpb.SendSignalResponse{}, s.ignoreMissingAccount(ctx, r.Target, err)
}

// sendSignal lets "typing" wait for other signals if it arrives on a socket. The
// message of that client arrives at this node too, where propose keeps it from
// overtaking the signal. Other clients may send their message to another node.
func (s *Service) sendSignal(ctx context.Context, signal nodeinfo.Signal) {
	if _, isOnSocket := httpcall.From[httpcall.SocketCall](ctx); isOnSocket && signal.Name == "typing" {
		s.options.Signals.SendSoon(signal)
	} else {
		s.options.Signals.Send(signal)
	}
}

func checkSignal(r *chatpb.SendSignalRequest) error {
	if !signalName.MatchString(r.Name) {
		return grpcerr.Invalid("name", `must have 1 to 32 of the characters a-z, 0-9, ".", "_" and "-"`)
	}
	return checkSize("data", string(r.Data), maxSignalBytes)
}

// takeSignalRate counts a signal against the rate limit of the caller, or
// returns a [chaterr.RateError]. The rate limit does not apply to
// privileged calls.
func (s *Service) takeSignalRate(ctx context.Context) error {
	if isPrivileged(ctx) {
		return nil
	}
	return s.signalRates.Take(rateKey(ctx), 1)
}

// collectSignals adds the queued signals and the changes of presence that the
// caller may see to s.signals.
func (s *eventStream) collectSignals(ctx context.Context) error {
	if err := s.collectPresences(ctx); err != nil {
		return err
	}
	return s.collectRoomSignals(ctx)
}

func (s *eventStream) collectRoomSignals(ctx context.Context) error {
	queued := omitHiddenRooms(ctx, s.visibility, s.sub.TakeSignals(), func(q *fanout.Signal) uint64 { return q.Room })
	if err := s.visibility.Err(); err != nil || len(queued) == 0 {
		return err
	}

	return s.withView(func(v *state.View) error {
		viewer := v.Viewer(s.caller.Account, s.sight)
		for _, signal := range queued {
			user, sees, err := viewer.SeesSignal(signal.Account, signal.Room, signal.ReadSeq != 0)
			if err != nil {
				return err
			}
			if sees {
				s.signals = append(s.signals, toSignal(signal, user))
			}
		}
		return nil
	})
}

func toSignal(s *fanout.Signal, user string) *chatpb.Signal {
	room := formatRoomID(s.Room)
	if s.ReadSeq != 0 {
		return &chatpb.Signal{Kind: &chatpb.Signal_ReadMarker{
			ReadMarker: &chatpb.ReadMarker{RoomId: room, User: user, Seq: s.ReadSeq},
		}}
	}
	return &chatpb.Signal{Kind: &chatpb.Signal_UserSignal{
		UserSignal: &chatpb.UserSignal{RoomId: room, User: user, Name: s.Name, Data: s.Data},
	}}
}
