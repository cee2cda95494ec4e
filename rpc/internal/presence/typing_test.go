package presence

import (
	"testing"
	"testing/synctest"
	"time"

	"example.com/chat/internal/fanout"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/state"
)

// followRoom returns a function that takes the names of the signals that a
// member of room 7 has received on a node.
func followRoom(n *testNode) (take func() string) {
	sub := n.options.Hub.Subscribe(state.Actor{Account: 99})
	sub.Follow([]uint64{7})
	sub.EnableSignals()

	return func() (names string) {
		synctest.Wait()
		for _, s := range sub.TakeSignals() {
			names += s.Name
		}
		return names
	}
}

func signalOf(account uint64, name string) nodeinfo.Signal {
	return nodeinfo.Signal{Room: 7, Parent: 7, Account: account, Name: name}
}

// A quiet node sends a signal at once. A busy one sends a frame in each slot.
func TestExchange_SendSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := newPair(t)
		local, remote := followRoom(a), followRoom(b)

		a.SendSoon(signalOf(1, "a"))
		expect(t, "on a quiet node", local()+remote(), "aa")

		for _, name := range []string{"b", "c", "d"} {
			time.Sleep(fanout.SlotTime / 4)
			a.SendSoon(signalOf(2, name))
		}
		expect(t, "within the slot", local()+remote(), "")

		time.Sleep(fanout.SlotTime / 4)
		expect(t, "after the slot", local()+remote(), "bcdbcd")
		expect(t, "frames", a.frames.Load(), 2)

		for range maxFrameSignals {
			a.SendSoon(signalOf(2, "e"))
		}
		expect(t, "a full frame does not wait", len(remote()), maxFrameSignals)
	})
}

// Nothing that an account does later overtakes its held signal.
func TestExchange_SendSoonKeepsOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := newPair(t)
		remote := followRoom(b)
		a.SendSoon(signalOf(1, "a"))
		expect(t, "on a quiet node", remote(), "a")

		a.SendSoon(signalOf(1, "b"))
		a.Flush(2)
		expect(t, "after a change by another account", remote(), "")
		a.Flush(1)
		expect(t, "after a change by its account", remote(), "b")

		a.SendSoon(signalOf(1, "c"))
		a.Send(signalOf(1, "d"))
		expect(t, "after another signal", remote(), "cd")

		time.Sleep(time.Second)
		expect(t, "duplicates", remote(), "")
	})
}
