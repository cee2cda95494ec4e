package state

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/dev/must"
)

// recordRoom is a public room of alice that keeps versions, and that bob has
// joined.
type recordRoom struct {
	*harness
	alice, bob Actor
	room       uint64
}

func newRecordRoom(t *testing.T) recordRoom {
	h, alice, bob, room := newFileRoom(t)
	h.mustApply(Actor{}, &AdminSetRecordKeeping{Room: room, KeepVersions: new(true)})
	return recordRoom{h, alice, bob, room}
}

func (r recordRoom) send(a Actor, text string) (seq uint64) {
	return r.mustApply(a, &SendMessage{Target: ToRoom(r.room), Text: text}).Seq
}

func (r recordRoom) newEdit(seq uint64, text string, files ...string) *UpdateMessage {
	return &UpdateMessage{Room: r.room, Seq: seq, Text: text, Attachments: attach(files...)}
}

func (r recordRoom) newDeletion(seq uint64) *DeleteMessages {
	return &DeleteMessages{Room: r.room, Seqs: []uint64{seq}}
}

// checkVersions compares the text, the editor and the change of each version.
func (r recordRoom) checkVersions(seq uint64, want ...string) {
	r.t.Helper()
	var got []string
	for _, v := range must.Get(r.newView().Versions(r.room, seq)) {
		got = append(got, fmt.Sprintf("%s by %q %v %v", v.Content.Text, v.Editor, v.ByApplication, v.Deleted))
	}
	assert.Equal(r.t, want, got)
	r.checkUsage()
}

// eraseInRoom does the leader's work for an erased account in a room or thread.
func (h *harness) eraseInRoom(account, room uint64) {
	h.t.Helper()
	v := h.newView()
	part, _, err := v.ErasureRange(account, room)
	assert.NoError(h.t, err)
	commands, _, err := v.MessagesToErase(room, part.First, part.Last, func(a uint64) bool { return a == account })
	assert.NoError(h.t, err)
	for _, c := range commands {
		h.mustApply(Actor{}, c)
	}
}

// TestVersions: each change keeps what it replaces, also within one batch. A
// retry keeps nothing, with or without its operation ID.
func TestVersions(t *testing.T) {
	r := newRecordRoom(t)
	sentMS := r.nowMS
	seq := r.send(r.bob, "50 mg")

	r.nowMS += 1000
	first := r.newCommand(r.bob, r.newULID(), r.newEdit(seq, "5 mg"))
	r.applyEntry(first, first, r.newCommand(r.bob, r.newULID(), r.newEdit(seq, "6 mg")), first)
	r.mustApply(Actor{}, &UpdatePost{Update: r.newEdit(seq, "7 mg")})
	r.mustApply(Actor{}, &UpdatePost{Update: r.newEdit(seq, "7 mg")})
	r.mustApply(r.alice, r.newDeletion(seq))
	r.mustApply(r.alice, r.newDeletion(seq))

	r.checkVersions(seq,
		`50 mg by "bob" false false`, `5 mg by "bob" false false`, `6 mg by "" true false`, `7 mg by "alice" false true`)
	oldest := must.Get(r.newView().Versions(r.room, seq))[0]
	assert.Equal(t, [2]int64{sentMS, r.nowMS}, [2]int64{oldest.Content.TimeMS, oldest.ReplaceTimeMS})
}

// TestVersions_SameEdit: a sender cannot postdate a text by an edit that changes
// nothing.
func TestVersions_SameEdit(t *testing.T) {
	r := newRecordRoom(t)
	sentMS := r.nowMS
	seq := r.send(r.bob, "50 mg")
	for _, text := range []string{"50 mg", "5 mg"} {
		r.nowMS += 1000
		r.mustApply(r.bob, r.newEdit(seq, text))
	}

	r.checkVersions(seq, `50 mg by "bob" false false`)
	assert.Equal(t, sentMS, must.Get(r.newView().Versions(r.room, seq))[0].Content.TimeMS)
}

// TestVersions_Off: a room without the rule stores nothing more. Turning the rule
// off keeps the versions so far, and their files.
func TestVersions_Off(t *testing.T) {
	r := newRecordRoom(t)
	file := r.sendFile(r.bob, r.room)
	r.mustApply(r.bob, r.newEdit(1, "second", file))
	r.mustApply(Actor{}, &AdminSetRecordKeeping{Room: r.room, KeepVersions: new(false)})

	r.mustApply(r.bob, r.newEdit(1, "third"))
	r.mustApply(r.bob, r.newDeletion(1))
	other := r.sendFile(r.bob, r.room)
	r.mustApply(r.bob, r.newDeletion(2))

	r.checkVersions(1, ` by "bob" false false`)
	assert.Equal(t, 1, r.countRecords(keyVersion))
	r.checkAccess(Host, file, FileOfMessage)
	r.checkDeletable(other)
}

func TestVersions_Stream(t *testing.T) {
	r := newRecordRoom(t)
	r.mustApply(Actor{}, &PostMessage{Message: &SendMessage{Target: ToRoom(r.room), Stream: true}})
	r.mustApply(Actor{}, &AppendPost{Append: &AppendMessage{Room: r.room, Seq: 1, Text: "one"}})
	r.mustApply(Actor{}, &AppendPost{Append: &AppendMessage{Room: r.room, Seq: 1, Offset: 3, Text: " two", Finish: true}})
	r.checkVersions(1)

	r.mustApply(Actor{}, &AdminDeleteMessages{Room: r.room, Seqs: []uint64{1}})
	r.checkVersions(1, `one two by "" true true`)
}

// TestVersions_Limits: each limit rejects an edit, and none a deletion.
func TestVersions_Limits(t *testing.T) {
	for name, test := range map[string]struct {
		textBytes, edits int
		quota            int64
		want             error
	}{
		"number": {10, MaxVersions, 0, chaterr.ErrLimit},
		"bytes":  {MaxText, 15, 0, chaterr.ErrLimit},
		"quota":  {10_000, 2, 35_000, chaterr.ErrQuotaExceeded},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRecordRoom(t)
			r.setQuota(test.quota)
			text := func(n int) string { return fmt.Sprintf("%0*d", test.textBytes, n) }
			seq := r.send(r.bob, text(0))
			for n := range test.edits {
				r.mustApply(r.bob, r.newEdit(seq, text(n+1)))
			}

			r.checkRejected(r.bob, nil, r.newEdit(seq, text(999)), test.want)
			r.setQuota(1)
			assert.NoError(t, Err(r.apply(r.bob, r.newULID(), r.newDeletion(seq))))

			versions := must.Get(r.newView().Versions(r.room, seq))
			assert.Equal(t, test.edits+1, len(versions))
			assert.True(t, r.usage(r.bob.Account).Bytes > int64(len(versions)*test.textBytes))
			r.checkUsage()
		})
	}
}

// TestVersions_Removal: only the application reads a file that is left in a
// version. Each end of the message removes the versions, frees the files, and
// refunds the sender.
func TestVersions_Removal(t *testing.T) {
	for name, remove := range map[string]func(r recordRoom){
		"retention": func(r recordRoom) { r.mustApply(Actor{}, &TrimRoom{Room: r.room, FirstSeq: 3}) },
		"erasure": func(r recordRoom) {
			r.mustApply(Actor{}, &AdminDeleteAccount{Name: "bob", Erase: true})
			r.eraseInRoom(r.bob.Account, r.room)
		},
		"room": func(r recordRoom) {
			r.mustApply(Actor{}, &AdminDeleteRoom{Room: r.room})
			for len(must.Get(r.newView().DeletedRooms())) > 0 {
				r.mustApply(Actor{}, &CleanRoom{Room: r.room})
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRecordRoom(t)
			replaced := r.sendFile(r.bob, r.room)
			staying := r.upload(r.bob, "image/png", 10)
			r.mustApply(r.bob, r.newEdit(1, "one", staying))
			r.mustApply(r.bob, r.newEdit(1, "two", staying))
			deleted := r.sendFile(r.bob, r.room)
			r.mustApply(r.bob, r.newDeletion(2))

			r.checkAccess(r.alice.Account, staying, FileOfMessage)
			for _, id := range []string{replaced, deleted} {
				r.checkAccess(Host, id, FileOfMessage)
				r.checkAccess(r.alice.Account, id, 0)
				r.checkAccess(r.bob.Account, id, 0)
			}
			r.checkDeletable()
			assert.Equal(t, 3, len(must.Get(r.newView().StoredFiles("", 10))))
			assert.Equal(t, 30, must.Get(r.newView().FileUsage(r.bob.Account)).Bytes)

			remove(r)
			assert.Zero(t, r.countRecords(keyVersion))
			r.checkDeletable(replaced, staying, deleted)
		})
	}
}

// TestRecord_OutlastsMembers: no user can remove a record by way of its room.
func TestRecord_OutlastsMembers(t *testing.T) {
	r := newRecordRoom(t)
	r.checkRejected(r.alice, nil, &AdminSetRecordKeeping{Room: r.room, KeepVersions: new(false)}, chaterr.ErrNotAllowed)
	r.checkRejected(r.alice, nil, &DeleteRoom{Room: r.room}, chaterr.ErrNotAllowed)
	shorten := &UpdateRoom{Room: r.room, Rules: &Rules{RetentionMs: new(MinRetention.Milliseconds())}}
	r.checkRejected(r.alice, nil, shorten, chaterr.ErrNotAllowed)
	r.mustApply(r.alice, &UpdateRoom{Room: r.room, Rules: &Rules{Send: RoleModerator}})

	left := r.mustApply(r.alice, &CreateRoom{Name: "left", Kind: PrivateRoom}).Room
	orphaned := r.mustApply(r.alice, &CreateRoom{Name: "orphaned", Kind: PrivateRoom}).Room
	direct := r.mustApply(r.alice, &OpenDirectRoom{Name: "bob"}).Room
	rooms := []uint64{left, orphaned, direct}
	for _, room := range rooms {
		r.mustApply(Actor{}, &AdminSetRecordKeeping{Room: room, KeepVersions: new(true)})
	}

	r.mustApply(r.alice, &LeaveRoom{Room: left})
	r.mustApply(r.alice, &DeleteAccount{PasswordVersion: 1})
	r.mustApply(r.bob, &DeleteAccount{PasswordVersion: 1})
	for _, room := range rooms {
		assert.True(t, must.Get(r.newView().HasRoom(room)))
	}
}

func TestEnsureRoom_KeepVersions(t *testing.T) {
	h := newHarness(t)
	room := h.mustApply(Actor{}, &EnsureRoom{Key: "visit"}).Room
	for _, keeps := range []bool{true, true, false} {
		h.mustApply(Actor{}, &EnsureRoom{Key: "visit", KeepVersions: keeps, Rules: &Rules{}})
	}

	assert.True(t, must.Get(h.newView().HostRoom(room)).KeepsVersions)
	assert.Equal(t, 2, len(h.events))
	assert.Equal(t, 3, RequiredLevel(h.newCommand(Actor{}, nil, &EnsureRoom{KeepVersions: true}), 2))
}

// TestLegalHold: nothing removes a message or the name of its author, until the
// hold ends.
func TestLegalHold(t *testing.T) {
	h, alice, bob, room := newFileRoom(t)
	r := recordRoom{h, alice, bob, room}
	r.mustApply(alice, &UpdateRoom{Room: room, Rules: &Rules{RetentionMs: new(time.Hour.Milliseconds())}})
	carl := r.addUser("carl")
	r.mustApply(carl, &JoinRoom{Room: room})
	r.send(carl, "before his deletion")
	r.mustApply(carl, &DeleteAccount{PasswordVersion: 1})
	file := r.sendFile(bob, room)
	dora := r.addUser("dora")
	r.mustApply(Actor{}, &PostMessage{Sender: "dora", Message: &SendMessage{Target: ToRoom(room), ThreadRoot: 1, Text: "x"}})

	events := len(r.events)
	release := r.newCommand(Actor{}, r.newULID(), &AdminSetRecordKeeping{Room: room, LegalHold: new(false)})
	r.nowMS += 2 * time.Hour.Milliseconds()
	r.mustApply(Actor{}, &AdminSetRecordKeeping{Room: room, LegalHold: new(true)})
	assert.IsError(t, Err(r.applyEntry(release)[0]), chaterr.ErrOperationTooOld)
	announced := r.events[events].Object.(Room)
	assert.True(t, announced.KeepsVersions && !announced.LegalHold)

	r.mustApply(bob, r.newDeletion(2))
	r.checkVersions(2, ` by "bob" false true`)
	r.checkAccess(Host, file, FileOfMessage)

	hasExpired := func() bool {
		v := r.newView()
		_, expired, err := v.FirstUnexpired(room, r.nowMS, v.settings())
		assert.NoError(t, err)
		return expired
	}
	assert.False(t, hasExpired())
	r.checkRejected(Actor{}, nil, &TrimRoom{Room: room, FirstSeq: 3}, chaterr.ErrLegalHold)
	r.checkRejected(Actor{}, nil, &AdminSetRecordKeeping{Room: room, KeepVersions: new(false)}, chaterr.ErrLegalHold)
	r.checkRejected(Actor{}, nil, &AdminDeleteRoom{Room: room}, chaterr.ErrLegalHold)
	r.checkRejected(bob, nil, &DeleteAccount{PasswordVersion: 1}, chaterr.ErrLegalHold)
	r.checkRejected(dora, nil, &DeleteAccount{PasswordVersion: 1, Erase: true}, chaterr.ErrLegalHold)
	r.checkRejected(Actor{}, nil, &AdminDeleteAccount{Name: "bob", Erase: true}, chaterr.ErrLegalHold)
	r.checkRejected(Actor{}, nil, &AdminDeleteAccount{Name: "carl", Erase: true}, chaterr.ErrLegalHold)
	r.checkRejected(Actor{}, nil, &AdminDeleteMessages{Room: room, Seqs: []uint64{1}, EraseDeletedSenders: true},
		chaterr.ErrLegalHold)

	for i := range fewRooms { // the search then goes through the holds
		r.mustApply(bob, &CreateRoom{Name: fmt.Sprint("room", i)})
	}
	r.checkRejected(bob, nil, &DeleteAccount{PasswordVersion: 1}, chaterr.ErrLegalHold)
	r.mustApply(alice, &DeleteAccount{PasswordVersion: 1, Erase: true}) // she has not written

	index := r.index
	r.mustApply(Actor{}, &AdminSetRecordKeeping{Room: room, LegalHold: new(false)})
	assert.True(t, hasExpired())
	assert.Equal(t, []uint64{room}, must.Get(r.newView().RoomsWithRetention(index)))
	r.mustApply(Actor{}, &AdminDeleteAccount{Name: "carl", Erase: true})
}

// TestLegalHold_EarlierAccount: a user does not learn which room is on hold, even
// if it preserves only an earlier account with the same name.
func TestLegalHold_EarlierAccount(t *testing.T) {
	r := newRecordRoom(t)
	r.mustApply(Actor{}, &AdminUpdateSettings{Settings: &Settings{GuestsAllowed: new(true)}})
	r.mustApply(Actor{}, &CreateGuest{Name: "eve", TokenHash: tokenHash("guest")}) // whose name is not held later
	r.mustApply(Actor{}, &PostMessage{Sender: "eve", Message: &SendMessage{Target: ToRoom(r.room), Text: "x"}})
	r.mustApply(Actor{}, &AdminDeleteAccount{Name: "eve"})
	r.mustApply(Actor{}, &AdminSetRecordKeeping{Room: r.room, LegalHold: new(true)})

	room := fmt.Sprint("r", r.room)
	own := r.apply(r.addUser("eve"), nil, &DeleteAccount{PasswordVersion: 1, Erase: true})
	assert.IsError(t, Err(own), chaterr.ErrLegalHold)
	assert.NotContains(t, own.Detail, room)
	assert.Contains(t, r.apply(Actor{}, nil, &AdminDeleteAccount{Name: "eve", Erase: true}).Detail, room)
}

// TestLegalHold_Editor: a moderator who has only deleted a message cannot take
// their name out of the record, neither here nor after a move.
func TestLegalHold_Editor(t *testing.T) {
	r := newRecordRoom(t)
	r.send(r.bob, "root")
	reply := r.mustApply(r.bob, &SendMessage{Target: ToRoom(r.room), ThreadRoot: 1, Text: "x"})
	r.mustApply(r.alice, &DeleteMessages{Room: reply.Room, Seqs: []uint64{reply.Seq}})
	r.mustApply(Actor{}, &AdminSetRecordKeeping{Room: r.room, LegalHold: new(true)})
	r.checkRejected(r.alice, nil, &DeleteAccount{PasswordVersion: 1}, chaterr.ErrLegalHold)

	deletion := &ImportedVersion{Text: "x", ReplaceTimeMs: 2000, Editor: new(uint32(1)), Deleted: true}
	r.mustApply(Actor{}, &ImportMessages{
		RoomKey:  "moved",
		Details:  &ImportedDetails{LegalHold: true},
		Users:    []*ImportedUser{{Name: "sender"}, {Name: "moderator"}},
		Messages: []*ImportedMessage{{Key: 1, TimeMs: 1000, Deleted: true, Versions: []*ImportedVersion{deletion}}},
	})
	r.checkRejected(Actor{}, nil, &AdminDeleteAccount{Name: "moderator"}, chaterr.ErrLegalHold)
}

// TestImport_HoldOfExistingRoom: a hold arrives with the messages, also if the
// target has the room already. The same export does not undo its end.
func TestImport_HoldOfExistingRoom(t *testing.T) {
	h, alice, _, _ := newFileRoom(t)
	room := h.mustApply(alice, &OpenDirectRoom{Name: "bob"}).Room
	move := &ImportMessages{
		Direct:       []uint32{0, 1},
		Details:      &ImportedDetails{LegalHold: true},
		Users:        []*ImportedUser{{Name: "alice"}, {Name: "bob"}},
		Messages:     []*ImportedMessage{{Key: 1, TimeMs: 1000, Text: "x"}},
		ExportTimeMs: uint64(h.nowMS),
	}
	assert.Equal(t, room, h.mustApply(Actor{}, move).Room)
	moved := must.Get(h.newView().HostRoom(room))
	assert.True(t, moved.KeepsVersions && moved.LegalHold)

	h.nowMS++
	h.mustApply(Actor{}, &AdminSetRecordKeeping{Room: room, LegalHold: new(false)})
	h.mustApply(Actor{}, move)
	assert.False(t, must.Get(h.newView().HostRoom(room)).LegalHold)
}

func TestLegalHold_Guest(t *testing.T) {
	r := newRecordRoom(t)
	r.mustApply(Actor{}, &AdminUpdateSettings{Settings: &Settings{GuestsAllowed: new(true)}})
	guest := r.mustApply(Actor{}, &CreateGuest{Name: "guest", TokenHash: tokenHash("guest")}).Account
	r.mustApply(Actor{}, &PostMessage{Sender: "guest", Message: &SendMessage{Target: ToRoom(r.room), Text: "x"}})
	r.nowMS += 2 * GuestLifetime.Milliseconds()

	r.mustApply(Actor{}, &AdminSetRecordKeeping{Room: r.room, LegalHold: new(true)})
	assert.Zero(t, must.Get(r.newView().ExpiredGuests(r.nowMS, 10)))
	assert.IsError(t, Err(r.apply(Actor{}, nil, &ExpireGuest{Account: guest})), chaterr.ErrLegalHold)

	r.mustApply(Actor{}, &AdminSetRecordKeeping{Room: r.room, LegalHold: new(false)})
	assert.Equal(t, []uint64{guest}, must.Get(r.newView().ExpiredGuests(r.nowMS, 10)))
}

func TestLegalHold_Limit(t *testing.T) {
	r := newRecordRoom(t)
	r.applyEntry(addTestCommand(t, r.harness, r.alice, func(x *tx) {
		for i := range uint64(MaxLegalHolds) {
			x.set(legalHoldKey(1<<40+i), nil)
		}
	}))
	r.checkRejected(Actor{}, nil, &AdminSetRecordKeeping{Room: r.room, LegalHold: new(true)}, chaterr.ErrLimit)
}

// TestImport_Versions: an erasure finds the versions of an imported message that
// was deleted, and versions outside the limits are rejected.
func TestImport_Versions(t *testing.T) {
	r := newRecordRoom(t)
	newImport := func(versions ...*ImportedVersion) *ImportMessages {
		m := &ImportedMessage{Key: 1, TimeMs: 1000, Deleted: true, Versions: versions}
		return &ImportMessages{Room: r.room, Users: []*ImportedUser{{Name: "old"}}, Messages: []*ImportedMessage{m}}
	}

	edit := &ImportedVersion{Text: "first", ReplaceTimeMs: 2000, Editor: new(uint32(0))}
	deletion := &ImportedVersion{ReplaceTimeMs: 3000, ByApplication: true, Deleted: true}
	var many, large []*ImportedVersion
	for i := range MaxVersions + 1 {
		many = append(many, edit)
		if i < MaxVersionBytes/MaxText {
			large = append(large, &ImportedVersion{Text: strings.Repeat("x", MaxText), ReplaceTimeMs: 2000})
		}
	}
	for _, versions := range [][]*ImportedVersion{
		many, large, {deletion, edit}, {{Text: "no time"}}, {{ReplaceTimeMs: 2000, Editor: new(uint32(1))}},
		{{Text: strings.Repeat("x", MaxText+1), ReplaceTimeMs: 2000}},
	} {
		r.checkRejected(Actor{}, nil, newImport(versions...), chaterr.ErrInvalid)
	}

	r.mustApply(Actor{}, newImport(edit, deletion))
	r.checkVersions(1, `first by "old" false false`, ` by "" true true`)

	account := r.mustApply(Actor{}, &AdminDeleteAccount{Name: "old", Erase: true}).Account
	r.eraseInRoom(account, r.room)
	r.checkVersions(1)
}
