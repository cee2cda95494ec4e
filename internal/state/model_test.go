package state

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/state/fsmpb"
	"example.com/chat/internal/state/statetest"
)

// model implements the rules of the state in the simplest way, with maps.
type model struct {
	lastID           uint64 // of accounts, sessions and rooms
	accounts         map[uint64]*modelAccount
	accountIDs       map[string]uint64 // by name, without deleted accounts
	rooms            map[uint64]*modelRoom
	heldNames        map[string]int64     // the time at which the account was deleted
	heldRooms        map[string]modelHold // by skeleton
	publicRooms      map[string]uint64    // by skeleton
	directRooms      map[[2]uint64]uint64 // by both accounts, in ascending order
	done             map[string]*Result   // by operation ID
	saved            map[string]bool      // by account, room and number of the message
	nowMS            int64
	bucketGeneration string
	window           modelWindow
	backupKey        string
	removed          []string // ID of each removed server and its operator, in the order of the marks
	index            uint64   // of the current entry
	actor            uint64   // of the current command
	sinks            map[string]*modelSink
	reports          []uint64
	files            map[string]*modelFile
	settings         *Settings // nil for the defaults, whose edit window is longer than the test

	importedRooms, importedUsers map[string]uint64 // of the first import, by key and by name

	deletedKinds map[string]AccountKind // of the last deleted account with each name
	erasable     map[string]int64       // the time of the last deletion without an erasure, by name

	restrictions map[RestrictionID]*modelRestriction
}

type modelAccount struct {
	name            string
	passwordVersion uint64
	sessions        []uint64
	hostSession     uint64            // 0 for the ID of the account
	devices         map[uint64]string // push tokens of the host session, by the IDs in sessions
	deleted         bool
	displayName     string
	avatar          string
	nameFromHost    bool
	rejectsContacts bool
	reports         int // the test ends on its first day
	blocks          map[uint64]bool
	kind            AccountKind
	hostBot         bool
	operator        bool
	hasPassword     bool
	hasLoggedIn     bool
	wasGivenKind    bool
	disabled        bool
}

func newModel() *model {
	return &model{
		accounts:      map[uint64]*modelAccount{},
		accountIDs:    map[string]uint64{},
		rooms:         map[uint64]*modelRoom{},
		publicRooms:   map[string]uint64{},
		directRooms:   map[[2]uint64]uint64{},
		done:          map[string]*Result{},
		saved:         map[string]bool{},
		sinks:         map[string]*modelSink{},
		heldNames:     map[string]int64{},
		deletedKinds:  map[string]AccountKind{},
		erasable:      map[string]int64{},
		heldRooms:     map[string]modelHold{},
		importedRooms: map[string]uint64{},
		importedUsers: map[string]uint64{},
		files:         map[string]*modelFile{},
		restrictions:  map[RestrictionID]*modelRestriction{},
	}
}

func (m *model) newID() uint64 {
	m.lastID++
	return m.lastID
}

// apply returns the result of a command, without its position and time.
func (m *model) apply(actor Actor, operationID []byte, payload proto.Message) *Result {
	m.endDueRestrictions()
	if isHostPayload(payload) && actor != (Actor{}) {
		return newRejection(fsmpb.Reason_REASON_NOT_ALLOWED)
	}
	if actor != (Actor{}) && !slices.Contains(m.accounts[actor.Account].sessions, actor.Session) && !m.isHostSession(actor) {
		return newRejection(fsmpb.Reason_REASON_UNAUTHENTICATED)
	}
	if isAdminPayload(payload) && actor != (Actor{}) && !m.accounts[actor.Account].operator {
		return newRejection(fsmpb.Reason_REASON_NOT_ALLOWED)
	}

	if first := m.done[string(operationID)]; first != nil {
		first = proto.CloneOf(first)
		first.Duplicate = true
		return first
	}

	m.actor = actor.Account
	if actor != (Actor{}) && m.isMuted(actor.Account, payload) {
		return newRejection(fsmpb.Reason_REASON_MUTED)
	}

	update, _ := payload.(*UpdateAccount)
	changesProfile := update != nil && m.addsToProfile(actor.Account, update)

	r := &Result{}
	r.Reason = m.applyPayload(actor, payload, r)
	if r.Reason != fsmpb.Reason_REASON_UNSPECIFIED {
		return newRejection(r.Reason)
	}

	if changesProfile {
		m.noteProfileChange(actor.Account)
	}
	m.endRights()
	m.followRestrictions(payload, r)
	m.done[string(operationID)] = r
	if _, ok := payload.(*RecordRejection); ok {
		m.done[string(operationID)] = newRejection(fsmpb.Reason_REASON_NOT_ALLOWED)
	}
	return r
}

func (m *model) applyPayload(actor Actor, payload proto.Message, r *Result) fsmpb.Reason {
	if isAdminPayload(payload) {
		return m.applyAdmin(actor, payload, r)
	}

	switch p := payload.(type) {
	case *ReserveFile, *ConfirmFile, *AbandonFiles, *QueueOrphanFiles, *ForgetFiles:
		return m.changeFiles(actor.Account, payload)
	case *EnsureRoom:
		return m.ensureRoom(p, r)
	case *RemoveMembers:
		return m.removeMembers(p, r)
	case *ImportMessages:
		return m.importMessages(p, r)
	case *PostMessage:
		return m.postMessage(p, r)
	case *UpdatePost:
		return m.updatePost(p.Update, r)
	case *AppendPost:
		msg, reason := m.anyMessage(p.Append.Room, p.Append.Seq)
		r.Room = p.Append.Room
		r.Seq = p.Append.Seq
		if reason != 0 {
			return reason
		}
		return msg.append(p.Append, m.hasDeletedPayer(msg))
	case *InterruptMessages:
		for _, seen := range p.Messages {
			msg, reason := m.anyMessage(seen.Room, seen.Seq)
			if reason == 0 && msg.stream == StreamOpen && len(msg.text) == int(seen.TextBytes) {
				msg.stream = StreamInterrupted
			}
		}
		return 0
	case *CreateGuest:
		return m.createGuest(p, r)
	case *RegisterAccount:
		if p.PasswordHash != noPassword && m.settings.GetRegistrationClosed() {
			return fsmpb.Reason_REASON_REGISTRATION_CLOSED
		}
		return m.registerAccount(p, r)
	case *SetHostProfile:
		a := m.accounts[p.Account]
		if a == nil || a.deleted {
			return fsmpb.Reason_REASON_NO_SUCH_USER
		}
		if reason := m.setHostKind(a, p.Kind); reason != 0 {
			return reason
		}
		r.Account = p.Account
		if p.DisplayName != "" {
			a.displayName = p.DisplayName
			a.nameFromHost = true
		}
		return 0
	case *CreateSession:
		return m.createSession(p, r)
	case *RevokeSession, *ChangePassword, *DeleteAccount, *UpdateAccount, *BlockAccount, *UpdateSession:
		r.Account = actor.Account
		return m.changeAccount(actor, payload, r)
	case *RenewSession:
		m.accounts[actor.Account].hasLoggedIn = true
		return 0
	case *RecordRejection, *ExpireGuest, *CleanRevocation, *ExpireOperations, *ExpireRestrictions:
		return 0
	case *ForgetRoom: // the generator cleans no room with a key
		return 0
	case *ExpireRooms:
		m.expireRooms(p.BeforeMs)
		return 0
	case *ExpireInvitations:
		for _, room := range m.rooms {
			for account, member := range room.members {
				if member.hasInvitation() && member.invitedMS < p.BeforeMs {
					room.setRole(account, RoleNone)
				}
			}
		}
		return 0
	case *ExpireNames:
		maps.DeleteFunc(m.heldNames, func(_ string, deleteMS int64) bool { return deleteMS < p.BeforeMs })
		maps.DeleteFunc(m.erasable, func(_ string, deleteMS int64) bool { return deleteMS < p.BeforeMs })
		maps.DeleteFunc(m.heldRooms, func(_ string, h modelHold) bool { return h.timeMS < p.BeforeMs })
		return 0
	case *RemoveServers:
		return m.markServers(p.ServerIds, func(id string) { m.removed = append(m.removed, id+" "+p.Operator) })
	case *CleanRoom:
		r.Room = p.Room
		if m.rooms[p.Room] == nil || !m.rooms[p.Room].deleted {
			return fsmpb.Reason_REASON_INVALID
		}
		return 0
	case *TrimRoom:
		room := m.rooms[p.Room]
		if room == nil || room.deleted || p.FirstSeq > uint64(len(room.messages))+1 {
			return fsmpb.Reason_REASON_INVALID
		}
		if room.top().isHeld {
			return fsmpb.Reason_REASON_LEGAL_HOLD
		}
		if room.parent != nil && room.rootSeq >= room.parent.first {
			return fsmpb.Reason_REASON_INVALID
		}
		room.first = max(room.first, p.FirstSeq)
		room.deleted = room.parent != nil && room.first > uint64(len(room.messages))
		r.Room = p.Room
		r.Seq = room.first
		return 0
	case *CleanReactions:
		if m.rooms[p.Room] == nil {
			return fsmpb.Reason_REASON_INVALID
		}
		return 0
	case *CleanAccount:
		r.Account = p.Account
		if m.accounts[p.Account] == nil || !m.accounts[p.Account].deleted {
			return fsmpb.Reason_REASON_INVALID
		}
		return 0
	case *EraseMessages:
		return m.eraseMessages(p, r)
	case *RegisterSink, *AdvanceSink, *SkipSinkEvents:
		return m.changeSink(payload)
	case *TrimSinkEvents:
		return 0
	case *RemovePushToken:
		if account := m.accountIDs[p.Name]; account != 0 {
			a := m.accounts[account]
			a.sessions = slices.DeleteFunc(a.sessions, func(s uint64) bool { return a.devices[s] == p.PushToken })
		}
		return 0
	case *DeleteReports:
		m.reports = slices.DeleteFunc(m.reports, func(id uint64) bool { return slices.Contains(p.Reports, id) })
		return 0
	case *ReplaceBucketGeneration:
		if p.Id == "" {
			return fsmpb.Reason_REASON_INVALID
		} else if p.OldId == m.bucketGeneration {
			m.bucketGeneration = p.Id
		}
		return 0
	case *ExtendBackupWindow:
		return m.window.extend(p, m.nowMS)
	case *ReplaceBackupKey:
		if p.Fingerprint == "" {
			return fsmpb.Reason_REASON_INVALID
		} else if p.OldIndex == 0 && m.backupKey == "" { // other generated indexes never match
			m.backupKey = p.Fingerprint
		}
		return 0
	case *KeepServers:
		return m.markServers(p.ServerIds, func(string) {})
	case *CreateRoom:
		kind := cmp.Or(p.Kind, PublicRoom)
		switch {
		case kind == DirectRoom:
			return fsmpb.Reason_REASON_INVALID
		case m.accounts[actor.Account].kind == Guest:
			return fsmpb.Reason_REASON_NOT_ALLOWED
		case kind == PublicRoom && m.isRoomNameTaken(p.Skeleton, actor.Account):
			return fsmpb.Reason_REASON_NAME_TAKEN
		}

		r.Room = m.newRoom(kind, actor.Account)
		room := m.rooms[r.Room]
		room.name = p.Name
		room.topic = p.Topic
		room.creator = actor.Account
		if kind == PublicRoom {
			m.publicRooms[p.Skeleton] = r.Room
			room.skeleton = p.Skeleton
			delete(m.heldRooms, p.Skeleton)
		}
		room.members[actor.Account].role = RoleOwner
		return 0
	case *OpenDirectRoom:
		return m.openDirectRoom(actor.Account, p.Name, r)
	case *SendMessage:
		if key := p.GetRoomKey(); key != "" {
			r.Room = m.roomByKey(key)
			if r.Room == 0 || m.rooms[r.Room].role(actor.Account) < RoleReader {
				return fsmpb.Reason_REASON_NO_SUCH_ROOM
			}
		} else if to, ok := p.Target.(*fsmpb.SendMessage_Name); !ok {
			r.Room = p.GetRoom()
		} else if reason := m.openDirectRoom(actor.Account, to.Name, r); reason != 0 {
			return reason
		}

		if p.ThreadRoot != 0 {
			return m.sendToThread(actor.Account, p, r)
		}
	case *UpdateNotificationSettings:
		r.Room = p.Room
	case *JoinRoom:
		r.Room = p.Room
	case *LeaveRoom:
		r.Room = p.Room
	case *ArchiveRoom:
		r.Room = p.Room
	case *HideMessages:
		r.Room = p.Room
	case *MarkRead:
		r.Room = p.Room
	case *SetRole:
		r.Room = p.Room
	case *Restrict:
		r.Room = p.Room
	case *UpdateRoom:
		r.Room = p.Room
	case *DeleteMessages:
		r.Room = p.Room
	case *DeleteRoom:
		r.Room = p.Room
	case *UpdateMessage:
		r.Room = p.Room
		r.Seq = p.Seq
	case *AppendMessage:
		r.Room = p.Room
		r.Seq = p.Seq
	case *StopMessage:
		r.Room = p.Room
		r.Seq = p.Seq
	case *React:
		r.Room = p.Room
		r.Seq = p.Seq
	case *PinMessage:
		r.Room = p.Room
		r.Seq = p.Seq
	case *ReportMessage:
		r.Room = p.Room
		r.Seq = p.Seq
	case *SaveMessage:
		r.Room = p.Room
		r.Seq = p.Seq
		k := fmt.Sprint(actor.Account, p.Room, p.Seq)
		if m.saved[k] != p.Remove {
			return 0
		}

		reason := fsmpb.Reason(0)
		if !p.Remove {
			reason = m.changeRoom(actor.Account, payload, r)
		}
		if reason == 0 {
			m.saved[k] = !p.Remove
		}
		return reason
	}

	return m.changeRoom(actor.Account, payload, r)
}

func (m *model) isNameTaken(name string) bool {
	return m.accountIDs[name] != 0 || m.heldNames[name] != 0
}

// modelHold is the former name of a public room.
type modelHold struct {
	timeMS int64
	owner  uint64
}

func (m *model) isRoomNameTaken(skeleton string, owner uint64) bool {
	hold, isHeld := m.heldRooms[skeleton]
	return m.publicRooms[skeleton] != 0 || (isHeld && hold.owner != owner)
}

func (m *model) holdRoomName(room *modelRoom) {
	delete(m.publicRooms, room.skeleton)
	m.heldRooms[room.skeleton] = modelHold{m.nowMS, room.ownerID()}
}

func (r *modelRoom) ownerID() uint64 {
	for account := range r.members {
		if r.role(account) == RoleOwner {
			return account
		}
	}
	return 0
}

func (m *model) registerAccount(p *RegisterAccount, r *Result) fsmpb.Reason {
	switch {
	case !m.isNameTaken(p.Name):
	case p.PasswordHash != noPassword, m.accountIDs[p.Name] != 0:
		return fsmpb.Reason_REASON_NAME_TAKEN
	case !p.Recreates:
		return fsmpb.Reason_REASON_NO_SUCH_USER
	}

	r.Account = m.newID()
	m.accountIDs[p.Name] = r.Account
	m.accounts[r.Account] = &modelAccount{
		name:            p.Name,
		passwordVersion: 1,
		kind:            Person,
		hasPassword:     p.PasswordHash != "" && p.PasswordHash != noPassword,
		blocks:          map[uint64]bool{},
	}
	if p.Guest {
		return m.setHostKind(m.accounts[r.Account], Guest)
	}
	return 0
}

func (m *model) setHostKind(a *modelAccount, kind AccountKind) fsmpb.Reason {
	switch {
	case kind == Guest && a.kind != Guest:
		if a.wasGivenKind || a.kind == Bot || a.hasLoggedIn || a.operator {
			return fsmpb.Reason_REASON_NOT_ALLOWED
		}
		a.kind = Guest
		a.hasLoggedIn = true
	case kind == Person && a.kind == Guest:
		a.kind = Person
		a.sessions = nil
		a.hostSession = m.newID()
	}
	return 0
}

func (m *model) createSession(p *CreateSession, r *Result) fsmpb.Reason {
	a := m.accounts[p.Account]
	switch {
	case a == nil || a.deleted:
		return fsmpb.Reason_REASON_NO_SUCH_USER
	case a.passwordVersion != p.PasswordVersion:
		return fsmpb.Reason_REASON_PASSWORD_CHANGED
	case a.disabled:
		return fsmpb.Reason_REASON_ACCOUNT_DISABLED
	}

	a.hasLoggedIn = true
	r.Account = p.Account
	r.Session = m.newID()
	a.sessions = append(slices.DeleteFunc(a.sessions, func(s uint64) bool { return s == p.Replaces }), r.Session)
	a.sessions = a.sessions[max(0, len(a.sessions)-MaxSessions):]
	return 0
}

func (m *model) isHostSession(actor Actor) bool {
	a := m.accounts[actor.Account]
	return !a.deleted && !a.disabled && actor.Session == cmp.Or(a.hostSession, actor.Account)
}

func (m *model) changeAccount(actor Actor, payload proto.Message, r *Result) fsmpb.Reason {
	a := m.accounts[actor.Account]
	switch p := payload.(type) {
	case *RevokeSession:
		a.sessions = slices.DeleteFunc(a.sessions, func(s uint64) bool { return p.All || s == cmp.Or(p.Session, actor.Session) })
		if p.All || m.isHostSession(Actor{actor.Account, cmp.Or(p.Session, actor.Session)}) {
			a.hostSession = m.newID()
			a.sessions = slices.DeleteFunc(a.sessions, func(s uint64) bool { return a.devices[s] != "" })
		}
	case *UpdateSession:
		for _, other := range m.accounts {
			other.sessions = slices.DeleteFunc(other.sessions, func(s uint64) bool { return other.devices[s] == *p.PushToken })
		}
		if m.isHostSession(actor) {
			id := m.newID()
			a.hasLoggedIn = true
			a.sessions = append(a.sessions, id)
			a.sessions = a.sessions[max(0, len(a.sessions)-MaxSessions):]
			if a.devices == nil {
				a.devices = map[uint64]string{}
			}
			a.devices[id] = *p.PushToken
		}
	case *UpdateAccount:
		if p.AvatarUri != nil { // the generator sets nothing else then
			return m.setAvatar(actor.Account, &a.avatar, *p.AvatarUri)
		}
		if p.HostUser && p.Data != nil { // the generator repeats no data
			return fsmpb.Reason_REASON_NOT_ALLOWED
		}
		isHostName := a.nameFromHost || p.HostUser
		if isHostName && *p.DisplayName != a.displayName {
			return fsmpb.Reason_REASON_NOT_ALLOWED
		}
		a.displayName = *p.DisplayName
		a.rejectsContacts = *p.RejectNewContacts
	case *BlockAccount:
		switch other := m.accountIDs[p.Name]; other {
		case 0:
			return fsmpb.Reason_REASON_NO_SUCH_USER
		case actor.Account:
			return fsmpb.Reason_REASON_INVALID
		default:
			a.blocks[other] = !p.Remove
		}
	case *ChangePassword:
		if a.kind != Person {
			return fsmpb.Reason_REASON_INVALID
		}
		if p.PasswordVersion != a.passwordVersion {
			return fsmpb.Reason_REASON_PASSWORD_CHANGED
		}
		a.passwordVersion++
		a.hasPassword = true
		a.hasLoggedIn = true
		a.hostSession = m.newID()
		r.Session = m.newID()
		a.sessions = []uint64{r.Session}
	case *DeleteAccount:
		if p.PasswordVersion != a.passwordVersion {
			return fsmpb.Reason_REASON_PASSWORD_CHANGED
		}
		if m.isHeld(actor.Account) {
			return fsmpb.Reason_REASON_LEGAL_HOLD
		}

		delete(m.accountIDs, a.name)
		if a.kind != Guest {
			m.heldNames[a.name] = m.nowMS
		}
		m.deletedKinds[a.name] = a.kind
		m.erasable[a.name] = m.nowMS
		if p.Erase {
			delete(m.erasable, a.name)
		}
		*a = modelAccount{deleted: true, kind: a.kind, hostSession: m.newID()}
		for _, room := range m.rooms {
			if !room.isDirect() && room.parent == nil {
				room.dismiss(actor.Account)
			}
			if room.members[actor.Account] != nil && room.isAbandoned() && !m.hasAuthor(room) {
				room.deleted = true
			}
		}
	}
	return 0
}

// markServers deletes the marks of servers, and calls mark for each server.
func (m *model) markServers(ids []string, mark func(id string)) fsmpb.Reason {
	if len(ids) == 0 {
		return fsmpb.Reason_REASON_INVALID
	}
	for _, id := range ids {
		m.removed = slices.DeleteFunc(m.removed, func(s string) bool { return strings.HasPrefix(s, id+" ") })
		mark(id)
	}
	return 0
}

// TestModel applies random commands of all kinds, with retries, and compares
// results and views with the model.
func TestModel(t *testing.T) {
	regressions := []uint64{42, 46, 180, 270110500038, 270110500088, 270110500366, 270110500562, 270110500666, 270110600302, 270110700205}
	seeds := randomized.Seeds{Count: heavy.Choose(5, 300), Regressions: regressions}
	randomized.Run(t, seeds, func(t *testing.T, seed uint64) {
		limitActiveRooms(t, int(seed%3))
		limitMemberEvents(t, seed%2*2)
		h := newHarness(t)
		m := newModel()
		g := statetest.NewGenerator(seed)

		for i := range 1000 {
			h.nowMS += g.Int64N(10_000)
			account, session, payload := g.Next()
			if p, ok := payload.(interface{ GetRoom() uint64 }); ok && account == 0 && m.isInDeletedRoom(p.GetRoom()) {
				continue // the model does not know the steps of CleanRoom
			}
			if m.namesFileBeforeCleanup(payload) {
				continue // the same
			}
			if p, ok := payload.(*AdminDeleteMessages); ok && m.mayBeStoredForSinks(p.Room, p.Seqs[0]) {
				continue // nor when the sinks release a message
			}
			if m.mayEraseHeldAccount(payload) {
				continue
			}

			actor := Actor{account, session}
			op := h.newULID()
			c := h.newCommand(actor, op, payload)
			m.nowMS = h.nowMS
			for range 1 + g.IntN(3) { // with retries
				results := h.applyEntry(c)
				m.index = h.index
				g.Learn([]*Command{c}, results)
				got := modeledPart(t, results[0])
				want := m.apply(actor, op, payload)
				if !proto.Equal(got, want) {
					t.Fatalf("command %d, %T %v by %v: got %v, want %v", i, payload, payload, actor, got, want)
				}
			}

			if i%100 == 99 {
				m.checkViews(h)
			}
		}
	})
}

// modeledPart returns a result without the fields that the model does not know.
// Of the detail, it checks only that it has a rule and a next step.
func modeledPart(t testing.TB, r *Result) *Result {
	t.Helper()
	switch r.Reason {
	case fsmpb.Reason_REASON_INVALID, fsmpb.Reason_REASON_NOT_ALLOWED, fsmpb.Reason_REASON_LIMIT:
		if !strings.Contains(r.Detail, "; ") {
			t.Fatalf("the rejection %v names no next step", r)
		}
	}

	r = proto.CloneOf(r)
	r.Index = 0
	r.TimeMs = 0
	r.FreedSpace = false
	r.ExtraBytes = 0
	r.Detail = ""
	r.Restriction = nil
	return r
}

// applyBoth returns a function that applies a command to a state and to the
// model, and compares the results.
func (m *model) applyBoth(h *harness) func(Actor, proto.Message) *Result {
	return func(actor Actor, payload proto.Message) *Result {
		op := h.newULID()
		got := modeledPart(h.t, h.apply(actor, op, payload))
		want := m.apply(actor, op, payload)
		if !proto.Equal(got, want) {
			h.t.Fatalf("%T %v by %v: got %v, want %v", payload, payload, actor, got, want)
		}
		return got
	}
}

// TestModel_Rights is TestModel for one room in which roles, rules and
// reactions change all the time. The commands of TestModel seldom form such
// long chains.
func TestModel_Rights(t *testing.T) {
	seeds := randomized.Seeds{Count: heavy.Choose(4, 100), Regressions: []uint64{50}}
	randomized.Run(t, seeds, func(t *testing.T, seed uint64) {
		h := newHarness(t)
		m := newModel()
		g := statetest.NewGenerator(seed)
		apply := m.applyBoth(h)

		users := make([]Actor, 6)
		login := func(i int) {
			c := &CreateSession{Account: users[i].Account, TokenHash: tokenHash(fmt.Sprint(h.index)), PasswordVersion: 1}
			users[i].Session = apply(Actor{}, c).Session
		}
		for i := range users {
			users[i].Account = apply(Actor{}, &RegisterAccount{Name: fmt.Sprint("user", i), PasswordHash: "hash"}).Account
			login(i)
		}

		room := apply(users[0], &CreateRoom{Name: "room"}).Room
		apply(users[0], &SendMessage{Target: ToRoom(room), Text: "x"})

		for range 1000 {
			i := g.IntN(len(users))
			actor := users[g.IntN(len(users))]
			name := fmt.Sprint("user", i)
			role := RoleBanned + Role(g.IntN(7))
			endBan := role == RoleNone && g.IntN(3) > 0

			switch n := g.IntN(40); {
			case n == 0:
				apply(Actor{}, &AdminUpdateAccount{Name: name, Disabled: new(true), EndSessions: true})
			case n > 34:
				apply(Actor{}, &AdminUpdateAccount{Name: name, Disabled: new(false)})
				login(i)
			case n < 4:
				apply(Actor{}, &AdminSetRole{Room: room, Name: name, Role: role, EndBan: endBan})
			case n < 10:
				apply(actor, &UpdateRoom{Room: room, Rules: &Rules{Invite: RoleReader + Role(g.IntN(5))}})
			case n < 12:
				apply(actor, &JoinRoom{Room: room})
			case n < 13:
				apply(actor, &LeaveRoom{Room: room})
			case n < 19:
				apply(actor, &React{Room: room, Seq: 1, Key: fmt.Sprint("key", g.IntN(3)), Remove: n < 15, Everybody: n == 13})
			case n < 28:
				apply(actor, &SetRole{Room: room, Name: name, Role: RoleInvited})
			default:
				apply(actor, &SetRole{Room: room, Name: name, Role: role, EndBan: endBan})
			}

			if g.IntN(10) == 0 {
				m.checkViews(h)
			}
		}
	})
}

// TestModel_Unread is TestModel for one room and its threads, with only the
// commands that change unread counts.
func TestModel_Unread(t *testing.T) {
	randomized.Run(t, randomized.Seeds{Count: heavy.Choose(2, 100)}, func(t *testing.T, seed uint64) {
		h := newHarness(t)
		m := newModel()
		g := statetest.NewGenerator(seed)
		apply := m.applyBoth(h)

		users := make([]Actor, 4)
		for i := range users {
			users[i].Account = apply(Actor{}, &RegisterAccount{Name: fmt.Sprint("user", i), PasswordHash: "hash"}).Account
			c := &CreateSession{Account: users[i].Account, TokenHash: tokenHash(fmt.Sprint(i)), PasswordVersion: 1}
			users[i].Session = apply(Actor{}, c).Session
		}
		rooms := []uint64{apply(users[0], &CreateRoom{Name: "room"}).Room}

		for range 500 {
			actor := users[g.IntN(len(users))]
			name := fmt.Sprint("user", g.IntN(len(users)))
			room := rooms[g.IntN(len(rooms))*g.IntN(2)]
			messages := m.rooms[room].messages
			seq := uint64(max(1, len(messages)-g.IntN(5)))
			mentions := []string{name}[:g.IntN(2)]
			everyone := g.IntN(5) == 0
			send := &SendMessage{
				Target:           ToRoom(room),
				Text:             "x",
				Mentions:         mentions,
				MentionsEveryone: everyone,
				Silent:           g.IntN(6) == 0,
			}

			switch n := g.IntN(40); {
			case n < 1:
				apply(actor, &LeaveRoom{Room: room})
			case n < 6:
				apply(actor, &JoinRoom{Room: rooms[0]})
			case n < 8:
				apply(actor, &BlockAccount{Name: name, Remove: g.IntN(3) > 0})
			case n < 9:
				apply(actor, &HideMessages{Room: room, Seqs: []uint64{seq}})
			case n < 11:
				apply(actor, &DeleteMessages{Room: room, Seqs: []uint64{seq}})
			case n < 12:
				apply(Actor{}, &TrimRoom{Room: room, FirstSeq: seq})
			case n < 13:
				apply(actor, &UpdateNotificationSettings{Room: room, Settings: &NotificationSettings{Level: NotifyNone}})
			case n < 17:
				apply(actor, &MarkRead{Room: room, Seq: seq})
			case n < 28 && len(messages) > 0:
				sender := slices.IndexFunc(users, func(a Actor) bool { return a.Account == messages[seq-1].sender })
				apply(users[sender], &UpdateMessage{Room: room, Seq: seq, Text: "y", Mentions: mentions, MentionsEveryone: everyone})
			case n < 30:
				send.Target = ToRoom(rooms[0])
				send.ThreadRoot = 1 + g.Uint64N(4)
				if r := apply(actor, send); r.Room != 0 && !slices.Contains(rooms, r.Room) {
					rooms = append(rooms, r.Room)
				}
			default:
				apply(actor, send)
			}

			if g.IntN(5) == 0 {
				m.checkViews(h)
			}
		}
	})
}
