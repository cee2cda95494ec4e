package web_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/fanout"
	"example.com/chat/rpc/chatpb"
)

// On a busy node, "typing" waits for the next slot, but neither for longer nor
// behind its message. Other signals do not wait.
func TestSocket_TypingOnBusyNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startHost(t, testOptions{})
		alice := h.login("alice")
		bob := h.login("bob")
		h.send(alice, "bob", "hello")
		synctest.Wait()
		sender := h.openSocket()
		recipient := h.openSocket()
		recipient.subscribe(withToken(bob[1]))

		signal := func(name string) {
			request := &chatpb.SendSignalRequest{Target: toUser("bob"), Name: name}
			assert.Equal(t, "OK", sender.answer(sender.start("EventService/SendSignal", request, withToken(alice[1]))))
		}
		nextSignal := func() string {
			signals := recipient.receive().GetFrame().GetSignals()
			assert.Equal(t, 1, len(signals))
			return signals[0].GetUserSignal().GetName()
		}
		timeSignal := func(name string) time.Duration {
			start := time.Now()
			signal(name)
			assert.Equal(t, name, nextSignal())
			return time.Since(start)
		}

		immediate := timeSignal("typing")
		timeSignal("typing") // returns when a slot has begun
		held := timeSignal("typing")
		assert.True(t, held > immediate && held <= immediate+fanout.SlotTime, "typing has taken %v", held)
		assert.Equal(t, immediate, timeSignal("cursor"))

		timeSignal("typing")
		signal("typing")
		sender.start("MessageService/Send", &chatpb.SendRequest{Target: toUser("bob"), Text: "quick"}, nil)
		assert.Equal(t, "typing", nextSignal()) // before the message, or in its frame
	})
}
