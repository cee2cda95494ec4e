package maintenance

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/state"
	"example.com/chat/internal/state/fsmpb"
	"example.com/chat/internal/state/statetest"
)

// addMember adds a new account to the room.
func (l *fakeLeader) addMember(name string) state.Actor {
	account := must.Get(l.apply(state.Actor{}, &state.RegisterAccount{Name: name, PasswordHash: "h"})).Account
	login := &state.CreateSession{Account: account, TokenHash: fmt.Appendf(nil, "%32s", name), PasswordVersion: 1}
	actor := state.Actor{Account: account, Session: must.Get(l.apply(state.Actor{}, login)).Session}
	must.Get(l.apply(actor, &state.JoinRoom{Room: l.room}))
	return actor
}

// send sends n messages, and returns the number of the last one.
func (l *fakeLeader) send(actor state.Actor, room uint64, n int) (seq uint64) {
	for range n {
		seq = must.Get(l.apply(actor, &state.SendMessage{Target: state.ToRoom(room), Text: "x"})).Seq
	}
	return seq
}

func (l *fakeLeader) erase(actor state.Actor) {
	must.Get(l.apply(actor, &state.DeleteAccount{PasswordVersion: 1, Erase: true}))
}

// place identifies a message.
type place struct{ room, seq uint64 }

// plainScan is the result of reading all records, without any index.
type plainScan struct {
	owners  map[place][]uint64 // of each message that is not deleted: whose erasure deletes it
	reacted map[uint64]bool    // accounts with a reaction to such a message
	erased  []uint64           // accounts whose erasure is not complete
}

func (l *fakeLeader) scan() plainScan {
	v := must.Get(l.FSM.View())
	defer func() { must.Do(v.Close()) }()

	rooms := map[uint64]*fsmpb.Room{}
	messages := map[place]*fsmpb.Message{}
	reactors := map[place][]uint64{}
	must.Do(v.Records(func(k, value []byte) bool {
		number := func(i int) uint64 { return binary.BigEndian.Uint64(k[1+8*i:]) }
		switch k[0] {
		case 'r':
			rooms[number(0)] = new(fsmpb.Room)
			must.Do(fsmpb.Unmarshal(value, rooms[number(0)]))
		case 'M':
			p := place{number(0), number(1)}
			messages[p] = new(fsmpb.Message)
			must.Do(fsmpb.Unmarshal(value, messages[p]))
		case 'y':
			p := place{number(0), number(1)}
			reactors[p] = append(reactors[p], number(2))
		}
		return true
	}))

	s := plainScan{owners: map[place][]uint64{}, reacted: map[uint64]bool{}, erased: must.Get(v.ErasedAccounts())}
	for p, m := range messages {
		if m.DeleteTimeMs != 0 {
			continue
		}
		s.owners[p] = []uint64{m.Sender, m.Requester}
		if pair := rooms[p.room].Pair; m.Requester == 0 && slices.Contains(pair, m.Sender) && v.IsBot(m.Sender) {
			s.owners[p] = pair
		}
		for _, account := range reactors[p] {
			s.reacted[account] = true
		}
	}
	return s
}

func (s plainScan) has(room, seq uint64) bool { return s.owners[place{room, seq}] != nil }

// TestEraser_Random mixes random commands with the steps of three erasers, which
// stand for changing leaders. They restart, and their commands fail. When an
// erasure is complete, a plain scan must find nothing that the account had.
// The seeds take turns with the feature levels.
func TestEraser_Random(t *testing.T) {
	heavy.Only(t)
	randomized.Run(t, randomized.Seeds{Count: heavy.Choose(4, 8)}, func(t *testing.T, seed uint64) {
		synctest.Test(t, func(t *testing.T) { eraseRandomly(t, seed) })
	})
}

func eraseRandomly(t *testing.T, seed uint64) {
	l, c := newEmptyLeader(t)
	level := state.CurrentLevel - uint32(seed%uint64(state.CurrentLevel))
	l.mustApply(&state.RaiseLevel{Level: level})
	g := statetest.NewGenerator(seed)
	var proposals atomic.Int64
	l.reject = func() bool { return proposals.Add(1)%5 < 2 }

	erasers := []*eraser{newEraser(c), newEraser(c), newEraser(c)}
	atErasure := map[uint64]plainScan{} // by account
	compare := func() {
		erased := must.Get(readState(c, (*state.View).ErasedAccounts))
		for _, account := range erased {
			if _, ok := atErasure[account]; !ok {
				atErasure[account] = l.scan()
			}
		}
		for account, before := range atErasure {
			if !slices.Contains(erased, account) {
				expectErased(t, account, before, l.scan())
				delete(atErasure, account)
				for _, e := range erasers { // see TestEraser_LeadsAgain
					delete(e.erasures, account)
				}
			}
		}
	}

	for range 3000 {
		time.Sleep(time.Duration(g.IntN(3)) * time.Millisecond)
		switch i := g.IntN(len(erasers)); {
		case g.IntN(500) == 0:
			erasers[i] = newEraser(c)
		case g.IntN(20) == 0:
			stepRandomly(t.Context(), erasers[i], g)
		default:
			l.applyRandom(g, level)
		}
		compare()
	}

	for _, account := range g.Accounts {
		_, _ = l.apply(state.Actor{}, l.newErasure(account)) // a guest may have expired
	}
	compare()
	l.reject = nil
	assert.NoError(t, erasers[0].finishAccounts(t.Context()))
	compare()
	assert.Equal(t, 0, len(atErasure))
}

func (l *fakeLeader) newErasure(account uint64) *state.AdminDeleteAccount {
	v := must.Get(l.FSM.View())
	defer func() { must.Do(v.Close()) }()

	name, _, err := v.AccountName(account)
	must.Do(err)
	return &state.AdminDeleteAccount{Name: name, Erase: true}
}

// applyRandom applies the next command of a generator, unless it needs a higher
// level. It repeats some sends, so that rooms have several pages.
func (l *fakeLeader) applyRandom(g *statetest.Generator, level uint32) {
	account, session, payload := g.Next()
	times := 1
	switch payload.(type) {
	case *state.CleanAccount: // it would end an erasure too early
		return
	case *state.SendMessage:
		if g.IntN(20) == 0 {
			times = g.IntN(2 * erasurePageSize)
		}
	}

	actor := state.Actor{Account: account, Session: session}
	command := must.Get(state.NewCommand(actor, nil, payload))
	if state.RequiredLevel(command, level) > level {
		return
	}

	for range times {
		result, err := l.apply(actor, payload)
		if err != nil {
			return
		}
		g.Learn([]*state.Command{command}, []*state.Result{result})
	}
}

// stepRandomly makes a pass that has time for one step.
func stepRandomly(ctx context.Context, e *eraser, g *statetest.Generator) {
	must.Do(e.listAccounts())
	accounts := must.Get(readState(e.cleanup, (*state.View).ErasedAccounts))
	if e.proposeCommands(ctx) == nil && len(accounts) > 0 {
		_ = e.step(ctx, e.erasures[accounts[g.IntN(len(accounts))]]) // its commands may fail
	}
}

func expectErased(t *testing.T, account uint64, before, after plainScan) {
	t.Helper()
	for p, owners := range after.owners {
		if slices.Contains(owners, account) && slices.Contains(before.owners[p], account) {
			t.Fatalf("message %v of account %d remains", p, account)
		}
	}
	if after.reacted[account] {
		t.Fatalf("a reaction of account %d remains", account)
	}
}

// Ten accounts need one read of their room. It omits the messages before their
// registration and after their last message.
func TestEraser_ReadsRoomOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const part = 10 * erasurePageSize
		l, c := newFakeLeader(t)
		l.send(l.actor, l.room, part)
		time.Sleep(time.Second)

		var members []state.Actor
		for i := range 10 {
			members = append(members, l.addMember(fmt.Sprint("user", i)))
			l.send(members[i], l.room, 1)
		}
		l.send(l.actor, l.room, part)
		for _, member := range members {
			l.send(member, l.room, 1)
			l.erase(member)
		}
		l.send(l.actor, l.room, part)

		c.PrepareBackup(t.Context())
		assert.Equal(t, 3*part, len(l.scan().owners))
		assert.True(t, l.reads.Load() < part*3/2, "%d records were read", l.reads.Load())
	})
}

// The newest message of an account disappears within seconds, also if it is in
// the oldest of many rooms, and if the leader is busy with other deletions.
func TestEraser_NewestFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, c := newFakeLeader(t)
		l.commitTime = erasureTurn
		earlier := l.addMember("earlier")
		spammer := l.addMember("spammer")
		l.send(earlier, l.room, 20*erasurePageSize)
		for range 100 {
			room := l.mustApply(&state.CreateRoom{Name: "deleted", Kind: state.PrivateRoom}).Room
			l.mustApply(&state.DeleteRoom{Room: room})
		}

		oldest := l.send(spammer, l.room, 1)
		l.send(spammer, l.room, 10*erasurePageSize)
		for root := range uint64(pageSize / 2) {
			must.Get(l.apply(spammer, &state.SendMessage{Target: state.ToRoom(l.room), ThreadRoot: root + 1, Text: "x"}))
		}

		go c.Run(t.Context())
		time.Sleep(cleanupInterval)
		l.erase(earlier)
		time.Sleep(2 * time.Second)
		newest := l.send(spammer, l.room, 1)
		l.erase(spammer)

		time.Sleep(2 * time.Second)
		s := l.scan()
		assert.False(t, s.has(l.room, newest))
		assert.True(t, s.has(l.room, oldest) && s.has(l.room, 1), "the leader is not busy")

		time.Sleep(time.Minute)
		assert.Zero(t, l.scan().owners)
	})
}

// An account can have more rooms than one step examines.
func TestEraser_ManyRooms(t *testing.T) {
	heavy.Only(t)
	l, c := newFakeLeader(t)
	l.send(l.actor, l.room, 1)
	for range 2 * pageSize {
		l.mustApply(&state.CreateRoom{Name: "empty", Kind: state.PrivateRoom})
	}
	l.erase(l.actor)
	assert.NoError(t, c.finishRevocations(t.Context()))

	assert.NoError(t, newEraser(c).finishAccounts(t.Context()))
	assert.Zero(t, l.scan().owners)
}

// An erasure finds imported messages, which are older than their sender, and
// answers that follow the last message of the user.
func TestEraser_ImportsAndAnswers(t *testing.T) {
	l, c := newFakeLeader(t)
	var room uint64
	for key := range uint64(erasurePageSize + 1) {
		room = must.Get(l.apply(state.Actor{}, &state.ImportMessages{
			RoomKey:  "order",
			Users:    []*state.ImportedUser{{Name: "bob"}},
			Messages: []*state.ImportedMessage{{Key: key + 1, TimeMs: 1e12, Text: "x"}},
		})).Room
	}
	answer := &state.SendMessage{Target: state.ToRoom(room), ReplyTo: 1, Text: "x"}
	for range erasurePageSize {
		must.Get(l.apply(state.Actor{}, &state.PostMessage{Message: answer}))
	}
	must.Get(l.apply(state.Actor{}, &state.AdminDeleteAccount{Name: "bob", Erase: true}))

	assert.NoError(t, newEraser(c).finishAccounts(t.Context()))
	assert.Equal(t, 0, len(l.scan().owners))
}

// A leader is cut off during an erasure. Its successor finishes that erasure, a
// bot posts to the user, and an operator erases the account again. The former
// leader applies all this at once, and must not continue the first erasure.
func TestEraser_LeadsAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, c := newFakeLeader(t)
		l.addMember("bot")
		must.Get(l.apply(state.Actor{}, &state.AdminUpdateAccount{Name: "bot", Kind: state.Bot}))
		room := l.mustApply(&state.SendMessage{Target: state.ToUser("bot"), Text: "x"}).Room
		l.erase(l.actor)

		l.reject = func() bool { return true }
		go newEraser(c).run(t.Context())
		time.Sleep(erasureInterval * 3 / 2)
		l.isDeposed.Store(true)
		time.Sleep(erasureInterval)
		synctest.Wait()

		l.reject = nil
		assert.NoError(t, newEraser(c).finishAccounts(t.Context()))
		late := &state.SendMessage{Target: state.ToRoom(room), Text: "x"}
		must.Get(l.apply(state.Actor{}, &state.PostMessage{Sender: "bot", Message: late}))
		again := &state.AdminDeleteMessages{Room: room, Seqs: []uint64{1}, EraseDeletedSenders: true}
		must.Get(l.apply(state.Actor{}, again))

		l.isDeposed.Store(false)
		time.Sleep(erasureInterval)
		assert.Equal(t, 0, len(l.scan().owners))
	})
}

// More accounts are erased than the leader can serve. An old erasure ends
// nevertheless, and the leader rests for about half of the time.
func TestEraser_SteadyStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, c := newFakeLeader(t)
		l.commitTime = erasureTurn / 2
		old := l.addMember("old")
		l.send(old, l.room, 10*erasurePageSize)
		l.erase(old)
		go c.Run(t.Context())

		const accounts = 100
		busy := 0
		for i := range accounts {
			time.Sleep(101 * time.Millisecond)
			l.erase(l.addMember(fmt.Sprint("user", i)))
			if l.inFlight.Load() > 0 {
				busy++
			}
		}

		assert.False(t, slices.Contains(l.scan().erased, old.Account))
		assert.True(t, busy <= accounts*6/10, "the leader was busy at %d of %d times", busy, accounts)
	})
}
