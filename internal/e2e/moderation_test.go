package e2e

import (
	"testing"
	"testing/synctest"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/types/known/durationpb"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// TestReport_BySender: a report that names a blocked user has their last message
// that still exists, and needs the right to read the room.
func TestReport_BySender(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		c := chattest.New(t, 1)
		alice, bob, carol := c.Client("alice"), c.Client("bob"), c.Client("carol")
		to := roomWith(t, c, "team", "alice", "bob")
		must.Get(bob.Send(ctx, to, client.Draft{Text: "earlier"}))
		must.Get(bob.Send(ctx, to, client.Draft{Text: "insult"}))
		last := must.Get(bob.Send(ctx, to, client.Draft{Text: "deleted"}))
		must.Do(bob.Delete(ctx, last.RoomID, last.Seq))
		must.Get(alice.Send(ctx, to, client.Draft{Text: "stop it"}))
		must.Do(alice.Block(ctx, "bob"))

		report := func(user *client.Client, sender string, seq uint64) error {
			r := &chatpb.ReportMessageRequest{OperationId: user.NewOperationID(), RoomId: last.RoomID, Sender: sender, Seq: seq}
			return user.Invoke(ctx, chatpb.MessageService_ReportMessage_FullMethodName, r, &chatpb.ReportMessageResponse{})
		}
		assert.IsError(t, report(carol, "bob", 0), client.ErrNoSuchRoom)
		assert.IsError(t, report(alice, "carol", 0), client.ErrNoSuchMessage)
		assert.IsError(t, report(alice, "nobody", 0), client.ErrNoSuchMessage)
		assert.IsError(t, report(alice, "bob", 1), client.ErrInvalid)
		assert.NoError(t, report(alice, "bob", 0))

		reports := must.Get(c.Leader().Admin().ListReports(ctx, &adminpb.ListReportsRequest{})).Reports
		assert.Equal(t, 1, len(reports))
		assert.Equal(t, "insult", reports[0].Report.Message.Text)
	})
}

// TestReport_BySenderRetry: a retry gets the result of the first attempt, even if
// the sender has written again, or has deleted everything.
func TestReport_BySenderRetry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		c := chattest.New(t, 1)
		alice, bob := c.Client("alice"), c.Client("bob")
		to := roomWith(t, c, "team", "alice", "bob")
		first := must.Get(bob.Send(ctx, to, client.Draft{Text: "insult"}))

		r := &chatpb.ReportMessageRequest{OperationId: alice.NewOperationID(), RoomId: first.RoomID, Sender: "bob"}
		report := func() error {
			return alice.Invoke(ctx, chatpb.MessageService_ReportMessage_FullMethodName, r, &chatpb.ReportMessageResponse{})
		}
		assert.NoError(t, report())
		second := must.Get(bob.Send(ctx, to, client.Draft{Text: "another"}))
		assert.NoError(t, report())
		must.Do(bob.Delete(ctx, first.RoomID, first.Seq, second.Seq))
		assert.NoError(t, report())

		r.Sender = "alice"
		assert.IsError(t, report(), client.ErrOperationMismatch)
		assert.Equal(t, 1, len(must.Get(c.Leader().Admin().ListReports(ctx, &adminpb.ListReportsRequest{})).Reports))
	})
}

// TestListRooms_ByID: the room with an ID comes first, and appears once. A room
// whose name imitates that ID cannot hide behind it.
func TestListRooms_ByID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		c := chattest.New(t, 1)
		alice := c.Client("alice")
		c.Client("bob")
		direct := must.Get(alice.OpenDirect(ctx, "bob"))
		imitation := must.Get(alice.CreateRoom(ctx, direct.ID))

		var got []string
		for r := (&adminpb.ListRoomsRequest{Pattern: direct.ID, PageSize: 1}); ; {
			page := must.Get(c.Leader().Admin().ListRooms(ctx, r))
			for _, room := range page.Rooms {
				got = append(got, room.Id)
			}
			if r.PageToken = page.NextPageToken; r.PageToken == "" {
				break
			}
		}
		assert.Equal(t, []string{direct.ID, imitation.ID}, got)
	})
}

// TestUpdateSettings_HugeDuration: a duration is never saved as another one.
func TestUpdateSettings_HugeDuration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &adminpb.UpdateSettingsRequest{Retention: &durationpb.Duration{Seconds: 999_999 * 86400}}
		_, err := chattest.New(t, 1).Leader().Admin().UpdateSettings(t.Context(), r)
		assert.IsError(t, err, client.ErrInvalid)
	})
}
