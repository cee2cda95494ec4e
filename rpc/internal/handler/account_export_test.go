package handler

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/state"
	"example.com/chat/internal/state/fsmpb"
	"example.com/chat/internal/state/statetest"
	"example.com/chat/rpc/chatpb"
)

// readExport returns all pages of an export. It calls afterPage between them.
func (h *testHost) readExport(account uint64, afterPage func()) (records []*chatpb.ExportRecord) {
	h.t.Helper()
	ctx := context.WithValue(h.t.Context(), callerKey{}, state.Actor{Account: account})
	for token := ""; ; afterPage() {
		resp, err := accountService{Service: h.Service}.ExportAccount(ctx, &chatpb.ExportAccountRequest{PageToken: token})
		assert.NoError(h.t, err)
		records = append(records, resp.Records...)
		token = resp.NextPageToken
		if token == "" {
			return records
		}
	}
}

func describeExportRecord(r *chatpb.ExportRecord) string {
	switch k := r.Kind.(type) {
	case *chatpb.ExportRecord_Account:
		return fmt.Sprintln("account", k.Account.Name, k.Account.DisplayName)
	case *chatpb.ExportRecord_Session:
		return fmt.Sprintln("session", k.Session.Id, k.Session.Label)
	case *chatpb.ExportRecord_Room:
		return fmt.Sprintln("room", k.Room.Id, k.Room.ReadSeq, k.Room.NotificationSettings.GetMarkedUnread())
	case *chatpb.ExportRecord_Message:
		return fmt.Sprintln("message", k.Message.RoomId, k.Message.Seq, k.Message.Text, k.Message.Data)
	case *chatpb.ExportRecord_Reactions:
		return fmt.Sprintln("reactions", k.Reactions.MessageId.RoomId, k.Reactions.MessageId.Seq, k.Reactions.Keys)
	case *chatpb.ExportRecord_SavedMessage:
		return fmt.Sprintln("saved", k.SavedMessage.RoomId, k.SavedMessage.Seq)
	case *chatpb.ExportRecord_HiddenMessage:
		return fmt.Sprintln("hidden", k.HiddenMessage.RoomId, k.HiddenMessage.Seq)
	case *chatpb.ExportRecord_Report:
		return fmt.Sprintln("report", k.Report.MessageId.RoomId, k.Report.MessageId.Seq, k.Report.Reason)
	case *chatpb.ExportRecord_Restriction:
		return fmt.Sprintln("restriction", k.Restriction.RoomId, int(k.Restriction.Kind))
	default:
		return fmt.Sprintln("blocked", r.GetBlockedUser())
	}
}

// storedRecords contains all records of a state by their keys, see
// record_keys.go in package state.
type storedRecords map[string][]byte

func decodeRecord[M proto.Message](value []byte, m M) M {
	if err := proto.Unmarshal(value, m); err != nil {
		panic(err)
	}
	return m
}

func (s storedRecords) get(letter byte, ids ...uint64) []byte {
	key := []byte{letter}
	for _, id := range ids {
		key = binary.BigEndian.AppendUint64(key, id)
	}
	return s[string(key)]
}

// reads reports whether an account can read a message in one of its rooms, or
// in a thread that it follows.
func (s storedRecords) reads(account, room, seq uint64) bool {
	r := decodeRecord(s.get('r', room), &fsmpb.Room{})
	if r.Parent != 0 {
		return s.get('f', account, room) != nil && s.reads(account, r.Parent, r.RootSeq)
	}

	member := s.get('b', account, room)
	m := decodeRecord(member, &fsmpb.Member{})
	return member != nil && !m.Left && (!r.Rules.GetHideHistory() || seq > m.JoinedSeq)
}

func (s storedRecords) isDeleted(room uint64) bool {
	r := decodeRecord(s.get('r', room), &fsmpb.Room{})
	return r.DeleteTimeMs != 0 || (r.Parent != 0 && s.isDeleted(r.Parent))
}

// describe returns the records of an account in the form of
// describeExportRecord.
func (s storedRecords) describe(account uint64) (lines []string) {
	const listSaved, listBlocked = 6, 9
	addIf := func(isOwn bool, fields ...any) {
		if isOwn {
			lines = append(lines, fmt.Sprintln(fields...))
		}
	}
	name := func(id uint64) string { return decodeRecord(s.get('a', id), &fsmpb.Account{}).Name }

	addIf(true, "account", name(account), decodeRecord(s.get('P', account), &fsmpb.Profile{}).DisplayName)
	for k, value := range s {
		var n [4]uint64
		padded := append([]byte(k[1:]), make([]byte, 32)...)
		_, _ = binary.Decode(padded, binary.BigEndian, &n) // has enough bytes

		switch k[0] {
		case 't':
			r := decodeRecord(value, &fsmpb.Session{})
			addIf(r.Account == account, "session", formatSessionID(r.Session), r.Label)
		case 'b', 'f':
			r := decodeRecord(value, &fsmpb.Member{})
			addIf(n[0] == account && !s.isDeleted(n[1]), "room", formatRoomID(n[1]), r.ReadSeq, r.Settings.GetMarkedUnread())
		case 'M':
			r := decodeRecord(value, &fsmpb.Message{})
			isOwn := r.Sender == account || (r.Requester == account && s.reads(account, n[0], n[1]))
			addIf(isOwn && !s.isDeleted(n[0]), "message", formatRoomID(n[0]), n[1], r.Text, r.Data)
		case 'y':
			addIf(n[2] == account && !s.isDeleted(n[0]), "reactions", formatRoomID(n[0]), n[1], decodeRecord(value, &fsmpb.Reactions{}).Keys)
		case 'h':
			addIf(n[0] == account, "hidden", formatRoomID(n[1]), n[2])
		case 'L':
			addIf(n[0] == account && n[1] == listSaved, "saved", formatRoomID(n[2]), n[3])
			addIf(n[0] == account && n[1] == listBlocked && name(n[2]) != "", "blocked", name(n[2]))
		case 'q':
			addIf(n[2] == account && n[0] != 0 && !s.isDeleted(n[0]), "restriction", formatRoomID(n[0]), n[1])
		case 'R':
			r := decodeRecord(value, &fsmpb.Report{})
			addIf(r.Reporter == account, "report", formatRoomID(r.Room), r.Seq, r.Reason)
		}
	}
	return lines
}

// TestExport: after random commands of all kinds, the export of each account
// has the same data as the stored records.
func TestExport(t *testing.T) {
	kinds := map[string]bool{}
	check := func(t *testing.T, seed uint64) {
		h := newTestHost(t, zap.NewNop())
		g := statetest.NewGenerator(seed)
		g.KeepAccounts = seed%2 == 0
		for range 3000 {
			account, session, payload := g.Next()
			if create, ok := payload.(*state.CreateRoom); ok {
				create.Rules = &state.Rules{HideHistory: g.IntN(2) == 0}
			}
			c, err := state.NewCommand(state.Actor{Account: account, Session: session}, nil, payload)
			assert.NoError(t, err)
			results, _, err := h.apply(c)
			assert.NoError(t, err)
			g.Learn([]*state.Command{c}, results)
		}

		stored := storedRecords{}
		err := h.withView(func(v *state.View) error {
			return v.Records(func(k, value []byte) bool {
				stored[string(k)] = slices.Clone(value)
				return true
			})
		})
		if err != nil {
			t.Fatal(err)
		}

		for _, account := range g.Accounts {
			var got []string
			for _, r := range h.readExport(account, func() {}) {
				got = append(got, describeExportRecord(r))
				kinds[fmt.Sprintf("%T", r.Kind)] = true
			}
			h.expectSameInSmallPages(account, got)

			slices.Sort(got)
			if want := slices.Sorted(slices.Values(stored.describe(account))); !slices.Equal(got, want) {
				t.Fatalf("account %d:\ngot  %v\nwant %v", account, got, want)
			}
		}
	}

	// The generator uses the times of the entries, so only fake time repeats a seed.
	randomized.Run(t, randomized.Seeds{Count: heavy.Choose(4, 40)}, func(t *testing.T, seed uint64) {
		synctest.Test(t, func(t *testing.T) { check(t, seed) })
	})

	if want := new(chatpb.ExportRecord).ProtoReflect().Descriptor().Fields().Len(); randomized.IsFixed() && len(kinds) != want {
		t.Errorf("got records of the kinds %v, want all %d", kinds, want)
	}
}

// expectSameInSmallPages repeats an export with a new page after each item.
func (h *testHost) expectSameInSmallPages(account uint64, want []string) {
	h.t.Helper()
	got := slices.DeleteFunc(slices.Clone(want), func(s string) bool { return !strings.HasPrefix(s, "account") && !strings.HasPrefix(s, "session") })

	err := h.withView(func(v *state.View) (err error) {
		for at := (state.ExportCursor{Index: v.Applied()}); at != (state.ExportCursor{}) && err == nil; {
			at, err = v.Export(account, at, func(item any) bool {
				got = append(got, describeExportRecord(toExportRecord(item)))
				return false
			})
		}
		return err
	})
	if err != nil || !slices.Equal(got, want) {
		h.t.Fatalf("small pages: %v\ngot  %v\nwant %v", err, got, want)
	}
}

// TestExport_Pages: a page has a limited size and reads a limited amount. An
// export omits later messages, and reveals nothing that has happened in a room
// after a ban.
func TestExport_Pages(t *testing.T) {
	h := newTestHost(t, zap.NewNop())
	alice := h.newUser("alice")
	bob := h.newUser("bob")
	carol := h.newUser("carol")
	room := h.mustPropose(alice.Actor, &state.CreateRoom{Name: "room", Kind: state.PrivateRoom}).Room
	for name, u := range map[string]testUser{"bob": bob, "carol": carol} {
		h.mustPropose(alice.Actor, &state.SetRole{Room: room, Name: name, Role: state.RoleInvited})
		h.mustPropose(u.Actor, &state.JoinRoom{Room: room})
	}

	h.sendMessage(carol, room, "before the ban")
	h.mustPropose(alice.Actor, &state.SetRole{Room: room, Name: "carol", Role: state.RoleBanned})
	h.mustPropose(alice.Actor, &state.UpdateRoom{Room: room, Name: new("secret")})
	h.mustPropose(alice.Actor, &state.React{Room: room, Seq: 1, Key: "secret"})
	for range 300 {
		h.sendMessage(alice, room, strings.Repeat("x", state.MaxText))
	}

	for _, want := range []struct {
		user           testUser
		records, pages int
	}{{alice, 304, 5}, {bob, 3, 2}, {carol, 4, 1}} {
		pages := 1
		got := h.readExport(want.user.Account, func() {
			pages++
			h.sendMessage(alice, room, "later")
		})
		if len(got) != want.records || pages != want.pages {
			t.Errorf("got %d records in %d pages, want %d in %d", len(got), pages, want.records, want.pages)
		}
		if want.user == carol && strings.Contains(fmt.Sprint(got), "secret") {
			t.Errorf("the banned user got %v", got)
		}
	}
}

// TestExport_HiddenSizes: the cursors of an export do not reveal the lengths of
// the messages in a hidden history.
func TestExport_HiddenSizes(t *testing.T) {
	var pages []int
	for _, length := range []int{1, state.MaxText} {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		eve := h.newUser("eve")
		room := h.createLobby(alice)
		h.mustPropose(alice.Actor, &state.UpdateRoom{Room: room, Rules: &state.Rules{HideHistory: true}})
		for range 300 {
			h.sendMessage(alice, room, strings.Repeat("x", length))
		}
		h.mustPropose(eve.Actor, &state.JoinRoom{Room: room})

		n := 1
		h.readExport(eve.Account, func() { n++ })
		pages = append(pages, n)
	}

	if pages[0] != pages[1] {
		t.Errorf("the export has %d pages after short messages, and %d after long ones", pages[0], pages[1])
	}
}
