package webpush

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

const endpoint = "https://fcm.googleapis.com/"

// scene has the room "plans" of ada and ben, and the phone of ben, which acts
// as push-worker.js does.
type scene struct {
	t        *testing.T
	ctx      context.Context
	cluster  *chattest.Cluster
	service  pushService
	sender   *Sender // of the first node
	requests atomic.Int32
	outage   atomic.Int32 // the status of all responses, or 0
	ada, ben *client.Client
	room     string

	// forgets makes the Sender lose its memory before each step, as after a
	// change of the leader.
	forgets bool

	shown         []notification
	badge, alerts int
}

// RoundTrip counts the requests to the push service.
func (s *scene) RoundTrip(r *http.Request) (*http.Response, error) {
	s.requests.Add(1)
	if status := s.outage.Load(); status != 0 {
		return &http.Response{StatusCode: int(status), Body: http.NoBody}, nil
	}
	return s.service.RoundTrip(r)
}

func newScene(t *testing.T, nodes int) *scene {
	s := &scene{t: t, ctx: t.Context(), service: newPushService(t), sender: newSender(t)}
	s.sender.client.Transport = s
	s.cluster = chattest.New(t, nodes, chattest.WithOptions(func(i int, o *chat.Options) {
		sender := s.sender
		if i > 0 {
			sender = newSender(t)
			sender.client.Transport = s
		}
		o.Sinks = map[string]chat.Sink{"push": {Deliver: sender.Deliver}}
	}))

	s.ada = s.cluster.Client("ada")
	s.ben = s.cluster.Client("ben")
	s.room = must.Get(s.ada.CreatePrivateRoom(s.ctx, "plans", "ben")).ID
	must.Get(s.ben.AcceptInvitation(s.ctx, s.room))
	time.Sleep(time.Second) // until the sink runs on the new leader
	s.setEndpoint(s.ben, endpoint)
	return s
}

func (s *scene) setEndpoint(c *client.Client, endpoint string) {
	must.Do(c.UpdateSession(s.ctx, client.SessionUpdate{PushToken: new(newToken(endpoint))}))
}

func (s *scene) send(text string, mentions ...string) uint64 {
	return must.Get(s.ada.Send(s.ctx, client.ToRoom(s.room), client.Draft{Text: text, Mentions: mentions})).Seq
}

func (s *scene) edit(seq uint64, text string, mentions ...string) {
	must.Get(s.ada.Edit(s.ctx, s.room, seq, client.Draft{Text: text, Mentions: mentions}))
}

func (s *scene) configure(settings client.NotificationSettings) {
	must.Do(s.ben.UpdateNotificationSettings(s.ctx, s.room, settings))
}

// expect checks the texts and the badge that the phone shows, and how often it
// has alerted ben so far.
func (s *scene) expect(texts string, badge, alerts int) {
	s.t.Helper()
	time.Sleep(100 * time.Millisecond)
	for len(s.service.received) > 0 {
		var n notification
		must.Do(json.Unmarshal([]byte(<-s.service.received), &n))
		s.badge = *n.Badge
		s.shown = slices.DeleteFunc(s.shown, func(old notification) bool {
			return n.covers(&old) || (n.Action == actionShow && old.Tag == n.Tag)
		})
		if n.Action == actionShow {
			s.alerts++
			s.shown = append(s.shown, n)
		}
	}

	var got []string
	for _, n := range s.shown {
		got = append(got, n.Body)
	}
	if got := strings.Join(got, "|"); got != texts || s.badge != badge || s.alerts != alerts {
		s.t.Fatalf("the phone shows %q and the badge %d after %d alerts, want %q, %d, %d",
			got, s.badge, s.alerts, texts, badge, alerts)
	}

	if s.forgets {
		s.sender.mu.Lock()
		s.sender.devices.term++
		s.sender.mu.Unlock()
	}
}

// A notification stays until the next one or until its message is deleted,
// whether or not the Sender remembers that it has shown the notification.
func TestDeliver_FollowsMessage(t *testing.T) {
	const invited = "You were invited to this room."
	stories := map[string]func(s *scene){
		"read elsewhere": func(s *scene) {
			s.send("one")
			s.expect("one", 1, 1)
			s.send("two")
			s.expect("two", 2, 2)
			must.Do(s.ben.MarkRead(s.ctx, s.room, 1))
			s.expect("two", 2, 2)
			must.Do(s.ben.MarkRead(s.ctx, s.room, 2))
			s.expect("two", 2, 2)

			s.send("three")
			s.expect("three", 1, 3)
			must.Get(s.ben.Send(s.ctx, client.ToRoom(s.room), client.Draft{Text: "an answer without MarkRead"}))
			s.expect("three", 1, 3)
		},
		"edited, deleted, hidden": func(s *scene) {
			seq := s.send("the door code is 4711")
			s.expect("the door code is 4711", 1, 1)
			s.edit(seq, "the door code is 0815")
			s.expect("the door code is 4711", 1, 1)
			must.Do(s.ada.Delete(s.ctx, s.room, seq))
			s.expect("", 0, 1)

			seq = s.send("spoiler")
			s.expect("spoiler", 1, 2)
			must.Do(s.ben.Hide(s.ctx, s.room, seq))
			s.expect("spoiler", 1, 2)
		},
		"mentioned by an edit": func(s *scene) {
			s.configure(client.NotificationSettings{Level: client.NotifyMentions})
			seq := s.send("who can check this?")
			must.Do(s.ben.MarkRead(s.ctx, s.room, seq))
			s.expect("", 0, 0)

			s.edit(seq, "@ben?", "ben")
			s.expect("@ben?", 1, 1)
			s.edit(seq, "@ben!", "ben")
			s.expect("@ben?", 1, 1)
			s.edit(seq, "nobody")
			s.expect("@ben?", 1, 1)

			s.edit(seq, "@ben again", "ben")
			time.Sleep(100 * time.Millisecond)
			must.Do(s.ben.MarkRead(s.ctx, s.room, seq))
			s.expect("@ben?", 1, 1)
		},
		"muted with its threads": func(s *scene) {
			root := must.Get(s.ben.Send(s.ctx, client.ToRoom(s.room), client.Draft{Text: "root"})).Seq
			reply := func(text string) {
				must.Get(s.ada.Send(s.ctx, client.ToThread(s.room, root), client.Draft{Text: text}))
			}
			reply("before")
			s.expect("before", 1, 1)

			s.configure(client.NotificationSettings{MuteEndTime: time.Now().Add(3 * time.Second)})
			s.expect("before", 1, 1)
			reply("muted")
			s.send("muted", "ben")
			s.expect("before", 1, 1)

			time.Sleep(3 * time.Second)
			if got := must.Get(s.cluster.Nodes[0].Badge(t.Context(), "ben")); got != 3 {
				s.t.Errorf("the badge is %d after the mute, want 3", got)
			}
			reply("after")
			s.expect("after", 4, 2)
		},
		"invited": func(s *scene) {
			room := must.Get(s.ada.CreatePrivateRoom(s.ctx, "party", "ben")).ID
			s.expect(invited, 0, 1)
			if got := s.shown[0].Title; got != "ada in party" {
				s.t.Errorf("the title is %q", got)
			}
			must.Get(s.ben.AcceptInvitation(s.ctx, room))
			s.expect(invited, 0, 1)
		},
		"removed, blocked": func(s *scene) {
			s.send("secret")
			s.expect("secret", 1, 1)
			must.Do(s.ada.SetRole(s.ctx, s.room, "ben", client.RoleNone))
			s.expect("secret", 1, 1)

			must.Get(s.ada.Send(s.ctx, client.ToUser("ben"), client.Draft{Text: "insult"}))
			s.expect("secret|insult", 1, 2)
			must.Do(s.ben.Block(s.ctx, "ada"))
			s.expect("secret|insult", 1, 2)
		},
	}

	for name, story := range stories {
		for _, forgets := range heavy.Choose([]bool{false}, []bool{false, true}) {
			t.Run(fmt.Sprint(name, ", forgets=", forgets), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := newScene(t, 1)
					s.forgets = forgets
					story(s)
				})
			})
		}
	}
}

// A new leader closes the notification that the previous leader has sent.
func TestDeliver_NewLeader(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t, 3)
		seq := s.send("the door code is 4711")
		s.expect("the door code is 4711", 1, 1)
		time.Sleep(2 * time.Second) // until the sink has committed its position
		s.cluster.Leader().Stop()
		must.Do(s.ada.Delete(s.ctx, s.room, seq))
		time.Sleep(2 * time.Second)
		s.expect("", 0, 1)
	})
}

// Browsers punish push messages that show nothing. So a user who reads along
// causes none.
func TestDeliver_NoNeedlessUpdates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t, 1)
		subscription := must.Get(s.ben.Subscribe(s.ctx, client.SubscribeOptions{}))
		defer subscription.Close()
		time.Sleep(time.Second)

		for range 3 {
			seq := s.send("hello")
			s.edit(seq, "hello!")
			s.expect("", 0, 0)
			must.Do(s.ben.MarkRead(s.ctx, s.room, seq))
		}
		s.expect("", 0, 0)
		if s.requests.Load() > 0 {
			t.Errorf("%d requests", s.requests.Load())
		}
	})
}

// Users cannot direct requests at a victim, and a token that its service does
// not know gets one request, however many sessions have it. A service that
// hangs delays no other user.
func TestDeliver_BadEndpoints(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t, 1)
		endpoints := []string{
			"https://victim.example/any/path?1", endpoint + "404", endpoint + "410", endpoint + "slow",
		}
		for i, endpoint := range endpoints {
			user := fmt.Sprint("user", i)
			c := s.cluster.Client(user)
			must.Do(s.ada.SetRole(s.ctx, s.room, user, client.RoleInvited))
			must.Get(c.AcceptInvitation(s.ctx, s.room))
			time.Sleep(100 * time.Millisecond)
			s.setEndpoint(c, endpoint)
			s.setEndpoint(s.cluster.Client(user), endpoint)
		}

		for n := 1; n <= 10; n++ {
			s.send(strings.Repeat("<", 16_000))
			s.expect(strings.Repeat("<", 300), n, n)
		}

		// The slow service gets the first message, and the last one after its
		// timeout. Only the last one is retried.
		time.Sleep(3 * requestTimeout)
		if s.requests.Load() != 10+1+1+3 || len(s.sender.users) != 1 {
			t.Errorf("%d requests, and %d users wait", s.requests.Load(), len(s.sender.users))
		}
	})
}

func TestMerge(t *testing.T) {
	push := func(action, tag string, first, last uint64) notification {
		return notification{Action: action, Tag: tag, RoomID: "room", FirstSeq: first, LastSeq: last}
	}
	show := push(actionShow, "room", 5, 5)
	for want, messages := range map[string][]notification{
		"[show 5-5]":              {push(actionClose, "room", 1, 4), show, push(actionUpdate, "room", 5, 5)},
		"[close 1-9]":             {show, push(actionClose, "room", 1, 9)},
		"[close 2-4]":             {push(actionClose, "room", 4, 4), push(actionClose, "room", 2, 2)},
		"[close 0-9 show 5-5]":    {push(actionShow, "thread", 1, 1), push(actionClose, "room", 0, math.MaxUint64), show},
		"[update 1-1 update 2-2]": {push(actionUpdate, "room", 1, 1), push(actionUpdate, "room", 2, 2)},
	} {
		var queue []notification
		for _, n := range messages {
			queue = merge(queue, n)
		}

		var got []string
		for _, n := range queue {
			got = append(got, fmt.Sprint(n.Action, " ", n.FirstSeq, "-", min(n.LastSeq, 9)))
		}
		if fmt.Sprint(got) != want {
			t.Errorf("got %v, want %s", got, want)
		}
	}
}

// A notification outlasts a push service that fails, unless its
// message is read meanwhile.
func TestDeliver_Outage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t, 1)
		outage := func(status int32, during func()) {
			s.outage.Store(status)
			during()
			time.Sleep(5 * time.Second)
			s.outage.Store(0)
			time.Sleep(5 * time.Second)
		}

		outage(503, func() {
			seq := s.send("read")
			time.Sleep(time.Second)
			must.Do(s.ben.MarkRead(s.ctx, s.room, seq))
		})
		s.expect("", 0, 0)

		for i, status := range []int32{406, 408, 500, 503} {
			outage(status, func() { s.send(fmt.Sprint(status)) })
			s.expect(fmt.Sprint(status), i+1, i+1)
		}
	})
}

// A push service that never recovers does not keep the place of its user.
func TestRetryLater_Ends(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSender(t)
		start := time.Now()
		n := notification{Action: actionShow, tokens: []string{newToken(endpoint)}}
		for ok := true; ok; {
			s.retryLater("ben", n)
			n, ok = s.dequeue("ben")
		}
		if got := time.Since(start); got.Round(time.Hour) != time.Hour || len(s.queues) > 0 {
			t.Errorf("%d queues are left after %v, want none after about an hour", len(s.queues), got)
		}
	})
}

// A push service cannot prolong the retries with Retry-After.
func TestRetryLater_EndsDespitePauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSender(t)
		start := time.Now()
		n := notification{Action: actionShow, tokens: []string{newToken(endpoint)}}
		for ok := true; ok; {
			s.pauseEnds.Add(n.tokens[0], time.Now().Add(time.Hour))
			s.retryLater("ben", n)
			n, ok = s.dequeue("ben")
		}
		if got := time.Since(start); got.Round(time.Minute) != time.Hour {
			t.Errorf("the retries end after %v, want an hour", got)
		}
	})
}

// A waiting notification does not take a later edit to a device that has logged
// out meanwhile.
func TestDeliver_EditAfterLogout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t, 1)
		tablet := s.cluster.Client("ben")
		s.setEndpoint(tablet, endpoint+"tablet")

		s.outage.Store(http.StatusServiceUnavailable)
		seq := s.send("before")
		time.Sleep(5 * time.Second)
		must.Do(tablet.Logout(s.ctx))
		s.edit(seq, "after")
		time.Sleep(time.Second)

		s.outage.Store(0)
		time.Sleep(time.Minute)
		s.expect("after", 1, 1)
	})
}

// A retry goes only to the devices that still have their sessions.
func TestDeliver_RetryAfterLogout(t *testing.T) {
	for name, c := range map[string]struct {
		end  func(s *scene, tablet *client.Client) error
		want string
	}{
		"no logout": {func(*scene, *client.Client) error { return nil }, "secret secret"},
		"logout":    {func(s *scene, tablet *client.Client) error { return tablet.Logout(s.ctx) }, "secret"},
		"session ended remotely": {func(s *scene, _ *client.Client) error {
			return s.ben.EndSession(s.ctx, must.Get(s.ben.Sessions(s.ctx))[1].ID)
		}, "secret"},
		"token taken by another user": {func(s *scene, _ *client.Client) error {
			return s.ada.UpdateSession(s.ctx, client.SessionUpdate{PushToken: new(newToken(endpoint + "tablet"))})
		}, "secret"},
		"disabled": {func(s *scene, _ *client.Client) error {
			_, err := s.cluster.Nodes[0].Admin().UpdateAccount(s.ctx, &adminpb.UpdateAccountRequest{User: "ben", Disabled: new(true)})
			return err
		}, ""},
		"deleted": {func(s *scene, _ *client.Client) error { return s.ben.DeleteAccount(s.ctx, chattest.Password) }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newScene(t, 1)
				tablet := s.cluster.Client("ben")
				s.setEndpoint(tablet, endpoint+"tablet")

				s.outage.Store(http.StatusServiceUnavailable)
				s.send("secret")
				time.Sleep(100 * time.Millisecond)
				must.Do(c.end(s, tablet))

				s.outage.Store(0)
				time.Sleep(5 * time.Second)
				s.expectPushes(c.want)
			})
		})
	}
}

// A first attempt can be late, too: it waits for the user's other devices.
func TestDeliver_LateAttemptAfterLogout(t *testing.T) {
	for logsOut, want := range map[bool]string{true: "", false: "secret"} {
		synctest.Test(t, func(t *testing.T) {
			s := newScene(t, 1)
			s.setEndpoint(s.cluster.Client("ben"), endpoint+"slow")

			s.send("secret")
			time.Sleep(time.Second)
			s.expectPushes("")
			if logsOut {
				must.Do(s.ben.Logout(s.ctx))
			}
			time.Sleep(requestTimeout)
			s.expectPushes(want)
		})
	}
}

// The deletion of a message that was read has the tokens from that time.
func TestDeliver_LeftoverAfterLogout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t, 1)
		seq := s.send("one")
		s.expectPushes("one")
		must.Do(s.ben.MarkRead(s.ctx, s.room, seq))
		s.expectPushes("")

		must.Do(s.ben.Logout(s.ctx))
		must.Do(s.ada.Delete(s.ctx, s.room, seq))
		s.expectPushes("")
	})
}

// A node that is cut off cannot know of a logout, so its retries wait. After
// its return, it sends a deletion, but leaves out news, which the new leader may
// have deleted.
func TestDeliver_RetryWhileCutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t, 3)
		seq := s.send("one")
		s.expectPushes("one")

		s.outage.Store(http.StatusServiceUnavailable)
		must.Do(s.ada.Delete(s.ctx, s.room, seq))
		must.Get(s.ada.Send(s.ctx, client.ToUser("ben"), client.Draft{Text: "news"}))
		time.Sleep(2 * time.Second) // until the sink has committed its position
		s.cluster.Isolate(s.cluster.Leader())

		s.outage.Store(0)
		time.Sleep(15 * time.Second)
		assert.Equal(t, 0, len(s.service.received))

		s.cluster.Heal()
		time.Sleep(30 * time.Second)
		s.expectPushes("deleted")
	})
}
