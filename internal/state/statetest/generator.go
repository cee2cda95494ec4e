// Package statetest generates random commands for tests of the replicated
// state.
package statetest

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"slices"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/state/fsmpb"
)

// userCount is the number of names for accounts.
const userCount = 5

// Generator generates random commands of every kind that users cause. It uses
// few accounts and rooms, so that the commands affect each other. Most commands
// succeed, and there are some for each reason to reject one. The same seed and
// the same results lead to the same commands.
type Generator struct {
	*rand.Rand
	// KeepAccounts disables the deletion of accounts. Set it before the first
	// call of Next.
	KeepAccounts bool
	// Accounts lists the accounts that are not deleted, in the order of
	// registration.
	Accounts []uint64

	sessions     []session
	endedSession session
	publicRooms  []uint64
	threads      []uint64
	// rooms that an account has used; a room may be in the list several times
	rooms           map[uint64][]uint64
	deletedAccounts []uint64
	passwords       map[uint64]uint64 // password version of each account
	messages        map[uint64]uint64 // number of the last message in each room
	lastID          uint64            // of an account, a session, a room or a report
	lastReport      uint64
	importRoom      uint64 // of the last import
	recordRoom      uint64 // the last room that was to keep versions
	heldRoom        uint64 // or 0
	index           uint64 // of the last entry with a command that succeeded
	timeMS          int64  // of that entry
	files           []file // in the order of their reservation
	streams         []stream
	bot             session // of the last token
}

type session struct{ account, id uint64 }

// NewGenerator returns a generator for an empty state.
func NewGenerator(seed uint64) *Generator {
	return &Generator{
		Rand:      rand.New(rand.NewPCG(seed, 0)),
		rooms:     map[uint64][]uint64{},
		passwords: map[uint64]uint64{},
		messages:  map[uint64]uint64{},
	}
}

// Next returns the payload of the next command, and the account and session
// that propose it. They are 0 for a command that needs no session.
func (g *Generator) Next() (account, sessionID uint64, payload proto.Message) {
	// Without a release, there would soon be no free name.
	if len(g.deletedAccounts) > 0 && len(g.Accounts) < userCount && g.IntN(4) == 0 {
		if g.IntN(2) == 0 {
			name := g.userName()
			return 0, 0, &fsmpb.AdminReleaseName{Name: name, Skeleton: name}
		}
		return 0, 0, &fsmpb.ExpireNames{BeforeMs: g.timeMS - g.Int64N(20_000)}
	}
	if n := len(g.Accounts); n == 0 || (n < userCount && g.IntN(4) == 0) || g.IntN(40) == 0 {
		if !g.KeepAccounts && g.IntN(3) == 0 { // a guest may expire
			return 0, 0, &fsmpb.CreateGuest{Name: g.userName(), TokenHash: g.tokenHash(), Network: uint32(n % 3)}
		}
		if len(g.deletedAccounts)%2 == 1 { // a user of the application
			return 0, 0, &fsmpb.RegisterAccount{Name: g.userName(), PasswordHash: "!", Recreates: n%2 == 0, Guest: n%3 == 0}
		}
		return 0, 0, &fsmpb.RegisterAccount{Name: g.userName(), PasswordHash: "hash", Network: uint32(n % 3)}
	}

	if g.IntN(100) == 0 {
		return 0, 0, &fsmpb.SetHostProfile{
			Account:     pick(g, g.Accounts),
			DisplayName: pick(g, []string{"", "Ann"}),
			Kind:        fsmpb.AccountKind(g.lastID % 3),
			Network:     1,
		}
	}
	if g.IntN(30) == 0 {
		return 0, 0, g.serverPayload()
	}
	if g.IntN(20) == 0 {
		return 0, 0, g.cleanupPayload()
	}
	if g.IntN(20) == 0 {
		return 0, 0, g.sinkPayload()
	}
	if g.IntN(20) == 0 {
		return 0, 0, g.importPayload()
	}
	if g.IntN(40) == 0 {
		return 0, 0, g.fileCleanupPayload()
	}
	if g.IntN(15) == 0 {
		return 0, 0, g.recordPayload()
	}
	if g.IntN(20) == 0 {
		return 0, 0, g.moderationPayload()
	}
	if g.IntN(15) == 0 && len(g.sessions) > 0 {
		return g.streamCommand()
	}

	if g.IntN(12) == 0 {
		s := session{} // the application
		if g.IntN(10) == 0 {
			s = pick(g, g.sessions)
		}
		return s.account, s.id, g.hostPayload()
	}
	if g.IntN(10) == 0 {
		s := session{} // the application
		if g.IntN(4) == 0 {
			s = pick(g, g.sessions)
		}
		return s.account, s.id, g.adminPayload()
	}

	if len(g.sessions) == 0 || g.IntN(12) == 0 {
		a := pick(g, g.Accounts)
		c := &fsmpb.CreateSession{
			Account:         a,
			TokenHash:       g.tokenHash(),
			PasswordVersion: g.passwordVersion(a),
			Network:         uint32(g.IntN(12)),
		}
		if len(g.sessions) > 0 && g.IntN(3) == 0 {
			c.Replaces = pick(g, g.sessions).id // often that of another account
		}
		return 0, 0, c
	}

	s := pick(g, g.sessions)
	if g.endedSession.id != 0 && g.IntN(20) == 0 {
		s = g.endedSession
	} else if g.IntN(20) == 0 {
		s.id = s.account // the first host session, which may have ended
	}
	if g.IntN(5) == 0 {
		return s.account, s.id, g.filePayload(s.account)
	}
	return s.account, s.id, g.payload(s.account)
}

// serverPayload returns the payload of a command that marks servers for
// removal, keeps them, replaces the generation of their bucket, or changes
// their backup.
func (g *Generator) serverPayload() proto.Message {
	if g.IntN(4) == 0 {
		return &fsmpb.ExtendBackupWindow{WindowMs: 60_000 * g.Int64N(8), First: g.IntN(2) == 0}
	}
	if g.IntN(4) == 0 {
		names := []string{"", "a", "b"}
		return &fsmpb.ReplaceBucketGeneration{OldId: pick(g, names), Id: pick(g, names)}
	}
	if g.IntN(4) == 0 {
		return &fsmpb.ReplaceBackupKey{OldIndex: g.Uint64N(2) << 60, Fingerprint: pick(g, []string{"", "a", "b"})}
	}

	var ids []string
	for range g.IntN(4) { // sometimes none, which is invalid
		ids = append(ids, fmt.Sprint("server", g.IntN(8)))
	}
	if g.IntN(3) == 0 {
		return &fsmpb.KeepServers{ServerIds: ids}
	}
	return &fsmpb.RemoveServers{ServerIds: ids, Operator: g.userName()}
}

// adminPayload returns the payload of a command of an operator.
func (g *Generator) adminPayload() proto.Message {
	name := g.userName()
	room := pick(g, g.rooms[pick(g, g.Accounts)])
	sometimes := func() *bool { return new(g.IntN(8) == 0) }

	switch n := g.IntN(40); {
	case n == 0 && !g.KeepAccounts:
		return &fsmpb.AdminDeleteAccount{Name: name, Erase: g.IntN(2) == 0}
	case n == 1 || n == 2:
		return &fsmpb.AdminDeleteRoom{Room: pick(g, g.publicRooms)}
	case n < 7:
		creates := *sometimes()
		return &fsmpb.AdminUpdateAccount{
			Name:        name,
			Create:      creates,
			HostUser:    !creates && g.timeMS%2 == 0,
			Kind:        fsmpb.AccountKind(1 + g.IntN(3)),
			Disabled:    sometimes(),
			EndSessions: true,
		}
	case n < 11:
		return &fsmpb.AdminUpdateAccount{Name: name, Operator: new(g.IntN(3) > 0), Disabled: new(false)}
	case n < 17:
		return &fsmpb.AdminCreateToken{Name: name, TokenHash: g.tokenHash()}
	case n < 20:
		return &fsmpb.AdminDeleteMessages{
			Room:                room,
			Seqs:                []uint64{1 + g.Uint64N(g.messages[room]+1)},
			EraseDeletedSenders: n > 17,
		}
	case n < 24:
		return &fsmpb.AdminResolveReport{Report: g.lastReport, Resolution: "done"}
	case n < 28:
		c := &fsmpb.AdminUpdateSettings{Settings: &fsmpb.Settings{
			EditWindowMs:       new(300_000 * g.Int64N(2)),
			DeleteWindowMs:     new(300_000 * g.Int64N(2)),
			GuestsAllowed:      new(g.IntN(4) > 0),
			RegistrationClosed: sometimes(),
		}}
		if n == 24 {
			c.BackupWindowMs = new(60_000 * g.Int64N(4))
			c.ConfirmBackupDeletion = g.IntN(2) == 0
		}
		return c
	default:
		role, endBan := g.role()
		room = cmp.Or(pick(g, g.publicRooms)*g.Uint64N(2), room)
		return &fsmpb.AdminSetRole{Room: room, Name: name, Role: role, EndBan: endBan}
	}
}

// hostPayload returns the payload of a command that only the application has.
func (g *Generator) hostPayload() proto.Message {
	lists := [][]uint64{g.rooms[pick(g, g.Accounts)], g.publicRooms, g.threads}
	room := pick(g, lists[g.IntN(3)])
	members := []string{g.userName(), g.userName()}[:g.IntN(3)]
	text := fmt.Sprint(g.Uint32())

	switch n := g.IntN(14); {
	case n < 4:
		c := &fsmpb.EnsureRoom{Key: g.roomKey(), Members: members, Unread: g.Uint64N(3)}
		c.Archived = []*bool{nil, new(true), new(false)}[g.timeMS%3]
		if n == 0 {
			c.DisplayName = &text
			c.Rules = &fsmpb.Rules{Invite: fsmpb.Role_ROLE_MEMBER * fsmpb.Role(g.IntN(2))}
		}
		if n == 1 {
			c.RemoveOthers = true
			c.Topic = &text
			c.AvatarUri = new([]string{"", "https://shop.example/1.png"}[g.timeMS%2])
		}
		return c
	case n < 5:
		return &fsmpb.RemoveMembers{Room: room, Members: members}
	case n > 11:
		seq := 1 + g.Uint64N(g.messages[room]+1)
		return &fsmpb.UpdatePost{
			Update: &fsmpb.UpdateMessage{Room: room, Seq: seq, Text: text, Mentions: members[len(members)/2:]},
		}
	default:
		m := &fsmpb.SendMessage{Target: &fsmpb.SendMessage_Room{Room: room}, Text: text}
		m.Mentions = members[len(members)/2:] // at most one
		if n < 7 {
			m.Target = &fsmpb.SendMessage_RoomKey{RoomKey: g.roomKey()}
			m.Type = "card"
		} else if n > 9 {
			m.ThreadRoot = 1 + g.Uint64N(g.messages[room]+1)
		}
		return &fsmpb.PostMessage{Message: m, Sender: pick(g, []string{"", g.userName()})}
	}
}

// importPayload returns an import into a recent room, or into that of the last
// import. It has few keys and times, so that messages repeat, refer to each
// other, and are out of order.
func (g *Generator) importPayload() proto.Message {
	c := &fsmpb.ImportMessages{Room: g.importRoom, Users: []*fsmpb.ImportMessages_User{{Name: "old0"}, {Name: "old1"}}}
	if len(g.Accounts) == userCount { // otherwise the import could take the name
		c.Users[1].Name = g.userName()
		c.Members = []uint32{1}
		c.Users[1].Unconfirmed = g.timeMS%3 == 0
	}

	switch g.IntN(8) {
	case 0, 1:
		c.Room = pick(g, g.publicRooms)
	case 2:
		c.Room = 0
		c.RoomKey = g.roomKey()
	case 3:
		c.Room = 0
		c.Direct = []uint32{1, g.Uint32N(2)}
	}

	for range g.IntN(6) {
		m := &fsmpb.ImportMessages_Message{
			Key:        1 + g.Uint64N(20),
			Sender:     g.Uint32N(2),
			TimeMs:     max(1, g.timeMS-g.Int64N(3)),
			Text:       fmt.Sprint(g.Uint32()),
			Pinned:     g.IntN(10) == 0,
			ReplyTo:    g.Uint64N(20),
			ThreadRoot: g.Uint64N(20) * g.Uint64N(2),
			Mentions:   []string{g.userName()},
		}
		if g.IntN(3) == 0 {
			m.UpdateTimeMs = m.TimeMs + 1e12*(g.Int64N(4)/3)
			m.Reactions = []*fsmpb.ImportMessages_Reaction{{Key: "key0", Users: []uint32{g.Uint32N(2), g.Uint32N(2)}}}
		}
		if m.Key%4 == 0 {
			m.Versions = []*fsmpb.ImportMessages_Version{{Text: "old", ReplaceTimeMs: m.TimeMs, Editor: &m.Sender}}
		}
		c.Messages = append(c.Messages, m)
	}
	return c
}

func (g *Generator) roomKey() string { return fmt.Sprint("key", g.IntN(2)) }

// role returns the fields of a command that sets a role, which is sometimes
// invalid.
func (g *Generator) role() (role fsmpb.Role, endBan bool) {
	role = 1 + fsmpb.Role(g.IntN(9))
	if role > fsmpb.Role_ROLE_NOBODY {
		return fsmpb.Role_ROLE_NONE, true
	}
	return role, false
}

func (g *Generator) tokenHash() []byte {
	hash := sha256.Sum256(fmt.Append(nil, g.Uint64()))
	return hash[:]
}

// sinkPayload returns the payload of a command for sinks or reports that the
// leader proposes.
func (g *Generator) sinkPayload() proto.Message {
	name := fmt.Sprint("sink", g.IntN(2))
	index := g.index + 1 - min(g.index, g.Uint64N(30)) // sometimes too high
	switch g.IntN(8) {
	case 0, 1:
		return &fsmpb.RegisterSink{Name: name, MaxLagMs: g.Int64N(10)}
	case 2, 3:
		return &fsmpb.AdvanceSink{Name: name, Index: index, Number: g.Uint32N(2)}
	case 4:
		return &fsmpb.SkipSinkEvents{Name: name, Index: index, TimeMs: int64(index), Suspend: g.IntN(2) == 0}
	case 5:
		return &fsmpb.TrimSinkEvents{}
	case 6:
		return &fsmpb.RemovePushToken{Name: g.userName(), PushToken: fmt.Sprint(1 + g.IntN(3))}
	default:
		return &fsmpb.DeleteReports{Reports: []uint64{g.lastReport - 1, g.lastReport}}
	}
}

// cleanupPayload returns the payload of a command that removes a part of the
// data of a room or a deleted account.
func (g *Generator) cleanupPayload() proto.Message {
	room := pick(g, g.publicRooms)
	account := pick(g, g.deletedAccounts)
	if g.IntN(3) == 0 {
		room = pick(g, g.threads)
	}

	switch g.IntN(10) {
	case 0, 1:
		return &fsmpb.CleanRoom{Room: room}
	case 2:
		return &fsmpb.TrimRoom{Room: room, FirstSeq: g.Uint64N(g.messages[room]/2 + 3)}
	case 3:
		return &fsmpb.EraseMessages{Account: account, Room: pick(g, g.rooms[account]), Seqs: []uint64{1, 2, 3, 4, 5, 6}}
	case 4:
		return &fsmpb.ExpireGuest{Account: pick(g, g.Accounts)}
	case 5:
		return &fsmpb.CleanRevocation{Room: room, Account: account}
	case 6:
		return &fsmpb.CleanReactions{Room: room, Seq: g.Uint64N(4), Accounts: []uint64{pick(g, g.Accounts)}, Last: true}
	case 7:
		return &fsmpb.ExpireOperations{}
	case 8:
		return &fsmpb.ExpireInvitations{BeforeMs: g.timeMS - g.Int64N(20_000)}
	default:
		return &fsmpb.CleanAccount{Account: account}
	}
}

// payload returns the payload of a command that needs a session of an account.
func (g *Generator) payload(account uint64) proto.Message {
	room := pick(g, g.rooms[account])
	if room == 0 || g.IntN(10) == 0 {
		room = pick(g, g.publicRooms)
	} else if g.IntN(10) == 0 {
		room = pick(g, g.threads)
	}

	// sometimes a wrong number
	seq := func() uint64 { return min(g.Uint64N(g.messages[room]+2), 1+g.Uint64N(100)) }
	text := fmt.Sprint(g.Uint32())

	switch g.IntN(87) {
	case 0:
		return &fsmpb.RevokeSession{All: g.IntN(2) == 0, Session: g.Uint64N(2) * pick(g, g.sessions).id}
	case 1:
		if !g.KeepAccounts {
			return &fsmpb.DeleteAccount{PasswordVersion: g.passwordVersion(account), Erase: g.IntN(2) == 0}
		}
		fallthrough
	case 2:
		return &fsmpb.ChangePassword{
			PasswordHash:    "another hash",
			PasswordVersion: g.passwordVersion(account),
			TokenHash:       g.tokenHash(),
		}
	case 3, 4:
		name, skeleton := g.roomName()
		return &fsmpb.CreateRoom{
			Name:     name,
			Skeleton: skeleton,
			Kind:     fsmpb.RoomKind(2*g.IntN(2)) + fsmpb.RoomKind(g.IntN(2)),
			Topic:    text,
		}
	case 5, 6, 7, 8:
		if g.IntN(8) > 0 {
			room = pick(g, g.publicRooms)
		}
		return &fsmpb.JoinRoom{Room: room}
	case 9, 10:
		return &fsmpb.LeaveRoom{Room: room}
	case 11:
		return &fsmpb.OpenDirectRoom{Name: g.userName()}
	case 12, 13, 14:
		return &fsmpb.HideMessages{Room: room, Seqs: []uint64{seq(), seq()}[:1+g.IntN(2)]}
	case 15, 16, 17:
		return &fsmpb.MarkRead{Room: room, Seq: seq()}
	case 18, 19, 20:
		return &fsmpb.SendMessage{Target: &fsmpb.SendMessage_Name{Name: g.userName()}, Text: text}
	case 21, 22, 23, 24, 25, 26, 27, 28:
		role, endBan := g.role()
		return &fsmpb.SetRole{Room: room, Name: g.userName(), Role: role, EndBan: endBan}
	case 29, 30:
		if g.timeMS%3 == 0 {
			return &fsmpb.UpdateRoom{Room: room, Data: &text}
		}
		return &fsmpb.UpdateRoom{Room: room, Topic: &text}
	case 31:
		name, skeleton := g.roomName()
		rules := &fsmpb.Rules{Send: fsmpb.Role(4 + g.IntN(4)), Invite: fsmpb.Role(g.IntN(8))}
		mask := uint64(g.timeMS%4) << 1 // all rules, send, invite, or both
		return &fsmpb.UpdateRoom{Room: room, Name: &name, Skeleton: skeleton, Rules: rules, RulesMask: mask}
	case 53, 81:
		if g.IntN(4) > 0 {
			return &fsmpb.DeleteRoom{Room: room}
		}
		retention := int64(60_000 * g.IntN(2))
		rules := &fsmpb.Rules{RetentionMs: &retention, GuestsAllowed: true, ThreadReply: fsmpb.Role(4 + g.IntN(4))}
		return &fsmpb.UpdateRoom{Room: room, Rules: rules}
	case 32, 33, 34, 35, 36:
		return &fsmpb.UpdateMessage{Room: room, Seq: seq(), Text: text, Mentions: []string{g.userName()}}
	case 37, 38, 39:
		return &fsmpb.DeleteMessages{Room: room, Seqs: []uint64{seq()}}
	case 40, 41, 42, 43, 44:
		n := g.IntN(8)
		return &fsmpb.React{Room: room, Seq: seq(), Key: fmt.Sprint("key", g.IntN(3)), Remove: n < 2, Everybody: n == 0}
	case 45, 46:
		return &fsmpb.PinMessage{Room: room, Seq: seq(), Remove: g.IntN(3) == 0}
	case 47:
		return &fsmpb.SaveMessage{Room: room, Seq: seq(), Remove: g.IntN(3) == 0}
	case 48:
		return &fsmpb.RecordRejection{}
	case 49, 50, 51, 52:
		m := &fsmpb.SendMessage{
			Target:   &fsmpb.SendMessage_Room{Room: room},
			Mentions: []string{g.userName()},
			Silent:   g.IntN(3) == 0,
			Data:     text,
		}
		if g.IntN(2) == 0 {
			m.MentionsEveryone = true
			m.ReplyTo = seq()
			m.Attachments = []*fsmpb.Attachment{{Uri: text}}
		}
		return m
	case 54, 55, 56, 57, 58, 59:
		return &fsmpb.SendMessage{
			Target:     &fsmpb.SendMessage_Room{Room: room},
			ThreadRoot: seq(),
			Text:       text,
			Mentions:   []string{g.userName()},
		}
	case 60, 61, 62:
		settings := &fsmpb.NotificationSettings{Level: fsmpb.NotificationLevel(g.IntN(5)), MarkedUnread: g.IntN(2) == 0}
		mask := uint64(g.timeMS%8) << 1 // of the fields 1 to 3
		return &fsmpb.UpdateNotificationSettings{Room: room, Settings: settings, Mask: mask}
	case 63, 64:
		return &fsmpb.BlockAccount{Name: g.userName(), Remove: g.IntN(2) == 0}
	case 65:
		c := &fsmpb.UpdateAccount{DisplayName: &text, RejectNewContacts: new(g.IntN(3) == 0), HostUser: g.timeMS%4 == 0}
		if g.timeMS%3 == 0 {
			c.Data = &text
		}
		return c
	case 66:
		return &fsmpb.UpdateSession{Label: &text, PushToken: new(text[:1])}
	case 67, 68, 69:
		return &fsmpb.ReportMessage{Room: room, Seq: seq(), Reason: text}
	case 70:
		return &fsmpb.RenewSession{}
	case 71:
		return &fsmpb.SendMessage{
			Target: &fsmpb.SendMessage_RoomKey{RoomKey: g.roomKey()},
			Text:   text,
			Type:   pick(g, []string{"", "card"}),
		}
	case 78, 79, 80:
		return &fsmpb.ArchiveRoom{Room: room, Restore: g.IntN(3) == 0}
	case 83, 84, 85:
		return g.Restrict(room, g.userName())
	case 86:
		return &fsmpb.UpdateRoom{Room: room, Rules: &fsmpb.Rules{}, RulesMask: 1 << 7} // only the slow mode
	default:
		return &fsmpb.SendMessage{Target: &fsmpb.SendMessage_Room{Room: room}, Text: text}
	}
}

// Learn records the results of commands, so that later commands use the same
// accounts, sessions and rooms.
func (g *Generator) Learn(commands []*fsmpb.Command, results []*fsmpb.Result) {
	for i, r := range results {
		if r.Reason == fsmpb.Reason_REASON_UNSPECIFIED && !r.Duplicate {
			g.learn(commands[i], r)
		}
	}
}

func (g *Generator) learn(c *fsmpb.Command, r *fsmpb.Result) {
	g.index = r.Index
	g.timeMS = r.TimeMs
	g.lastID = max(g.lastID, r.Account, r.Session, r.Room)
	g.learnFile(c, r)
	g.learnStream(c, r)

	switch c.Kind {
	case fsmpb.Kind_KIND_REPORT_MESSAGE: // its result does not have the ID
		g.lastID++
		g.lastReport = g.lastID
	case fsmpb.Kind_KIND_REGISTER_ACCOUNT:
		g.addAccount(r.Account)
	case fsmpb.Kind_KIND_ADMIN_UPDATE_ACCOUNT:
		if g.passwords[r.Account] == 0 {
			g.addAccount(r.Account)
		}
		if p := new(fsmpb.AdminUpdateAccount); proto.Unmarshal(c.Payload, p) == nil && p.EndSessions {
			g.dropSessions(r.Account)
		}
	case fsmpb.Kind_KIND_ADMIN_RESTRICT:
		p := new(fsmpb.AdminRestrict)
		if proto.Unmarshal(c.Payload, p) == nil && r.Room == 0 && p.Restrict.Kind == fsmpb.RestrictionKind_RESTRICTION_KIND_BAN {
			g.dropSessions(r.Account)
		}
	case fsmpb.Kind_KIND_CREATE_GUEST:
		g.addAccount(r.Account)
		fallthrough
	case fsmpb.Kind_KIND_CREATE_SESSION, fsmpb.Kind_KIND_ADMIN_CREATE_TOKEN:
		p := new(fsmpb.CreateSession)
		if c.Kind == fsmpb.Kind_KIND_CREATE_SESSION && proto.Unmarshal(c.Payload, p) == nil {
			replaced := session{r.Account, p.Replaces}
			g.sessions = slices.DeleteFunc(g.sessions, func(s session) bool { return s == replaced })
		}
		g.sessions = append(g.sessions, session{r.Account, r.Session})
	case fsmpb.Kind_KIND_CHANGE_PASSWORD:
		g.passwords[r.Account]++
		g.dropSessions(c.Account)
		g.sessions = append(g.sessions, session{r.Account, r.Session})
	case fsmpb.Kind_KIND_REVOKE_SESSION:
		g.dropSessions(c.Account)
	case fsmpb.Kind_KIND_DELETE_ACCOUNT, fsmpb.Kind_KIND_ADMIN_DELETE_ACCOUNT:
		g.dropSessions(r.Account)
		g.deletedAccounts = append(g.deletedAccounts, r.Account)
		g.Accounts = slices.DeleteFunc(g.Accounts, func(a uint64) bool { return a == r.Account })
	case fsmpb.Kind_KIND_CREATE_ROOM:
		g.publicRooms = append(g.publicRooms, r.Room)
	case fsmpb.Kind_KIND_ENSURE_ROOM:
		account := pick(g, g.Accounts) // which may be a member
		g.rooms[account] = append(g.rooms[account], r.Room)
	case fsmpb.Kind_KIND_IMPORT_MESSAGES:
		g.importRoom = cmp.Or(r.Room, g.importRoom)
		g.messages[r.Room] = max(g.messages[r.Room], uint64(len(r.ImportOutcomes)))
	case fsmpb.Kind_KIND_POST_MESSAGE:
		g.messages[r.Room] = r.Seq
	case fsmpb.Kind_KIND_SEND_MESSAGE:
		g.messages[r.Room] = r.Seq
		if p := new(fsmpb.SendMessage); proto.Unmarshal(c.Payload, p) == nil && p.ThreadRoot != 0 {
			g.threads = append(g.threads, r.Room)
		}
	}

	if r.Room != 0 {
		g.rooms[c.Account] = append(g.rooms[c.Account], r.Room)
	}
}

func (g *Generator) addAccount(account uint64) {
	g.Accounts = append(g.Accounts, account)
	g.passwords[account] = 1
}

// dropSessions drops the sessions of an account except one. They may not have
// ended.
func (g *Generator) dropSessions(account uint64) {
	g.sessions = slices.DeleteFunc(g.sessions, func(s session) bool {
		drop := s.account == account
		if drop {
			g.endedSession = s
		}
		return drop
	})
}

func (g *Generator) userName() string { return fmt.Sprint("user", g.IntN(userCount)) }

// roomName returns a name for a room. Each name looks like one other name.
func (g *Generator) roomName() (name, skeleton string) {
	n := g.IntN(18)
	return fmt.Sprint("room", n), fmt.Sprint("skeleton", n/2)
}

// passwordVersion returns the password version of an account, and sometimes a
// wrong one.
func (g *Generator) passwordVersion(account uint64) uint64 {
	return g.passwords[account] + uint64(g.IntN(8)/7)
}

// pick returns one of the last elements of a list, or the zero value if the
// list is empty.
func pick[T any](g *Generator, list []T) (element T) {
	if len(list) > 0 {
		element = list[len(list)-1-g.IntN(min(len(list), 8))]
	}
	return element
}
