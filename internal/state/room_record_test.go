package state

import (
	"fmt"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
)

// addRetiredBot returns a user, and the direct room in which a bot has posted and
// edited a message before it was deleted. The room keeps versions.
func (h *harness) addRetiredBot(joinsRoom bool) (user Actor, room uint64) {
	user = h.addUser("ann")
	bot := h.mustApply(Actor{}, &AdminUpdateAccount{Name: "bot", Create: true, Kind: Bot}).Account
	if joinsRoom {
		lobby := h.mustApply(user, &CreateRoom{Name: "lobby"}).Room
		h.mustApply(Actor{}, &AdminSetRole{Room: lobby, Name: "bot", Role: RoleMember})
	}

	room = h.mustApply(user, &OpenDirectRoom{Name: "bot"}).Room
	h.mustApply(Actor{}, &AdminSetRecordKeeping{Room: room, KeepVersions: new(true)})
	h.mustApply(Actor{bot, h.newView().account(bot).HostSession}, &SendMessage{Target: ToRoom(room), Text: "your order"})
	h.mustApply(Actor{bot, h.newView().account(bot).HostSession}, &UpdateMessage{Room: room, Seq: 1, Text: "your parcel"})
	h.mustApply(Actor{}, &AdminDeleteAccount{Name: "bot"})
	return user, room
}

// Below level 4, only a former membership shows that a deleted account was a bot.
func TestErasure_DeletedBot(t *testing.T) {
	for _, joinsRoom := range []bool{false, true} {
		t.Run(fmt.Sprint("joins a room: ", joinsRoom), func(t *testing.T) {
			atLevels(t, 4, func(h *harness, hasLevel bool) {
				ann, room := h.addRetiredBot(joinsRoom)
				h.mustApply(Actor{}, &AdminDeleteAccount{Name: "ann", Erase: true})
				h.eraseInRoom(ann.Account, room)

				isErased := h.newView().message(room, 1).Text == "" && h.countRecords(keyVersion) == 0
				assert.Equal(h.t, hasLevel || joinsRoom, isErased)
			})
		})
	}
}

// The record keeps what a deleted person has said to an erased one.
func TestErasure_DeletedPerson(t *testing.T) {
	r := newRecordRoom(t)
	room := r.mustApply(r.bob, &SendMessage{Target: ToUser("alice"), Text: "stays"}).Room
	r.mustApply(Actor{}, &AdminSetRecordKeeping{Room: room, KeepVersions: new(true)})
	r.mustApply(Actor{}, &AdminDeleteAccount{Name: "bob"})
	r.mustApply(Actor{}, &AdminDeleteAccount{Name: "alice", Erase: true})
	r.eraseInRoom(r.alice.Account, room)
	assert.Equal(t, "stays", r.newView().message(room, 1).Text)
}

// An import connects the messages of deleted bots with users who were deleted at
// the source, and who can still be erased.
func TestImport_DeletedBotAndUser(t *testing.T) {
	for name, test := range map[string]struct {
		kind      AccountKind
		requester *uint32
	}{"kind": {kind: Bot}, "requester": {requester: new(uint32(1))}} {
		t.Run(name, func(t *testing.T) {
			atLevels(t, 4, func(h *harness, hasLevel bool) {
				users := []*ImportedUser{{Name: "deleted-1"}, {Name: "deleted-2"}}
				accounts := []*ImportedAccount{{Deleted: true, Kind: test.kind}, {User: 1, Deleted: true}}
				h.mustApply(Actor{}, &ImportMessages{Users: users, Accounts: accounts})
				room := h.mustApply(Actor{}, &ImportMessages{Users: users, Direct: []uint32{0, 1}, Messages: []*ImportedMessage{
					{Key: 1, TimeMs: 1, Sender: 1, Text: "where is it?"},
					{Key: 2, TimeMs: 2, Text: "your parcel", Requester: test.requester},
				}}).Room

				h.mustApply(Actor{}, &AdminDeleteMessages{Room: room, Seqs: []uint64{1}, EraseDeletedSenders: true})
				h.eraseInRoom(must.Get(h.newView().ErasedAccounts())[0], room)
				assert.Equal(h.t, hasLevel, h.newView().message(room, 2).Text == "")
			})
		})
	}
}

// A command reads the holds once, however many messages and senders it has.
func TestAdminDeleteMessages_ReadsHoldsOnce(t *testing.T) {
	const holds = 10 * fewRooms
	h := newHarnessAt(t, 3)
	users := h.addHostUsers("owner", "ann", "bob", "cem")
	for _, room := range h.createRooms(users[0], holds) {
		h.mustApply(Actor{}, &AdminSetRecordKeeping{Room: room, LegalHold: new(true)})
	}
	h.addOwnRooms(fewRooms, users[1:]...)

	deletion := &AdminDeleteMessages{Room: h.mustApply(users[0], &CreateRoom{Name: "lobby"}).Room, EraseDeletedSenders: true}
	for _, name := range []string{"ann", "bob", "cem"} {
		for range 10 {
			post := &PostMessage{Sender: name, Message: &SendMessage{Target: ToRoom(deletion.Room), Text: "spam"}}
			deletion.Seqs = append(deletion.Seqs, h.mustApply(Actor{}, post).Seq)
		}
		h.mustApply(Actor{}, &AdminDeleteAccount{Name: name})
	}

	reads := 0
	b := h.state.NewBatch()
	defer b.Close()
	b.tx.stopped = func() error {
		reads++
		return nil
	}
	entry := must.Get(EncodeEntry(h.nowMS, []*Command{h.newCommand(Actor{}, nil, deletion)}))
	assert.NoError(t, Err(must.Get(b.Apply(h.index+1, 1, entry))[0]))
	assert.True(t, holds < reads && reads < 3*holds, "%d records were read", reads)
}
