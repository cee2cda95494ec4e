package state

import "example.com/chat/internal/state/fsmpb"

// Cost estimates the work that a command can cause, even if the command is
// rejected. The unit is the work to change one message. Cost does not read the
// state. Only the rate limits of accounts and the queue before the log use the
// estimate, so it can change without a new feature level.
func Cost(c *Command) int {
	k := commandKinds[c.Kind]
	switch {
	case k == nil:
		return 1
	case k.hasSeqs:
		p, _ := k.decodePayload(c) // the state rejects a malformed payload immediately
		return max(1, len(p.(messageList).GetSeqs()))
	case c.Kind == fsmpb.Kind_KIND_IMPORT_MESSAGES:
		return MaxImportCost // it gets an entry of its own, and need not be decoded
	case k.scans:
		return scanCost
	default:
		return 1
	}
}

// messageList is the payload of a command for several messages.
type messageList interface{ GetSeqs() []uint64 }

// scanCost is the Cost of a command that may read a list of 1,000 small
// records.
const scanCost = 4

// usualExtraBytes is more than a command writes in addition to its payload,
// unless it changes a long message or mentions many users.
const usualExtraBytes = 1 << 10

// extraBytes returns Result.ExtraBytes for the current command. Cost cannot
// know that a message restores archived memberships. Each of them causes an
// event and as much work as a message, so it counts here.
func (t *tx) extraBytes(c *Command) uint32 {
	written := t.restored * usualExtraBytes
	for i := range t.changes {
		written += len(t.changes[i].key) + len(t.changes[i].value)
	}
	return uint32(max(0, written-len(c.Payload)-usualExtraBytes))
}
