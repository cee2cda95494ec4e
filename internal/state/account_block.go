package state

import (
	"slices"

	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/state/fsmpb"
)

// blockAccount blocks an account for the actor, or ends the block.
func (t *tx) blockAccount(c *BlockAccount) *Result { return t.setBlock(t.accountID(c.Name), c.Remove) }

// setBlock is blockAccount for the ID of an account, which may be 0.
func (t *tx) setBlock(other uint64, remove bool) *Result {
	a := t.activeAccount(t.account)
	k := blockedKey(t.account, other)
	switch {
	case a == nil:
		return newRejection(fsmpb.Reason_REASON_UNAUTHENTICATED)
	case other == 0:
		return newRejection(fsmpb.Reason_REASON_NO_SUCH_USER)
	case other == t.account:
		return invalid("you cannot block yourself; name another user")
	case t.has(k) != remove:
		return &Result{Account: t.account} // no change
	}

	switch {
	case remove:
		t.remove(k)
		a.Blocks--
	case a.Blocks < MaxBlocked:
		t.set(k, nil)
		a.Blocks++
	default:
		if !t.unblockDeletedAccount() {
			return limitReached("you can block at most %d users; unblock one first", MaxBlocked)
		}
		t.set(k, nil)
	}
	t.put(accountKey(t.account), a)

	profile := t.profile(t.account)
	change := &fsmpb.AccountEvent{Change: &fsmpb.AccountEvent_Blocks{Blocks: true}}
	e := Event{Kind: BlocksChanged, Account: t.account}
	p := t.recordAccountChange(change, cursor.At(profile.BlocksIndex, profile.BlocksNumber), e)
	if !remove {
		t.addEffect()
	}

	profile.BlocksIndex = p.Index
	profile.BlocksNumber = p.Number
	t.put(profileKey(t.account), profile)
	return &Result{Account: t.account}
}

// unblockDeletedAccount removes one deleted account from the blocks of the
// actor, who cannot name it any more. It returns false if there is none.
func (t *tx) unblockDeletedAccount() bool {
	for _, account := range t.blockedAccounts(t.account) {
		if t.activeAccount(account) == nil {
			t.remove(blockedKey(t.account, account))
			return true
		}
	}
	return false
}

// blocks reports whether an account blocks another one.
func (r *reader) blocks(account, other uint64) bool {
	return r.recordBlocks(r.account(account), account, other)
}

// recordBlocks is blocks for a caller that has the record a of the account.
func (r *reader) recordBlocks(a *fsmpb.Account, account, other uint64) bool {
	return a.GetBlocks() > 0 && r.has(blockedKey(account, other))
}

// acceptsContact reports whether an account accepts a new direct room with the
// actor, or an invitation from the actor.
func (t *tx) acceptsContact(account uint64) bool {
	if account == t.account {
		return true
	}
	if t.blocks(account, t.account) {
		return false
	}
	return !t.activeAccount(account).GetRejectNewContacts() || t.has(directKey(account, t.account))
}

// isBlockedByPeer reports whether a room is direct, and its other account
// blocks this one.
func (r *reader) isBlockedByPeer(a *access) bool {
	return a.parent.Kind == DirectRoom && r.blocks(directPeer(a.parent, a.account), a.account)
}

// Blocks contains the accounts that an account blocks, sorted by ID.
type Blocks []uint64

// Has reports whether an account is blocked.
func (b Blocks) Has(account uint64) bool {
	_, found := slices.BinarySearch(b, account)
	return found
}

// Hides reports whether an event contains a message of a blocked account.
func (b Blocks) Hides(e *Event) bool {
	return (e.Kind == MessageSent || e.Kind == MessageChanged || e.Kind == MessageAppended) && b.Has(e.Account)
}

func (r *reader) blockedAccounts(account uint64) Blocks {
	if r.account(account).GetBlocks() == 0 {
		return nil
	}
	return r.lastNumbers(blockedPrefix(account))
}

// Blocks returns the accounts that an account blocks. Some of them may be
// deleted.
func (v *View) Blocks(account uint64) (Blocks, error) { return v.cachedBlocks(account), v.err }

// IsBlockedBy reports whether other blocks account. It also returns true if the
// state cannot be read.
func (v *View) IsBlockedBy(account, other uint64) bool {
	return v.blocks(other, account) || v.err != nil
}

// cachedBlocks is blockedAccounts for calls that need the blocks of their
// caller for many rooms.
func (v *View) cachedBlocks(account uint64) Blocks {
	if v.blocksOwner != account {
		v.blocksOwner = account
		v.ownerBlocks = v.blockedAccounts(account)
	}
	return v.ownerBlocks
}
