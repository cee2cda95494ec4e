package state

import (
	"cmp"
	"fmt"
	"slices"

	"example.com/chat/internal/state/fsmpb"
)

// skipImported moves a read marker past imported messages, which are never unread.
func (r *modelRoom) skipImported(read uint64) uint64 {
	for read < uint64(len(r.messages)) && r.messages[read].importKey != 0 {
		read++
	}
	return read
}

// findImported returns the room or thread that has the message with a key.
func (m *model) findImported(room *modelRoom, key uint64) (in *modelRoom, seq uint64) {
	for _, r := range m.rooms {
		for i, msg := range r.messages {
			if r.top() == room && msg.importKey == key && key != 0 && uint64(i+1) >= r.first {
				return r, uint64(i + 1)
			}
		}
	}
	return nil, 0
}

func (r *modelRoom) isLive() bool {
	return slices.ContainsFunc(r.messages, func(m modelMessage) bool { return m.importKey == 0 })
}

func (m *model) importedAccount(u *ImportedUser) uint64 {
	if m.accountIDs[u.Name] == 0 {
		id := m.newID()
		m.accountIDs[u.Name] = id
		m.accounts[id] = &modelAccount{name: u.Name, passwordVersion: 1, kind: Person, blocks: map[uint64]bool{}}
	}
	return m.accountIDs[u.Name]
}

// importedMember is importedAccount for a member, whom later imports remember.
func (m *model) importedMember(u *ImportedUser) uint64 {
	account := m.importedAccount(u)
	m.importedUsers[u.Name] = cmp.Or(m.importedUsers[u.Name], account)
	return account
}

func (m *model) isDeletedUser(name string) bool {
	return m.importedUsers[name] != 0 && m.accounts[m.importedUsers[name]].deleted
}

// openImportRoom returns 0 if the room or one of its direct users was deleted.
func (m *model) openImportRoom(p *ImportMessages) (room uint64, isNew bool) {
	if len(p.Direct) == 2 {
		first := p.Users[p.Direct[0]]
		second := p.Users[p.Direct[1]]
		if m.isDeletedUser(first.Name) || m.isDeletedUser(second.Name) {
			return 0, false
		}
		a := m.importedMember(first)
		b := m.importedMember(second)
		pair := [2]uint64{min(a, b), max(a, b)}
		if earlier := m.rooms[m.importedRooms[fmt.Sprint(pair)]]; earlier != nil && earlier.deleted {
			return 0, false
		}
		if m.directRooms[pair] == 0 {
			m.directRooms[pair] = m.newRoom(DirectRoom, a, b)
		}
		m.importedRooms[fmt.Sprint(pair)] = m.directRooms[pair]
		return m.directRooms[pair], false
	}

	room = m.importedRooms[p.RoomKey]
	if room == 0 {
		var r Result
		m.ensureRoom(&EnsureRoom{Key: p.RoomKey}, &r)
		room = r.Room
		isNew = true
	}
	m.importedRooms[p.RoomKey] = room
	if m.rooms[room].deleted {
		return 0, false
	}
	return room, isNew
}

// rejectsUser reports whether an import into a room that was not deleted has an
// unconfirmed user who has a password or is not a person.
func (m *model) rejectsUser(p *ImportMessages) bool {
	if room := m.rooms[m.importedRooms[p.RoomKey]]; room != nil && room.deleted {
		return false
	}
	if slices.ContainsFunc(p.Direct, func(user uint32) bool { return m.isDeletedUser(p.Users[user].Name) }) {
		return false
	}

	return slices.ContainsFunc(p.Users, func(u *ImportedUser) bool {
		id := m.accountIDs[u.Name]
		if !u.Unconfirmed || id == 0 || m.importedUsers[u.Name] == id {
			return false
		}
		return m.accounts[id].hasPassword || m.accounts[id].kind != Person
	})
}

func (m *model) importMessages(p *ImportMessages, r *Result) fsmpb.Reason {
	isKeyTaken := p.RoomKey != "" && m.importedRooms[p.RoomKey] == 0 && m.roomByKey(p.RoomKey) != 0
	if m.rejectsUser(p) || isKeyTaken {
		return fsmpb.Reason_REASON_NAME_TAKEN
	}

	var isNew bool
	r.Room = p.Room
	if p.RoomKey != "" || len(p.Direct) == 2 {
		r.Room, isNew = m.openImportRoom(p)
		if r.Room == 0 {
			r.ImportOutcomes = slices.Repeat([]ImportOutcome{ImportRoomDeleted}, len(p.Messages))
			return 0
		}
	}

	room := m.rooms[r.Room]
	switch {
	case r.Room == 0 && len(p.Members)+len(p.Messages) == 0:
		return 0
	case r.Room == 0:
		return fsmpb.Reason_REASON_INVALID
	case room == nil || room.deleted:
		return fsmpb.Reason_REASON_NO_SUCH_ROOM
	}

	for _, user := range p.Members {
		if room.isLive() || room.isDirect() || (!isNew && m.isDeletedUser(p.Users[user].Name)) {
			continue
		}
		if account := m.importedMember(p.Users[user]); room.members[account] == nil || room.members[account].isOnlyAuthor {
			role := RoleMember
			if room.becomesOwner(account) {
				role = RoleOwner
			}
			room.setRole(account, role)
			room.members[account].markRead(uint64(len(room.messages))) // imported messages are never unread
		}
	}

	for _, msg := range p.Messages {
		r.ImportOutcomes = append(r.ImportOutcomes, m.importMessage(room, p, msg))
	}
	return 0
}

func (m *model) importMessage(room *modelRoom, p *ImportMessages, in *ImportedMessage) (outcome ImportOutcome) {
	if r, _ := m.findImported(room, in.Key); r != nil {
		return ImportExists
	}

	to, rootSeq := m.findImported(room, in.ThreadRoot)
	var lastMS int64
	switch {
	case to == nil && in.ThreadRoot != 0:
		to = room
		outcome = ImportWithoutThread
	case to == nil:
		to = room
	case to == room:
		root := room.messages[rootSeq-1]
		to = cmp.Or(m.rooms[root.thread], &modelRoom{})
		lastMS = root.sentMS
	}
	if n := len(to.messages); n > 0 {
		lastMS = to.messages[n-1].sentMS
	}

	switch {
	case room.isLive() || to.isLive():
		return ImportLive
	case in.TimeMs < lastMS:
		return ImportOutOfOrder
	case max(in.TimeMs, in.UpdateTimeMs) > m.nowMS:
		return ImportFromFuture
	}

	if to.kind == 0 {
		thread := m.newRoom(Thread)
		to = m.rooms[thread]
		room.messages[rootSeq-1].thread = thread
		to.parent = room
		to.rootSeq = rootSeq
	}

	author := func(user uint32) uint64 {
		account := m.importedAccount(p.Users[user])
		if room.members[account] == nil {
			room.members[account] = &modelMember{role: RoleNone, hidden: map[uint64]bool{}, isOnlyAuthor: true}
		}
		return account
	}

	msg := modelMessage{sentMS: in.TimeMs, importKey: in.Key, pinned: in.Pinned, reactions: map[string][]uint64{}}
	if r, seq := m.findImported(room, in.ReplyTo); r == to {
		msg.replyTo = seq
	} else if in.ReplyTo != 0 && (to == room || in.ReplyTo != in.ThreadRoot) {
		outcome = cmp.Or(outcome, ImportWithoutReply)
	}
	if in.UpdateTimeMs != 0 {
		msg.revision = 1
	}

	m.setContent(room, &msg, in)
	msg.sender = author(in.Sender)
	for _, v := range in.Versions {
		msg.versions = append(msg.versions, modelVersion{text: v.Text, editor: msg.sender})
	}
	msg.mentions = nil // an import keeps the mention of anybody who has an account
	for _, name := range in.Mentions {
		if account := m.accountIDs[name]; account != 0 {
			msg.mentions = append(msg.mentions, account)
		}
	}
	msg.everMentioned = slices.Clone(msg.mentions)
	for _, r := range in.Reactions {
		for _, user := range r.Users {
			if account := author(user); !slices.Contains(msg.reactions[r.Key], account) {
				msg.reactions[r.Key] = append(msg.reactions[r.Key], account)
			}
		}
	}

	to.messages = append(to.messages, msg)
	for _, member := range to.members {
		member.read = uint64(len(to.messages))
	}
	return outcome
}
