package state

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/state/fsmpb"
	"example.com/chat/internal/state/statetest"
)

// checkUsage compares the Usage records with a recount of all other records.
func (h *harness) checkUsage() {
	h.t.Helper()
	h.checkFileRecords()
	h.checkVersionRecords()
	h.checkPushTokens()
	h.checkModerationRecords()

	r := &reader{store: h.db}
	got := map[uint64]int64{}
	want := map[uint64]int64{}
	r.scan(nil, nil, func(k, v []byte) bool {
		switch rule := chargeRules[k[0]]; {
		case k[0] == keyUsage:
			got[parseIDKey(k)] = decodeAs[fsmpb.Usage](r, k, v).RecordBytes
		case k[0] == keyMessage, k[0] == keyKeptMessage:
			m := decodeAs[fsmpb.Message](r, k, v)
			want[messagePayer(m)] += messageCharge(m)
		case rule.of != nil:
			c := rule.of(r, k, v)
			want[c.account] += c.bytes
		}
		return true
	})

	isEmpty := func(id uint64, bytes int64) bool { return id == 0 || bytes == 0 }
	maps.DeleteFunc(got, isEmpty)
	maps.DeleteFunc(want, isEmpty)
	if r.err != nil || !maps.Equal(got, want) {
		h.t.Fatalf("after entry %d, the usage is %v, but the records have %v; error: %v", h.index, got, want, r.err)
	}
}

func (h *harness) usage(id uint64) Usage {
	h.t.Helper()
	u, err := h.newView().Usage(id)
	assert.NoError(h.t, err)
	return u
}

func (h *harness) setQuota(bytes int64) {
	h.mustApply(Actor{}, &AdminUpdateSettings{Settings: &Settings{QuotaBytes: &bytes}})
}

// TestQuota_Recount applies random commands with pools and with quotas that
// reject many of them. The counters must match the records, and must not depend
// on batches.
func TestQuota_Recount(t *testing.T) {
	rejected := 0
	randomized.Run(t, randomized.Seeds{Count: heavy.Choose(2, 10)}, func(t *testing.T, seed uint64) {
		want := newHarness(t)
		got := newHarness(t)
		g := statetest.NewGenerator(seed)
		for i := range 500 {
			if i%50 == 0 {
				want.setQuota(1000 * g.Int64N(6))
				want.checkUsage()
			}

			cs := want.randomCommands(g)
			for _, c := range cs {
				if AddsData(c) && len(g.Accounts) > 0 && g.IntN(4) == 0 {
					c.Requester = new(g.Accounts[g.IntN(len(g.Accounts))])
				}
			}

			results := want.applyEntry(cs...)
			g.Learn(cs, results)
			for _, r := range results {
				if errors.Is(Err(r), chaterr.ErrQuotaExceeded) {
					rejected++
				}
			}
		}

		for len(got.log) < len(want.log) {
			got.applyBatch(got.missingEntries(want, 1+g.IntN(120)))
		}
		checkEqual(t, got, want)
		got.checkUsage()
	})

	if randomized.IsFixed() && rejected == 0 {
		t.Error("no command was rejected")
	}
}

// TestQuota_Commands: above the quota, each command that stores something is
// rejected, and all others work.
func TestQuota_Commands(t *testing.T) {
	h := newHarness(t)
	eve := h.addUser("eve")
	bob := h.addUser("bob")
	h.addUser("carol")
	room := h.mustApply(eve, &CreateRoom{Name: "room", Topic: "topic"}).Room
	other := h.mustApply(bob, &CreateRoom{Name: "other"}).Room
	h.mustApply(bob, &JoinRoom{Room: room})
	for range 3 {
		h.mustApply(eve, &SendMessage{Target: ToRoom(room), Text: "text"})
	}
	h.mustApply(eve, &React{Room: room, Seq: 1, Key: "a"})
	h.mustApply(eve, &SaveMessage{Room: room, Seq: 1})
	h.mustApply(eve, &UpdateAccount{Data: new("{}")})

	h.setQuota(1)
	for _, p := range []proto.Message{
		&SendMessage{Target: ToRoom(room), Text: "x"},
		&UpdateMessage{Room: room, Seq: 1, Text: "longer"},
		&UpdateMessage{Room: room, Seq: 1, Text: "text", Data: "{}"},
		&UpdateMessage{Room: room, Seq: 1, Text: "text", Attachments: []*Attachment{{Uri: "u"}}},
		&UpdateMessage{Room: room, Seq: 1, Text: "text", Mentions: []string{"bob"}},
		&React{Room: room, Seq: 2, Key: "a"},
		&SaveMessage{Room: room, Seq: 2},
		&HideMessages{Room: room, Seqs: []uint64{1}},
		&ReportMessage{Room: room, Seq: 1},
		&CreateRoom{Name: "new"},
		&OpenDirectRoom{Name: "bob"},
		&JoinRoom{Room: other},
		&UpdateRoom{Room: room, Topic: new("a longer topic")},
		&SetRole{Room: room, Name: "carol", Role: RoleInvited},
		&UpdateAccount{DisplayName: new("Eve")},
	} {
		h.checkRejected(eve, h.newULID(), p, chaterr.ErrQuotaExceeded)
	}

	for _, tt := range []struct {
		payload proto.Message
		frees   bool
	}{
		{&MarkRead{Room: room, Seq: 3}, false},
		{&BlockAccount{Name: "bob"}, false},
		{&SetRole{Room: room, Name: "bob", Role: RoleBanned}, false},
		{&UpdateRoom{Room: room, Rules: &Rules{RetentionMs: new(int64(60_000))}}, false},
		{&UpdateRoom{Room: room, Topic: new("")}, true},
		{&UpdateAccount{Data: new("")}, true},
		{&React{Room: room, Seq: 1, Key: "a", Remove: true}, true},
		{&SaveMessage{Room: room, Seq: 1, Remove: true}, true},
		{&DeleteMessages{Room: room, Seqs: []uint64{1}}, true},
		{&LeaveRoom{Room: room}, false},
	} {
		if r := h.apply(eve, h.newULID(), tt.payload); Err(r) != nil || r.FreedSpace != tt.frees || r.OverQuota == tt.frees {
			t.Errorf("%T %[1]v: got %v", tt.payload, r)
		}
		if AddsData(h.newCommand(eve, nil, tt.payload)) {
			t.Errorf("%T %[1]v is rejected while the disks are low", tt.payload)
		}
	}
	h.checkUsage()
}

// TestQuota_Refunds: deleted, expired and erased content no longer counts, and
// neither do old operations.
func TestQuota_Refunds(t *testing.T) {
	const count = 2 * minRange
	h := newHarness(t)
	eve := h.addUser("eve")
	room := h.mustApply(eve, &CreateRoom{Name: "room"}).Room
	empty := h.usage(eve.Account).Bytes
	check := func(when string, want int64) {
		t.Helper()
		if got := h.usage(eve.Account).Bytes - empty; got != want {
			t.Errorf("%s: %d bytes count, want %d", when, got, want)
		}
	}

	var sends []*Command
	for range count {
		sends = append(sends, h.newCommand(eve, h.newULID(), &SendMessage{Target: ToRoom(room), Text: "0123456789"}))
	}
	h.applyEntry(sends...)
	h.applyEntry(sends...)
	h.nowMS += OperationWindow.Milliseconds()
	h.applyEntry()
	check("after retries and a day", count*(messageBytes+10+operationBytes))

	h.nowMS += OperationWindow.Milliseconds()
	h.mustApply(eve, &DeleteMessages{Room: room, Seqs: []uint64{1}})
	check("after two days and a deletion", (count-1)*(messageBytes+10)+deletedBytes)

	h.mustApply(Actor{}, &TrimRoom{Room: room, FirstSeq: count - 1})
	check("after the expiry", 2*(messageBytes+10))

	h.mustApply(eve, &DeleteAccount{PasswordVersion: 1, Erase: true})
	h.mustApply(Actor{}, &EraseMessages{Account: eve.Account, Room: room, Seqs: []uint64{count - 1, count}})
	check("after the erasure", 2*deletedBytes)
	h.checkUsage()
}

// TestQuota_FormerRoomNames: each new name of a public room holds the old one,
// so one room could otherwise fill the disk.
func TestQuota_FormerRoomNames(t *testing.T) {
	h := newHarness(t)
	eve := h.addUser("eve")
	room := h.mustApply(eve, &CreateRoom{Name: "first"}).Room
	h.setQuota(h.usage(eve.Account).Bytes + heldNameBytes)
	h.mustApply(eve, &UpdateRoom{Room: room, Name: new("second")})
	third := &UpdateRoom{Room: room, Name: new("third")}
	h.checkRejected(eve, nil, third, chaterr.ErrQuotaExceeded)
	h.mustApply(Actor{}, &ExpireNames{BeforeMs: h.nowMS + 1})
	h.mustApply(eve, third)
	h.mustApply(eve, &DeleteRoom{Room: room})
	h.checkUsage()
}

// TestQuota_NoChargeForOthers: no command raises the usage of another account,
// or an attacker could use up the quota of a victim.
func TestQuota_NoChargeForOthers(t *testing.T) {
	h := newHarness(t)
	eve := h.addUser("eve")
	bob := h.addUser("bob")
	room := h.mustApply(bob, &CreateRoom{Name: "room"}).Room
	own := h.mustApply(eve, &CreateRoom{Name: "own"}).Room
	h.mustApply(eve, &JoinRoom{Room: room})
	h.mustApply(bob, &SetRole{Room: room, Name: "eve", Role: RoleModerator})
	h.mustApply(bob, &SendMessage{Target: ToRoom(room), Text: "x"})

	before := h.usage(bob.Account).Bytes
	for _, p := range []proto.Message{
		&SendMessage{Target: ToUser("bob"), Text: "x", Mentions: []string{"bob"}},
		&SendMessage{Target: ToRoom(room), ThreadRoot: 1, Text: "x"},
		&React{Room: room, Seq: 1, Key: "a"},
		&PinMessage{Room: room, Seq: 1},
		&ReportMessage{Room: room, Seq: 1},
		&UpdateRoom{Room: room, Topic: new("topic")},
		&SetRole{Room: own, Name: "bob", Role: RoleInvited},
	} {
		h.mustApply(eve, p)
		if h.usage(bob.Account).Bytes != before {
			t.Fatalf("%T %[1]v has changed the usage of bob", p)
		}
	}
}

// TestQuota_Exceptions: bots and the application have no quota, unless their
// account has its own.
func TestQuota_Exceptions(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	bot := h.addUser("bot")
	h.mustApply(Actor{}, &AdminUpdateAccount{Name: "bot", Kind: Bot})
	bot.Session = h.mustApply(Actor{}, &AdminCreateToken{Name: "bot", TokenHash: tokenHash("bot")}).Session
	h.setQuota(1)

	for _, tt := range []struct {
		quota int64
		want  [3]bool // whether alice, the application as alice, and the bot can send
	}{
		{1, [3]bool{false, false, false}},
		{1 << 20, [3]bool{true, true, true}},
		{0, [3]bool{true, true, true}},
		{-1, [3]bool{false, true, true}},
	} {
		for _, name := range []string{"alice", "bot"} {
			h.mustApply(Actor{}, &AdminUpdateAccount{Name: name, QuotaBytes: &tt.quota})
		}
		for i, actor := range []Actor{alice, alice, bot} {
			c := h.newCommand(actor, nil, &SendMessage{Target: ToUser("alice"), Text: "x"})
			c.Privileged = i == 1
			if err := Err(h.applyEntry(c)[0]); (err == nil) != tt.want[i] {
				t.Errorf("quota %d, sender %d: got %v", tt.quota, i, err)
			}
		}
	}

	largest, err := h.newView().LargestAccounts(1)
	if err != nil || len(largest) != 1 || largest[0].ID != alice.Account {
		t.Errorf("the largest account is %+v, %v", largest, err)
	}
}

// TestQuota_NewAccounts: the accounts of one network share twice the quota on
// their first day, also if they are deleted meanwhile.
func TestQuota_NewAccounts(t *testing.T) {
	h := newHarness(t)
	h.setQuota(16 << 10)
	add := func(network uint32) (Actor, *SendMessage) {
		name := fmt.Sprint("user", h.index)
		r := h.mustApply(Actor{}, &RegisterAccount{Name: name, PasswordHash: "hash", Network: network})
		return h.login(r.Account, 1), &SendMessage{Target: ToUser(name), Text: strings.Repeat("x", 15<<10)}
	}

	for range PoolFactor {
		a, send := add(1)
		h.mustApply(a, send)
		h.checkRejected(a, nil, send, chaterr.ErrQuotaExceeded)
		h.mustApply(a, &DeleteAccount{PasswordVersion: 1})
	}

	h.mustApply(add(2))
	a, send := add(1)
	h.checkRejected(a, nil, send, chaterr.ErrQuotaExceeded)
	h.nowMS += NewAccountTime.Milliseconds()
	h.mustApply(a, send)
	h.checkUsage()
}

// TestQuota_PoolsDrain: accounts that fill their pool and never return do not
// lock out their address for good. Deletions help immediately, and a deleted
// account keeps no hash of its address.
func TestQuota_PoolsDrain(t *testing.T) {
	for _, kind := range []AccountKind{Person, Guest} {
		h := newHarness(t)
		h.mustApply(Actor{}, &AdminUpdateSettings{
			Settings: &Settings{QuotaBytes: new(int64(16 << 10)), GuestsAllowed: new(true)},
		})
		owner := h.addUser("owner")
		room := h.mustApply(owner, &CreateRoom{Name: "room"}).Room
		h.mustApply(owner, &UpdateRoom{Room: room, Rules: &Rules{GuestsAllowed: true}})

		add := func() (a Actor) {
			name := fmt.Sprint("user", h.index)
			if kind == Guest {
				r := h.mustApply(Actor{}, &CreateGuest{Name: name, TokenHash: tokenHash(name), Network: 1})
				a = Actor{r.Account, r.Session}
			} else {
				r := h.mustApply(Actor{}, &RegisterAccount{Name: name, PasswordHash: "hash", Network: 1})
				a = h.login(r.Account, 1)
			}
			h.mustApply(a, &JoinRoom{Room: room})
			return a
		}

		send := &SendMessage{Target: ToRoom(room), Text: strings.Repeat("x", 15<<10)}
		for range 2 {
			h.mustApply(add(), send)
			seq := h.mustApply(add(), send).Seq
			h.nowMS += OperationWindow.Milliseconds()
			a := add()
			h.checkRejected(a, nil, send, chaterr.ErrQuotaExceeded)
			if kind == Guest { // a person has left the pool by now
				h.mustApply(owner, &DeleteMessages{Room: room, Seqs: []uint64{seq}})
				h.mustApply(a, send)
			}

			h.mustApply(a, &DeleteAccount{PasswordVersion: 1})
			if h.usage(a.Account).Pool != 0 {
				t.Errorf("a deleted %v is still in its pool", kind)
			}
			h.nowMS += 2 * OperationWindow.Milliseconds()
		}
	}
}

// TestQuota_WayOut: at the quota, a retry gets its first result, and deleting
// the shortest messages one by one makes room immediately.
func TestQuota_WayOut(t *testing.T) {
	h := newHarness(t)
	eve := h.addUser("eve")
	send := &SendMessage{Target: ToRoom(h.mustApply(eve, &CreateRoom{Name: "room"}).Room), Text: "x"}
	var last *Command
	var first *Result
	for range 4 {
		last = h.newCommand(eve, h.newULID(), send)
		first = h.applyEntry(last)[0]
	}

	h.setQuota(h.usage(eve.Account).Bytes - 1)
	if r := h.applyEntry(last)[0]; !r.Duplicate || r.Seq != first.Seq || Err(r) != nil {
		t.Errorf("the retry has the result %v", r)
	}
	h.checkRejected(eve, h.newULID(), send, chaterr.ErrQuotaExceeded)

	for seq := range uint64(3) {
		h.applyEntry(h.newCommand(eve, h.newULID(), &DeleteMessages{Room: first.Room, Seqs: []uint64{seq + 1}}))
	}
	if err := Err(h.apply(eve, h.newULID(), send)); err != nil {
		t.Errorf("after three deletions: %v", err)
	}
}

// TestQuota_Years: 300 messages of 200 bytes and 300 reactions a day never meet
// the default quota in ten years, and an old account still has a total. One
// message stands for half a year.
func TestQuota_Years(t *testing.T) {
	const scale = 300 * 365 / 2
	h := newHarness(t)
	h.setQuota(DefaultQuota / scale)
	alice := h.addUser("alice")
	send := &SendMessage{Target: ToUser("alice"), Text: strings.Repeat("x", 200)}
	for range 20 {
		r := h.mustApply(alice, send)
		h.mustApply(alice, &React{Room: r.Room, Seq: r.Seq, Key: "a"})
		h.nowMS += quotaPeriod.Milliseconds() / 2
		alice = h.login(alice.Account, 1)
	}

	send.Text = strings.Repeat("x", MaxText)
	h.checkRejected(alice, nil, send, chaterr.ErrQuotaExceeded)
}
