package search

import (
	"context"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/state"
)

// randomChat changes a state at random.
type randomChat struct {
	*testState
	*rand.Rand
	rooms   []uint64
	lastSeq map[uint64]uint64 // of rooms and threads
	edited  string            // a word of a recent edit or reply
}

// word returns some frequent words and many rare ones.
func (c *randomChat) word() string { return fmt.Sprint("w", c.IntN(4<<c.IntN(12))) }

func (c *randomChat) change() {
	user := c.users[c.IntN(3)]
	name := userNames[c.IntN(3)]
	room := c.rooms[c.IntN(1+c.IntN(len(c.rooms)))]
	if c.IntN(4) == 0 {
		room = slices.Sorted(maps.Keys(c.lastSeq))[c.IntN(len(c.lastSeq))]
	}
	seq := 1 + c.Uint64N(c.lastSeq[room]+1)
	word := c.word()

	send := &state.SendMessage{Target: state.ToRoom(room), Text: word + " " + c.word()}
	var payload proto.Message = send
	switch n := c.IntN(300); {
	case n < 30:
		word = fmt.Sprint("edit", c.Uint32()) // no word record has it yet
		payload = &state.UpdateMessage{Room: room, Seq: seq, Text: word}
	case n < 35:
		payload = &state.DeleteMessages{Room: room, Seqs: []uint64{seq}}
	case n < 40:
		payload = &state.HideMessages{Room: room, Seqs: []uint64{seq}}
	case n < 42:
		payload = &state.BlockAccount{Name: name, Remove: c.IntN(3) > 0}
	case n < 48:
		role := []state.Role{state.RoleBanned, state.RoleNone}[c.IntN(2)]
		user = c.users[0]
		payload = &state.SetRole{Room: room, Name: "carol", Role: role, EndBan: role == state.RoleNone}
	case n < 75:
		payload = &state.JoinRoom{Room: room}
	case n < 79:
		payload = &state.UpdateRoom{Room: room, Rules: &state.Rules{HideHistory: c.IntN(2) == 0}}
	case n < 82 && room != c.lobby:
		user = state.Actor{}
		payload = &state.TrimRoom{Room: room, FirstSeq: seq / 2}
	case n < 105:
		send.ThreadRoot = 1 + seq/40*40
	case n < 115:
		send.Target = state.ToUser(name)
	case n < 122:
		send.ThreadRoot = seq
	case n < 142: // this thread becomes long
		send.Target = state.ToRoom(c.lobby)
		send.ThreadRoot = 2
		send.Text = fmt.Sprint("reply", c.Uint32())
		c.edited = send.Text
	case n < 143:
		c.replyAndErase(room, seq, word)
	}

	r := c.apply(user, payload)
	if state.Err(r) != nil {
		return
	}
	if payload == send {
		c.lastSeq[r.Room] = r.Seq
	} else if _, isEdit := payload.(*state.UpdateMessage); isEdit {
		c.edited = word
	}
}

// replyAndErase lets a new user reply to a message, and erases this user.
func (c *randomChat) replyAndErase(room, root uint64, text string) {
	name := fmt.Sprint("spammer", c.state.Applied())
	spammer := c.addUser(name)
	c.apply(spammer, &state.JoinRoom{Room: room})
	r := c.apply(spammer, &state.SendMessage{Target: state.ToRoom(room), ThreadRoot: root, Text: text})
	if state.Err(r) != nil {
		return
	}

	c.lastSeq[r.Room] = r.Seq
	c.edited = text
	c.mustApply(state.Actor{}, &state.AdminDeleteAccount{Name: name, Erase: true})
	c.mustApply(state.Actor{}, &state.EraseMessages{Account: spammer.Account, Room: r.Room, Seqs: []uint64{r.Seq}})
}

func (c *randomChat) newRandomQuery(v *state.View) (q Query, words, sender string) {
	words = []string{c.edited, c.edited, c.word(), "w1", "w0 " + c.word(), ""}[c.IntN(6)]
	q = c.newQuery(words)
	q.Account = c.users[c.IntN(3)].Account

	if i := c.IntN(12); i < 3 {
		q.Sender = c.users[i].Account
		sender = userNames[i]
	}
	if words == "" || c.IntN(5) == 0 {
		q.StartMS = c.Int64N(v.TimeMS())
		q.EndMS = q.StartMS + c.Int64N(300)
	}
	if room, err := v.Room(q.Account, c.lobby+c.Uint64N(40)); err == nil && c.IntN(2) == 0 {
		q.Room = room.ID
	}
	return q, words, sender
}

// scanAll returns the expected results, from the lists of all messages that the
// account can read.
func (c *randomChat) scanAll(v *state.View, q Query, words, sender string) []messageID {
	order := map[messageID][]uint64{}
	for id := range c.lastSeq {
		room, err := v.Room(q.Account, id)
		if err != nil || (q.Room != 0 && q.Room != id && q.Room != room.Parent) {
			continue
		}

		must.Get(v.Messages(q.Account, id, 1, room.LastSeq, state.AllMessages, false, math.MaxInt, func(m state.Message) bool {
			lacksWord := slices.ContainsFunc(strings.Fields(words), func(w string) bool { return !strings.Contains(" "+m.Text, " "+w) })
			byOther := sender != "" && sender != m.Sender
			inPeriod := q.StartMS <= m.TimeMS && m.TimeMS < q.EndMS
			if lacksWord || m.DeleteTimeMS != 0 || byOther || !inPeriod {
				return true
			}

			order[messageID{id, m.Seq}] = []uint64{m.Index}
			if room.Parent != 0 {
				root, _ := v.SentAt(room.Parent, room.RootSeq)
				order[messageID{id, m.Seq}] = []uint64{root.Index, room.Parent, room.RootSeq, m.Seq}
			}
			return true
		}))
	}

	return slices.SortedFunc(maps.Keys(order), func(a, b messageID) int { return slices.Compare(order[b], order[a]) })
}

// indexSome writes some word records, as a node would between the changes: a
// few or all, while messages change, before a restart or a rollback, or by
// other rules.
func (c *randomChat) indexSome() {
	switch n := c.IntN(20); {
	case n < 6:
		c.index(new(Rules))
	case n < 12:
		c.indexStep(c.t.Context(), &interruptedRules{interrupt: func() {
			if c.IntN(20) == 0 {
				c.change()
			}
		}})
	case n < 14:
		ctx, cancel := context.WithCancel(c.t.Context())
		defer cancel()
		c.indexStep(ctx, &interruptedRules{interrupt: cancel})
		c.restart()
	case n < 15:
		c.restart()
		c.indexStep(c.t.Context(), otherRules{})
		c.restart()
	case n < 17:
		c.index(new(Rules))
		c.rollBack(c.IntN(2) == 0, func() {
			for range 20 {
				c.change()
			}
		})
	}
}

// TestSearch: random searches have the results of a full scan, at any stage of
// indexing. Between them, users edit, delete and hide messages, reply in
// threads, block and ban each other, hide histories and are erased, and
// messages expire.
func TestSearch(t *testing.T) {
	randomized.Run(t, randomized.Seeds{Count: heavy.Choose(2, 16)}, func(t *testing.T, seed uint64) {
		s := newTestState(t)
		c := &randomChat{testState: s, Rand: rand.New(rand.NewPCG(seed, 0)), lastSeq: map[uint64]uint64{s.lobby: 0}}
		c.rooms = []uint64{s.lobby, s.createRoom("b"), s.createRoom("c")}

		for round := range heavy.Choose(100, 200) {
			for range 20 {
				c.change()
			}
			c.indexSome()

			v := s.openView()
			for range 3 {
				q, words, sender := c.newRandomQuery(v)
				want := c.scanAll(v, q, words, sender)
				if got := readAllPages(v, q, 1+c.IntN(1+len(want)/2)).found; !slices.Equal(got, want) {
					t.Fatalf("round %d, %q, %+v:\ngot  %v\nwant %v", round, words, q, got, want)
				}
			}
		}
	})
}

// TestSearch_WorkLimit: a search through much data of any kind needs several
// pages unless they may continue, and finds the oldest message once.
func TestSearch_WorkLimit(t *testing.T) {
	for name, fill := range map[string]func(s *testState){
		"long messages": func(s *testState) { s.send(s.lobby, 40, strings.Repeat("ä ", 5000)) },
		"threads": func(s *testState) {
			for seq := range uint64(700) {
				s.send(s.lobby, 1, "root")
				s.apply(s.users[0], &state.SendMessage{Target: state.ToRoom(s.lobby), ThreadRoot: seq + 1, Text: "reply"})
			}
		},
		"blocked messages": func(s *testState) {
			s.apply(s.users[1], &state.BlockAccount{Name: "carol"})
			for range 700 {
				s.apply(s.users[2], &state.SendMessage{Target: state.ToRoom(s.lobby), Text: "oldest"})
			}
		},
	} {
		s := newTestState(t)
		s.send(s.lobby, 1, "oldest")
		fill(s)

		if got := readAllPages(s.openView(), s.newQuery("oldest"), 0); len(got.found) != 1 || got.pages < 2 {
			t.Errorf("%s: got %+v, want one result and several pages", name, got)
		}

		q := s.newQuery("oldest")
		q.MayContinue = func() bool { return true }
		if got := readAllPages(s.openView(), q, 0); len(got.found) != 1 || got.pages != 1 {
			t.Errorf("%s, on an idle node: got %+v, want one result in one page", name, got)
		}
	}
}

// TestSearch_ExtensionLimit: a page ends even if it may always continue, and it
// never has more results than the caller wants.
func TestSearch_ExtensionLimit(t *testing.T) {
	s := newTestState(t)
	s.send(s.lobby, 3, "word")
	q := s.newQuery("word")
	extensions := 0
	q.MayContinue = func() bool {
		extensions++
		return true
	}

	if got := readAllPages(s.openView(), q, 1); got.pages != 3 || extensions > 0 {
		t.Errorf("got %+v and %d extensions, want three pages without any", got, extensions)
	}

	page := &pageSearch{Query: q, extensions: maxExtensions}
	page.extendBudget()
	for page.budget > 0 {
		page.budget = 0
		page.extendBudget()
	}
	if extensions != maxExtensions {
		t.Errorf("got %d extensions, want %d", extensions, maxExtensions)
	}
}

// TestSearch_HiddenHistory: neither a forged cursor nor the amount of work
// reveals messages from before an account has joined.
func TestSearch_HiddenHistory(t *testing.T) {
	s := newTestState(t)
	room := s.apply(s.users[0], &state.CreateRoom{Name: "room", Rules: &state.Rules{HideHistory: true}}).Room
	s.send(room, 1, "secret")
	s.apply(s.users[1], &state.JoinRoom{Room: room})
	thread := s.apply(s.users[0], &state.SendMessage{Target: state.ToRoom(room), ThreadRoot: 1, Text: "secret"}).Room
	s.send(room, 2*state.BlockSize, "public")
	s.reply(room, 2, 1, "public")
	s.index(new(Rules))

	v := s.openView()
	if a, b := readAllPages(v, s.newQuery("secret"), 0), readAllPages(v, s.newQuery("absent"), 0); a.reads != b.reads {
		t.Errorf("got %d reads for a hidden word, and %d for an absent one", a.reads, b.reads)
	}

	rng := randomized.Rand(t)
	number := func() uint64 { return []uint64{0, 1, room, thread, v.Applied(), math.MaxUint64}[rng.IntN(6)] }
	for range 1000 {
		from := Cursor{number(), number(), SortKey{state.Position{Index: number()}, number(), number(), number()}, number()}
		must.Get(ReadPage(v, s.newQuery("secret"), from, func(m state.Message) bool {
			t.Errorf("%+v: got %+v", from, m)
			return true
		}))
	}
}

// TestSearch_Words: the word records hide no kind of term, and the names of
// attachments count. Package text tests which terms a text has.
func TestSearch_Words(t *testing.T) {
	s := newTestState(t)
	s.apply(s.users[0], &state.SendMessage{
		Target:      state.ToRoom(s.lobby),
		Text:        "The deployment of C++ in Łódź, 부산에서 الفاتورة ユーザーID ↔️ see",
		Attachments: []*state.Attachment{{Uri: "https://example.com/1", Name: "plan#2.pdf"}},
	})
	s.send(s.lobby, state.BlockSize, "filler c")
	s.index(new(Rules))

	v := s.openView()
	for words, want := range map[string]int{
		"de":           1,
		"depl":         1,
		"deploy*":      1,
		"deployment":   1,
		"deployments":  0,
		`"deploy"`:     0,
		"ploy":         0,
		"lodz c++":     1,
		"lodz c#":      0,
		"부산":           1,
		"فاتورة":       1,
		"ユーザー":         1,
		"↔":            1,
		"see plan":     1,
		"plan#2":       1,
		`"see plan"`:   0,
		`"see plan#2"`: 0,
	} {
		if got := readAllPages(v, s.newQuery(words), 0).found; len(got) != want {
			t.Errorf("%s: got %v, want %d results", words, got, want)
		}
	}
}
