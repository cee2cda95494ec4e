package webhook

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/internal/dev/must"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// A receiver whose database is down still accepts the messages that it ignores.
// They do not prove that the other messages are poison, and are not tried.
func TestDeliver_PartialOutage(t *testing.T) {
	statuses := []int{302, 401, 402, 405, 407, 408, 410, 421, 423, 424, 425, 426, 429, 499, 500, 502, 503, reset, hang}
	for _, status := range statuses {
		synctest.Test(t, func(t *testing.T) {
			requests := 0
			p := newProxy(func(body string) int {
				requests++
				if strings.Contains(body, "/order") {
					return status
				}
				return 0
			})
			events := []chat.Event{newEvent("alice", "/order"), newEvent("alice", "hi")}
			time.Sleep(time.Hour)

			assert.Error(t, p.sender().deliverAll(t.Context(), events), "%d", status)
			assert.Equal(t, 1, requests, "%d", status)
		})
	}
}

// The receiver passes questions on to a service that is down for ten minutes.
func TestWebhook_OutageBehindReceiver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		repair := time.Now().Add(10 * time.Minute)
		p := newProxy(func(body string) int {
			if strings.Contains(body, "question") && time.Now().Before(repair) {
				return http.StatusInternalServerError
			}
			return 0
		})
		ann := chattest.New(t, 1, withWebhook(p.options())).Client("ann")

		var want []string
		for i := range 20 {
			for _, text := range []string{fmt.Sprint("question ", i), fmt.Sprint("remark ", i)} {
				must.Get(ann.Send(t.Context(), client.ToUser("ann"), client.Draft{Text: text}))
				want = append(want, text)
			}
			time.Sleep(30 * time.Second)
		}
		time.Sleep(2 * time.Minute)
		assert.Equal(t, want, p.texts())
	})
}

// An event crashes the receiver. The finding names it, and each remedy lets the
// later events pass.
func TestWebhook_BlockingEvent(t *testing.T) {
	for _, remedy := range []string{"422", "deletion"} {
		synctest.Test(t, func(t *testing.T) {
			correction := time.Now().Add(5 * time.Minute)
			p := newProxy(func(body string) int {
				switch {
				case !strings.Contains(body, "crash"):
					return 0
				case remedy == "422" && time.Now().After(correction):
					return http.StatusUnprocessableEntity
				default:
					return http.StatusInternalServerError
				}
			})
			c := chattest.New(t, 1, withWebhook(p.options()))
			ann := c.Client("ann")
			room := must.Get(ann.CreatePrivateRoom(t.Context(), "notes"))
			for _, text := range []string{"first", "crash", "last"} {
				must.Get(ann.Send(t.Context(), client.ToRoom(room.ID), client.Draft{Text: text}))
			}

			for range 4 {
				time.Sleep(time.Minute)
				findings := c.Leader().Status().Findings
				i := slices.IndexFunc(findings, func(f cluster.Finding) bool { return f.Code == cluster.SinkFails })
				assert.True(t, i >= 0, "%v", findings)
				assert.Contains(t, findings[i].Text, "message 2 in room "+room.ID)
				assert.Contains(t, findings[i].Text, "respond with 422")
				assert.NotContains(t, findings[i].Text, "crash")
			}
			assert.Equal(t, []string{"first"}, p.texts())

			if remedy == "deletion" {
				must.Do(ann.Delete(t.Context(), room.ID, 2))
			}
			time.Sleep(4 * time.Minute)
			assert.Equal(t, []string{"first", "last"}, p.texts())
		})
	}
}
