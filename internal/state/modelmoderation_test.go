package state

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/state/fsmpb"
	"example.com/chat/internal/state/statetest"
)

// This file has the parts of the model for mutes, bans, slow mode and
// lifetimes.

type modelRestriction struct {
	endMS            int64
	reason           string
	rank, readerRank Role
	moderator        uint64
	profileChanged   bool
}

// restrict applies a Restrict with which the actor may restrict the account.
func (m *model) restrict(p *Restrict, account uint64, rank Role, r *Result) fsmpb.Reason {
	id := RestrictionID{p.Room, p.Kind, account}
	old := cmp.Or(m.restrictions[id], &modelRestriction{})
	added := &modelRestriction{reason: p.Reason, rank: rank, readerRank: old.readerRank, moderator: m.actor}
	added.profileChanged = old.profileChanged
	if p.DurationMs != 0 {
		added.endMS = m.nowMS + p.DurationMs
	}
	if rank < m.rankOf(id) {
		return fsmpb.Reason_REASON_NOT_ALLOWED
	}

	room := m.rooms[p.Room]
	if room != nil && p.Kind == Ban && !p.Lift && room.dependsOn(account) {
		return fsmpb.Reason_REASON_NOT_ALLOWED
	}

	r.Room = p.Room
	r.Account = account
	if room != nil && room.members[account] == nil {
		room.members[account] = &modelMember{role: RoleNone, hidden: map[uint64]bool{}, isOnlyAuthor: true}
	}
	if p.Lift {
		m.endRestriction(id)
		return 0
	}

	m.restrictions[id] = added
	switch a := m.accounts[account]; {
	case p.Kind == Mute:
	case room == nil:
		a.disabled = true
		a.sessions = nil
		a.hostSession = m.newID()
	default:
		if member := room.members[account]; member.role == RoleReader || member.silenced {
			added.readerRank = max(member.restrictedBy, RoleModerator)
		}
		room.setRole(account, RoleBanned)
		room.restrict(account, rank)
	}
	return 0
}

// dependsOn reports whether a room would lose its owner with an account, or end.
func (r *modelRoom) dependsOn(account uint64) bool {
	isLast := r.role(account) >= RoleReader && r.memberCount() == 1
	return r.role(account) == RoleOwner || (isLast && r.kind == PrivateRoom && r.key == "" && !r.keepsVersions)
}

// rankOf returns the role that can lift a restriction, or 0 if it is not in
// force.
func (m *model) rankOf(id RestrictionID) Role {
	switch room := m.rooms[id.Room]; {
	case id.Kind == Mute:
		return cmp.Or(m.restrictions[id], &modelRestriction{}).rank
	case room == nil && m.accounts[id.Account].disabled:
		return roleOperator
	case room != nil && room.role(id.Account) == RoleBanned:
		return max(room.members[id.Account].restrictedBy, RoleModerator)
	default:
		return 0
	}
}

func (m *model) endRestriction(id RestrictionID) {
	old := cmp.Or(m.restrictions[id], &modelRestriction{})
	delete(m.restrictions, id)
	switch room := m.rooms[id.Room]; {
	case id.Kind == Mute:
	case room == nil:
		m.accounts[id.Account].disabled = false
	case room.role(id.Account) == RoleBanned:
		room.setRole(id.Account, RoleNone)
		room.members[id.Account].silenced = old.readerRank != 0
		room.members[id.Account].restrictedBy = old.readerRank
	}
}

func (m *model) endDueRestrictions() {
	for id, r := range m.restrictions {
		if r.endMS != 0 && r.endMS <= m.nowMS {
			m.endRestriction(id)
			m.endRights()
		}
	}
}

// moderate applies a Restrict of a member.
func (m *model) moderate(room *modelRoom, actor uint64, p *Restrict, r *Result) fsmpb.Reason {
	account := m.accountIDs[p.Name]
	switch {
	case room.isDirect():
		return fsmpb.Reason_REASON_DIRECT_ROOM
	case room.role(actor) < RoleModerator:
		return fsmpb.Reason_REASON_NOT_ALLOWED
	case account == 0:
		return fsmpb.Reason_REASON_NO_SUCH_USER
	case room.role(account) >= room.role(actor):
		return fsmpb.Reason_REASON_NOT_ALLOWED
	case room.members[account] != nil:
	case p.Lift:
		r.Account = account
		return 0
	case p.Kind == Mute:
		return fsmpb.Reason_REASON_NOT_ALLOWED
	case !m.acceptsContact(account, actor):
		return fsmpb.Reason_REASON_NOT_ACCEPTED
	}
	return m.restrict(p, account, room.role(actor), r)
}

func (m *model) adminRestrict(p *Restrict, r *Result) fsmpb.Reason {
	room := m.rooms[p.Room]
	account := m.accountIDs[p.Name]
	switch {
	case p.Room != Everywhere && (room == nil || room.deleted || room.parent != nil):
		return fsmpb.Reason_REASON_NO_SUCH_ROOM
	case account == 0:
		return fsmpb.Reason_REASON_NO_SUCH_USER
	case room != nil && room.isDirect() && (p.Kind == Ban || room.role(account) < RoleReader):
		return fsmpb.Reason_REASON_DIRECT_ROOM
	}
	return m.restrict(p, account, roleOperator, r)
}

// followRestrictions updates the restrictions and lifetimes after a command of
// another kind has succeeded.
func (m *model) followRestrictions(payload proto.Message, r *Result) {
	makePermanent := func(room uint64, name string, rank Role) {
		if ban := m.restrictions[RestrictionID{room, Ban, m.accountIDs[name]}]; ban != nil && rank >= ban.rank {
			ban.endMS = 0
		}
	}

	switch p := payload.(type) {
	case *SetRole:
		if p.Role == RoleBanned {
			makePermanent(p.Room, p.Name, m.rooms[p.Room].role(m.actor))
		}
	case *AdminSetRole:
		if p.Role == RoleBanned {
			makePermanent(p.Room, p.Name, roleOperator)
		}
	case *AdminUpdateAccount:
		makePermanent(Everywhere, p.Name, roleOperator)
	case *ImportMessages:
		if slices.ContainsFunc(r.ImportOutcomes, func(o ImportOutcome) bool { return o <= ImportWithoutThread }) {
			m.rooms[r.Room].idleSinceMS = m.nowMS
		}
	}

	maps.DeleteFunc(m.restrictions, func(id RestrictionID, _ *modelRestriction) bool {
		isRoomGone := id.Room != Everywhere && m.rooms[id.Room].deleted
		return isRoomGone || m.accounts[id.Account].deleted || m.rankOf(id) == 0
	})
}

// isMuted reports whether a mute stops a command of a user.
func (m *model) isMuted(account uint64, payload proto.Message) bool {
	isMutedIn := func(room uint64) bool { return m.restrictions[RestrictionID{room, Mute, account}] != nil }
	directRoom := func(name string) uint64 {
		peer := m.accountIDs[name]
		return m.directRooms[[2]uint64{min(account, peer), max(account, peer)}]
	}

	id := RoomOf(payload)
	var isSeen bool
	switch p := payload.(type) {
	case *SendMessage:
		isSeen = true
		id = cmp.Or(id, m.roomByKey(p.GetRoomKey()), directRoom(p.GetName()))
	case *UpdateMessage, *StopMessage, *PinMessage, *UpdateRoom, *DeleteRoom, *Restrict, *CreateRoom:
		isSeen = true
	case *AppendMessage:
		isSeen = p.Text != "" || len(p.Choices) > 0
	case *React:
		isSeen = !p.Remove || p.Everybody
	case *DeleteMessages:
		isSeen = m.rooms[id].hasMessageOfOther(account, p.Seqs[0])
	case *SetRole:
		isSeen = m.accountIDs[p.Name] != account
	case *OpenDirectRoom:
		isSeen = directRoom(p.Name) == 0
	case *UpdateAccount:
		isSeen = m.addsToProfile(account, p)
		for other, room := range m.rooms {
			byOperator := m.rankOf(RestrictionID{other, Mute, account}) == roleOperator
			if isSeen && isMutedIn(other) && (byOperator || room.role(account) >= RoleReader) {
				return true
			}
		}
	}
	if !isSeen || isMutedIn(Everywhere) {
		return isSeen
	}

	room := m.rooms[id]
	if room == nil || !room.isVisible(account) || room.role(account) < RoleReader {
		return false
	}
	return isMutedIn(m.idOf(room.top()))
}

// addsToProfile relies on the generator, which repeats no text but an avatar.
func (m *model) addsToProfile(account uint64, p *UpdateAccount) bool {
	return p.DisplayName != nil || (p.GetAvatarUri() != "" && p.GetAvatarUri() != m.accounts[account].avatar)
}

func (m *model) noteProfileChange(account uint64) {
	for id, r := range m.restrictions {
		if id.Kind == Mute && id.Account == account {
			r.profileChanged = true
		}
	}
}

// hasMessageOfOther reports whether a room, which may be nil, shows an account a
// message that is not its own.
func (r *modelRoom) hasMessageOfOther(account, seq uint64) bool {
	if r == nil || r.deleted || !r.top().isVisible(account) || r.role(account) < RoleReader {
		return false
	}
	if seq < r.first || seq > uint64(len(r.messages)) {
		return false
	}
	msg := r.messages[seq-1]
	return msg.sender != account && (msg.payer != account || msg.typ != "")
}

func (m *model) idOf(room *modelRoom) uint64 {
	for id, r := range m.rooms {
		if r == room {
			return id
		}
	}
	return 0
}

// setSlowMode applies the update of a member who does not own the room. The
// generator only turns the slow mode off.
func (r *modelRoom) setSlowMode(role Role) fsmpb.Reason {
	needed := RoleModerator
	if r.key != "" {
		needed = fsmpb.Role_ROLE_NOBODY
	}
	if role < cmp.Or(r.rules.GetSetSlowMode(), needed) {
		return fsmpb.Reason_REASON_NOT_ALLOWED
	}
	return 0
}

func (m *model) expireRooms(beforeMS int64) {
	for _, room := range m.rooms {
		activeMS := room.idleSinceMS
		for _, r := range m.rooms {
			if n := len(r.messages); r.top() == room && n > 0 && r.messages[n-1].importKey == 0 {
				activeMS = max(activeMS, r.messages[n-1].sentMS)
			}
		}
		if room.deleteAfterMS != 0 && !room.isHeld && activeMS+room.deleteAfterMS < beforeMS {
			room.deleted = true
		}
	}
}

// hasReadableVersion reports whether a message was changed since a member's
// last join.
func (r *modelRoom) hasReadableVersion(account uint64, msg *modelMessage) bool {
	joined := r.top().members[account].joined
	return slices.ContainsFunc(msg.versions, func(v modelVersion) bool { return v.joins >= joined })
}

// checkRestrictions compares what operators list, and what each user learns.
func (m *model) checkRestrictions(h *harness, v *View) {
	h.t.Helper()
	describe := func(id RestrictionID) string {
		r := cmp.Or(m.restrictions[id], &modelRestriction{})
		return fmt.Sprintln(id, r.endMS, m.rankOf(id), m.sender(&modelMessage{sender: r.moderator}).name)
	}

	var all []RestrictionID
	for _, room := range append(slices.Collect(maps.Keys(m.rooms)), Everywhere) {
		for _, account := range m.accountIDs {
			isListed := room == Everywhere || (!m.rooms[room].deleted && m.rooms[room].parent == nil)
			for _, id := range []RestrictionID{{room, Mute, account}, {room, Ban, account}} {
				if isListed && m.rankOf(id) != 0 {
					all = append(all, id)
				}
			}
			if isListed {
				m.checkOwnRestriction(h, v, room, account)
			}
		}
	}
	slices.SortFunc(all, compareRestrictionIDs)

	queries := []RestrictionQuery{{}}
	for _, id := range all {
		queries = append(queries, RestrictionQuery{Account: id.Account})
		if id.Room != Everywhere {
			queries = append(queries, RestrictionQuery{Room: id.Room}, RestrictionQuery{Room: id.Room, Account: id.Account})
		}
	}

	for _, q := range queries {
		var got, want []string
		for _, id := range all {
			matches := (q.Room == 0 || q.Room == id.Room) && (q.Account == 0 || q.Account == id.Account)
			if matches && (q != RestrictionQuery{} || m.restrictions[id] != nil) {
				want = append(want, describe(id))
			}
		}

		q.Rank = roleOperator
		for next, more := (RestrictionID{}), true; more; more = next != (RestrictionID{}) {
			next, _ = v.Restrictions(q, next, 3, func(r Restriction) bool {
				got = append(got, fmt.Sprintln(r.RestrictionID, r.EndTimeMS, r.Rank, r.Moderator))
				return false
			})
		}
		assert.NoError(h.t, v.Err())
		assert.Equal(h.t, want, got, "query %+v", q)
	}
}

func (m *model) checkOwnRestriction(h *harness, v *View, room, account uint64) {
	h.t.Helper()
	a, _, _ := v.Account(account)
	got := a.Restriction
	if room != Everywhere {
		r, err := v.VisibleRoom(account, room)
		if err != nil {
			return
		}
		got = r.Restriction
	}

	want := cmp.Or(m.restrictions[RestrictionID{room, Ban, account}], m.restrictions[RestrictionID{room, Mute, account}])
	if (want != nil) != (got.Kind != 0) || (want != nil && got.EndTimeMS != want.endMS) || got.Moderator != "" {
		h.t.Fatalf("account %d sees the restriction %+v in room %d, want %+v", account, got, room, want)
	}
}

// checkModerationRecords checks the invariants of MODERATION.md.
func (h *harness) checkModerationRecords() {
	h.t.Helper()
	r := &reader{store: h.db}
	got := map[string]int{}
	want := map[string]int{}
	r.scan(nil, nil, func(k, v []byte) bool {
		switch {
		case k[0] == keyRestriction:
			id := parseRestrictionKey(k)
			rec := decodeAs[fsmpb.Restriction](r, k, v)
			for _, entry := range restrictionListKeys(id, rec) {
				want[string(entry)]++
			}
			if id.Room != Everywhere {
				want[string(detailsKey(id.Room))]++
			}
			if id.Kind == Mute && r.activeAccount(id.Account) != nil {
				want[string(accountKey(id.Account))]++
			}

			isBanned := r.storedMember(id.Account, id.Room).GetRole() == RoleBanned ||
				(id.Room == Everywhere && r.account(id.Account).Disabled)
			bound := h.state.meta.RestrictionEndMs
			isMissed := rec.EndTimeMs != 0 && (bound == 0 || bound > rec.EndTimeMs)
			if (id.Kind == Ban && !isBanned) || isMissed {
				h.t.Errorf("restriction %v is %v; banned: %t; first end: %d", id, rec, isBanned, bound)
			}
		case k[0] == keyRoom:
			rec := decodeAs[fsmpb.Room](r, k, v)
			if rec.DeleteAfterMs != 0 && rec.DeleteTimeMs == 0 && !rec.LegalHold {
				want[string(lifetimeKey(min(rec.ExpiryCheckMs, lifetimeEndMS(rec)), parseIDKey(k)))]++
			}
		case k[0] == keyFollowed:
			if thread := r.readID(k); r.room(thread) == nil {
				h.t.Errorf("account %d follows the forgotten thread %d", parseIDKey(k), thread)
			}
		case isInList(k, listRemnants), isInList(k, listFollowers):
			if room, list := parseListKey(k); r.room(room) == nil {
				h.t.Errorf("the forgotten room %d has an entry in the list %d", room, list)
			}
		case k[0] == keyDetails:
			got[string(k)] = int(decodeAs[fsmpb.RoomDetails](r, k, v).Restrictions)
		case k[0] == keyAccount:
			got[string(k)] = int(decodeAs[fsmpb.Account](r, k, v).Mutes)
		case isInList(k, listMuted), isInList(k, listImposed), isInList(k, listRestrictionEnds), isInList(k, listLifetimes):
			got[string(k)]++
		}
		return true
	})

	maps.DeleteFunc(got, func(_ string, n int) bool { return n == 0 })
	assert.NoError(h.t, r.err)
	assert.Equal(h.t, want, got, "counts and lists after entry %d", h.index)
}

// TestModel_Restrictions is TestModel for one room in which users of all ranks
// are muted, banned and promoted all the time.
func TestModel_Restrictions(t *testing.T) {
	randomized.Run(t, randomized.Seeds{Count: heavy.Choose(4, 100)}, func(t *testing.T, seed uint64) {
		h := newHarness(t)
		m := newModel()
		g := statetest.NewGenerator(seed)
		apply := m.applyBoth(h)

		users := make([]Actor, 5)
		for i := range users {
			users[i].Account = apply(Actor{}, &RegisterAccount{Name: fmt.Sprint("user", i), PasswordHash: noPassword}).Account
			users[i].Session = users[i].Account
		}
		room := apply(users[0], &CreateRoom{Name: "room"}).Room
		apply(users[0], &SendMessage{Target: ToRoom(room), Text: "x"})

		for range 1000 {
			h.nowMS += g.Int64N(4000)
			m.nowMS = h.nowMS
			actor := users[g.IntN(len(users))]
			actor.Session = cmp.Or(m.accounts[actor.Account].hostSession, actor.Account)
			name := fmt.Sprint("user", g.IntN(len(users)))
			role := RoleBanned + Role(g.IntN(7))
			endBan := role == RoleNone && g.IntN(2) == 0

			switch n := g.IntN(60); {
			case n < 1:
				apply(Actor{}, &AdminUpdateAccount{Name: name, Disabled: new(g.IntN(4) == 0), EndSessions: true})
			case n < 3:
				apply(Actor{}, &AdminRestrict{Restrict: g.Restrict(Everywhere, name)})
			case n < 6:
				apply(Actor{}, &AdminRestrict{Restrict: g.Restrict(room, name)})
			case n < 12:
				apply(Actor{}, &AdminSetRole{Room: room, Name: name, Role: role, EndBan: endBan})
			case n < 28:
				apply(actor, g.Restrict(room, name))
			case n < 38:
				apply(actor, &SetRole{Room: room, Name: name, Role: role, EndBan: endBan})
			case n < 46:
				apply(actor, &JoinRoom{Room: room})
			case n < 48:
				apply(actor, &LeaveRoom{Room: room})
			case n < 50:
				apply(actor, &UpdateAccount{DisplayName: new(fmt.Sprint(h.index)), RejectNewContacts: new(false)})
			case n < 53:
				apply(actor, &React{Room: room, Seq: 1, Key: "key0", Remove: n == 50})
			case n < 55:
				apply(actor, &DeleteMessages{Room: room, Seqs: []uint64{2 + g.Uint64N(uint64(len(m.rooms[room].messages)))}})
			default:
				apply(actor, &SendMessage{Target: ToRoom(room), Text: "x", ThreadRoot: g.Uint64N(2)})
			}

			if g.IntN(40) == 0 {
				m.checkViews(h)
			}
		}
	})
}
