package state

import (
	"fmt"
	"testing"

	"example.com/chat/internal/chaterr"
)

// checkReactions checks the counts of a message's reactions, and the list of
// the accounts that have reacted.
func (h *harness) checkReactions(room, seq uint64, want string) {
	h.t.Helper()
	v, got := h.newView(), ""
	for _, r := range v.message(room, seq).Reactions {
		got += fmt.Sprint(r.Key, r.Count, " ")
	}
	_, err := v.Reactions(room, seq, 0, 100, func(name string, keys []string) bool { got += fmt.Sprint(name, keys); return true })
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
	r.checkRefused(r.alice, nil, &React{Room: r.room, Seq: 1, Key: "+"}, chaterr.ErrLimit)
	for i, actor := range []Actor{r.alice, r.alice, r.alice, {}} {
		if i == 0 { // a former member can be banned, too
			r.setRole(actor, "spammer0", RoleNone)
		}
		r.setRole(actor, fmt.Sprint("spammer", i), RoleBanned)
	}
	r.mustApply(r.alice, &React{Room: r.room, Seq: 1, Key: "+"})
	r.checkReactions(r.room, 1, "+1 alice[+]")
}

// TestBan_ManyReactions: a ban removes the newest reactions at once, and the
// leader removes the others, also in threads. Other rooms keep them.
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
	if got, want := len(r.newView().listItems(r.eve.Account, listReacted)), messages; got != want {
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
	bob, gone := r.add("bob", RoleModerator), r.add("gone", RoleMember)
	r.mustApply(r.alice, &SendMessage{Target: ToRoom(r.room), Text: "news"})
	react := func(a Actor, key string, remove bool) {
		r.mustApply(a, &React{Room: r.room, Seq: 1, Key: key, Remove: remove})
	}
	react(r.eve, "x", false)
	react(r.eve, "y", false)
	react(gone, "x", false)
	r.mustApply(gone, &DeleteAccount{PasswordVersion: 1})
	removal := &React{Room: r.room, Seq: 1, Key: "x", Remove: true, Everybody: true}
	r.checkRefused(r.eve, nil, removal, chaterr.ErrNotAllowed)
	r.checkRefused(bob, nil, &React{Room: r.room, Seq: 1, Key: "x", Everybody: true}, chaterr.ErrInvalid)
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
