package handler

import (
	"context"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"
	"google.golang.org/grpc/codes"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
)

type missingBucket struct{ memoryBucket }

func (missingBucket) Exists() error { return chaterr.ErrNoBucket }

// TestGetSettings_Limits: a client learns the limits that a send checks.
func TestGetSettings_Limits(t *testing.T) {
	h := newTestHost(t, zap.NewNop())
	get := func() *chatpb.GetSettingsResponse {
		resp, err := clusterService{Service: h.Service}.GetSettings(t.Context(), nil)
		assert.NoError(t, err)
		return resp
	}

	got := get()
	if got.MaxAttachments != state.MaxAttachments || !got.StoresFiles {
		t.Errorf("got %v, want %d attachments and files", got, state.MaxAttachments)
	}

	longest := strings.Repeat("x", int(got.MaxTextBytes))
	if checkText(longest) != nil || checkText(longest+"x") == nil {
		t.Errorf("%d bytes are not the limit of a text", got.MaxTextBytes)
	}

	h.options.Bucket = missingBucket{}
	if get().StoresFiles {
		t.Error("a node without a bucket claims to store files")
	}
}

// TestServers_NotForGuests: neither GetStatus nor the end of a stream tells a
// guest the addresses of the nodes.
func TestServers_NotForGuests(t *testing.T) {
	for _, isHostGuest := range []bool{false, true} {
		h := newTestHost(t, zap.NewNop())
		ctx := t.Context()
		if isHostGuest {
			h.options.Authenticator = func(context.Context) (Identity, error) {
				return Identity{ID: "visitor", Guest: true}, nil
			}
		} else {
			h.mustPropose(state.Actor{}, &state.AdminUpdateSettings{Settings: &state.Settings{GuestsAllowed: new(true)}})
			guest := must.Get(chatpb.NewAccountServiceClient(h.conn).CreateGuest(ctx, &chatpb.CreateGuestRequest{}))
			ctx = testUser{token: guest.Token}.withToken(ctx)
		}

		status := must.Get(chatpb.NewClusterServiceClient(h.conn).GetStatus(ctx, &chatpb.GetStatusRequest{}))
		assert.Zero(t, status.Servers)

		stream := must.Get(chatpb.NewEventServiceClient(h.conn).Subscribe(ctx, &chatpb.SubscribeRequest{}))
		_, err := stream.Recv()
		assert.NoError(t, err)
		h.Reject(chaterr.ErrDraining)
		for err == nil {
			_, err = stream.Recv()
		}
		wantStatus(t, "the stream", err, codes.Unavailable, "DRAINING")
		assert.Zero(t, stream.Trailer().Get(serversKey))
	}
}
