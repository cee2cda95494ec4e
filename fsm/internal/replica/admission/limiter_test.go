package admission

import (
	"math"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/limit"
	"example.com/chat/internal/state"
)

func noView() (*state.View, error) { return nil, chaterr.ErrClosed }

// countAdmitted returns how often a Limiter accepts a command at one time,
// up to 2,000.
func countAdmitted(a *Limiter, c *state.Command) (n int) {
	p := &Proposal{Command: c}
	q := NewQueue(1, maxBatchBytes, nil)
	q.Push(p)
	for n < 2000 && a.Admit(p) == nil {
		n++
	}
	return n
}

// TestLimiter_AllCommands: each command of an account has a rate limit, which
// bounds its bytes and the messages that it names. No other command keeps the
// account from logging out.
func TestLimiter_AllCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		actor := state.Actor{Account: 1}
		logout, _ := state.NewCommand(actor, nil, &state.RevokeSession{})
		check := func(payload protoreflect.Message, items int) {
			c, _ := state.NewCommand(actor, nil, payload.Interface())
			a := NewLimiter(Rates{MessagesPerSecond: 50, MessageBytesPerSecond: 256 << 10, RoomsPerDay: -1}, noView)
			if n := countAdmitted(a, c); n == 0 || n*items > 1000 || n*len(c.Payload) > 5*256<<10 {
				t.Errorf("%v with %d items and %d bytes: %d are admitted at once", c.Kind, items, len(c.Payload), n)
			}
			if c.Kind != logout.Kind && a.Admit(&Proposal{Command: logout}) != nil {
				t.Errorf("%v prevents a logout", c.Kind)
			}
		}

		kinds := 0
		protoregistry.GlobalTypes.RangeMessages(func(m protoreflect.MessageType) bool {
			if _, err := state.NewCommand(actor, nil, m.New().Interface()); err != nil {
				return true
			}
			kinds++
			check(m.New(), 1)

			for i := range m.Descriptor().Fields().Len() {
				f := m.Descriptor().Fields().Get(i)
				payload := m.New()
				switch {
				case f.FullName() == "raftchat.fsm.v1.DeleteReports.reports",
					f.FullName() == "raftchat.fsm.v1.CleanReactions.accounts",
					f.FullName() == "raftchat.fsm.v1.ForgetRoom.accounts":
					// only the leader proposes them
				case f.IsList() && f.Kind() == protoreflect.Uint64Kind:
					for range 100 {
						payload.Mutable(f).List().Append(protoreflect.ValueOfUint64(1))
					}
					check(payload, 100)
				case !f.IsList() && f.Kind() == protoreflect.StringKind:
					payload.Set(f, protoreflect.ValueOfString(strings.Repeat("x", 8<<10)))
					check(payload, 1)
				}
			}
			return true
		})

		if want := logout.Kind.Descriptor().Values().Len() - 1; kinds != want {
			t.Errorf("checked %d kinds, want %d", kinds, want)
		}
	})
}

// TestLimiter_NoSpace: while the disks are full, an account can store few IDs
// of operations in an hour.
func TestLimiter_NoSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := NewLimiter(Rates{MessagesPerSecond: 50}, noView)
		a.SetUsageLimit(0)
		c, _ := state.NewCommand(state.Actor{Account: 1}, nil, &state.MarkRead{})

		allowed := 0
		for range 3600 {
			time.Sleep(time.Second)
			if a.Admit(&Proposal{Command: c}) == nil {
				allowed++
			}
		}
		if allowed < 1000 || allowed > 1400 {
			t.Errorf("%d commands are allowed", allowed)
		}
	})
}

// TestLimiter_StoresTooMuch: an account that is above its quota, or too large
// for the disks, is slowed down unless its commands free space.
func TestLimiter_StoresTooMuch(t *testing.T) {
	for _, tt := range []struct {
		usageLimit int64
		result     *state.Result
		wantSlow   bool
	}{
		{math.MaxInt64, &state.Result{}, false},
		{math.MaxInt64, &state.Result{OverQuota: true}, true},
		{0, &state.Result{}, true},
		{0, &state.Result{FreedSpace: true}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			a := NewLimiter(Rates{MessagesPerSecond: 50}, noView)
			a.SetUsageLimit(tt.usageLimit)
			c, _ := state.NewCommand(state.Actor{Account: 1}, nil, &state.DeleteMessages{})

			allowed := 0
			for range 2000 {
				time.Sleep(time.Second)
				if p := (&Proposal{Command: c}); a.Admit(p) == nil {
					a.CountResults([]*Proposal{p}, []*state.Result{tt.result})
					allowed++
				}
			}

			if isSlow := allowed < 1300; isSlow != tt.wantSlow || (!isSlow && allowed != 2000) {
				t.Errorf("%+v: %d commands are allowed", tt, allowed)
			}
		})
	}
}

// TestLimiter_Pool: the accounts of a pool together have twice the rate limit
// of one account, and one of them cannot use that up.
func TestLimiter_Pool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := NewLimiter(Rates{MessagesPerSecond: 10}, noView)
		for i, want := range []int{50, 50, 0, 0} {
			c, _ := state.NewCommand(state.Actor{Account: uint64(1 + i)}, nil, &state.SendMessage{})
			c.Pool = 99
			if countAdmitted(a, c) != want {
				t.Errorf("account %d: want %d messages", c.Account, want)
			}
			c.Pool = 0
			if countAdmitted(a, c) != 50-want {
				t.Errorf("account %d has paid for rejected messages", c.Account)
			}
		}
	})
}

// TestLimiter_Bot: a bot has its rate limit in each room, however it names the
// room. A flood in one room leaves the others alone, and all rooms have a
// limit.
func TestLimiter_Bot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := NewLimiter(Rates{MessagesPerSecond: 10}, noView)
		flood := func(send *state.SendMessage) int {
			c, _ := state.NewCommand(state.Actor{Account: 1}, nil, send)
			c.RateRoom = state.RateRoom(c)
			return countAdmitted(a, c)
		}

		total := 0
		for _, send := range []*state.SendMessage{
			{Target: state.ToRoom(1)}, {Target: state.ToUser("a")}, {Target: state.ToUser("b")}, {Target: state.ToKey("a")},
		} {
			if first, second := flood(send), flood(send); first != 50 || second != 0 {
				t.Errorf("%v: %d and %d messages are admitted, want 50 and 0", send, first, second)
			}
			total += 50
		}

		for room := range uint64(1000) {
			total += flood(&state.SendMessage{Target: state.ToRoom(2 + room)})
		}
		if want := 50 * limit.RoomFactor; total != want {
			t.Errorf("%d messages are admitted in all rooms, want %d", total, want)
		}
	})
}

// TestLimiter_StreamingBot: with the default rate limits, a bot can stream in
// 100 rooms concurrently. Another account has one limit for all its rooms.
func TestLimiter_StreamingBot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, isBot := range []bool{true, false} {
			a := NewLimiter(Rates{MessagesPerSecond: 50, MessageBytesPerSecond: 256 << 10}, noView)
			all := true
			for range 5 * 20 {
				time.Sleep(time.Second / 5)
				for room := range uint64(100) {
					c, _ := state.NewCommand(state.Actor{Account: 1}, nil,
						&state.AppendMessage{Room: 1 + room, Seq: 1, Text: strings.Repeat("x", 46)})
					if isBot {
						c.RateRoom = state.RateRoom(c)
					}
					all = all && a.Admit(&Proposal{Command: c}) == nil
				}
			}

			if all != isBot {
				t.Errorf("all appends are admitted: %v, want %v", all, isBot)
			}
		}
	})
}

// TestQueue_Pool: the accounts of a pool have one turn, and one share of a full
// queue.
func TestQueue_Pool(t *testing.T) {
	q := NewQueue(300, MaxPendingBytes, nil)
	push := func(account, pool uint64) {
		c := &state.Command{Account: account, Pool: pool, Payload: make([]byte, 16<<10)}
		q.Push(&Proposal{Command: c, Done: func(o Outcome) {
			if pool == 0 {
				t.Errorf("the other account is rejected: %v", o.Err)
			}
		}})
	}

	for account := range uint64(400) {
		push(2+account, 999)
	}
	push(1, 0)
	if batch := q.NextBatch(false); !slices.ContainsFunc(batch, func(p *Proposal) bool { return p.Command.Account == 1 }) {
		t.Error("the other account waits behind the pool")
	}
}
