package state

// revocation is the removal of what has ended with a right in a room: the
// reactions of a banned account or, without an account, the void invitations.
// Their number has no limit. So the command that ends the right removes the
// first of them, which are nearly always all, and the leader removes the others
// with CleanRevocation.
type revocation struct{ room, account uint64 }

// maxRevoked is the number of invitations, and that of messages, which one
// command examines for its revocations. Each can cause an event.
const maxRevoked = 100

// revoke adds a revocation that begins after the other writes of the command.
// The caller may therefore keep its copies of records.
func (t *tx) revoke(r revocation) {
	if n := len(t.revocations); n == 0 || t.revocations[n-1] != r {
		t.revocations = append(t.revocations, r)
	}
}

// startRevocations carries out the first step of the command's revocations.
func (t *tx) startRevocations() {
	invitations, messages := maxRevoked, maxRevoked
	for _, r := range t.revocations {
		if r.account == 0 {
			invitations -= t.advanceRevocation(r, 0, invitations)
		} else {
			messages -= t.advanceRevocation(r, 0, messages)
		}
	}
}

// cleanRevocation carries out the next step of a revocation. It has no effect
// if the revocation is finished.
func (t *tx) cleanRevocation(c *CleanRevocation) *Result {
	if r := (revocation{c.Room, c.Account}); t.has(r.key()) {
		t.advanceRevocation(r, t.details(c.Room).NextInvited, maxRevoked)
	}
	return &Result{}
}

// advanceRevocation examines up to limit messages, or invitations from the
// account firstInvited on. It lists the revocation if more are left.
func (t *tx) advanceRevocation(r revocation, firstInvited uint64, limit int) (examined int) {
	var more bool
	if r.account == 0 {
		examined, more = t.removeVoidInvitations(r.room, firstInvited, limit)
	} else {
		examined, more = t.removeBannedReactions(r.room, r.account, limit)
	}
	if more {
		t.set(r.key(), nil)
	} else if t.has(r.key()) {
		t.remove(r.key())
	}
	return examined
}

func (r revocation) key() []byte { return key(keyList, 0, listRevocations, r.room, r.account) }

// Revocations returns the next command for each unfinished revocation: rooms
// that still have void invitations, or reactions of a banned account.
func (v *View) Revocations() (commands []*CleanRevocation, err error) {
	v.scanPrefix(key(keyList, 0, listRevocations), func(k, _ []byte) bool {
		commands = append(commands, &CleanRevocation{Room: keyNumber(k, 2), Account: keyNumber(k, 3)})
		return true
	})
	return commands, v.err
}
