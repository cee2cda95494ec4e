package state

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/state/statetest"
)

const minuteMS = 60_000

func (r *team) restriction(kind RestrictionKind, name string, minutes int64) *Restrict {
	return &Restrict{Room: r.room, Name: name, Kind: kind, DurationMs: minutes * minuteMS, Reason: "spam"}
}

func (r *team) lift(kind RestrictionKind, name string) *Restrict {
	return &Restrict{Room: r.room, Name: name, Kind: kind, Lift: true}
}

func everywhere(c *Restrict) *AdminRestrict {
	c.Room = Everywhere
	return &AdminRestrict{Restrict: c}
}

func (r *team) text() *SendMessage { return &SendMessage{Target: ToRoom(r.room), Text: "x"} }

func (h *harness) stores(text string) bool {
	return bytes.Contains(dumpRecords(h.t, h.db), fmt.Appendf(nil, "%x", text))
}

// TestMute_AllCommands: exposureOf must say for each command of users whether a
// mute stops it.
func TestMute_AllCommands(t *testing.T) {
	view := newHarness(t).newView()
	for kind, k := range commandKinds {
		isForUsers := !k.noSession && !k.admin && !k.hostOnly
		if e, _ := (&tx{reader: view.reader}).exposureOf(k.payload); isForUsers && e == exposesUnknown {
			t.Errorf("exposureOf lacks %v; say there whether other users would see it", kind)
		}
	}
}

// TestMute_NobodyNotices: no command of a muted owner puts a new text before
// others.
func TestMute_NobodyNotices(t *testing.T) {
	for _, isEverywhere := range []bool{false, true} {
		r := newTeam(t)
		r.mustApply(r.eve, r.text())
		r.mustApply(r.alice, r.text())
		r.setRole(r.alice, "eve", RoleOwner)
		mute := &AdminRestrict{Restrict: r.restriction(Mute, "eve", 0)}
		if isEverywhere {
			mute = everywhere(mute.Restrict)
		}
		r.mustApply(Actor{}, mute)

		for _, p := range contactAttempts(r.room, r.alice) {
			switch p.(type) {
			case *LeaveRoom, *ChangePassword, *DeleteMessages: // the later attempts need these
				continue
			case *ReportMessage, *UpdateSession: // no other user sees their texts
				r.mustApply(r.eve, p)
				continue
			}

			received := len(r.events)
			err := Err(r.apply(r.eve, nil, p))
			for _, e := range r.events[received:] {
				isElsewhere := !isEverywhere && e.Room != r.room && e.Parent != r.room && e.Room != 0
				if !isElsewhere && (!e.Kind.Private() || strings.Contains(fmt.Sprint(e.Object), unwantedText)) {
					t.Errorf("everywhere: %t; %T %v has caused %+v, %v", isEverywhere, p, p, e, err)
				}
			}
		}
	}
}

func TestMute(t *testing.T) {
	r := newTeam(t)
	r.mustApply(r.eve, r.text())
	thread := r.mustApply(r.eve, &SendMessage{Target: ToRoom(r.room), ThreadRoot: 1, Text: "x"}).Room
	r.mustApply(r.eve, &React{Room: r.room, Seq: 1, Key: "a"})
	before := cursor.EndOf(r.index)
	r.mustApply(r.alice, r.restriction(Mute, "eve", 10))
	end := time.UnixMilli(r.nowMS + 10*minuteMS)

	restricted, _ := errors.AsType[*chaterr.RestrictionError](Err(r.apply(r.eve, nil, r.text())))
	want := &chaterr.RestrictionError{Err: chaterr.ErrMuted, RoomID: fmt.Sprint("r", r.room), EndTime: end, Reason: "spam"}
	assert.Equal(t, want, restricted)
	r.checkRejected(r.eve, nil, &SendMessage{Target: ToRoom(thread), Text: "x"}, chaterr.ErrMuted)
	r.checkRejected(r.eve, nil, &UpdateAccount{DisplayName: new("insult")}, chaterr.ErrMuted)
	_, err := r.newView().CheckSignal(r.eve.Account, thread)
	assert.IsError(t, err, chaterr.ErrMuted)
	_, sees, _ := r.newView().Viewer(r.alice.Account, SeesMembers).SeesSignal(r.eve.Account, r.room, false)
	assert.False(t, sees)
	assert.Equal(t, "spam", must.Get(r.newView().Room(r.eve.Account, thread)).Restriction.Reason)
	assert.Zero(t, must.Get(r.newView().Room(r.alice.Account, r.room)).Restriction)

	for _, p := range []proto.Message{
		&MarkRead{Room: r.room, Seq: 1}, &React{Room: r.room, Seq: 1, Key: "a", Remove: true},
		&ReportMessage{Room: r.room, Seq: 1}, &DeleteMessages{Room: r.room, Seqs: []uint64{1}},
		&UpdateAccount{DisplayName: new(""), HidePresence: new(true)}, &SendMessage{Target: ToUser("alice"), Text: "sorry"},
		&LeaveRoom{Room: r.room}, &UpdateAccount{DisplayName: new("free")},
	} {
		r.mustApply(r.eve, p)
	}
	r.mustApply(Actor{}, &AdminSetRole{Room: r.room, Name: "eve", Role: RoleMember})
	r.checkRejected(r.eve, nil, r.text(), chaterr.ErrMuted)
	r.mustApply(Actor{}, &PostMessage{Message: r.text(), Sender: "eve"})

	// A client that resumes learns the current state, and nobody else does.
	restrictions := func(a Actor) (found []Restriction) {
		events, _, _, err := r.newView().EventsSince(a.Account, before, 100, &Backlog{})
		assert.NoError(t, err)
		for _, e := range events {
			if e.Kind == RestrictionChanged {
				found = append(found, e.Object.(Restriction))
			}
		}
		return found
	}
	assert.Equal(t, end.UnixMilli(), restrictions(r.eve)[0].EndTimeMS)
	assert.Zero(t, restrictions(r.alice))

	r.nowMS = end.UnixMilli() - 1
	r.checkRejected(r.eve, nil, r.text(), chaterr.ErrMuted)
	idle := r.newView()
	idle.SetClock(fixedClock(end))
	assert.Zero(t, must.Get(idle.Room(r.eve.Account, r.room)).Restriction)

	r.nowMS++
	r.mustApply(r.eve, r.text())
	assert.Equal(t, []Restriction{{}}, restrictions(r.eve))
	assert.Equal(t, 0, r.countRecords(keyRestriction))
	assert.Equal(t, 0, r.newView().RestrictionEndMS())
	r.checkUsage()
}

// TestMute_Deletions: a muted owner deletes only what is the owner's own.
func TestMute_Deletions(t *testing.T) {
	r := newTeam(t)
	r.mustApply(r.alice, r.text())
	r.mustApply(r.eve, r.text())
	r.mustApply(r.eve, &React{Room: r.room, Seq: 1, Key: "a"})
	r.mustApply(Actor{}, &AdminRestrict{Restrict: r.restriction(Mute, "alice", 1)})

	for _, p := range []proto.Message{
		&DeleteMessages{Room: r.room, Seqs: []uint64{1, 2}}, &DeleteRoom{Room: r.room},
		&React{Room: r.room, Seq: 1, Key: "a", Remove: true, Everybody: true},
	} {
		r.checkRejected(r.alice, nil, p, chaterr.ErrMuted)
	}
	r.mustApply(r.alice, &DeleteMessages{Room: r.room, Seqs: []uint64{1}})
}

// TestMute_Return: a departure is no way to bring a new name into the room.
func TestMute_Return(t *testing.T) {
	r := newTeamOf(newHarness(t), PublicRoom)
	r.mustApply(r.alice, r.restriction(Mute, "eve", 1))
	r.mustApply(r.eve, &LeaveRoom{Room: r.room})
	r.mustApply(r.eve, &UpdateAccount{HidePresence: new(true)})
	r.mustApply(r.eve, &JoinRoom{Room: r.room})

	r.mustApply(r.eve, &LeaveRoom{Room: r.room})
	r.mustApply(r.eve, &UpdateAccount{DisplayName: new("insult")})
	r.checkRejected(r.eve, nil, &JoinRoom{Room: r.room}, chaterr.ErrMuted)
	r.mustApply(r.alice, r.restriction(Mute, "eve", 2))
	r.checkRejected(r.eve, nil, &JoinRoom{Room: r.room}, chaterr.ErrMuted)

	r.nowMS += 2 * minuteMS
	r.mustApply(r.eve, &JoinRoom{Room: r.room})
}

// TestMute_WaitingMessage: the time at which a message arrives decides.
func TestMute_WaitingMessage(t *testing.T) {
	r := newTeam(t)
	beforeMute := r.newULID()
	r.nowMS += minuteMS
	r.mustApply(r.alice, r.restriction(Mute, "eve", 1))
	duringMute := r.newULID()
	r.checkRejected(r.eve, beforeMute, r.text(), chaterr.ErrMuted)

	r.nowMS += minuteMS
	assert.NoError(t, Err(r.apply(r.eve, duringMute, r.text())))
}

type fixedClock time.Time

func (c fixedClock) NowMS() int64 { return time.Time(c).UnixMilli() }

// TestMute_CostsNoRead: the send of an unrestricted user reads what it has read
// before there were mutes, also in a room in which others are muted.
func TestMute_CostsNoRead(t *testing.T) {
	r := newTeam(t)
	var reads atomic.Int64
	r.state.CountReads(&reads)
	measure := func() int64 {
		reads.Store(0)
		r.mustApply(r.alice, r.text())
		return reads.Load()
	}

	measure()
	plain := measure()
	r.mustApply(r.alice, r.restriction(Mute, "eve", 10))
	assert.Equal(t, plain, measure())
}

func TestRestrict_Ranks(t *testing.T) {
	r := newTeam(t)
	mod := r.add("mod", RoleModerator)
	r.add("other", RoleModerator)
	r.addUser("stranger")

	for _, kind := range []RestrictionKind{Mute, Ban} {
		r.checkRejected(r.eve, nil, r.restriction(kind, "eve", 1), chaterr.ErrNotAllowed)
		for _, name := range []string{"mod", "other", "alice"} {
			r.checkRejected(mod, nil, r.restriction(kind, name, 1), chaterr.ErrNotAllowed)
		}

		r.mustApply(Actor{}, &AdminRestrict{Restrict: r.restriction(kind, "eve", 0)})
		r.checkRejected(r.alice, nil, r.lift(kind, "eve"), chaterr.ErrNotAllowed)
		r.checkRejected(r.alice, nil, r.restriction(kind, "eve", 1), chaterr.ErrNotAllowed)
		id := RestrictionID{r.room, kind, r.eve.Account}
		assert.Equal(t, "", r.newView().Restriction(id, RoleOwner).Reason)
		assert.Equal(t, "spam", r.newView().Restriction(id, roleOperator).Reason)
		if kind == Mute {
			r.mustApply(Actor{}, &AdminRestrict{Restrict: r.lift(kind, "eve")})
		}
	}

	r.checkRejected(mod, nil, r.restriction(Mute, "stranger", 1), chaterr.ErrNotAllowed)
	for _, bad := range []*Restrict{
		{Name: "eve"}, {Kind: Mute, DurationMs: -1}, {Kind: Mute, DurationMs: 999}, {Kind: Ban, Lift: true, Reason: "x"},
		{Kind: Ban, DurationMs: MaxRestriction.Milliseconds() + 1}, {Kind: Mute, Reason: strings.Repeat("x", 1025)},
	} {
		r.checkRejected(Actor{}, nil, &AdminRestrict{Restrict: bad}, chaterr.ErrInvalid)
	}
}

// TestBan_Ends: the end of a ban lets the user return, but with the role of a
// reader that a higher rank has imposed.
func TestBan_Ends(t *testing.T) {
	r := newTeamOf(newHarness(t), PublicRoom)
	mod := r.add("mod", RoleModerator)
	r.setRole(r.alice, "eve", RoleReader)
	r.mustApply(mod, r.restriction(Ban, "eve", 1))

	err := Err(r.apply(r.eve, nil, &JoinRoom{Room: r.room}))
	assert.IsError(t, err, chaterr.ErrNotAllowed)
	assert.Contains(t, err.Error(), "ends at 2026-01-01T00:01:00Z")

	r.nowMS += minuteMS
	r.mustApply(r.eve, &JoinRoom{Room: r.room})
	assert.Equal(t, RoleReader, must.Get(r.newView().Role(r.eve.Account, r.room)))
	r.checkRejected(mod, nil, &SetRole{Room: r.room, Name: "eve", Role: RoleMember}, chaterr.ErrNotAllowed)

	r.mustApply(Actor{}, everywhere(r.restriction(Ban, "eve", 1)))
	login := &CreateSession{Account: r.eve.Account, TokenHash: tokenHash("again"), PasswordVersion: 1}
	err = Err(r.apply(Actor{}, nil, login))
	assert.IsError(t, err, chaterr.ErrAccountDisabled)
	assert.Contains(t, err.Error(), "ends at 2026-01-01T00:02:00Z")
	r.nowMS += minuteMS
	r.mustApply(Actor{}, login)
}

// TestBan_EndsInPreview: a preview has the result of the next entry, which first
// ends the bans whose time has come.
func TestBan_EndsInPreview(t *testing.T) {
	r := newTeamOf(newHarness(t), PublicRoom)
	r.mustApply(r.alice, r.restriction(Ban, "eve", 1))
	ban := r.expecting(r.alice, &SetRole{Room: r.room, Name: "eve", Role: RoleBanned}, &Expectation{})
	assert.Equal(t, RoleBanned, must.Get(r.newView().Preview(ban, r.nowMS)).Expected.Role)

	r.nowMS += minuteMS
	ban.Expected = must.Get(r.newView().Preview(ban, r.nowMS)).Expected
	assert.Equal(t, 1, r.countRecords(keyRestriction), "the preview has changed the state")
	assert.NoError(t, Err(r.applyEntry(ban)[0]))
}

// TestBan_KeepsRoom: the end of a ban could bring back neither a room nor its
// ownership.
func TestBan_KeepsRoom(t *testing.T) {
	for _, minutes := range []int64{0, 10} {
		r := newTeamOf(newHarness(t), PrivateRoom)
		r.checkRejected(Actor{}, nil, &AdminRestrict{Restrict: r.restriction(Ban, "alice", minutes)}, chaterr.ErrNotAllowed)

		r.setRole(r.alice, "eve", RoleReader) // who does not inherit the room
		r.mustApply(r.alice, &LeaveRoom{Room: r.room})
		r.checkRejected(Actor{}, nil, &AdminRestrict{Restrict: r.restriction(Ban, "eve", minutes)}, chaterr.ErrNotAllowed)
	}
}

// TestRestrict_LateAfterSetRole: a late call neither lifts nor shortens a newer
// ban by SetRole.
func TestRestrict_LateAfterSetRole(t *testing.T) {
	r := newTeam(t)
	r.add("bob", RoleMember)
	r.addUser("stranger")
	ban := func(name string) *SetRole { return &SetRole{Room: r.room, Name: name, Role: RoleBanned} }
	r.mustApply(r.alice, ban("bob"))

	lateLift, lateBan, lateRepeat := r.newULID(), r.newULID(), r.newULID()
	r.nowMS += minuteMS
	r.mustApply(r.alice, ban("eve"))
	r.mustApply(r.alice, ban("bob"))
	r.mustApply(Actor{}, &AdminSetRole{Room: r.room, Name: "stranger", Role: RoleBanned})
	for _, name := range []string{"eve", "bob", "stranger"} {
		r.checkRejected(Actor{}, lateLift, &AdminRestrict{Restrict: r.lift(Ban, name)}, chaterr.ErrOperationTooOld)
		r.checkRejected(Actor{}, lateBan, &AdminRestrict{Restrict: r.restriction(Ban, name, 10)}, chaterr.ErrOperationTooOld)
	}
	assert.NoError(t, Err(r.apply(r.alice, lateRepeat, ban("eve"))), "it undoes nothing")
}

// TestRestrict_LiftOfNonMember: a lift that finds nothing still stops an older
// restriction, but does not show the room to its user.
func TestRestrict_LiftOfNonMember(t *testing.T) {
	for _, kind := range []RestrictionKind{Mute, Ban} {
		r := newTeam(t)
		bob := r.addUser("bob")
		knowsRoom := func() bool { return must.Get(r.newView().KnowsRoom(bob.Account, r.room)) }
		restrict := &AdminRestrict{Restrict: r.restriction(kind, "bob", 10)}

		late := r.newULID()
		r.nowMS += minuteMS
		r.mustApply(Actor{}, &AdminRestrict{Restrict: r.lift(kind, "bob")})
		r.checkRejected(Actor{}, late, restrict, chaterr.ErrOperationTooOld)
		assert.False(t, knowsRoom())

		r.mustApply(Actor{}, restrict)
		assert.True(t, knowsRoom())
	}
}

func TestRestrict_LateCalls(t *testing.T) {
	for _, kind := range []RestrictionKind{Mute, Ban} {
		for _, isEverywhere := range []bool{false, true} {
			r := newTeam(t)
			command := func(c *Restrict) proto.Message {
				if isEverywhere {
					return everywhere(c)
				}
				return &AdminRestrict{Restrict: c}
			}
			id := RestrictionID{r.room, kind, r.eve.Account}
			if isEverywhere {
				id.Room = Everywhere
			}

			madeMS := r.nowMS
			first, second, third, fourth := r.newULID(), r.newULID(), r.newULID(), r.newULID()
			r.nowMS += 2 * minuteMS
			r.checkRejected(Actor{}, first, command(r.restriction(kind, "eve", 1)), chaterr.ErrOperationTooOld)
			for range 2 {
				assert.NoError(t, Err(r.apply(Actor{}, first, command(r.restriction(kind, "eve", 10)))))
				assert.Equal(t, madeMS+10*minuteMS, r.newView().restriction(id).EndTimeMs)
				r.nowMS += minuteMS
			}

			r.apply(Actor{}, r.newULID(), command(r.restriction(kind, "eve", 20)))
			r.checkRejected(Actor{}, second, command(r.lift(kind, "eve")), chaterr.ErrOperationTooOld)
			switch {
			case kind == Mute:
			case isEverywhere:
				r.checkRejected(Actor{}, third, &AdminUpdateAccount{Name: "eve", Disabled: new(true)}, chaterr.ErrOperationTooOld)
			default:
				permanent := &AdminSetRole{Room: r.room, Name: "eve", Role: RoleBanned}
				r.checkRejected(Actor{}, third, permanent, chaterr.ErrOperationTooOld)
			}

			r.apply(Actor{}, r.newULID(), command(r.lift(kind, "eve")))
			r.checkRejected(Actor{}, fourth, command(r.restriction(kind, "eve", 60)), chaterr.ErrOperationTooOld)
		}
	}
}

// TestRestrictions_ManyEnd: a mute ends on time even if one entry cannot remove
// all that are due.
func TestRestrictions_ManyEnd(t *testing.T) {
	r := newTeam(t)
	var last Actor
	for i := range maxExpiredRestrictions + 1 {
		last = r.add(fmt.Sprint("user", i), RoleMember)
		r.mustApply(r.alice, r.restriction(Mute, fmt.Sprint("user", i), 1))
	}

	r.nowMS += minuteMS
	r.mustApply(last, r.text())
	assert.Equal(t, 1, r.countRecords(keyRestriction))
	r.applyEntry()
	assert.Equal(t, 0, r.countRecords(keyRestriction))
}

func TestRestrict_LimitAndPayer(t *testing.T) {
	r := newTeam(t)
	usage := func(a Actor) int64 { return must.Get(r.newView().Usage(a.Account)).Bytes }
	moderator, user := usage(r.alice), usage(r.eve)
	r.mustApply(r.alice, r.restriction(Mute, "eve", 1))
	assert.Equal(t, moderator+restrictionBytes+int64(len("spam")), usage(r.alice))
	assert.Equal(t, user, usage(r.eve))

	var commands []*Command
	for i := range MaxRestrictions - 1 {
		name := fmt.Sprint("user", i)
		commands = append(commands, r.newCommand(Actor{}, nil, &RegisterAccount{Name: name, PasswordHash: "hash"}),
			r.newCommand(Actor{}, nil, &AdminRestrict{Restrict: r.restriction(Mute, name, 0)}))
	}
	r.applyEntry(commands...)

	assert.IsError(t, Err(r.apply(r.alice, nil, r.restriction(Ban, "eve", 1))), chaterr.ErrLimit)
	r.mustApply(r.alice, r.restriction(Mute, "eve", 2))
	r.mustApply(Actor{}, &AdminRestrict{Restrict: r.restriction(Ban, "eve", 1)})
}

func TestRestrictions_ErasureAndExport(t *testing.T) {
	r := newTeam(t)
	mod := r.add("mod", RoleModerator)
	r.add("bob", RoleMember)
	r.mustApply(mod, &Restrict{Room: r.room, Name: "bob", Kind: Mute, Reason: "words of the moderator"})
	r.mustApply(r.alice, r.restriction(Mute, "eve", 10))
	r.mustApply(r.alice, r.restriction(Ban, "eve", 10))
	r.mustApply(Actor{}, everywhere(r.restriction(Mute, "eve", 10)))

	var exported []RestrictionKind
	must.Get(r.newView().Export(r.eve.Account, ExportCursor{Index: r.index}, func(item any) bool {
		if own, ok := item.(Restriction); ok && own.Reason == "spam" && own.Moderator == "" {
			exported = append(exported, own.Kind)
		}
		return true
	}))
	assert.Equal(t, []RestrictionKind{Mute, Ban}, exported)

	for user, text := range map[Actor]string{r.eve: "spam", mod: "words of the moderator"} {
		assert.True(t, r.stores(text))
		r.mustApply(user, &DeleteAccount{PasswordVersion: 1, Erase: true})
		r.mustApply(Actor{}, &CleanAccount{Account: user.Account})
		assert.False(t, r.stores(text), text)
	}
	assert.Equal(t, 1, r.countRecords(keyRestriction))
	r.checkUsage()
}

// TestRestrictions_MovedReason: after a move, a reason still belongs to its
// moderator.
func TestRestrictions_MovedReason(t *testing.T) {
	const words = "words of the moderator"
	source := newTeam(t)
	source.mustApply(source.alice, &Restrict{Room: source.room, Name: "eve", Kind: Mute, Reason: words})
	mute := source.newView().exportedRestriction(RestrictionID{source.room, Mute, source.eve.Account})

	h := newHarness(t)
	alice := h.addUser("alice")
	imported := &ImportedRestriction{Reason: mute.Reason, Rank: mute.Rank, ModeratorName: mute.Moderator}
	move := func(key string) {
		users := []*ImportedUser{{Name: "eve"}}
		h.mustApply(Actor{}, &ImportMessages{RoomKey: key, Users: users, Memberships: []*ImportedMembership{{Mute: imported}}})
	}
	move("before")
	assert.True(t, h.stores(words))
	h.checkUsage()

	h.mustApply(alice, &DeleteAccount{PasswordVersion: 1, Erase: true})
	h.mustApply(Actor{}, &CleanAccount{Account: alice.Account})
	move("after")
	assert.False(t, h.stores(words))
	assert.Equal(t, 2, h.countRecords(keyRestriction))
}

// TestRestrict_BlockedModerator: a reason is no way around a block.
func TestRestrict_BlockedModerator(t *testing.T) {
	r := newTeam(t)
	r.mustApply(r.eve, &BlockAccount{Name: "alice"})
	r.mustApply(r.alice, r.restriction(Mute, "eve", 1))
	own := must.Get(r.newView().Room(r.eve.Account, r.room)).Restriction
	assert.Equal(t, Mute, own.Kind)
	assert.Equal(t, "", own.Reason)
}

// TestMute_OfStranger: the members of a room do not meet a user by its mute.
func TestMute_OfStranger(t *testing.T) {
	r := newTeam(t)
	stranger := r.addUser("stranger")
	r.mustApply(Actor{}, &AdminRestrict{Restrict: r.restriction(Mute, "stranger", 1)})
	assert.False(t, must.Get(r.newView().Viewer(r.eve.Account, SeesMembers).HasMet(stranger.Account)))
}

func TestSlowMode_Moderator(t *testing.T) {
	atLevels(t, 4, func(h *harness, hasLevel bool) {
		r := newTeamOf(h, PublicRoom)
		mod := r.add("mod", RoleModerator)
		slow := func(room uint64) *UpdateRoom {
			return &UpdateRoom{Room: room, Rules: &Rules{SlowModeMs: 5000}, RulesMask: slowModeMask}
		}
		if !hasLevel {
			r.checkRejected(mod, nil, slow(r.room), chaterr.ErrNotAllowed)
			return
		}

		r.mustApply(r.alice, &UpdateRoom{Room: r.room, Rules: &Rules{HideHistory: true}})
		r.checkRejected(r.eve, nil, slow(r.room), chaterr.ErrNotAllowed)
		r.checkRejected(mod, nil, &UpdateRoom{Room: r.room, Rules: &Rules{}, RulesMask: slowModeMask | 1<<8}, chaterr.ErrNotAllowed)
		r.mustApply(mod, slow(r.room))
		assert.True(h.t, proto.Equal(&Rules{HideHistory: true, SlowModeMs: 5000}, r.newView().room(r.room).Rules))

		keyed := r.mustApply(Actor{}, &EnsureRoom{Key: "world", Rules: &Rules{Pin: RoleMember}}).Room
		r.mustApply(Actor{}, &AdminSetRole{Room: keyed, Name: "mod", Role: RoleModerator})
		r.checkRejected(mod, nil, slow(keyed), chaterr.ErrNotAllowed)
		r.mustApply(Actor{}, &EnsureRoom{Key: "world", Rules: &Rules{SetSlowMode: RoleModerator}, RulesMask: 1 << 20})
		r.mustApply(mod, slow(keyed))
		assert.Equal(h.t, RoleMember, r.newView().room(keyed).Rules.Pin)
	})
}

// TestMessagesOf finds recent messages in a room and in its threads.
func TestMessagesOf(t *testing.T) {
	r := newTeam(t)
	r.mustApply(r.eve, r.text())
	r.nowMS += minuteMS
	for range MaxDelete + 1 {
		r.mustApply(r.eve, r.text())
		r.mustApply(r.alice, r.text())
	}
	thread := r.mustApply(r.eve, &SendMessage{Target: ToRoom(r.room), ThreadRoot: 1, Text: "x"}).Room
	other := r.mustApply(r.eve, &SendMessage{Target: ToUser("alice"), Text: "x"}).Room
	r.mustApply(r.eve, &SendMessage{Target: ToRoom(other), ThreadRoot: 1, Text: "x"})
	r.nowMS += minuteMS
	r.mustApply(r.eve, r.text())

	batches := must.Get(r.newView().MessagesOf(Host, r.room, "eve", r.nowMS-minuteMS, r.nowMS-1, 1000))
	assert.Equal(t, MaxDelete, len(batches[0].Seqs))
	assert.Equal(t, []MessageBatch{{r.room, []uint64{2}}, {thread, []uint64{1}}}, batches[1:])
	assert.Equal(t, 2, len(must.Get(r.newView().MessagesOf(Host, r.room, "eve", 0, r.nowMS, 3))[0].Seqs))
}

// TestMessagesOf_HiddenHistory: one message that the moderator cannot read would
// reject its whole batch.
func TestMessagesOf_HiddenHistory(t *testing.T) {
	r := newTeam(t)
	r.mustApply(r.alice, &UpdateRoom{Room: r.room, Rules: &Rules{HideHistory: true}})
	r.mustApply(r.eve, r.text())
	mod := r.add("mod", RoleModerator)
	r.mustApply(r.eve, r.text())
	r.mustApply(r.eve, &SendMessage{Target: ToRoom(r.room), ThreadRoot: 1, Text: "x"})
	thread := r.mustApply(r.eve, &SendMessage{Target: ToRoom(r.room), ThreadRoot: 2, Text: "x"}).Room

	assert.Equal(t, 3, len(must.Get(r.newView().MessagesOf(Host, r.room, "eve", 0, r.nowMS, 100))))
	batches := must.Get(r.newView().MessagesOf(mod.Account, r.room, "eve", 0, r.nowMS, 100))
	assert.Equal(t, []MessageBatch{{r.room, []uint64{2}}, {thread, []uint64{1}}}, batches)
}

// TestReport_Versions: a report has what its reporter could have read, until an
// erasure.
func TestReport_Versions(t *testing.T) {
	atLevels(t, 4, func(h *harness, hasLevel bool) {
		r := newTeamOf(h, PublicRoom)
		r.mustApply(Actor{}, &AdminSetRecordKeeping{Room: r.room, KeepVersions: new(true)})
		file := statetest.FileID(1)
		r.mustApply(r.eve, &ReserveFile{Id: file, SizeBytes: 1})
		r.mustApply(r.eve, &ConfirmFile{Id: file, Sha256: tokenHash("")})
		r.mustApply(r.eve, &SendMessage{Target: ToRoom(r.room), Text: "insult 1", Attachments: []*Attachment{{Uri: FileScheme + file}}})
		r.mustApply(r.eve, &UpdateMessage{Room: r.room, Seq: 1, Text: "insult 2"})
		late := r.add("late", RoleMember)
		r.mustApply(r.eve, &UpdateMessage{Room: r.room, Seq: 1, Text: "insult 3"})
		r.mustApply(r.eve, &DeleteMessages{Room: r.room, Seqs: []uint64{1}})
		later := r.add("later", RoleMember)

		report := &ReportMessage{Room: r.room, Seq: 1}
		r.checkRejected(later, nil, report, chaterr.ErrNoSuchMessage)
		if !hasLevel {
			r.checkRejected(r.alice, nil, report, chaterr.ErrNoSuchMessage)
			return
		}
		r.mustApply(r.alice, report)
		r.mustApply(late, report)
		assert.Equal(h.t, 1, must.Get(r.newView().LastMessageOf(late.Account, r.room, "eve", 10)))

		r.mustApply(Actor{}, &AdminDeleteRoom{Room: r.room})
		r.cleanDeletedRooms()
		var got [][]string
		must.Get(r.newView().Reports(false, 0, 10, func(m ManagedReport) bool {
			texts := []string{m.Room.Name, m.Message.Sender}
			for _, content := range slices.Concat(m.Versions, []Message{m.Message}) {
				texts = append(texts, content.Text)
			}
			got = append(got, texts)
			r.mustApply(Actor{}, &AdminResolveReport{Report: m.ID})
			return true
		}))
		want := [][]string{{"team", "eve", "insult 1", "insult 2", "insult 3"}, {"team", "eve", "insult 2", "insult 3"}}
		assert.Equal(h.t, want, got)
		assert.Equal(h.t, fileEvidence, r.newView().file(file).Status)
		r.checkUsage()

		assert.True(h.t, r.stores("insult"))
		r.mustApply(r.eve, &DeleteAccount{PasswordVersion: 1, Erase: true})
		r.mustApply(Actor{}, &CleanAccount{Account: r.eve.Account})
		assert.False(h.t, r.stores("insult"))
		assert.Equal(h.t, fileQueued, r.newView().file(file).Status)
	})
}
