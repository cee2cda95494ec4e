package e2e

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/fsm/offline"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

const (
	matchInterval = 24 * time.Hour / 20_000
	matchLifetime = time.Minute
	matchPlayers  = 4
)

// game is the backend of a game, with a cluster of three nodes and a sink.
type game struct {
	*chattest.Cluster
	t       *testing.T
	random  *rand.Rand
	backend *client.Client // the connection of app
	app     *admin.Client
	players []*client.Client

	matches  int
	muteEnds map[int]time.Time // by player
	sent     map[string]bool   // the texts that the cluster has acknowledged
	rejected int               // messages of muted players

	mu       sync.Mutex      // guards archived
	archived map[string]bool // the texts that the sink has received
}

// TestGame_Day plays 20,000 matches in a day, with mutes and killed leaders.
// Afterwards no room is left, and the sink has each message. A month later, the
// state is no larger than before that day.
func TestGame_Day(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		g := newGame(t, heavy.Choose(8, 100))

		// Some records exist once for each player.
		everyone := g.random.Perm(len(g.players))
		g.playMatch(everyone)
		for _, player := range everyone {
			g.mute(player)
		}
		before := g.settle()

		matches := heavy.Choose(40, 20_000)
		var kills sync.WaitGroup
		for i := range matches {
			if i%heavy.Choose(25, 1000) == 10 {
				t.Logf("match %d of %d", i, matches)
				kills.Wait()
				kills.Go(g.killLeader)
			}
			if i%5 == 0 {
				g.mute(g.random.IntN(len(g.players)))
			}

			next := time.Now().Add(matchInterval)
			g.playMatch(g.random.Perm(len(g.players))[:matchPlayers])
			time.Sleep(time.Until(next))
		}
		kills.Wait()

		after := g.settle()
		t.Logf("%d matches, %d messages, %d rejected by a mute; %d records before, and %d after",
			g.matches, len(g.sent), g.rejected, before, after)
		assert.NotZero(t, g.rejected)
		assert.True(t, after <= before, "the state has grown from %d to %d records", before, after)
	})
}

func newGame(t *testing.T, players int) *game {
	g := &game{
		t:        t,
		random:   rand.New(rand.NewPCG(1, 0)),
		muteEnds: map[int]time.Time{},
		sent:     map[string]bool{},
		archived: map[string]bool{},
	}
	sinks := map[string]chat.Sink{"archive": {Deliver: g.archive}}
	g.Cluster = chattest.New(t, 3, withBackend(func(o *chat.Options) { o.Sinks = sinks })...)
	g.players = make([]*client.Client, players)
	g.connect()
	return g
}

func (g *game) connect() {
	var addrs []string
	for _, n := range g.Nodes {
		addrs = append(addrs, n.Addr)
	}
	backend := must.Get(client.New(addrs, client.WithToken(hostKey), client.WithDialer(g.Dialer("backend")), client.WithTrustedNetwork()))
	g.t.Cleanup(func() { _ = backend.Close() })
	g.backend, g.app = backend, admin.New(backend)

	for player := range g.players {
		g.players[player] = g.Client(playerName(player))
		must.Get(g.players[player].OwnAccount(g.t.Context()))
	}
}

func playerName(player int) string { return fmt.Sprint("player", player) }

// archive is a sink with a slow database.
func (g *game) archive(_ context.Context, _ *chat.Node, events []chat.Event) error {
	time.Sleep(300 * time.Millisecond)

	g.mu.Lock()
	defer g.mu.Unlock()
	for _, e := range events {
		if e.Kind == client.MessageSent {
			g.archived[e.Room.Key+": "+e.Message.Text] = true
		}
	}
	return nil
}

func (g *game) killLeader() {
	time.Sleep(matchInterval - time.Millisecond) // just before the next match
	leader := g.Leader()
	leader.Kill()
	time.Sleep(20 * time.Second)
	leader.Restart()
}

func (g *game) mute(player int) {
	mute := must.Get(g.app.Mute(g.t.Context(), admin.Everywhere, playerName(player), 30*time.Second, "insults"))
	g.muteEnds[player] = mute.EndTime
}

func (g *game) playMatch(players []int) {
	ctx := g.t.Context()
	g.matches++
	match := admin.Room{Key: fmt.Sprint("match:", g.matches)}
	for _, player := range players {
		match.Members = append(match.Members, playerName(player))
	}
	room := must.Get(g.app.EnsureRoom(ctx, match))

	for _, player := range players {
		began := time.Now()
		text := "gg from " + playerName(player)
		receipt, err := g.players[player].Send(ctx, client.ToRoom(room.ID), client.Draft{Text: text})
		if errors.Is(err, client.ErrMuted) {
			assert.True(g.t, began.Before(g.muteEnds[player]), "a mute has outlasted its end")
			g.rejected++
			continue
		}

		assert.NoError(g.t, err)
		assert.False(g.t, receipt.Time.Before(g.muteEnds[player]), "a muted player has sent a message")
		g.sent[match.Key+": "+text] = true
	}

	if g.matches%7 == 0 { // it ends with the room
		must.Get(g.app.Mute(ctx, room.ID, match.Members[0], 0, "griefing"))
	}
	must.Get(g.app.EnsureRoom(ctx, admin.Room{Key: match.Key, Archived: new(true), DeleteAfter: matchLifetime, MustExist: true}))
}

// settle checks the end of all matches, and returns the number of records that
// the state has when it has forgotten them.
func (g *game) settle() (records int) {
	t := g.t
	time.Sleep(matchLifetime + 2*time.Minute)
	for token, more := "", true; more; more = token != "" {
		page := must.Get(g.app.ListRooms(t.Context(), &adminpb.ListRoomsRequest{PageToken: token}))
		assert.Zero(t, page.Rooms)
		token = page.NextPageToken
	}
	assert.Zero(t, must.Get(g.app.ListRestrictions(t.Context(), &adminpb.ListRestrictionsRequest{})).Restrictions)

	g.mu.Lock()
	assert.Equal(t, g.sent, g.archived)
	g.mu.Unlock()

	// Nodes would spend the month on heartbeats, and clients on reconnecting.
	for _, c := range append(g.players, g.backend) {
		assert.NoError(t, c.Close())
	}
	for _, n := range g.Nodes {
		n.Kill()
	}
	time.Sleep(state.EndedRoomMemory + time.Hour)
	for _, n := range g.Nodes {
		n.Restart()
	}
	g.WaitStable()
	g.connect()
	time.Sleep(heavy.Choose(90*time.Second, 20*time.Minute))

	name := filepath.Join(t.TempDir(), "backup")
	file := must.Get(os.Create(name))
	assert.NoError(t, errors.Join(g.Leader().Admin().Backup(t.Context(), file), file.Close()))
	return int(must.Get(offline.Verify(t.Context(), name)).Records)
}
