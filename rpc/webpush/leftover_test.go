package webpush

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// expectPushes checks the push messages since the last call. A new message
// appears as its text, a deletion as "deleted", and any other as its action.
func (s *scene) expectPushes(want string) {
	s.t.Helper()
	time.Sleep(100 * time.Millisecond)

	var got []string
	for len(s.service.received) > 0 {
		var n notification
		must.Do(json.Unmarshal([]byte(<-s.service.received), &n))
		switch {
		case n.Action == actionShow:
			got = append(got, n.Body)
		case n.IsDeletion:
			got = append(got, "deleted")
		default:
			got = append(got, n.Action)
		}
	}
	assert.Equal(s.t, want, strings.Join(got, " "))
}

// Browsers punish a push message that shows nothing, so they get only news and
// deletions. Each story begins with the notification of message 1.
func TestDeliver_OnlyNewsAndDeletions(t *testing.T) {
	for name, story := range map[string]func(s *scene){
		"edited and deleted": func(s *scene) {
			s.edit(1, "edited")
			s.expectPushes("")
			must.Do(s.ada.Delete(s.ctx, s.room, 1))
			s.expectPushes("deleted")
		},
		"read and deleted, with a second device": func(s *scene) {
			s.setEndpoint(s.cluster.Client("ben"), "https://web.push.apple.com/")
			must.Do(s.ben.MarkRead(s.ctx, s.room, 1))
			s.expectPushes("")
			must.Do(s.ada.Delete(s.ctx, s.room, 1))
			s.expectPushes("deleted deleted")
		},
		"reply read, and room deleted": func(s *scene) {
			reply := must.Get(s.ada.Send(s.ctx, client.ToThread(s.room, 1), client.Draft{Text: "reply", Mentions: []string{"ben"}}))
			s.expectPushes("reply")
			must.Do(s.ben.MarkRead(s.ctx, reply.RoomID, reply.Seq))
			must.Do(s.ada.Delete(s.ctx, s.room, 1))
			s.expectPushes("deleted")
			must.Do(s.ada.DeleteRoom(s.ctx, s.room))
			s.expectPushes("deleted")
		},
		"read, replaced and deleted": func(s *scene) {
			must.Do(s.ben.MarkRead(s.ctx, s.room, 1))
			s.expectPushes("")
			s.send("two")
			s.expectPushes("two")
			must.Do(s.ada.Delete(s.ctx, s.room, 1))
			s.expectPushes("")
			must.Do(s.ada.Delete(s.ctx, s.room, 2))
			s.expectPushes("deleted")
		},
		"blocked and erased": func(s *scene) {
			must.Do(s.ben.Block(s.ctx, "ada"))
			s.expectPushes("")
			must.Do(s.ada.EraseAccount(s.ctx, chattest.Password))
			time.Sleep(5 * time.Second)
			s.expectPushes("deleted")
		},
		"expired": func(s *scene) {
			must.Get(s.ada.UpdateRoom(s.ctx, s.room, client.RoomUpdate{Rules: &client.Rules{Retention: time.Minute}}))
			time.Sleep(3 * time.Minute)
			s.expectPushes("deleted")
		},
		"room with a thread deleted": func(s *scene) {
			must.Get(s.ada.Send(s.ctx, client.ToThread(s.room, 1), client.Draft{Text: "reply", Mentions: []string{"ben"}}))
			s.expectPushes("reply")
			must.Do(s.ada.DeleteRoom(s.ctx, s.room))
			time.Sleep(3 * time.Minute) // until its members are removed
			s.expectPushes("deleted")
		},
		"read, and room deleted": func(s *scene) {
			must.Do(s.ben.MarkRead(s.ctx, s.room, 1))
			s.expectPushes("")
			must.Do(s.ada.DeleteRoom(s.ctx, s.room))
			s.expectPushes("deleted")
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newScene(t, 1)
				s.send("one")
				s.expectPushes("one")

				story(s)
				s.sender.mu.Lock()
				defer s.sender.mu.Unlock()
				assert.Equal(t, 0, len(s.sender.devices.leftovers))
				assert.Equal(t, 0, len(s.sender.devices.leftoverThreads)+len(s.sender.devices.shownThreads))
				assert.Equal(t, 0, s.sender.devices.size)
			})
		})
	}
}

// A new leader does not know what a phone shows. It reports the deletion of an
// unread message, but no expiry, which would alert each member with a backlog.
func TestDeliver_NewLeaderAndExpiry(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t, 3)
		s.send("one")
		s.expectPushes("one")
		s.send("two")
		s.expectPushes("two")
		time.Sleep(2 * time.Second) // until the sink has committed its position
		s.cluster.Leader().Stop()

		must.Do(s.ada.Delete(s.ctx, s.room, 2))
		time.Sleep(2 * time.Second)
		s.expectPushes("deleted")

		must.Get(s.ada.UpdateRoom(s.ctx, s.room, client.RoomUpdate{Rules: &client.Rules{Retention: time.Minute}}))
		time.Sleep(3 * time.Minute)
		assert.Equal(t, 0, len(must.Get(s.ada.Messages(s.ctx, s.room, 1))))
		s.expectPushes("")
	})
}

// A deletion is sent, whatever replaces it in the queue.
func TestMerge_KeepsDeletion(t *testing.T) {
	deletion := notification{Action: actionClose, Tag: "room", FirstSeq: 1, LastSeq: 1, IsDeletion: true}
	news := notification{Action: actionShow, Tag: "room", FirstSeq: 2, LastSeq: 2}
	read := notification{Action: actionClose, Tag: "room", FirstSeq: 1, LastSeq: 2}

	for _, messages := range [][]notification{{deletion, read}, {read, deletion}, {deletion, news, read}} {
		var queue []notification
		for _, n := range messages {
			queue = merge(queue, n)
		}
		if len(queue) != 1 || !queue[0].isVisible() {
			t.Errorf("the queue for %+v is %+v, want one deletion", messages, queue)
		}
	}

	deletion.closesLeftover = true
	assert.Equal(t, 2, len(merge([]notification{read}, deletion)), "other devices still need the first message")
}

// An event examines only the notifications of its own room or thread, however many
// others a user has.
func TestDevices_ManyRooms(t *testing.T) {
	const rooms, threads = 100, 10
	var d devices
	d.beginTerm(1)
	for i := range rooms * threads {
		room := fmt.Sprint("room", i%rooms)
		for _, tag := range []string{room, fmt.Sprint("thread", i)} {
			d.apply("ben", notification{Action: actionShow, Tag: tag, RoomID: room, FirstSeq: 1}, time.Now())
		}
	}

	read := notification{Action: actionClose, Tag: "room7", FirstSeq: 1, LastSeq: 1}
	left := notification{Action: actionClose, Tag: "room7", LastSeq: math.MaxUint64}
	assert.Equal(t, 1, len(d.affectedTags("ben", &read)))
	assert.Equal(t, 1+threads, len(d.affectedTags("ben", &left)))
	d.apply("ben", left, time.Now())
	assert.Equal(t, (rooms-1)*(1+threads), len(d.shown))

	var deletion chat.Event
	deletion.Kind = client.MessageChanged
	deletion.RoomID = "room7"
	deletion.Message = client.Message{Seq: 1, DeleteTime: time.Now()}
	assert.Equal(t, 1, len(d.deletedTags(deletion)))
	assert.Equal(t, 1, len(d.findDeletedLeftovers(deletion)))

	deletion.Room.DeleteTime = time.Now()
	assert.Equal(t, 1+threads, len(d.findDeletedLeftovers(deletion)))
}
