package rpc

import (
	"context"
	"slices"
	"time"

	"example.com/chat/fsm/state"
	"example.com/chat/rpc/chatpb"
)

// refusalLifetime is how long a stream omits the events of a refused room
// before it asks the Authorizer again. The time is short, because the host
// program may have refused a new room only because it did not know the room
// yet.
const refusalLifetime = time.Second

// visibility asks the Authorizer which rooms and users the results of a call
// may contain, and caches the answers for rooms. A nil *visibility hides
// nothing.
//
// Its methods call the host program, which may be slow, so no view may be open
// during a call. After an error the methods hide everything, and Err returns
// the error.
type visibility struct {
	service *Service
	call    Action
	rooms   map[uint64]roomDecision
	err     error
}

type roomDecision struct {
	hidden bool
	time   time.Time
}

// newVisibility returns nil if no Authorizer applies to a call.
func (s *Service) newVisibility(ctx context.Context) *visibility {
	call := hostCallFromContext(ctx)
	if call == nil || s.options.Authorizer == nil {
		return nil
	}
	return &visibility{service: s, call: call.action}
}

// omitHidden removes the hidden rooms, their messages and the hidden users from
// a response. Searches are not filtered here, because their page tokens would
// still reveal matches. SearchMessages does not read hidden rooms in the first
// place, and the searches for names use a matchPage.
func (v *visibility) omitHidden(ctx context.Context, resp any) error {
	if v == nil {
		return nil
	}
	hidesID := func(id string) bool { return v.hidesRoomID(ctx, id) }
	hidesRoom := func(r *chatpb.Room) bool { return r != nil && hidesID(r.Id) }
	hidesAccount := func(a *chatpb.Account) bool { return v.hidesUser(ctx, v.call.Method, a.Name) }
	switch r := resp.(type) {
	case *chatpb.ListRoomsResponse:
		r.Rooms = slices.DeleteFunc(r.Rooms, hidesRoom)
	case *chatpb.ListThreadsResponse:
		r.Threads = slices.DeleteFunc(r.Threads, func(t *chatpb.Room) bool { return hidesID(t.ThreadRoot.GetRoomId()) })
	case *chatpb.ListSavedMessagesResponse:
		r.Messages = slices.DeleteFunc(r.Messages, func(m *chatpb.Message) bool { return hidesID(m.RoomId) })
	case *chatpb.ExportAccountResponse: // the other records are the caller's own data
		r.Records = slices.DeleteFunc(r.Records, func(e *chatpb.ExportRecord) bool { return hidesRoom(e.GetRoom()) })
	case *chatpb.BatchGetAccountsResponse:
		r.Accounts = slices.DeleteFunc(r.Accounts, hidesAccount)
	}
	return v.err
}

// hidesEvent reports whether an event belongs to a hidden room. The event that
// ends the caller's own membership is never hidden, so that clients discard the
// room.
func (v *visibility) hidesEvent(ctx context.Context, e *state.Event) bool {
	if v == nil || e.Room == 0 {
		return false
	}
	if m, ok := e.Object.(state.Member); ok && m.Name == v.call.User && m.Role < state.RoleInvited {
		return false
	}
	return v.hidesRoom(ctx, e.Room)
}

func (v *visibility) hidesRoomID(ctx context.Context, id string) bool {
	room, err := parseRoomID(id)
	return err != nil || v.hidesRoom(ctx, room)
}

func (v *visibility) hidesRoom(ctx context.Context, id uint64) bool {
	if v == nil || v.err != nil {
		return v != nil
	}
	d, ok := v.rooms[id]
	if !ok || d.hidden && time.Since(d.time) >= refusalLifetime {
		a := Action{Method: v.call.Method, Request: v.call.Request, RoomID: formatRoomID(id)}
		v.err = v.service.completeAction(ctx, &a)
		d = roomDecision{v.refuses(ctx, a), time.Now()}
		if v.rooms == nil {
			v.rooms = map[uint64]roomDecision{}
		}
		v.rooms[id] = d
	}
	return d.hidden
}

func (v *visibility) hidesUser(ctx context.Context, method, name string) bool {
	return v != nil && v.refuses(ctx, Action{User: v.call.User, Method: method, Request: v.call.Request, Target: name})
}

func (v *visibility) refuses(ctx context.Context, a Action) bool {
	if v.err != nil {
		return true
	}
	refusal := v.service.callAuthorizer(ctx, a)
	if refusal != nil && isTemporary(refusal) {
		v.err = refusal
	}
	return refusal != nil
}

// forgetRooms discards the cached answers of the Authorizer, so that it is
// asked again.
func (v *visibility) forgetRooms() {
	if v != nil {
		v.rooms = nil
	}
}

// Err returns the first error that has prevented a decision. The call must then
// fail, because its results are incomplete.
func (v *visibility) Err() error {
	if v == nil {
		return nil
	}
	return v.err
}
