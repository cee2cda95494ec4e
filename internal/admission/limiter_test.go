package admission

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

func noView() (*state.View, error) { return nil, chaterr.ErrClosed }

// countAdmitted returns how often a Limiter accepts a command at one time,
// up to 2,000.
func countAdmitted(a *Limiter, c *state.Command) (n int) {
	p, q := &Proposal{Command: c}, NewQueue(1, maxBatchBytes, nil)
	q.Push(p)
	for n < 2000 && a.Admit(p) == nil {
		n++
	}
	return n
}

// TestLimiter_AllCommands: each command of an account has a rate, which
// bounds its bytes and the messages that it names. No other command keeps the
// account from logging out.
func TestLimiter_AllCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		actor, kinds := state.Actor{Account: 1}, 0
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

// TestLimiter_NoSpace: while the disks are full, an account can store few IDs
// of operations in an hour.
func TestLimiter_NoSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, allowed := NewLimiter(Rates{MessagesPerSecond: 50}, noView), 0
		a.SetNoSpace(true)
		c, _ := state.NewCommand(state.Actor{Account: 1}, nil, &state.MarkRead{})
		for range 3600 {
			if time.Sleep(time.Second); a.Admit(&Proposal{Command: c}) == nil {
				allowed++
			}
		}
		if allowed < 1000 || allowed > 1400 {
			t.Errorf("%d commands are allowed", allowed)
		}
	})
}
