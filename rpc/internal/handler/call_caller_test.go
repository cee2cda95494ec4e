package handler

import (
	"context"
	"errors"
	"sync"
	"testing"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
)

// runAfterAuthentication makes the next call of a user run f, as if this call
// had waited in the queue meanwhile.
func (h *testHost) runAfterAuthentication(f func()) {
	once := sync.OnceFunc(f)
	h.options.Authorizer = func(context.Context, Action) error {
		once()
		return nil
	}
}

// TestAccess_EndsDuringCall: no method returns data that it reads after its
// caller has lost access. The thief of a token could otherwise queue calls, and
// read the messages that are sent after the logout.
func TestAccess_EndsDuringCall(t *testing.T) {
	heavy.OrRace(t)
	for _, isHostUser := range []bool{false, true} {
		for c := range secretCalls(t) {
			thief := c.newSession(c.alice.Account)
			if isHostUser {
				c.options.Authenticator = func(context.Context) (Identity, error) { return Identity{ID: "alice"}, nil }
			}
			c.runAfterAuthentication(func() {
				c.mustPropose(state.Actor{}, &state.AdminUpdateAccount{Name: "alice", EndSessions: true, Disabled: new(isHostUser)})
			})

			if revealed, _ := c.revealsSecret(thief); revealed {
				t.Errorf("%s with %v returns a secret; host user: %t", c.method.Name(), c.req, isHostUser)
			}
			c.mustPropose(state.Actor{}, &state.AdminUpdateAccount{Name: "alice", Disabled: new(false)})
		}
	}
}

// hookedReplica calls a function after each commit.
type hookedReplica struct {
	*fakeReplica
	afterCommit func()
}

func (r hookedReplica) Propose(ctx context.Context, c *state.Command) (*state.Result, error) {
	defer r.afterCommit()
	return r.fakeReplica.Propose(ctx, c)
}

// TestAccess_EndsAfterCommit: if a session ends between a change and its
// response, the response has no data, and does not say that the change was
// rejected.
func TestAccess_EndsAfterCommit(t *testing.T) {
	h := newTestHost(t, zap.NewNop())
	alice := h.newUser("alice")
	h.options.Replica = hookedReplica{h.fakeReplica, func() {
		h.mustPropose(state.Actor{}, &state.AdminUpdateAccount{Name: "alice", EndSessions: true})
	}}

	_, err := chatpb.NewRoomServiceClient(h.conn).CreateRoom(alice.withToken(t.Context()), &chatpb.CreateRoomRequest{Name: "lobby"})
	assert.IsError(t, grpcerr.FromStatus(err), chaterr.ErrUnknownOutcome)
}

// TestAccess_FormerOperator: an operator can end its own role. A list that
// waits meanwhile is rejected.
func TestAccess_FormerOperator(t *testing.T) {
	h := newTestHost(t, zap.NewNop())
	alice := h.newUser("alice")
	h.mustPropose(state.Actor{}, &state.AdminUpdateAccount{Name: "alice", Operator: new(true)})
	ctx := context.WithValue(context.WithValue(t.Context(), callerKey{}, alice.Actor), adminCallerKey{}, adminCaller{name: "alice"})
	admin := adminService{Service: h.Service}

	if _, err := admin.UpdateAccount(ctx, &adminpb.UpdateAccountRequest{User: "alice", Operator: new(false)}); err != nil {
		t.Fatal(err)
	}
	if _, err := admin.ListReports(ctx, &adminpb.ListReportsRequest{}); !errors.Is(err, chaterr.ErrNotAllowed) {
		t.Errorf("got %v", err)
	}
}
