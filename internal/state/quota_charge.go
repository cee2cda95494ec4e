package state

import (
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/state/fsmpb"
)

// The fixed parts of charges, in bytes. Each approximates a record together
// with the entries that find it. A new value would change the meaning of
// existing log entries, like a new limit.
const (
	messageBytes   = 96 // without its content
	deletedBytes   = 32 // of a deleted message; lower, so that each deletion helps
	mentionBytes   = 48
	historyBytes   = 8   // of each account in the history of the mentions
	reactionsBytes = 192 // all reactions of an account to one message
	markBytes      = 48  // of a hidden or saved message
	roomBytes      = 192 // also of a thread
	memberBytes    = 160
	heldNameBytes  = 96 // of the former name of a renamed public room
	operationBytes = 96
	importedBytes  = 32 // of an imported message, in addition

	restrictionBytes = 192 // without its reason
)

// charge is the number of bytes that a record or a command adds to the usage of
// an account. Account 0 is the application, which has no usage.
type charge struct {
	account uint64
	bytes   int64
}

// chargeRule says who pays how much for the records of one kind.
type chargeRule struct {
	of func(r *reader, k, v []byte) charge

	// fixed is true if the charge stays the same for as long as the record
	// exists, so that a change need not decode the record.
	fixed bool
}

// chargeRules has a row for each kind of record that users can create in any
// number, by the first byte of its key. Messages and operations have none,
// because they are written without a read and are deleted as ranges; see
// messageCharge and totalBytes.
var chargeRules = [256]chargeRule{
	keyRoom: {fixed: true, of: func(r *reader, k, v []byte) charge {
		return charge{decodeAs[fsmpb.Room](r, k, v).Creator, roomBytes}
	}},
	keyMember:   {fixed: true, of: memberCharge},
	keyFollower: {fixed: true, of: memberCharge},
	keyHide: {fixed: true, of: func(_ *reader, k, _ []byte) charge {
		return charge{parseHideKey(k), markBytes}
	}},
	keyList: {fixed: true, of: func(_ *reader, k, _ []byte) charge {
		switch owner, list := parseListKey(k); list {
		case listSaved:
			return charge{owner, markBytes}
		case listReacted:
			return charge{owner, reactionsBytes}
		default:
			return charge{}
		}
	}},
	keyDetails: {of: func(r *reader, k, v []byte) charge {
		d := decodeAs[fsmpb.RoomDetails](r, k, v)
		return charge{d.Payer, int64(len(d.DisplayName) + len(d.Topic) + len(d.AvatarUri) + len(d.Data))}
	}},
	keyProfile: {of: func(r *reader, k, v []byte) charge {
		p := decodeAs[fsmpb.Profile](r, k, v)
		return charge{parseIDKey(k), int64(len(p.DisplayName) + len(p.AvatarUri) + len(p.Data))}
	}},
	keySkeleton: {of: func(r *reader, k, v []byte) charge {
		return charge{decodeAs[fsmpb.Skeleton](r, k, v).Payer, heldNameBytes}
	}},
	keyReport: {of: func(r *reader, k, v []byte) charge {
		return charge{decodeAs[fsmpb.Report](r, k, v).Reporter, int64(len(v))}
	}},
	keyRestriction: {of: func(r *reader, k, v []byte) charge {
		rec := decodeAs[fsmpb.Restriction](r, k, v)
		return charge{rec.Moderator, restrictionBytes + int64(len(rec.Reason))}
	}},
}

func memberCharge(r *reader, k, v []byte) charge {
	return charge{decodeAs[fsmpb.Member](r, k, v).Payer, memberBytes}
}

// decodeAs decodes the value v of the key k into a new record.
func decodeAs[T any, P interface {
	*T
	proto.Message
}](r *reader, k, v []byte) P {
	record := P(new(T))
	r.decode(k, v, record) // r.err has the error
	return record
}

// messageCharge returns the bytes that messagePayer pays for a message and its
// versions. They do not include what other accounts attach to the message.
func messageCharge(m *fsmpb.Message) int64 {
	if m.DeleteTimeMs != 0 {
		return deletedBytes + m.VersionBytes
	}

	n := messageBytes + len(m.Text) + len(m.Type) + len(m.Data) +
		len(m.Mentions)*mentionBytes + len(m.MentionHistory)*historyBytes
	for _, a := range m.Attachments {
		n += a.SizeVT()
	}
	for _, label := range m.Choices {
		n += len(label)
	}
	if m.ImportKey != 0 {
		n += importedBytes
	}
	return int64(n) + m.VersionBytes
}

// chargeChanges charges the difference between each record that the command has
// written and the earlier version of this record.
func (t *tx) chargeChanges() {
	for i := range t.changes {
		c := &t.changes[i]
		rule := &chargeRules[c.key[0]]
		if rule.of == nil || t.findChange(c.key) != c { // only the last write counts
			continue
		}

		var isSame bool
		t.readEarlierValue(c.key, func(v []byte) error {
			isSame = rule.fixed && c.value != nil
			if !isSame {
				old := rule.of(&t.reader, c.key, v)
				t.charge(old.account, -old.bytes)
			}
			return nil
		})

		if c.value != nil && !isSame {
			added := rule.of(&t.reader, c.key, c.value)
			t.charge(added.account, added.bytes)
		}
	}
}

// charge adds bytes, which may be negative, to what the command charges an
// account.
func (t *tx) charge(account uint64, bytes int64) {
	if account == 0 {
		return
	}
	for i := range t.charges {
		if t.charges[i].account == account {
			t.charges[i].bytes += bytes
			return
		}
	}
	t.charges = append(t.charges, charge{account, bytes})
}

// freedSpace reports whether the sum of the command's charges is negative.
func (t *tx) freedSpace() bool {
	var sum int64
	for _, c := range t.charges {
		sum += c.bytes
	}
	return sum < 0
}
