package webhook

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// pausingProxy adds Retry-After to each response of a proxy, except for 422.
type pausingProxy struct {
	*proxy
	retryAfter string
}

func (p pausingProxy) RoundTrip(r *http.Request) (*http.Response, error) {
	res, err := p.proxy.RoundTrip(r)
	if err == nil && res.StatusCode != http.StatusUnprocessableEntity {
		res.Header.Set("Retry-After", p.retryAfter)
	}
	return res, err
}

func (p *proxy) optionsWithRetryAfter(value string) Options {
	o := p.options()
	o.Transport = pausingProxy{p, value}
	return o
}

// A receiver fails for five minutes while events pile up. It gets few requests,
// and afterwards all events.
func TestWebhook_Throttles(t *testing.T) {
	for _, tt := range []struct {
		status      int
		retryAfter  string
		maxRequests int32
	}{
		{http.StatusTooManyRequests, "150", 2},
		{http.StatusBadGateway, "", 15},
		{http.StatusNotFound, "", 15},
		{http.StatusBadRequest, "", 60},
	} {
		synctest.Test(t, func(t *testing.T) {
			repair := time.Now().Add(5 * time.Minute)
			var failures atomic.Int32
			p := newProxy(func(string) int {
				if time.Now().After(repair) {
					return 0
				}
				failures.Add(1)
				return tt.status
			})
			c := chattest.New(t, 1, withWebhook(p.optionsWithRetryAfter(tt.retryAfter)))
			ann := c.Client("ann")

			var want []string
			for i := range 40 {
				want = append(want, fmt.Sprint(i))
				must.Get(ann.Send(t.Context(), client.ToUser("ann"), client.Draft{Text: want[i]}))
			}
			time.Sleep(8 * time.Minute)
			assert.True(t, failures.Load() <= tt.maxRequests, "%d requests with %d", failures.Load(), tt.status)
			assert.Equal(t, want, p.texts())
		})
	}
}

// A 4xx with Retry-After is about the moment, even if other events are accepted.
// Nothing is sent during the pause, not even for an earlier poison event, and a
// pause of a year ends after an hour.
func TestDeliver_RetryAfter(t *testing.T) {
	for _, status := range []int{403, 409, 413, 429, 503} {
		synctest.Test(t, func(t *testing.T) {
			repair := time.Now().Add(time.Minute)
			requests, lastPause := 0, 0
			p := newProxy(func(body string) int {
				requests++
				switch {
				case strings.Contains(body, "poison"):
					return http.StatusUnprocessableEntity
				case strings.Contains(body, "order") && time.Now().Before(repair):
					lastPause = requests
					return status
				}
				return 0
			})
			s := must.Get(newSender(p.optionsWithRetryAfter("31536000")))
			events := []chat.Event{newEvent("eve", "poison"), newEvent("ann", "hi"), newEvent("ann", "order")}

			for range 60 {
				assert.Error(t, s.deliverAll(t.Context(), events), "%d", status)
				assert.Equal(t, lastPause, requests, "%d", status)
				time.Sleep(time.Minute)
			}
			assert.NoError(t, s.deliverAll(t.Context(), events), "%d", status)
			assert.Equal(t, []string{"hi", "order"}, p.texts())
		})
	}
}

// A receiver rejects 200 events of different users, and their stubs. Each failed
// call is short, and yet the sender finds the one event that proves them poison.
func TestDeliver_ProbesTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		requests := 0
		p := newProxy(func(body string) int {
			requests++
			if strings.Contains(body, "poison") {
				return http.StatusForbidden
			}
			return 0
		})
		var events []chat.Event
		for i := range 200 {
			events = append(events, newEvent(fmt.Sprint("poison", i), "spam"))
		}
		events = slices.Insert(events, 150, newEvent("ann", "hi"))
		time.Sleep(time.Hour)

		s := p.sender()
		limit := 20
		for calls := 0; s.deliverAll(t.Context(), events) != nil; calls++ {
			assert.True(t, requests <= limit && calls < 50, "%d requests in call %d", requests, calls)
			requests = 0
			limit = 5
		}
		assert.Equal(t, []string{"hi"}, p.texts())
	})
}
