package replica

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"example.com/chat/fsm/state"
	"example.com/chat/internal/chaterr"
)

// countAdmitted returns how often an admission accepts a command at one time,
// up to 2,000.
func countAdmitted(a *admission, c *state.Command) (n int) {
	p, q := &proposal{command: c}, newProposalQueue(1, maxBatchBytes)
	q.push(p)
	for n < 2000 && a.checkRates(p, func() (*state.View, error) { return nil, chaterr.ErrClosed }) == nil {
		n++
	}
	return n
}

// TestAdmission_AllCommands: each command of an account has a rate, which
// bounds its bytes and the messages that it names. No other command keeps the
// account from logging out.
func TestAdmission_AllCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		actor, kinds := state.Actor{Account: 1}, 0
		logout, _ := state.NewCommand(actor, nil, &state.RevokeSession{})
		check := func(payload protoreflect.Message, items int) {
			c, _ := state.NewCommand(actor, nil, payload.Interface())
			a := newAdmission(Rates{MessagesPerSecond: 50, MessageBytesPerSecond: 256 << 10, RoomsPerDay: -1})
			if n := countAdmitted(&a, c); n == 0 || n*items > 1000 || n*len(c.Payload) > 5*256<<10 {
				t.Errorf("%v with %d items and %d bytes: %d are admitted at once", c.Kind, items, len(c.Payload), n)
			}
			if c.Kind != logout.Kind && a.checkRates(&proposal{command: logout}, nil) != nil {
				t.Errorf("%v prevents a logout", c.Kind)
			}
		}
		protoregistry.GlobalTypes.RangeMessages(func(m protoreflect.MessageType) bool {
			if _, err := state.NewCommand(actor, nil, m.New().Interface()); err != nil {
				return true
			}
			kinds++
			check(m.New(), 1)
			for i := range m.Descriptor().Fields().Len() {
				switch f, payload := m.Descriptor().Fields().Get(i), m.New(); {
				case f.FullName() == "chat.fsm.v1.DeleteReports.reports":
					// only the leader proposes it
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

// TestAdmission_NoSpace: while the disks are full, an account can store few IDs
// of operations in an hour.
func TestAdmission_NoSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, allowed := newAdmission(Rates{MessagesPerSecond: 50}), 0
		c, _ := state.NewCommand(state.Actor{Account: 1}, nil, &state.MarkRead{})
		for range 3600 {
			if time.Sleep(time.Second); a.allowWithoutSpace(&proposal{command: c}) {
				allowed++
			}
		}
		if allowed < 1000 || allowed > 1400 {
			t.Errorf("%d commands are allowed", allowed)
		}
	})
}

// TestAdmission_DeletedReply: the deletion of a reply counts the bytes of the
// root, which all members receive again.
func TestAdmission_DeletedReply(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, l := newRetentionSim(t)
		l.propose(l.sim.rng, nil, &state.SendMessage{Target: state.ToRoom(l.room), Text: strings.Repeat("x", 16_000)})
		thread := l.propose(l.sim.rng, nil, &state.SendMessage{Target: state.ToRoom(l.room), ThreadRoot: 1, Text: "x"}).Room
		deletion := &state.DeleteMessages{Room: thread, Seqs: []uint64{1}}
		c, _ := state.NewCommand(l.actor, nil, deletion)
		a := newAdmission(Rates{MessagesPerSecond: 50})
		a.countExtraBytes([]*proposal{{command: c}}, []*state.Result{l.propose(l.sim.rng, nil, deletion)})
		if n := countAdmitted(&a, c); n != 998 {
			t.Errorf("%d further deletions are admitted, want 998", n)
		}
	})
}

// TestProposalQueue_Cost: small commands for many messages fill an entry, and
// let a cheap command of another account go first.
func TestProposalQueue_Cost(t *testing.T) {
	q := newProposalQueue(1000, 1<<20)
	expensive, _ := state.NewCommand(state.Actor{Account: 1}, nil, &state.DeleteMessages{Seqs: make([]uint64, state.MaxDelete)})
	cheap, _ := state.NewCommand(state.Actor{Account: 2}, nil, &state.SendMessage{Text: "x"})
	for range 100 {
		q.push(&proposal{command: expensive})
	}
	q.push(&proposal{command: cheap})
	if batch := q.nextBatch(); len(batch) > 7 || batch[0].command != cheap {
		t.Errorf("the entry has %d commands, and begins with %v", len(batch), batch[0].command.Kind)
	}
}
