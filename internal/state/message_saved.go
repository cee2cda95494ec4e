package state

import (
	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/state/fsmpb"
)

// saveMessage saves a message for the actor, or removes it from the saved ones.
func (t *tx) saveMessage(c *SaveMessage) *Result {
	k := savedKey(t.account, c.Room, c.Seq)
	if t.has(k) != c.Remove {
		return &Result{Room: c.Room, Seq: c.Seq} // no change
	}
	if c.Remove {
		t.remove(k)
		t.announceSaved()
		return &Result{Room: c.Room, Seq: c.Seq}
	}

	if _, r := t.openExistingMessage(c.Room, c.Seq); r != nil {
		return r
	}
	if t.countEntries(savedPrefix(t.account), MaxSaved) == MaxSaved {
		return limitReached("you can save at most %d messages; remove a saved message first", MaxSaved)
	}

	t.set(k, nil)
	t.announceSaved()
	return &Result{Room: c.Room, Seq: c.Seq}
}

// announceSaved tells the devices of the actor that its saved messages have
// changed. The event names no message, so one entry in the index of the account
// stands for any number of changes.
func (t *tx) announceSaved() {
	if t.batch.meta.Level < 3 {
		return
	}

	profile := t.profile(t.account)
	change := &fsmpb.AccountEvent{Change: &fsmpb.AccountEvent_Saved{Saved: true}}
	e := Event{Kind: SavedChanged, Account: t.account}
	p := t.recordAccountChange(change, cursor.At(profile.SavedIndex, profile.SavedNumber), e)

	profile.SavedIndex = p.Index
	profile.SavedNumber = p.Number
	t.put(profileKey(t.account), profile)
}
