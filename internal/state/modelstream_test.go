package state

import (
	"cmp"
	"fmt"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/state/fsmpb"
	"example.com/chat/internal/state/statetest"
)

// changeStream applies an AppendMessage or a StopMessage of a member.
func (m *model) changeStream(room *modelRoom, account uint64, msg *modelMessage, payload proto.Message) fsmpb.Reason {
	p, isAppend := payload.(*AppendMessage)
	switch {
	case m.isBlockedByPeer(room, account), !isAppend && m.sender(msg).blocks[account]:
		return fsmpb.Reason_REASON_NOT_ACCEPTED
	case room.role(account) < room.sendRule(), isAppend && (msg.sender != account || m.accounts[account].kind != Bot),
		isAppend && msg.typ != "" && !m.accounts[account].hostBot:
		return fsmpb.Reason_REASON_NOT_ALLOWED
	case isAppend:
		return msg.append(p, m.hasDeletedPayer(msg))
	case msg.stream == StreamOpen:
		msg.stream = StreamStopped
	}
	return 0
}

func (m *modelMessage) append(p *AppendMessage, hasDeletedPayer bool) fsmpb.Reason {
	text := m.text
	fits := int(p.Offset) <= len(m.text)
	for i := 0; fits && i < len(p.Text); i++ {
		if int(p.Offset)+i == len(text) {
			text += p.Text[i : i+1]
		}
		fits = text[int(p.Offset)+i] == p.Text[i]
	}
	fits = fits && (!p.Finish || int(p.Offset)+len(p.Text) == len(text))

	wasCut := m.stream == StreamStopped || m.stream == StreamInterrupted
	switch {
	case len(p.Choices) > 0 && !p.Finish:
		return fsmpb.Reason_REASON_INVALID
	case m.deleted:
		return fsmpb.Reason_REASON_NO_SUCH_MESSAGE
	case m.stream != StreamOpen && (!fits || text != m.text), wasCut && !p.Interrupt && (p.Finish || p.Text == ""):
		return fsmpb.Reason_REASON_STREAM_ENDED
	case m.stream != StreamOpen:
		return 0
	case !fits:
		return fsmpb.Reason_REASON_WRONG_OFFSET
	case hasDeletedPayer && text != m.text:
		return fsmpb.Reason_REASON_NO_SUCH_USER
	case p.Interrupt:
		m.stream = StreamInterrupted
	case p.Finish:
		m.stream = 0
	}

	m.text = text
	if len(p.Choices) > 0 {
		m.choices = p.Choices
	}
	return 0
}

// anyMessage returns a message for the application or the leader.
func (m *model) anyMessage(id, seq uint64) (*modelMessage, fsmpb.Reason) {
	switch room := m.rooms[id]; {
	case room == nil || room.deleted || room.top().deleted:
		return nil, fsmpb.Reason_REASON_NO_SUCH_ROOM
	case seq < room.first || seq > uint64(len(room.messages)):
		return nil, fsmpb.Reason_REASON_NO_SUCH_MESSAGE
	default:
		return &room.messages[seq-1], 0
	}
}

// checkStreams checks the list of open messages, which it reads in small pages.
func (m *model) checkStreams(h *harness, v *View) {
	h.t.Helper()
	var got, want []string
	for id, room := range m.rooms {
		for i := range room.messages {
			if msg, reason := m.anyMessage(id, uint64(i+1)); reason == 0 && msg.stream == StreamOpen {
				want = append(want, fmt.Sprint(msg.sender, id, i+1, len(msg.text)))
			}
		}
	}

	for after, more := (OpenStream{}), true; more; more = after != (OpenStream{}) {
		page, next, err := v.OpenStreams(after, 2)
		after = next
		if err != nil {
			h.t.Fatal(err)
		}
		for _, s := range page {
			got = append(got, fmt.Sprint(s.Sender, s.Room, s.Seq, s.TextBytes))
		}
	}

	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		h.t.Fatalf("the open messages are %q, want %q", got, want)
	}
}

// completeMessages returns an event for each message that was sent complete, or
// has ended. The event of a sink comes directly after the end. It omits the
// messages that the deletion of their room has ended; see isEndedByDeletion.
func (h *harness) completeMessages() (complete []Event) {
	v := must.Get(h.state.NewView(func() {}))
	defer func() { must.Do(v.Close()) }()

	// An erasure can still change the messages of a deleted room.
	isAfterDeletion := func(e Event) bool {
		rec := v.room(e.Room)
		deletedMS := cmp.Or(rec.GetDeleteTimeMs(), v.parentOf(rec).GetDeleteTimeMs())
		return deletedMS != 0 && e.TimeMS > deletedMS
	}

	isOpen := map[[2]uint64]bool{}
	for _, e := range h.events {
		m := messageOf(e)
		id := [2]uint64{e.Room, e.Seq}
		switch {
		case e.Kind == MessageSent && m.StreamState == StreamOpen:
			isOpen[id] = true
		case e.Kind == MessageSent:
			complete = append(complete, e)
		case e.Kind == MessageChanged && isOpen[id] && m.StreamState != StreamOpen && m.DeleteTimeMS == 0 && !isAfterDeletion(e):
			isOpen[id] = false
			e.Number++
			complete = append(complete, e)
		}
	}
	return complete
}

// TestModel_Streams is TestModel for one room and its threads, in which bots
// stream while the members do everything that can affect a stream.
func TestModel_Streams(t *testing.T) {
	randomized.Run(t, randomized.Seeds{Count: heavy.Choose(2, 100)}, func(t *testing.T, seed uint64) {
		h := newHarness(t)
		m := newModel()
		g := statetest.NewGenerator(seed)
		apply := m.applyBoth(h)
		m.index = h.index + 1
		apply(Actor{}, &RegisterSink{Name: "sink", MaxLagMs: dayMS})

		users := make([]Actor, 4)
		for i := range users {
			name := fmt.Sprint("user", i)
			users[i].Account = apply(Actor{}, &RegisterAccount{Name: name, PasswordHash: "hash"}).Account
			users[i].Session = users[i].Account
			if i > 1 {
				apply(Actor{}, &AdminUpdateAccount{Name: name, Kind: Bot, Disabled: new(false), EndSessions: true})
				users[i].Session = apply(Actor{}, &AdminCreateToken{Name: name, TokenHash: tokenHash(name)}).Session
			}
		}

		rooms := []uint64{apply(users[0], &CreateRoom{Name: "room"}).Room}
		for range 400 {
			actor := users[g.IntN(len(users))]
			name := fmt.Sprint("user", g.IntN(len(users)))
			room := rooms[g.IntN(len(rooms))*g.IntN(2)]
			messages := m.rooms[room].messages
			seq := uint64(max(1, len(messages)-g.IntN(2)))
			writer := actor
			if len(messages) > 0 {
				writer = users[slices.IndexFunc(users, func(a Actor) bool { return a.Account == messages[seq-1].sender })]
			}

			switch n := g.IntN(60); {
			case n < 1:
				apply(Actor{}, &AdminSetRole{Room: rooms[0], Name: name, Role: RoleBanned + Role(g.IntN(4))})
			case n < 6:
				apply(Actor{}, &AdminSetRole{Room: rooms[0], Name: name, Role: RoleMember})
			case n < 8:
				apply(actor, &BlockAccount{Name: name, Remove: g.IntN(3) > 0})
			case n < 9:
				apply(writer, &DeleteMessages{Room: room, Seqs: []uint64{seq}})
			case n < 10:
				apply(Actor{}, &TrimRoom{Room: room, FirstSeq: seq})
			case n < 12:
				apply(writer, &UpdateMessage{Room: room, Seq: seq, Text: "y"})
			case n < 14:
				apply(actor, &React{Room: room, Seq: seq, Key: "key0"})
			case n < 16:
				apply(actor, &StopMessage{Room: room, Seq: seq})
			case n < 18:
				apply(Actor{}, newInterrupt(room, seq, g.Uint32N(5)))
			case n < 20:
				start := g.StreamStart(rooms[0])
				start.ThreadRoot = seq
				if r := apply(actor, start); r.Room != 0 && !slices.Contains(rooms, r.Room) {
					rooms = append(rooms, r.Room)
				}
			case n < 30:
				apply(actor, g.StreamStart(room))
			case n < 33:
				apply(actor, g.Append(room, seq))
			case n < 36:
				apply(Actor{}, &AppendPost{Append: g.Append(room, seq)})
			default:
				apply(writer, g.Append(room, seq))
			}

			if g.IntN(40) == 0 {
				m.checkViews(h)
			}
		}
	})
}
