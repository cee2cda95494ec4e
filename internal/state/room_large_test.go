package state

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/dev/randomized"
)

// limitMemberEvents replaces MaxMembersWithEvents until the end of a test,
// unless n is 0.
func limitMemberEvents(t testing.TB, n uint64) {
	SetTestMemberEventLimit(n)
	t.Cleanup(func() { SetTestMemberEventLimit(0) })
}

// newCrowd returns a public room with its owner, and n users who have not
// joined it.
func (h *harness) newCrowd(n int) (room uint64, owner Actor, users []Actor) {
	owner = h.addUser("owner")
	for i := range n {
		users = append(users, h.addUser(fmt.Sprint("user", i)))
	}
	return h.mustApply(owner, &CreateRoom{Name: "crowd"}).Room, owner, users
}

func (h *harness) joinAll(room uint64, users []Actor) {
	for _, u := range users {
		h.mustApply(u, &JoinRoom{Room: room})
	}
}

func countKind(events []Event, kind Kind) int {
	return len(slices.DeleteFunc(slices.Clone(events), func(e Event) bool { return e.Kind != kind }))
}

// TestLargeRoom_Joins: a join to a large room reaches its account and the
// sinks, but no other member. A resumption does not read these joins.
func TestLargeRoom_Joins(t *testing.T) {
	const limit, joins = 10, 300
	limitMemberEvents(t, limit)
	h := newHarness(t)
	room, owner, users := h.newCrowd(joins)
	h.addSink("sink")
	from := cursor.EndOf(h.index)
	before := len(h.liveEvents(owner.Account))
	h.joinAll(room, users)

	if got := countKind(h.liveEvents(owner.Account)[before:], MemberChanged); got != limit-1 {
		t.Errorf("the owner has received %d joins, want only the %d to the small room", got, limit-1)
	}

	v := h.newView()
	reads := 0
	countReads(v, &reads)
	missed, _, _, err := v.EventsSince(owner.Account, from, 100, new(Backlog))
	if err != nil || len(missed) != 1 || missed[0].Kind != RoomChanged || reads > limit+20 {
		t.Errorf("the owner resumes with %v, %v and %d reads, want one RoomChanged", formatEvents(missed), err, reads)
	}

	last := users[joins-1].Account
	for _, events := range [][]Event{h.liveEvents(last), h.eventsSince(last, from, 100)} {
		if countKind(events, MemberChanged) != 1 || events[0].Account != last {
			t.Errorf("the last user has the events %v, want the own join", formatEvents(events))
		}
	}
	if got := h.waitingEvents("sink"); len(got) != joins || got[joins-1].Account != last {
		t.Errorf("the sink gets %d events, want only the %d joins", len(got), joins)
	}
}

// memberList is what a client knows about the members of a room, if it follows
// the rules of EventService.Subscribe.
type memberList struct {
	roles map[uint64]Role
	count uint64 // of the last RoomChanged
}

func (l *memberList) apply(events []Event, current map[uint64]Role) {
	for _, e := range events {
		switch o := e.Object.(type) {
		case Member:
			l.roles[o.Account] = o.Role
		case Room:
			l.roles = maps.Clone(current)
			l.count = o.Members
		}
	}
}

// TestLargeRoom_MemberList lets a room cross the limit in both directions. A
// live client and a client that resumes know all members of a small room. Of a
// large room, they know the special roles, and the number of members within
// 1 %.
func TestLargeRoom_MemberList(t *testing.T) {
	const limit, active = 300, 16
	limitMemberEvents(t, limit)
	h := newHarness(t)
	rnd := randomized.Rand(t)
	room, owner, users := h.newCrowd(limit + active/2)
	h.joinAll(room, users[active:])

	current := map[uint64]Role{}
	for _, u := range users[:active] {
		current[u.Account] = RoleNone
	}
	live := &memberList{roles: maps.Clone(current)}
	resumed := &memberList{roles: maps.Clone(current)}
	from := cursor.EndOf(h.index)
	sizes := map[bool]int{}

	for step := range 500 {
		i := rnd.IntN(active)
		seen := len(h.events)
		switch wantsJoin := step/50%2 == 0; {
		case rnd.IntN(4) == 0:
			role := RoleBanned + Role(rnd.IntN(int(RoleOwner-RoleBanned)))
			endBan := role == RoleNone && current[users[i].Account] == RoleBanned
			h.apply(owner, nil, &SetRole{Room: room, Name: fmt.Sprint("user", i), Role: role, EndBan: endBan})
		case wantsJoin:
			h.apply(users[i], nil, &JoinRoom{Room: room})
		default:
			h.apply(users[i], nil, &LeaveRoom{Room: room})
		}

		v := h.newView()
		rec := v.room(room)
		current[users[i].Account] = roleOf(rec, users[i].Account, v.member(users[i].Account, room))
		isLarge := rec.Members > limit
		sizes[isLarge]++
		check := func(name string, l *memberList) {
			for account, want := range current {
				got := l.roles[account]
				isExact := !isLarge || min(got, want) == RoleBanned || max(got, want) >= RoleModerator
				if got != want && isExact {
					t.Fatalf("step %d, %d members: the %s client has %v, want %v", step, rec.Members, name, got, want)
				}
			}
			if isLarge && max(l.count, rec.Members)-min(l.count, rec.Members) > rec.Members/100 {
				t.Fatalf("step %d: the %s client counts %d members, want %d", step, name, l.count, rec.Members)
			}
		}

		shared := slices.DeleteFunc(slices.Clone(h.events[seen:]), func(e Event) bool { return e.AccountOnly })
		live.apply(shared, current)
		check("live", live)
		if rnd.IntN(20) == 0 {
			resumed.apply(h.eventsSince(owner.Account, from, 1+rnd.IntN(5)), current)
			from = cursor.EndOf(h.index)
			check("resumed", resumed)
		}
	}

	if randomized.IsFixed() && min(sizes[false], sizes[true]) < 50 {
		t.Errorf("the room was large in %d steps and small in %d, want both often", sizes[true], sizes[false])
	}
}

func TestNeedsAnnouncement(t *testing.T) {
	events := 0
	announced := uint64(0)
	for members := range uint64(100_001) {
		if needsAnnouncement(announced, members, false) {
			events++
			announced = members
		}
	}
	if events > 500 || announced < 99_000 {
		t.Errorf("100,000 joins cause %d events, and the last has %d members", events, announced)
	}
}
