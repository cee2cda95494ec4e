package state

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/state/statetest"
)

// TestCommands_UnwantedContact: no command of eve changes the records of alice
// or causes an event for her, if alice blocks eve or accepts no new contacts. A
// new kind of command needs an entry in contactAttempts.
func TestCommands_UnwantedContact(t *testing.T) {
	for _, tt := range []struct {
		name      string
		kind      RoomKind
		shared    bool // alice is in the room, and has sent message 1
		rejection proto.Message
	}{
		{"stranger, public room", PublicRoom, false, &UpdateAccount{RejectNewContacts: new(true)}},
		{"stranger, private room", PrivateRoom, false, &UpdateAccount{RejectNewContacts: new(true)}},
		{"blocked, own room", PublicRoom, false, &BlockAccount{Name: "eve"}},
		{"blocked, shared room", PublicRoom, true, &BlockAccount{Name: "eve"}},
		{"blocked, direct room", DirectRoom, true, &BlockAccount{Name: "eve"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h := newHarness(t)
			alice := h.addUser("alice")
			eve := h.addUser("eve")

			creator := eve
			create := proto.Message(&CreateRoom{Name: "room", Kind: tt.kind})
			if tt.shared {
				creator = alice
			}
			if tt.kind == DirectRoom {
				create = &OpenDirectRoom{Name: "eve"}
			}
			room := h.mustApply(creator, create).Room
			h.mustApply(eve, &JoinRoom{Room: room})
			h.mustApply(creator, &SendMessage{Target: ToRoom(room), Text: "first"})
			h.mustApply(eve, &SendMessage{Target: ToRoom(room), Text: "second"})
			h.mustApply(alice, tt.rejection)

			untried := maps.Clone(commandKinds)
			for _, p := range contactAttempts(room, alice) {
				c := h.newCommand(eve, nil, p)
				delete(untried, c.Kind)
				records := h.recordsOf(alice.Account)
				received := len(h.liveEvents(alice.Account))
				h.applyEntry(c)
				if !slices.Equal(h.recordsOf(alice.Account), records) {
					t.Errorf("%T %v has changed the records of alice", p, p)
				}

				for _, e := range h.liveEvents(alice.Account)[received:] {
					// A shared room still reports the membership of eve, and
					// the number of replies to a message.
					isOwnMembership := e.Kind == MemberChanged && e.Account == eve.Account
					isReplyCount := e.Kind == MessageChanged && tt.kind != DirectRoom &&
						!strings.Contains(fmt.Sprint(e.Object), unwantedText)
					isRoomState := tt.shared && (isOwnMembership || isReplyCount)
					if !h.newView().blockedAccounts(alice.Account).Hides(&e) && !isRoomState {
						t.Errorf("%T %v has sent alice %+v", p, p, e)
					}
				}
			}

			for kind, k := range untried {
				if !k.noSession && !k.admin && !k.hostOnly {
					t.Errorf("contactAttempts lacks %v", kind)
				}
			}
		})
	}
}

const unwantedText = "unwanted"

// contactAttempts returns commands of all kinds that users have. They name
// alice and her objects wherever they can.
func contactAttempts(room uint64, alice Actor) (attempts []proto.Message) {
	text := unwantedText
	mentions := []string{"alice"}
	for role := RoleBanned; role <= RoleOwner; role++ {
		attempts = append(attempts, &SetRole{Room: room, Name: "alice", Role: role})
	}
	for _, kind := range []RestrictionKind{Mute, Ban} {
		attempts = append(attempts,
			&Restrict{Room: room, Name: "alice", Kind: kind, Reason: text}, &Restrict{Room: room, Name: "alice", Kind: kind, Lift: true})
	}

	for _, seq := range []uint64{1, 2} {
		attempts = append(attempts,
			&SendMessage{Target: ToRoom(room), Text: text, Mentions: mentions, ReplyTo: seq},
			&SendMessage{Target: ToRoom(room), Text: text, Mentions: mentions, ThreadRoot: seq},
			&UpdateMessage{Room: room, Seq: seq, Text: text, Mentions: mentions}, &React{Room: room, Seq: seq, Key: text},
			&PinMessage{Room: room, Seq: seq}, &SaveMessage{Room: room, Seq: seq}, &MarkRead{Room: room, Seq: seq},
			&ReportMessage{Room: room, Seq: seq, Reason: text}, &HideMessages{Room: room, Seqs: []uint64{seq}},
			&AppendMessage{Room: room, Seq: seq, Text: text}, &StopMessage{Room: room, Seq: seq},
			&DeleteMessages{Room: room, Seqs: []uint64{seq}},
		)
	}

	return append(attempts,
		&OpenDirectRoom{Name: "alice"}, &SendMessage{Target: ToUser("alice"), Text: text}, &CreateRoom{Name: "alice"},
		&SendMessage{Target: ToRoom(room), Text: text, MentionsEveryone: true}, &UpdateRoom{Room: room, Topic: &text},
		&UpdateNotificationSettings{Room: room, Settings: &NotificationSettings{Level: NotifyAll}},
		&BlockAccount{Name: "alice"}, &UpdateAccount{DisplayName: &text}, &UpdateSession{Label: &text}, &RecordRejection{}, &RenewSession{},
		&RevokeSession{Session: alice.Session}, &DeleteRoom{Room: room}, &LeaveRoom{Room: room}, &JoinRoom{Room: room},
		&ArchiveRoom{Room: room}, &ReserveFile{Id: statetest.FileID(1)}, &ConfirmFile{Id: statetest.FileID(1), Sha256: tokenHash("")},
		&ChangePassword{PasswordHash: text, PasswordVersion: 1}, &DeleteAccount{PasswordVersion: 2},
	)
}

// recordsOf returns the records whose keys begin with an account. It omits
// listReports, which the account cannot read.
func (h *harness) recordsOf(account uint64) (records []string) {
	v := h.newView()
	for letter, kind := range recordKinds {
		if !strings.HasPrefix(kind.key, "account") && letter != keyList {
			continue
		}
		v.scanPrefix(appendNumbers(kindPrefix(byte(letter)), account), func(k, value []byte) bool {
			if !isInList(k, listReports) {
				records = append(records, fmt.Sprintf("%x=%x", k, value))
			}
			return true
		})
	}
	return records
}
