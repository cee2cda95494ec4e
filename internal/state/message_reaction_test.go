package state

import (
	"fmt"
	"testing"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
)

// checkReactions checks the counts of a message's reactions, and the list of
// the accounts that have reacted.
func (h *harness) checkReactions(room, seq uint64, want string) {
	h.t.Helper()
	v := h.newView()
	got := ""
	for _, r := range v.message(room, seq).Reactions {
		got += fmt.Sprint(r.Key, r.Count, " ")
	}
	_, err := v.Reactions(room, seq, 0, 100, func(name string, keys []string) bool {
		got += fmt.Sprint(name, keys)
		return true
	})
	if got != want || err != nil {
		h.t.Errorf("message %d of room %d has the reactions %q, %v, want %q", seq, room, got, err, want)
	}
}

// TestBan_FreesReactions: the reactions of banned users no longer take the
// places of a message.
func TestBan_FreesReactions(t *testing.T) {
	r := newTeam(t)
	r.mustApply(r.alice, &SendMessage{Target: ToRoom(r.room), Text: "news"})
	for i := range MaxReactions / MaxOwnReactions {
		spammer := r.add(fmt.Sprint("spammer", i), RoleReader)
		for j := range MaxOwnReactions {
			r.mustApply(spammer, &React{Room: r.room, Seq: 1, Key: fmt.Sprint("visit-scam.example/", i, j)})
		}
	}
	r.checkRejected(r.alice, nil, &React{Room: r.room, Seq: 1, Key: "+"}, chaterr.ErrLimit)

	for i, actor := range []Actor{r.alice, r.alice, r.alice, {}} {
		if i == 0 { // a former member can be banned, too
			r.setRole(actor, "spammer0", RoleNone)
		}
		r.setRole(actor, fmt.Sprint("spammer", i), RoleBanned)
	}
	r.mustApply(r.alice, &React{Room: r.room, Seq: 1, Key: "+"})
	r.checkReactions(r.room, 1, "+1 alice[+]")
}

// TestBan_ManyReactions: a ban removes the newest reactions immediately, and
// the leader removes the others, also in threads. Other rooms keep them.
func TestBan_ManyReactions(t *testing.T) {
	r := newTeam(t)
	send := func(c *SendMessage) *Result {
		sent := r.mustApply(r.eve, c)
		r.mustApply(r.eve, &React{Room: sent.Room, Seq: sent.Seq, Key: "x"})
		return sent
	}

	const messages = maxRevoked + 10
	for range messages {
		send(&SendMessage{Target: ToRoom(r.room), Text: "x"})
	}
	thread := send(&SendMessage{Target: ToRoom(r.room), Text: "x", ThreadRoot: 5}).Room
	direct := send(&SendMessage{Target: ToUser("alice"), Text: "x"}).Room
	r.mustApply(r.alice, &React{Room: r.room, Seq: 3, Key: "x"})
	r.mustApply(r.alice, &DeleteMessages{Room: r.room, Seqs: []uint64{2}})
	r.mustApply(Actor{}, &TrimRoom{Room: r.room, FirstSeq: 2})
	if got, want := countReacted(r.newView(), r.eve.Account), messages; got != want {
		t.Errorf("eve's list has %d messages, want %d", got, want)
	}

	r.setRole(r.alice, "eve", RoleBanned)
	r.checkReactions(r.room, messages, "")
	r.checkReactions(r.room, 3, "x2 alice[x]eve[x]")

	if steps := r.finishRevocations(); steps != 1 {
		t.Errorf("%d steps, want 1", steps)
	}
	r.checkReactions(r.room, 3, "x1 alice[x]")
	r.checkReactions(thread, 1, "")
	r.checkReactions(direct, 1, "x1 eve[x]")
}

// TestReact_Everybody: a moderator removes a reaction of all accounts. It does
// not return for them when another account adds it again.
func TestReact_Everybody(t *testing.T) {
	r := newTeam(t)
	bob := r.add("bob", RoleModerator)
	gone := r.add("gone", RoleMember)
	r.mustApply(r.alice, &SendMessage{Target: ToRoom(r.room), Text: "news"})
	react := func(a Actor, key string, remove bool) {
		r.mustApply(a, &React{Room: r.room, Seq: 1, Key: key, Remove: remove})
	}
	react(r.eve, "x", false)
	react(r.eve, "y", false)
	react(gone, "x", false)
	r.mustApply(gone, &DeleteAccount{PasswordVersion: 1})

	removal := &React{Room: r.room, Seq: 1, Key: "x", Remove: true, Everybody: true}
	r.checkRejected(r.eve, nil, removal, chaterr.ErrNotAllowed)
	r.checkRejected(bob, nil, &React{Room: r.room, Seq: 1, Key: "x", Everybody: true}, chaterr.ErrInvalid)
	r.mustApply(r.alice, &UpdateRoom{Room: r.room, Rules: &Rules{React: RoleOwner}})
	r.mustApply(bob, removal)
	r.checkReactions(r.room, 1, "y1 eve[y]")

	r.mustApply(r.alice, &UpdateRoom{Room: r.room, Rules: &Rules{}})
	react(bob, "x", false)
	react(r.eve, "x", true)
	r.mustApply(Actor{}, &EraseMessages{Account: gone.Account, Room: r.room, Seqs: []uint64{1}})
	r.checkReactions(r.room, 1, "y1 x1 eve[y]bob[x]")
	react(r.eve, "x", false)
	r.checkReactions(r.room, 1, "y1 x2 eve[y x]bob[x]")
	if got := r.countRecords(keyReactions); got != 2 {
		t.Errorf("%d accounts have records, want 2", got)
	}
}

// TestReact_RemoveWithoutRight: a member who may no longer react can remove their
// own reaction from level 2 on, and can do nothing else.
func TestReact_RemoveWithoutRight(t *testing.T) {
	r := newTeam(t)
	r.mustApply(r.alice, &SendMessage{Target: ToRoom(r.room), Text: "news"})
	direct := r.mustApply(r.alice, &SendMessage{Target: ToUser("eve"), Text: "hello"}).Room
	for _, room := range []uint64{r.room, direct} {
		r.mustApply(r.eve, &React{Room: room, Seq: 1, Key: "x"})
		r.mustApply(r.alice, &React{Room: room, Seq: 1, Key: "y"})
	}

	for _, tt := range []struct {
		room      uint64
		change    proto.Message
		rejection error
	}{
		{r.room, &UpdateRoom{Room: r.room, Rules: &Rules{React: RoleOwner}}, chaterr.ErrNotAllowed},
		{direct, &BlockAccount{Name: "eve"}, chaterr.ErrNotAccepted},
	} {
		r.mustApply(r.alice, tt.change)
		removal := &React{Room: tt.room, Seq: 1, Key: "x", Remove: true}
		assert.IsError(t, r.newView().DryRun(r.newCommand(r.eve, nil, removal), firstLevel, r.nowMS), tt.rejection)
		r.mustApply(r.eve, removal)

		assert.IsError(t, Err(r.apply(r.eve, nil, &React{Room: tt.room, Seq: 1, Key: "x"})), tt.rejection)
		assert.IsError(t, Err(r.apply(r.eve, nil, &React{Room: tt.room, Seq: 1, Key: "y"})), tt.rejection)
		clearing := &React{Room: tt.room, Seq: 1, Key: "y", Remove: true, Everybody: true}
		assert.IsError(t, Err(r.apply(r.eve, nil, clearing)), chaterr.ErrNotAllowed)
		r.mustApply(r.eve, &React{Room: tt.room, Seq: 1, Key: "y", Remove: true}) // has no effect
		r.checkReactions(tt.room, 1, "y1 alice[y]")
	}
}

// cleanReactions applies all commands that the leader would propose, and
// returns their number.
func (h *harness) cleanReactions() (commands int) {
	h.t.Helper()
	for c := (*CleanReactions)(nil); ; commands++ {
		var err error
		if c, err = h.newView().NextCleanReactions(c); err != nil {
			h.t.Fatal(err)
		} else if c == nil {
			return commands
		}
		h.mustApply(Actor{}, c)
	}
}

// TestCleanReactions: however a reaction ends, no record keeps its key and no
// list its message, whether few or many accounts have reacted.
func TestCleanReactions(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	room := h.mustApply(alice, &CreateRoom{Name: "room"}).Room
	var users []Actor
	for i := range maxReactors + maxCleanup + 1 {
		users = append(users, h.addUser(fmt.Sprint("user", i)))
		h.mustApply(users[i], &JoinRoom{Room: room})
	}

	send := &SendMessage{Target: ToRoom(room), Text: "x"}
	removals := map[string]func(seq uint64){
		"clear": func(seq uint64) {
			h.mustApply(alice, &React{Room: room, Seq: seq, Key: "x", Remove: true, Everybody: true})
		},
		"delete": func(seq uint64) { h.mustApply(alice, &DeleteMessages{Room: room, Seqs: []uint64{seq}}) },
		"expire": func(seq uint64) { h.mustApply(Actor{}, &TrimRoom{Room: room, FirstSeq: seq + 1}) },
		"expire as a range": func(seq uint64) {
			for range minRange {
				seq = h.mustApply(alice, send).Seq
			}
			h.mustApply(Actor{}, &TrimRoom{Room: room, FirstSeq: seq + 1})
		},
	}

	for name, remove := range removals {
		for reactors, want := range map[int]int{maxReactors - 1: 0, maxReactors + 1: 1, len(users): 2} {
			seq := h.mustApply(alice, send).Seq
			for _, u := range users[:reactors] {
				h.mustApply(u, &React{Room: room, Seq: seq, Key: "x"})
			}

			remove(seq)
			commands := h.cleanReactions()
			left := h.countRecords(keyReactions)
			v := h.newView()
			for _, u := range users {
				left += countReacted(v, u.Account)
			}
			if commands != want || left > 0 {
				t.Errorf("%s, %d accounts: %d records are left after %d commands, want none after %d",
					name, reactors, left, commands, want)
			}

			removals["expire"](seq)
			h.cleanReactions()
		}
	}
}

// TestCleanReactions_Meanwhile: a command that the leader has prepared keeps
// newer reactions, and does not finish a later removal.
func TestCleanReactions_Meanwhile(t *testing.T) {
	r := newTeam(t)
	r.mustApply(r.alice, &SendMessage{Target: ToRoom(r.room), Text: "news"})
	react := func(a Actor, key string) { r.mustApply(a, &React{Room: r.room, Seq: 1, Key: key}) }
	remove := func(key string) {
		r.mustApply(r.alice, &React{Room: r.room, Seq: 1, Key: key, Remove: true, Everybody: true})
	}

	var last Actor
	for i := range maxReactors + 1 {
		last = r.add(fmt.Sprint("user", i), RoleReader)
		react(last, "x")
	}
	react(r.eve, "y")

	remove("x")
	prepared, err := r.newView().NextCleanReactions(nil)
	assert.NoError(t, err)

	react(last, "x")
	remove("y")
	r.mustApply(Actor{}, prepared)
	r.cleanReactions()
	r.checkReactions(r.room, 1, "x1 user32[x]")
	if got := r.countRecords(keyReactions); got != 1 {
		t.Errorf("%d accounts have records, want 1", got)
	}
}

// countReacted returns the number of entries in listReacted of an account.
func countReacted(v *View, account uint64) (n int) {
	v.scanPrefix(allListsPrefix(account), func(k, _ []byte) bool {
		if isInList(k, listReacted) {
			n++
		}
		return true
	})
	return n
}
