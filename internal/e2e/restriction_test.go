package e2e

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/types/known/durationpb"

	"example.com/chat"
	"example.com/chat/fsm/offline"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/admin/exporter"
	"example.com/chat/rpc/admin/importer"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// newWorld creates the room "world", in which mod is a moderator, and ann and
// eve are members.
func newWorld(tb testing.TB, app *admin.Client) (roomID string) {
	room := must.Get(app.EnsureRoom(tb.Context(), admin.Room{Key: "world", Members: []string{"ann", "eve", "mod"}}))
	promotion := &adminpb.SetRoleRequest{RoomId: room.ID, User: "mod", Role: chatpb.MemberRole_MEMBER_ROLE_MODERATOR}
	must.Get(app.SetRole(tb.Context(), promotion))
	return room.ID
}

func sayInWorld(ctx context.Context, c *client.Client) error {
	_, err := c.Send(ctx, client.ToKey("world"), client.Draft{Text: "hello"})
	return err
}

// postAsHost calls a method of raftchat.admin.v1 over HTTP with a host key, and
// returns the response without spaces.
func postAsHost(h http.Handler, method, body string) string {
	r := httptest.NewRequest(http.MethodPost, "/raftchat.admin.v1."+method, strings.NewReader(body))
	r.RemoteAddr = "127.0.0.1:1"
	r.Header = http.Header{"Authorization": {"Bearer " + hostKey}, "Content-Type": {"application/json"}}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return strings.ReplaceAll(w.Body.String(), " ", "")
}

// expectRestriction checks that err is want, and describes a restriction.
func expectRestriction(t *testing.T, err, want error, r client.Restriction) {
	t.Helper()
	assert.IsError(t, err, want)
	got, _ := client.RestrictionOf(err)
	assert.Equal(t, fmt.Sprint(r.Kind, r.RoomID, r.EndTime.UTC(), r.Reason), fmt.Sprint(got.Kind, got.RoomID, got.EndTime.UTC(), got.Reason))
	assert.NotContains(t, err.Error(), r.Reason, "logs have this text")
}

// TestMute_Failover: a mute reaches its user and the sinks, outlasts its
// leader, and ends on time in an idle cluster.
func TestMute_Failover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		var sunk sync.Map
		deliver := func(_ context.Context, _ *chat.Node, events []chat.Event) error {
			for _, e := range events {
				sunk.Store(e.Kind.String()+" "+e.User, true)
			}
			return nil
		}
		c := chattest.New(t, 3, withBackend(func(o *chat.Options) { o.Sinks = map[string]chat.Sink{"log": {Deliver: deliver}} })...)
		world := newWorld(t, c.Leader().Admin())
		mod, ann, eve := c.Client("mod"), c.Client("ann"), c.Client("eve")
		ofEve := must.Get(eve.Subscribe(ctx, client.SubscribeOptions{}))
		ofAnn := must.Get(ann.Subscribe(ctx, client.SubscribeOptions{}))

		mute := must.Get(mod.Mute(ctx, world, "eve", time.Minute, "<b>spam</b>"))
		assert.Equal(t, "mod", mute.Moderator)
		assert.Equal(t, []client.Restriction{mute}, collect(t, mod.Restrictions(ctx, world)))
		own := must.Get(ofEve.Next(ctx)).Room.Restriction
		assert.Equal(t, fmt.Sprint(mute.EndTime, mute.Reason, ""), fmt.Sprint(own.EndTime, own.Reason, own.Moderator))
		assert.Equal(t, own, must.Get(eve.Room(ctx, world)).Restriction)
		assert.IsError(t, eve.SendSignal(ctx, client.ToRoom(world), client.Typing, nil), client.ErrMuted)

		c.Leader().Kill()
		expectRestriction(t, sayInWorld(ctx, eve), client.ErrMuted, mute)
		end := must.Get(ofEve.Next(ctx))
		assert.Equal(t, client.RestrictionChanged, end.Kind)
		assert.Zero(t, end.Room.Restriction)
		assert.True(t, end.Time.Sub(mute.EndTime).Abs() < 100*time.Millisecond, "ended at %v, want %v", end.Time, mute.EndTime)

		assert.NoError(t, sayInWorld(ctx, eve))
		assert.Equal(t, client.MessageSent, must.Get(ofAnn.Next(ctx)).Kind, "others learn nothing of the mute")
		_, isSunk := sunk.Load("restriction_changed eve")
		assert.True(t, isSunk)
	})
}

// TestRestrictions_RestoreAndMove: restrictions and lifetimes come along to
// another cluster, and end there.
func TestRestrictions_RestoreAndMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		c := chattest.New(t, 1, withBackend(nil)...)
		app := c.Leader().Admin()
		world := newWorld(t, app)
		must.Get(app.EnsureRoom(ctx, admin.Room{Key: "match", Members: []string{"ann", "cheat", "troll"}, DeleteAfter: 3 * time.Minute}))
		assert.NoError(t, sayInWorld(ctx, c.Client("eve")))

		mute := must.Get(c.Client("mod").Mute(ctx, world, "eve", 2*time.Minute, "flood"))
		global := must.Get(app.Mute(ctx, admin.Everywhere, "ann", 2*time.Minute, "advertising"))
		lockout := must.Get(app.Ban(ctx, admin.Everywhere, "cheat", 2*time.Minute, "aimbot"))
		must.Get(app.Ban(ctx, world, "troll", 2*time.Minute, "slurs"))
		assert.Zero(t, must.Get(c.Client("mod").Accounts(ctx, "ann"))[0].Restriction)

		var backup bytes.Buffer
		assert.NoError(t, app.Backup(ctx, &backup))
		dir := filepath.Join(t.TempDir(), "restored")
		assert.NoError(t, offline.Restore(ctx, &backup, offline.RestoreOptions{NodeID: "r1", DataDir: dir, Advertise: "n2.sim:8443"}))
		file := filepath.Join(t.TempDir(), "chat.jsonl")
		must.Get(exporter.Export(ctx, app, file, exporter.Options{}))
		c.Leader().Stop()

		restored := c.Add(func(o *chat.Options) {
			o.NodeID, o.DataDir, o.Seeds, o.BootstrapExpect = "r1", dir, []string{o.Advertise}, 1
			o.Authenticator = c.Nodes[0].Options.Authenticator
		})
		assert.NoError(t, restored.Ready(ctx))
		target := chattest.New(t, 1, withBackend(nil)...)
		must.Get(importer.Import(ctx, target.Leader().Admin(), file, importer.Options{}))

		clusters := map[*chattest.Cluster]*chattest.Node{c: restored, target: target.Leader()}
		for c, n := range clusters {
			mute.RoomID = must.Get(n.Admin().RoomByKey(ctx, "world")).ID
			expectRestriction(t, sayInWorld(ctx, c.Client("eve", n)), client.ErrMuted, mute)
			expectRestriction(t, sayInWorld(ctx, c.Client("ann", n)), client.ErrMuted, global)
			expectRestriction(t, sayInWorld(ctx, c.Client("cheat", n)), client.ErrAccountDisabled, lockout)
			assert.Equal(t, 4, len(must.Get(n.Admin().ListRestrictions(ctx, &adminpb.ListRestrictionsRequest{})).Restrictions))
			ofEve := must.Get(n.Admin().ListRestrictions(ctx, &adminpb.ListRestrictionsRequest{User: "eve"}))
			assert.Equal(t, "mod", ofEve.Restrictions[0].Moderator)
			assert.Equal(t, 3*time.Minute, must.Get(n.Admin().RoomByKey(ctx, "match")).DeleteAfter)
		}

		// A second import brings no lifted mute back.
		assert.NoError(t, target.Client("mod").Unmute(ctx, must.Get(target.Leader().Admin().RoomByKey(ctx, "world")).ID, "eve"))
		must.Get(importer.Import(ctx, target.Leader().Admin(), file, importer.Options{}))
		assert.NoError(t, sayInWorld(ctx, target.Client("eve")))

		time.Sleep(5 * time.Minute)
		for c, n := range clusters {
			must.Get(n.Admin().EnsureRoom(ctx, admin.Room{Key: "world", Members: []string{"cheat", "troll"}}))
			for _, user := range []string{"ann", "eve", "cheat", "troll"} {
				assert.NoError(t, sayInWorld(ctx, c.Client(user, n)), user)
			}
			_, err := n.Admin().EnsureRoom(ctx, admin.Room{Key: "match", Archived: new(true), MustExist: true})
			assert.IsError(t, err, client.ErrNoSuchRoom)
		}
	})
}

// TestModeration_WrongClock: a deletion in several steps takes none of them if
// the last one, which has the operation ID, would be rejected for its time.
func TestModeration_WrongClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		app := chattest.New(t, 1, withBackend(nil)...).Leader().Admin()
		world := newWorld(t, app)
		for _, to := range []client.Target{client.ToRoom(world), client.ToThread(world, 1)} {
			must.Get(app.PostAs(ctx, "eve", to, client.Draft{Text: "spam"}))
		}

		for offset, want := range map[time.Duration]error{
			time.Hour:       client.ErrOperationFromFuture,
			-25 * time.Hour: client.ErrOperationTooOld,
		} {
			_, err := app.DeleteMessages(ctx, &adminpb.DeleteMessagesRequest{
				OperationId: operationIDAt(time.Now().Add(offset)),
				RoomId:      world,
				User:        "eve",
				MaxAge:      durationpb.New(time.Hour),
			})
			assert.IsError(t, err, want)
		}
		assert.Equal(t, 2, must.Get(app.DeleteRecent(ctx, world, "eve", time.Hour)))
	})
}

// TestModeration_DeniedPreview: the Authorizer learns the room and the user of an
// operator's preview, and a denied preview creates no account.
func TestModeration_DeniedPreview(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		c := chattest.New(t, 1, withAdmin, chattest.WithLogin(withHostToken), chattest.WithOptions(func(_ int, o *chat.Options) {
			o.Authenticator = authenticateHostUser
			o.LookupUser = func(_ context.Context, id string) (chat.Identity, error) { return chat.Identity{ID: id}, nil }
			o.Authorizer = func(_ context.Context, a chat.Action) error {
				if a.RoomKey == "world" && a.Target == "newcomer" {
					return chat.Reject("not in your team")
				}
				return nil
			}
		}))
		app := c.Leader().Admin()
		world := newWorld(t, app)
		must.Get(app.UpdateAccount(ctx, &adminpb.UpdateAccountRequest{User: "mod", Operator: new(true)}))

		previewBan := func(user string) error {
			ban := &adminpb.SetRoleRequest{RoomId: world, User: user, Role: chatpb.MemberRole_MEMBER_ROLE_BANNED}
			change := &adminpb.PreviewChangeRequest_SetRole{SetRole: ban}
			return errorOf(admin.New(c.Client("mod")).PreviewChange(ctx, &adminpb.PreviewChangeRequest{Change: change}))
		}
		assert.NoError(t, previewBan("eve"))
		assert.IsError(t, previewBan("newcomer"), client.ErrNotAllowed)
		assert.Zero(t, must.Get(app.ListAccounts(ctx, &adminpb.ListAccountsRequest{Pattern: "newcomer"})).Accounts)
	})
}

// TestModeration_CalmRoom: a moderator removes a flood and turns on the slow
// mode, and a member reports what the author has deleted.
func TestModeration_CalmRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		c := chattest.New(t, 1, withBackend(nil)...)
		app := c.Leader().Admin()
		world := newWorld(t, app)
		mod, ann := c.Client("mod"), c.Client("ann")
		must.Get(app.EnsureRoom(ctx, admin.Room{Key: "world", KeepVersions: true, Rules: &client.Rules{Pin: client.RoleMember}}))
		post := func(to client.Target) { must.Get(app.PostAs(ctx, "eve", to, client.Draft{Text: "spam"})) }

		post(client.ToRoom(world))
		time.Sleep(2 * time.Minute)
		for range 250 {
			post(client.ToRoom(world))
		}
		post(client.ToThread(world, 1))

		_, err := ann.DeleteRecent(ctx, world, "eve", time.Minute)
		assert.IsError(t, err, client.ErrNotAllowed)
		_, err = mod.DeleteRecent(ctx, world, "eve", 0)
		assert.IsError(t, err, client.ErrInvalid)
		assert.Equal(t, 251, must.Get(mod.DeleteRecent(ctx, world, "eve", time.Minute)))

		// A retry spares what the user has sent since.
		req := &adminpb.DeleteMessagesRequest{OperationId: mod.NewOperationID(), RoomId: world, User: "eve", MaxAge: durationpb.New(time.Hour)}
		assert.Equal(t, 1, must.Get(app.DeleteMessages(ctx, req)).Deleted)
		post(client.ToRoom(world))
		assert.Equal(t, 0, must.Get(app.DeleteMessages(ctx, req)).Deleted)
		assert.Equal(t, 1, must.Get(app.DeleteRecent(ctx, world, "eve", time.Hour)))

		slowDown := func(r *client.Rules) { r.SlowMode = time.Minute }
		_, err = mod.ChangeRules(ctx, world, slowDown)
		assert.IsError(t, err, client.ErrNotAllowed)
		must.Get(app.ChangeRules(ctx, "world", func(r *client.Rules) { r.SetSlowMode = client.RoleModerator }))
		rules := must.Get(mod.ChangeRules(ctx, world, slowDown)).Rules
		want := client.Rules{Pin: client.RoleMember, Invite: client.RoleNobody, SetSlowMode: client.RoleModerator, SlowMode: time.Minute}
		assert.Equal(t, want, rules)

		assert.NoError(t, ann.Report(ctx, world, 2, "flood"))
		must.Get(app.DeleteRoom(ctx, &adminpb.DeleteRoomRequest{RoomId: world}))
		time.Sleep(2 * time.Minute)
		report := must.Get(app.ListReports(ctx, &adminpb.ListReportsRequest{})).Reports[0]
		assert.Equal(t, "world eve spam", strings.Join([]string{report.Room.Key, report.Report.Message.Sender, report.Report.Message.Text}, " "))
	})
}

func TestRestrict_HTTP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 1, withBackend(nil)...)
		h := c.Leader().Handler("/")
		world := newWorld(t, c.Leader().Admin())
		const mute = `"kind": "RESTRICTION_KIND_MUTE", "duration": "600s", "reason": "spam"`

		for _, call := range []struct{ method, body, want string }{
			{"AdminService/Restrict", `{"user": "eve", ` + mute + `}`, "exactlyoneofroom_idandeverywhere"},
			{"AdminService/Restrict", `{"user": "eve", "everywhere": true}`, "kindismissing"},
			{"AdminService/Restrict", `{"user": "unseen", "everywhere": true, ` + mute + `}`, `"endTime"`},
			{"AdminService/Restrict", `{"user": "eve", "roomId": "` + world + `", ` + mute + `}`, `"reason":"spam"`},
			{"AdminService/ListRestrictions", `{"user": "eve"}`, `"key":"world"`},
			{"AdminService/DeleteMessages", `{"roomId": "` + world + `", "user": "eve"}`, "max_ageismissing"},
			{"HostService/EnsureRoom", `{"key": "world", "deleteAfter": "1s"}`, "delete_afterisneither0"},
			{"HostService/EnsureRoom", `{"key": "world", "deleteAfter": "600s"}`, `"deleteAfter":"600s"`},
			{"HostService/EnsureRoom", `{"key": "world", "rules": {"slowMode": "5s"}, "rulesMask": "slowMode"}`, `"slowMode":"5s"`},
			{"HostService/EnsureRoom", `{"key": "gone", "archived": true, "mustExist": true}`, "NO_SUCH_ROOM"},
		} {
			assert.Contains(t, postAsHost(h, call.method, call.body), call.want, call.body)
		}
		assert.Equal(t, "spam", must.Get(c.Client("unseen").OwnAccount(t.Context())).Restriction.Reason)
	})
}
