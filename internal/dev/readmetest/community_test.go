package readmetest

import (
	"context"
	"fmt"
	"iter"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc/metadata"

	"example.com/chat"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

const communityGuide = "examples/docs/howto/community.md"

// TestCommunity_GuideIsTested expects that this file has each block of Go in the
// guide, apart from white space, commas at the end of a list, and error checks.
func TestCommunity_GuideIsTested(t *testing.T) {
	normalize := func(code string) string {
		code = strings.ReplaceAll(code, "assert.NoError(t, err)", "")
		return strings.ReplaceAll(strings.Join(strings.Fields(code), ""), ",}", "}")
	}

	source := normalize(readDocument(t, "internal/dev/readmetest/community_test.go"))
	blocks := readBlocks(t, communityGuide)
	assert.NotZero(t, blocks)
	for _, b := range blocks {
		if b.language == "go" && !strings.Contains(source, normalize(b.text)) {
			t.Errorf("no test runs this code of %s:\n%s", communityGuide, b.text)
		}
	}
}

// community is the game of the guide, on one node.
type community struct {
	app           *admin.Client
	ann, bob, eve *client.Client
	world         client.Room
}

func startCommunity(t *testing.T) *community {
	t.Helper()
	login := func(user string) client.Option { return client.WithToken(user) }
	cluster := chattest.New(t, 1, chattest.WithOptions(setCommunityOptions), chattest.WithLogin(login))
	ctx := t.Context()
	app := cluster.Leader().Admin()
	world := ensureWorld(t, app)

	var err error
	_, err = app.EnsureRoom(ctx, admin.Room{Key: "world", Members: []string{"ann", "bob", "eve"}})
	assert.NoError(t, err)
	_, err = app.EnsureRoom(ctx, admin.Room{Key: "guild:7", DisplayName: "Owls", Members: []string{"ann", "bob"}})
	assert.NoError(t, err)
	_, err = app.SetRole(ctx, &adminpb.SetRoleRequest{
		RoomId: world.ID,
		User:   "ann",
		Role:   chatpb.MemberRole_MEMBER_ROLE_MODERATOR,
	})
	assert.NoError(t, err)

	return &community{
		app:   app,
		ann:   cluster.Client("ann"),
		bob:   cluster.Client("bob"),
		eve:   cluster.Client("eve"),
		world: world,
	}
}

func setCommunityOptions(_ int, options *chat.Options) {
	options.Authenticator = func(ctx context.Context) (chat.Identity, error) {
		header := strings.Join(metadata.ValueFromIncomingContext(ctx, "authorization"), "")
		return chat.Identity{ID: strings.TrimPrefix(header, "Bearer ")}, nil
	}

	options.UsersStartConversations = true
	options.Authorizer = func(_ context.Context, a chat.Action) error {
		if a.RoomKey == "world" && a.Method == chatpb.RoomService_ListMembers_FullMethodName {
			return chat.Reject("the world has no list of players")
		}
		return nil
	}
}

// ensureWorld is what the game does at each start.
func ensureWorld(t *testing.T, app *admin.Client) client.Room {
	t.Helper()
	ctx := t.Context()
	world, err := app.EnsureRoom(ctx, admin.Room{Key: "world", DisplayName: "World", KeepVersions: true})
	assert.NoError(t, err)
	_, err = app.ChangeRules(ctx, "world", func(r *client.Rules) {
		r.Retention = 7 * 24 * time.Hour
		r.SetSlowMode = client.RoleModerator
	})
	assert.NoError(t, err)
	return world
}

// say sends a text to the room with a key.
func say(t *testing.T, player *client.Client, key, text string) error {
	t.Helper()
	_, err := player.Send(t.Context(), client.ToKey(key), client.Draft{Text: text})
	return err
}

// collect returns the items of a list, up to its first error.
func collect[T any](list iter.Seq2[T, error]) (items []T, _ error) {
	for item, err := range list {
		if err != nil {
			return items, err
		}
		items = append(items, item)
	}
	return items, nil
}

// TestCommunity_Options uses rooms of more than 100 members, which would hide
// their members with the default options.
func TestCommunity_Options(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCommunity(t)
		ctx := t.Context()
		var crowd []string
		for i := range 100 {
			crowd = append(crowd, fmt.Sprint("player", i))
		}
		must.Get(c.app.EnsureRoom(ctx, admin.Room{Key: "world", Members: crowd}))
		guild := must.Get(c.app.EnsureRoom(ctx, admin.Room{Key: "guild:7", Members: crowd}))

		assert.Equal(t, 102, len(must.Get(collect(c.bob.Members(ctx, guild.ID)))))
		_, err := collect(c.bob.Members(ctx, c.world.ID))
		assert.IsError(t, err, client.ErrNotAllowed)

		// Eve shares only the world with Bob.
		events := must.Get(c.bob.Subscribe(ctx, client.SubscribeOptions{}))
		defer events.Close()
		synctest.Wait()
		assert.Equal(t, client.Online, must.Get(c.eve.Presences(ctx, "bob"))["bob"].State)

		must.Get(c.eve.Send(ctx, client.ToUser("bob"), client.Draft{Text: "Psst"}))
		whispers := must.Get(collect(c.bob.History(ctx, client.ToUser("eve"), client.Query{})))
		assert.Equal(t, "Psst", whispers[0].Text)
	})
}

func TestCommunity_Moderator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCommunity(t)
		ctx := t.Context()
		ann := c.ann
		eve := c.eve
		world := c.world
		assert.NoError(t, say(t, eve, "world", "Cheap gold!"))
		assert.NoError(t, say(t, c.bob, "world", "Stop that"))
		assert.NoError(t, say(t, eve, "world", "Cheaper gold!"))

		var err error
		_, err = ann.Mute(ctx, world.ID, "eve", 10*time.Minute, "No advertising")
		assert.NoError(t, err)
		deleted, err := ann.DeleteRecent(ctx, world.ID, "eve", time.Hour)
		assert.NoError(t, err)
		_, err = ann.ChangeRules(ctx, world.ID, func(r *client.Rules) { r.SlowMode = 30 * time.Second })
		assert.NoError(t, err)

		var texts string
		for _, m := range must.Get(collect(c.bob.History(ctx, client.ToKey("world"), client.Query{}))) {
			texts += m.Text
		}
		assert.Equal(t, "Stop that", texts)
		assert.Equal(t, 2, deleted)

		// Neither a restart nor a new membership undoes the moderator's work.
		ensureWorld(t, c.app)
		assert.NoError(t, c.app.RemoveMembers(ctx, world.ID, "eve"))
		rules := must.Get(c.app.EnsureRoom(ctx, admin.Room{Key: "world", Members: []string{"eve"}})).Rules
		assert.Equal(t, 30*time.Second, rules.SlowMode)
		assert.Equal(t, 7*24*time.Hour, rules.Retention)

		_, err = eve.Send(ctx, client.ToKey("world"), client.Draft{Text: "Cheap gold!"})
		mute, isRestricted := client.RestrictionOf(err) // mute.Reason, mute.EndTime
		assert.True(t, isRestricted)
		assert.Equal(t, "No advertising", mute.Reason)
		assert.Equal(t, 10*time.Minute, time.Until(mute.EndTime).Round(time.Minute))
		assert.Equal(t, mute.Reason, must.Get(eve.Room(ctx, world.ID)).Restriction.Reason)

		synctest.Sleep(time.Until(mute.EndTime) + time.Second)
		assert.NoError(t, say(t, eve, "world", "Sorry"))
	})
}

func TestCommunity_Application(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCommunity(t)
		ctx := t.Context()
		app := c.app
		world := c.world
		logInAndGreet := func() error {
			must.Get(app.EnsureRoom(ctx, admin.Room{Key: "world", Members: []string{"eve"}}))
			return say(t, c.eve, "world", "Hello")
		}
		whisper := func() error {
			_, err := c.eve.Send(ctx, client.ToUser("bob"), client.Draft{Text: "Psst"})
			return err
		}
		assert.NoError(t, whisper())

		var err error
		_, err = app.Ban(ctx, world.ID, "eve", 30*time.Minute, "Repeated advertising")
		assert.NoError(t, err)
		_, err = app.Mute(ctx, admin.Everywhere, "eve", 15*time.Minute, "Insults")
		assert.NoError(t, err)

		assert.IsError(t, whisper(), client.ErrMuted)
		assert.Equal(t, "Insults", must.Get(c.eve.OwnAccount(ctx)).Restriction.Reason)
		assert.IsError(t, c.ann.Unban(ctx, world.ID, "eve"), client.ErrNotAllowed)

		synctest.Sleep(15*time.Minute + time.Second)
		assert.NoError(t, whisper())
		assert.Error(t, logInAndGreet())

		synctest.Sleep(15 * time.Minute)
		assert.Error(t, say(t, c.eve, "world", "Hello"), "the end of a ban adds nobody")
		assert.NoError(t, logInAndGreet())
	})
}

func TestCommunity_Match(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCommunity(t)
		ctx := t.Context()
		app := c.app
		bob := c.bob
		endMatch := func() (err error) {
			_, err = app.EnsureRoom(ctx, admin.Room{Key: "match:42", Archived: new(true), MustExist: true})
			return err
		}

		match, err := app.EnsureRoom(ctx, admin.Room{
			Key:          "match:42",
			Members:      []string{"bob", "eve"},
			KeepVersions: true,
			DeleteAfter:  30 * time.Minute,
		})
		assert.NoError(t, err)

		insult := must.Get(c.eve.Send(ctx, client.ToRoom(match.ID), client.Draft{Text: "Loser"}))
		assert.NoError(t, bob.MarkRead(ctx, match.ID, insult.Seq))
		assert.NoError(t, c.eve.Delete(ctx, match.ID, insult.Seq))
		assert.NoError(t, endMatch())
		assert.True(t, must.Get(bob.Room(ctx, match.ID)).Archived)

		err = bob.Report(ctx, match.ID, insult.Seq, "Insults me")
		assert.NoError(t, err)
		reports, err := app.ListReports(ctx, &adminpb.ListReportsRequest{})
		assert.NoError(t, err)
		assert.Equal(t, "Loser", reports.GetReports()[0].GetReport().GetMessage().GetText())

		synctest.Sleep(32 * time.Minute)
		assert.IsError(t, endMatch(), client.ErrNoSuchRoom)
		report := must.Get(app.ListReports(ctx, &adminpb.ListReportsRequest{})).GetReports()[0]
		assert.NotZero(t, report.GetRoom().GetDeleteTime())
		assert.Equal(t, "Loser", report.GetReport().GetMessage().GetText())
	})
}
