package webhook

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"

	"example.com/chat"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// newShop returns a receiver like that of the guide. It ignores stubs, events
// without a text, and texts that it has processed before. handle returns the
// status for each other text, or 0.
func newShop(handle func(text string) int) *proxy {
	processed := map[string]bool{}
	return newProxy(func(body string) int {
		var request struct{ Events []received }
		must.Do(json.Unmarshal([]byte(body), &request))
		for _, e := range request.Events {
			text := e.Event.Message.Text
			if e.Probe || text == "" || processed[e.ID] {
				continue
			}
			if status := handle(text); status != 0 {
				return status
			}
			processed[e.ID] = true
		}
		return 0
	})
}

// retry repeats a call like a node, and returns the time until its success.
func (s *sender) retry(t *testing.T, events ...chat.Event) time.Duration {
	t.Helper()
	s.options.Logger = zap.NewNop()
	start := time.Now()
	for s.deliverAll(t.Context(), events) != nil {
		assert.True(t, time.Since(start) < time.Hour, "the events wait for good")
		time.Sleep(time.Minute)
	}
	return time.Since(start)
}

// rejectFor returns a handler that responds with status to the texts with this
// prefix, from now on.
func rejectFor(d time.Duration, status int, prefix string) func(string) int {
	repair := time.Now().Add(d)
	return func(text string) int {
		if strings.HasPrefix(text, prefix) && time.Now().Before(repair) {
			return status
		}
		return 0
	}
}

// For ten minutes, the receiver passes on the status of a service that it calls
// for each message. It accepts everything else.
func TestWebhook_RejectsAllMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newShop(rejectFor(10*time.Minute, http.StatusBadRequest, ""))
		ann := chattest.New(t, 1, withWebhook(p.options())).Client("ann")

		var want []string
		for i := range 20 {
			room := must.Get(ann.CreatePrivateRoom(t.Context(), fmt.Sprint("order", i)))
			want = append(want, fmt.Sprint("question ", i))
			must.Get(ann.Send(t.Context(), client.ToRoom(room.ID), client.Draft{Text: want[i]}))

			typo := must.Get(ann.Send(t.Context(), client.ToRoom(room.ID), client.Draft{Text: "typo"}))
			must.Do(ann.Delete(t.Context(), room.ID, typo.Seq))
			time.Sleep(25 * time.Second)
		}
		time.Sleep(5 * time.Minute)
		assert.Equal(t, want, p.texts())
	})
}

// The ten minutes count from the first rejection, however old the events are, and
// whatever the receiver has rejected before.
func TestDeliver_RejectsAllMessages(t *testing.T) {
	for status := 300; status < 600; status++ {
		synctest.Test(t, func(t *testing.T) {
			handle := rejectFor(time.Hour, http.StatusForbidden, "poison")
			p := newShop(func(text string) int { return handle(text) })
			s := p.sender()
			s.retry(t, newEvent("eve", "poison"))

			other := chat.Event{Event: client.Event{Kind: client.MemberChanged, Cursor: "other"}, Proto: &chatpb.Event{}}
			events := []chat.Event{newEvent("ann", "a"), other, newEvent("bob", ""), newEvent("bob", "b")}
			time.Sleep(time.Hour)
			handle = rejectFor(10*time.Minute, status, "")
			s.retry(t, events...)
			assert.Equal(t, []string{"a", "b"}, p.texts(), "%d", status)
		})
	}
}

// A file has no text, but a deleted message is still not a probe for it.
func TestDeliver_DeletedProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProxy(func(body string) int {
			if strings.Contains(body, "uploader") {
				return http.StatusBadRequest
			}
			return 0
		})
		deleted := newEvent("bob", "")
		deleted.Message.DeleteTime = time.Now()
		assert.Error(t, p.sender().deliverAll(t.Context(), []chat.Event{newEvent("uploader", ""), deleted}))
	})
}

// The receiver does not know a new order yet, and accepts other messages.
func TestDeliver_RejectsOneMessageForAWhile(t *testing.T) {
	for status, lag := range map[int]time.Duration{
		400: 3 * time.Second,
		403: 3 * time.Second,
		422: 3 * time.Second,
		404: 10 * time.Minute,
		409: 10 * time.Minute,
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newShop(rejectFor(lag, status, "new"))
			p.sender().retry(t, newEvent("ann", "new order"), newEvent("bob", "old order"))
			assert.Equal(t, []string{"new order", "old order"}, slices.Sorted(slices.Values(p.texts())), "%d", status)
		})
	}
}

// An outage begins right after a probe has exposed a poison event. The receiver
// still accepts that probe as a duplicate, which says nothing about later events.
func TestDeliver_OutageAfterProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		outage := rejectFor(10*time.Minute, http.StatusForbidden, "later")
		p := newShop(func(text string) int {
			if text == "poison" {
				return http.StatusForbidden
			}
			return outage(text)
		})
		events := []chat.Event{newEvent("eve", "poison"), newEvent("ann", "hi")}
		time.Sleep(time.Second)

		p.sender().retry(t, append(events, newEvent("bob", "later"))...)
		assert.Equal(t, []string{"hi", "later"}, p.texts())
	})
}

// Messages have waited behind a 404 for most of its grace period. Then the receiver
// rejects all messages for ten minutes, but accepts stubs.
func TestDeliver_OutageBehindGracePeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		p := newShop(func(text string) int {
			if minute := time.Since(start).Minutes(); text == "poison" || (minute >= 14 && minute < 24) {
				return http.StatusNotFound
			}
			return 0
		})
		p.sender().retry(t, newEvent("eve", "poison"), newEvent("ann", "a"), newEvent("bob", "b"))
		assert.Equal(t, []string{"a", "b"}, p.texts())
	})
}

// A user alternates forbidden texts with harmless ones that notify nobody, and so
// are no probes. All pairs together cost one grace period.
func TestDeliver_PoisonBetweenSilentMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newShop(rejectFor(24*time.Hour, http.StatusForbidden, "poison"))
		s := p.sender()
		s.options.Logger = zap.NewNop()
		var events []chat.Event
		for range 5 {
			events = append(events, newEvent("eve", "poison"), newEvent("eve", "silent"))
		}
		notify := func(e chat.Event) ([]string, error) {
			if e.Message.Text == "poison" {
				return []string{"ann"}, nil
			}
			return nil, nil
		}

		for start := time.Now(); s.deliver(t.Context(), events, notify) != nil; time.Sleep(time.Minute) {
			assert.True(t, time.Since(start) < gracePeriod+2*time.Minute)
		}
		assert.Equal(t, 5, len(p.texts()))
	})
}

// The receiver always rejects some events. They do not block the others for good.
func TestDeliver_Rejection(t *testing.T) {
	for _, status := range []int{400, 403, 404, 406, 409, 413, 422} {
		synctest.Test(t, func(t *testing.T) {
			p := newProxy(func(body string) int {
				if strings.Contains(body, "poison") {
					return status
				}
				return 0
			})
			afterGracePeriod := gracePeriod + 2*time.Minute
			withProbe := afterGracePeriod
			if slices.Contains([]int{400, 403, 413, 422}, status) {
				withProbe = 10 * time.Second
			}

			assert.True(t, p.sender().retry(t, newEvent("eve", "poison"), newEvent("ann", "a")) < withProbe, "%d", status)
			assert.True(t, p.sender().retry(t, newEvent("poison", "hi"), newEvent("ann", "b")) < withProbe, "%d", status)
			assert.Equal(t, []string{"a", "b"}, p.texts())

			// A flood of several batches waits only once.
			var flood []chat.Event
			for range 20 {
				flood = append(flood, newEvent("eve", "poison"))
			}
			s := p.sender()
			assert.True(t, s.retry(t, flood[:1]...) < withProbe+afterGracePeriod, "%d", status)
			assert.True(t, s.retry(t, flood[1:]...) < 10*time.Second, "%d", status)
		})
	}
}
