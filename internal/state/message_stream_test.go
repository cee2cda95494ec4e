package state

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/state/fsmpb"
)

// streamRoom is a room of ann with a sink, in which a bot has begun message 1
// with the text "Hi".
type streamRoom struct {
	*harness
	ann, bot Actor
	room     uint64
}

func newStreamRoom(t *testing.T) *streamRoom {
	r := &streamRoom{harness: newHarness(t)}
	r.ann = r.addUser("ann")
	r.bot.Account = r.mustApply(Actor{}, &AdminUpdateAccount{Name: "bot", Create: true, Kind: Bot}).Account
	r.bot.Session = r.mustApply(Actor{}, &AdminCreateToken{Name: "bot", TokenHash: tokenHash("bot")}).Session
	r.room = r.mustApply(r.ann, &CreateRoom{Name: "room"}).Room
	r.mustApply(r.bot, &JoinRoom{Room: r.room})
	r.addSink("sink")
	r.mustApply(r.bot, &SendMessage{Target: ToRoom(r.room), Text: "Hi", Stream: true})
	return r
}

func (r *streamRoom) newAppend(offset uint32, text string) *AppendMessage {
	return &AppendMessage{Room: r.room, Seq: 1, Offset: offset, Text: text}
}

func newInterrupt(room, seq uint64, textBytes uint32) *InterruptMessages {
	return &InterruptMessages{Messages: []*SilentMessage{{Room: room, Seq: seq, TextBytes: textBytes}}}
}

func TestAppendMessage(t *testing.T) {
	r := newStreamRoom(t)
	start := cursor.EndOf(r.index)
	r.mustApply(r.bot, r.newAppend(2, " Zoë"))
	entries := r.countRecords(keyRoomEvent)
	r.mustApply(r.bot, r.newAppend(3, "Zoë!")) // only the last byte is new
	if e := r.events[len(r.events)-1]; e.Kind != MessageAppended || e.Offset != 7 || e.Text != "!" || e.Account != r.bot.Account {
		t.Errorf("got the event %+v", e)
	}
	if got := r.countRecords(keyRoomEvent); got != entries {
		t.Errorf("the index of changes has grown from %d to %d entries", entries, got)
	}
	missed := r.eventsSince(r.ann.Account, start, 10)
	if m := messageOf(missed[0]); len(missed) != 1 || m.Text != "Hi Zoë!" || m.StreamState != StreamOpen || m.Revision != 0 {
		t.Errorf("a resumed reader gets %+v", missed)
	}

	r.checkRejected(r.bot, nil, r.newAppend(2, " Zoë"), nil) // a late duplicate changes nothing
	r.checkRejected(r.bot, nil, r.newAppend(9, "gap"), chaterr.ErrInvalid)
	r.checkRejected(r.bot, nil, r.newAppend(1<<32-1, "gap"), chaterr.ErrInvalid)
	r.checkRejected(r.bot, nil, r.newAppend(6, "inside a character"), chaterr.ErrInvalid)
	r.checkRejected(r.bot, nil, r.newAppend(8, strings.Repeat("x", MaxText-7)), chaterr.ErrInvalid)
	r.checkRejected(r.ann, nil, r.newAppend(8, "x"), chaterr.ErrNotAllowed)
	r.checkRejected(r.bot, nil, &UpdateMessage{Room: r.room, Seq: 1, Text: "x"}, chaterr.ErrInvalid)
	r.checkRejected(r.bot, nil, &AppendMessage{Room: r.room, Seq: 1, Offset: 2, Finish: true}, chaterr.ErrInvalid)
	half := r.newCommand(r.bot, nil, r.newAppend(8, "x"))
	half.Payload[len(half.Payload)-1] = "ë"[0]
	if got := r.applyEntry(half)[0].Reason; got != fsmpb.Reason_REASON_INVALID {
		t.Errorf("half a character: got %v", got)
	}

	finish := r.newAppend(8, strings.Repeat("x", MaxText-8))
	finish.Finish = true
	finish.Choices = []string{"Thanks"}
	r.mustApply(r.bot, finish)
	r.checkRejected(r.bot, nil, finish, nil)
	r.checkRejected(r.bot, nil, &AppendMessage{Room: r.room, Seq: 1, Offset: 2, Finish: true}, chaterr.ErrStreamEnded)
	r.checkRejected(r.bot, nil, r.newAppend(MaxText, "x"), chaterr.ErrStreamEnded)
	r.checkUsage()
}

func TestSendMessage_StreamAndChoices(t *testing.T) {
	r := newStreamRoom(t)
	send := func(stream bool, choices ...string) *SendMessage {
		return &SendMessage{Target: ToRoom(r.room), Text: "x", Stream: stream, Choices: choices}
	}
	r.checkRejected(r.ann, nil, send(true), chaterr.ErrNotAllowed)
	r.checkRejected(r.ann, nil, send(false, "yes"), chaterr.ErrNotAllowed)
	r.checkRejected(r.bot, nil, send(false, ""), chaterr.ErrInvalid)
	r.checkRejected(r.bot, nil, send(false, strings.Repeat("x", MaxChoice+1)), chaterr.ErrInvalid)
	r.checkRejected(r.bot, nil, send(false, slices.Repeat([]string{"x"}, MaxChoices+1)...), chaterr.ErrInvalid)

	// A person cannot continue what the application has begun in their name.
	seq := r.mustApply(Actor{}, &PostMessage{Message: send(true), Sender: "ann"}).Seq
	next := &AppendMessage{Room: r.room, Seq: seq, Offset: 1, Text: "y"}
	r.checkRejected(r.ann, nil, next, chaterr.ErrNotAllowed)
	r.mustApply(Actor{}, &AppendPost{Append: next})

	// Nor can the bot of an operator continue a message with a type.
	r.mustApply(Actor{}, &AdminUpdateAccount{Name: "ann", Operator: new(true)})
	other := Actor{Account: r.mustApply(r.ann, &AdminUpdateAccount{Name: "other", Create: true, Kind: Bot}).Account}
	other.Session = r.mustApply(r.ann, &AdminCreateToken{Name: "other", TokenHash: tokenHash("other")}).Session
	r.mustApply(other, &JoinRoom{Room: r.room})
	card := send(true)
	card.Type = "order"
	next.Seq = r.mustApply(Actor{}, &PostMessage{Message: card, Sender: "other"}).Seq
	r.checkRejected(other, nil, next, chaterr.ErrNotAllowed)
}

func TestSendMessage_OpenStreamsLimit(t *testing.T) {
	r := newStreamRoom(t)
	start := &SendMessage{Target: ToRoom(r.room), Stream: true}
	results := r.applyEntry(slices.Repeat([]*Command{r.newCommand(r.bot, nil, start)}, MaxOpenStreams)...)
	last := Err(results[MaxOpenStreams-2])
	excess := results[MaxOpenStreams-1].Reason
	if last != nil || excess != fsmpb.Reason_REASON_TOO_MANY_STREAMS {
		t.Errorf("got %v at the limit, and %v above it", last, excess)
	}

	// Users can keep a bot from ending its messages, by removing it from their
	// room. That must not silence the bot in other rooms.
	r.mustApply(r.bot, &SendMessage{Target: ToUser("ann"), Stream: true})
	r.mustApply(Actor{}, &PostMessage{Message: start}) // another sender
	r.mustApply(r.ann, &StopMessage{Room: r.room, Seq: 1})
	r.mustApply(r.bot, start)
}

func TestAppendMessage_Quota(t *testing.T) {
	r := newStreamRoom(t)
	r.mustApply(Actor{}, &AdminUpdateAccount{Name: "bot", QuotaBytes: new(int64(1))})
	r.checkRejected(r.bot, nil, r.newAppend(2, "x"), chaterr.ErrQuotaExceeded)
	finish := &AppendMessage{Room: r.room, Seq: 1, Offset: 2, Finish: true}
	r.mustApply(r.bot, finish)
	if AddsData(r.newCommand(r.bot, nil, finish)) {
		t.Error("a full disk would prevent the end of a message")
	}
}

func TestAppendMessage_HiddenAndBlocked(t *testing.T) {
	r := newStreamRoom(t)
	r.mustApply(r.ann, &HideMessages{Room: r.room, Seqs: []uint64{1}})
	r.mustApply(r.ann, &BlockAccount{Name: "bot"})
	r.mustApply(r.bot, r.newAppend(2, "x"))

	e := &r.events[len(r.events)-1]
	v := r.newView()
	if hidden, err := v.ChangesHiddenMessage(r.ann.Account, e); !hidden || err != nil {
		t.Errorf("the append to a hidden message is not hidden: %v", err)
	}
	if !v.blockedAccounts(r.ann.Account).Hides(e) {
		t.Error("the append of a blocked account is not hidden")
	}
}

// TestStream_End checks for each end of a message what its writer, the sinks
// and the leader learn.
func TestStream_End(t *testing.T) {
	ids := newStreamRoom(t) // are the same in each such room
	room := ids.room
	bot := ids.bot.Account
	const stopped, interrupted = "Hi! STREAM_STATE_STOPPED [ann]", "Hi! STREAM_STATE_INTERRUPTED [ann]"
	silent := newInterrupt(room, 1, 3)

	for _, tt := range []struct {
		name     string
		commands []proto.Message // of the application, except for StopMessage
		err      error           // of a further append
		sent     string          // text, state and recipients of the one event for sinks
	}{
		{
			"finish", []proto.Message{&AppendPost{Append: &AppendMessage{Room: room, Seq: 1, Offset: 3, Text: "?", Finish: true}}},
			chaterr.ErrStreamEnded, "Hi!? STREAM_STATE_UNSPECIFIED [ann]",
		},
		{"stop", []proto.Message{&StopMessage{Room: room, Seq: 1}}, chaterr.ErrStreamEnded, stopped},
		{"silence", []proto.Message{silent}, chaterr.ErrStreamEnded, interrupted},
		{
			"ban", []proto.Message{&AdminSetRole{Room: room, Name: "bot", Role: RoleBanned}, silent},
			chaterr.ErrNotMember, interrupted,
		},
		{"deleted account", []proto.Message{&AdminDeleteAccount{Name: "bot"}, silent}, chaterr.ErrUnauthenticated, interrupted},
		{
			"erasure", []proto.Message{&AdminDeleteAccount{Name: "bot", Erase: true}, &EraseMessages{Account: bot, Room: room, Seqs: []uint64{1}}},
			chaterr.ErrUnauthenticated, "",
		},
		{"deletion", []proto.Message{&AdminDeleteMessages{Room: room, Seqs: []uint64{1}}}, chaterr.ErrNoSuchMessage, ""},
		{"expiry", []proto.Message{&TrimRoom{Room: room, FirstSeq: 2}}, chaterr.ErrNoSuchMessage, ""},
		{"deleted room", []proto.Message{&AdminDeleteRoom{Room: room}}, chaterr.ErrNoSuchRoom, "Hi! STREAM_STATE_INTERRUPTED []"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := newStreamRoom(t)
			r.mustApply(r.bot, r.newAppend(2, "!"))
			r.mustApply(r.ann, &React{Room: room, Seq: 1, Key: "key"})
			r.checkRejected(Actor{}, nil, newInterrupt(room, 1, 2), nil) // the message has grown since

			for _, c := range tt.commands {
				if _, ok := c.(*StopMessage); ok {
					r.mustApply(r.ann, c)
				} else {
					r.mustApply(Actor{}, c)
				}
			}
			r.checkRejected(Actor{}, nil, silent, nil)
			r.checkRejected(r.bot, nil, r.newAppend(3, "more"), tt.err)

			v := r.newView()
			sent := ""
			for _, e := range r.waitingEvents("sink") {
				if e.Kind == MessageSent || e.Kind == MessageChanged {
					recipients, _, _ := v.Recipients(&e, 0, 10, func(uint64) bool { return false })
					var names []string
					for _, recipient := range recipients {
						names = append(names, recipient.User)
					}
					sent += fmt.Sprintf("%s %v %v", messageOf(e.Event).Text, messageOf(e.Event).StreamState, names)
				}
			}
			if sent != tt.sent {
				t.Errorf("the sink gets %q, want %q", sent, tt.sent)
			}

			if open, _, err := v.OpenStreams(OpenStream{}, 10); len(open) > 0 || err != nil {
				t.Errorf("the open messages are %v, %v", open, err)
			}
			r.checkUsage()
		})
	}
}
