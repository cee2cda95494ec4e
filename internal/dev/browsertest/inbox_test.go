package browsertest

import (
	"flag"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/client"
)

// TestInbox: a filtered list has its own badge, which also counts threads and old
// rooms. A case that the application closes leaves both, and returns unread.
func TestInbox(t *testing.T) {
	pages.enter(t)
	s := sharedSite(t)
	ann := s.newUser("ann")
	ben := s.newUser("ben")
	colleague := s.newUser("cleo")
	oldest := s.newKeyRoom("Oldest", ann, ben, colleague) // It would stay for ann if she had taken part.
	oldest.setData("mine")
	root := colleague.sendDraft(client.ToRoom(oldest.ID), client.Draft{Text: "How can I help?", Silent: true})
	ben.send(oldest, "a question")
	for range 55 {
		s.newKeyRoom("newer", ann)
	}
	other := s.newKeyRoom("Other", ann, ben)
	ben.send(other, "for a colleague")

	tab := ann.open(`<chat-unread id="mine"></chat-unread><chat-unread id="all"></chat-unread>`, pageOptions{script: `
	  globalThis.state = "mine";
	  globalThis.filter = $("#mine").filter = (room) => room.data === state`})
	counts := func(mine, all int) {
		t.Helper()
		tab.waitFor(`$("#mine").count === %d && $("#all").count === %d`, mine, all)
	}
	counts(1, 2)
	ben.sendDraft(client.ToThread(oldest.ID, root), client.Draft{Text: "in a thread", Mentions: []string{ann.name}})
	counts(2, 3)

	tab.run(`for (const tag of ["chat-room-list", "chat-popup"])
	  document.body.append(Object.assign(document.createElement(tag), { filter }))`)
	tab.lists("How can I help?,Oldest")
	tab.sees(".launcher [part=badge]", "2")

	must.Get(s.node.Admin().EnsureRoom(t.Context(), admin.Room{Key: oldest.Key, Archived: new(true)}))
	counts(0, 1)
	tab.lists("")
	must.Get(s.node.Admin().EnsureRoom(t.Context(), admin.Room{Key: oldest.Key, Archived: new(false)}))
	counts(2, 3)
	tab.lists("How can I help?,Oldest")

	tab.run(`state = ""; $("#mine").filter = filter`)
	counts(1, 3)
	tab.run(`$("#mine").filter = undefined`)
	counts(3, 3)
}

var closedCases = flag.Int("closed-cases", 2000, "the number of closed cases in TestInbox_Speed")

// TestInbox_Speed compares two inboxes with 20 members of staff and 100 open
// cases. One also has closed cases.
func TestInbox_Speed(t *testing.T) {
	heavy.OnlyFull(t)
	pages.enter(t)
	closed := *closedCases
	inboxes := []map[string]func(){newInbox(t, 0), newInbox(t, closed)}

	for _, name := range []string{"list in Go", "list over HTTP", "page", "close and reopen in Go"} {
		times := make([][]time.Duration, len(inboxes))
		for range 21 {
			for i, inbox := range inboxes {
				start := time.Now()
				inbox[name]()
				times[i] = append(times[i], time.Since(start))
			}
		}
		for i, cases := range []int{0, closed} {
			slices.Sort(times[i])
			t.Logf("%s, %d closed: best %v, median %v", name, cases, times[i][0], times[i][10])
		}
	}
}

// newInbox starts a site whose open cases lie between the closed ones. It returns
// the actions to measure, each of which checks its result.
func newInbox(t *testing.T, closed int) map[string]func() {
	const open = 100
	ctx := t.Context()
	s := startSite(t, hostUsers(nil))
	app := s.node.Admin()
	nurse := s.newUserNamed("nurse0")
	var staff []string
	for i := range 20 {
		staff = append(staff, fmt.Sprint("nurse", i))
	}

	// To save time, nine of ten closed cases are created that way, without a
	// message, and with the measured nurse as the only member of staff.
	addCase := func(key, patient string, isClosed, hasMessage bool) {
		members := []string{patient, staff[0]}
		if hasMessage {
			members = append(members, staff[1:]...)
		}
		must.Get(app.EnsureRoom(ctx, admin.Room{Key: key, Members: members, Archived: new(!hasMessage)}))
		if hasMessage {
			must.Get(app.PostAs(ctx, patient, client.ToKey(key), client.Draft{Text: "a question"}))
			must.Get(app.EnsureRoom(ctx, admin.Room{Key: key, Archived: &isClosed}))
		}
	}
	for i := range open {
		addCase(fmt.Sprint("open:", i), fmt.Sprint("patient", i), false, true)
		var wg sync.WaitGroup
		for worker := range 20 {
			wg.Go(func() {
				for n := worker; n < closed/open; n += 20 {
					addCase(fmt.Sprint("closed:", i, ":", n), fmt.Sprint("former", n), true, n%10 == 0)
				}
			})
		}
		wg.Wait()
	}

	tab := nurse.open(`<chat-unread></chat-unread><chat-room-list></chat-room-list>`, pageOptions{script: `
	  $("chat-unread").filter = $("chat-room-list").filter = (room) => room.key.startsWith("open:")`})
	return map[string]func(){
		"list in Go": func() {
			count := 0
			for _, err := range nurse.Rooms(ctx) {
				assert.NoError(t, err)
				count++
			}
			assert.Equal(t, open, count)
		},
		"list over HTTP": func() {
			url := s.url + "/chat/raftchat.v1.RoomService/ListRooms"
			r := must.Get(http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader(`{"pageSize": 100}`)))
			r.Header = http.Header{"Authorization": {"Bearer nurse0"}, "Content-Type": {"application/json"}}
			resp := must.Get(http.DefaultClient.Do(r))
			defer resp.Body.Close()
			assert.Equal(t, open, strings.Count(string(must.Get(io.ReadAll(resp.Body))), "a question"))
		},
		"page": func() {
			tab.reload()
			tab.waitFor(`$$("chat-rooms button.entry").length === %d && $("chat-unread").count === %[1]d`, open)
		},
		"close and reopen in Go": func() {
			for _, archived := range []bool{true, false} {
				r := must.Get(app.EnsureRoom(ctx, admin.Room{Key: "open:0", Archived: &archived}))
				assert.Equal(t, archived, r.Archived)
			}
		},
	}
}
