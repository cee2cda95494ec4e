package state

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"time"

	"example.com/chat/internal/state/fsmpb"
)

// checkOperation deduplicates commands by their operation IDs. It returns nil
// for a new operation. Otherwise it returns the result of the first attempt, or
// a rejection. Operation IDs are checked only here: the result of a check
// before the log could be wrong when the command is applied.
func (t *tx) checkOperation(c *Command) *Result {
	if len(c.OperationId) != 16 {
		return malformed("operation_id is not a ULID")
	}

	t.operationID = newOperationID(c)
	made := ulidTime(c.OperationId)
	t.operationTimeMS = made
	now := t.batch.meta.TimeMs
	switch {
	case made < max(now-OperationWindow.Milliseconds(), t.batch.meta.ForgottenMs):
		// ForgottenMs is the later limit only after ResetForNewCluster has set
		// the log time back.
		return newRejection(fsmpb.Reason_REASON_OPERATION_TOO_OLD)
	case made > now+OperationSkew.Milliseconds():
		return newRejection(fsmpb.Reason_REASON_OPERATION_FROM_FUTURE)
	case t.batch.state.recentOperations.isNew(&t.operationID):
		return nil
	}

	o := new(fsmpb.Operation)
	if !t.get(operationKey(c.OperationId, c.Account), o) {
		return nil
	}
	if !bytes.HasPrefix(t.requestHash[:], o.RequestHash) { // see storedRequestHash and BackupValue
		return newRejection(fsmpb.Reason_REASON_OPERATION_MISMATCH)
	}

	o.Result.Duplicate = true
	if o.Result.Reason != fsmpb.Reason_REASON_UNSPECIFIED { // see storedResult
		o.Result.Detail = "the application has rejected an earlier attempt; try again with a new operation ID"
	}
	return o.Result
}

// operationID is the ULID of an operation and the account, as in the key of its
// record.
type operationID [16 + 8]byte

// newOperationID returns the ID of a command's operation. The ULID of the
// command must have 16 bytes.
func newOperationID(c *Command) (id operationID) {
	copy(id[:], c.OperationId)
	binary.BigEndian.PutUint64(id[16:], c.Account)
	return id
}

// HasOperation reports whether the state remembers an operation of an account
// as carried out.
func (v *View) HasOperation(account uint64, id []byte) (bool, error) {
	return len(id) > 0 && v.has(operationKey(id, account)), v.err
}

// Outcome says what has become of the commands with an operation ID.
type Outcome uint8

// The outcomes have the numbers and the meanings of raftchat.v1.OperationOutcome.
const (
	OperationOpen Outcome = iota + 1
	OperationDone
	OperationCanceled
	OperationForgotten
)

// Outcome returns what has become of an operation of an account. id must be a
// ULID. sent is the result of a message that the operation has sent, or nil.
func (v *View) Outcome(account uint64, id []byte) (outcome Outcome, sent *Result, err error) {
	var o fsmpb.Operation
	isKnown := v.get(operationKey(id, account), &o)
	switch made := ulidTime(id); {
	case isKnown && o.Result.GetReason() != fsmpb.Reason_REASON_UNSPECIFIED: // see storedResult
		return OperationCanceled, nil, v.err
	case isKnown && bytes.HasPrefix(o.RequestHash, []byte{byte(fsmpb.Kind_KIND_SEND_MESSAGE)}):
		return OperationDone, o.Result, v.err
	case isKnown:
		return OperationDone, nil, v.err
	case made < v.meta.ForgottenMs:
		return OperationForgotten, nil, v.err
	case made < v.meta.TimeMs-OperationWindow.Milliseconds():
		return OperationCanceled, nil, v.err
	default:
		return OperationOpen, nil, v.err
	}
}

// AccountsWithOperation returns up to limit accounts that have carried out an
// operation with this ID.
func (v *View) AccountsWithOperation(id []byte, limit int) (accounts []uint64, err error) {
	if len(id) == 16 {
		accounts = v.firstIDs(operationPrefix(id), limit)
	}
	return accounts, v.err
}

// requestHashSize is the size of a request hash in bytes. A request hash is the
// kind of a command in one byte, and a hash of the data that a retry has in
// common with the first attempt.
const requestHashSize = 16

// shortRequestHashSize is the part of a request hash that is stored for a
// message.
const shortRequestHashSize = 8

// storedRequestHash returns the request hash for the record of a command's
// operation. Each message has such a record, and a hash cannot be compressed. A
// short hash is enough there: only the sender can use its operation IDs, and a
// collision only gives it the receipt of its own earlier message.
func (t *tx) storedRequestHash(c *Command) []byte {
	if c.Kind == fsmpb.Kind_KIND_SEND_MESSAGE && c.Account != 0 {
		return t.requestHash[:shortRequestHashSize]
	}
	return t.requestHash[:]
}

// hashRequest sets the request hash of a command.
func (t *tx) hashRequest(d decodedCommand) {
	if copy(t.requestHash[:], d.command.RequestHash) == requestHashSize {
		return
	}
	b := d.appendRequest(t.buf)
	t.requestHash = d.newRequestHash(b[len(t.buf):])
	t.buf = b[:len(t.buf)] // keep the memory if it has grown
}

// newRequestHash returns the request hash for the result of appendRequest.
func (d decodedCommand) newRequestHash(data []byte) [requestHashSize]byte {
	sum := sha256.Sum256(data)
	sum[0] = byte(d.command.Kind)
	return [requestHashSize]byte(sum[:])
}

// appendRequest appends the input of the request hash, which the retryRule of
// the command selects.
func (d decodedCommand) appendRequest(b []byte) []byte {
	b = binary.BigEndian.AppendUint32(b, uint32(d.command.Kind))
	switch d.kind.retry {
	case samePayload:
		b = append(b, d.command.Payload...)
	case sameName:
		b = append(b, d.payload.(*RegisterAccount).Name...)
	case sameKind: // the kind is in b already
	}
	return b
}

// RequestHash returns the hash by which the state recognizes other attempts of
// the operation in c. If the application changes a request, the payloads of two
// attempts can differ. The changed command then needs the hash of the original
// command in its field RequestHash.
func RequestHash(c *Command) []byte {
	if len(c.RequestHash) == requestHashSize {
		return c.RequestHash
	}
	k := commandKinds[c.Kind]
	p, _ := k.decodePayload(c) // NewCommand has encoded it
	d := decodedCommand{c, k, p}
	requestHash := d.newRequestHash(d.appendRequest(nil))
	return requestHash[:]
}

// expireOperations has no effect, because [Batch.Apply] has deleted the old
// operations before.
func (t *tx) expireOperations(*ExpireOperations) *Result { return &Result{} }

// HasExpiredOperations reports whether the leader should propose
// ExpireOperations. Otherwise an idle cluster would keep its last request
// hashes, which confirm a guess of a deleted text. nowMS may be later than log
// time.
func (v *View) HasExpiredOperations(nowMS int64) (expired bool, err error) {
	cutoff := nowMS - (OperationWindow + time.Hour).Milliseconds()
	v.scan(kindPrefix(keyOperation), operationKey(minULID(cutoff), 0), func(_, _ []byte) bool {
		expired = true
		return false
	})
	return expired, v.err
}

// recordRejection carries out RecordRejection. Later attempts of the operation
// get the result that storedResult returns.
func (t *tx) recordRejection(*RecordRejection) *Result { return &Result{} }

// storedResult returns the result that later attempts of an operation get. r is
// the result of the command that was carried out.
func storedResult(c *Command, r *Result) *Result {
	if c.Kind == fsmpb.Kind_KIND_RECORD_REJECTION {
		return notAllowed("") // a detail is never stored
	}
	return r
}

// ulidTime returns the timestamp of a ULID in milliseconds since 1970. See
// github.com/ulid/spec.
func ulidTime(id []byte) int64 { return int64(binary.BigEndian.Uint64(id) >> 16) }

// minULID returns the smallest ULID with a timestamp.
func minULID(ms int64) []byte {
	timestamp := binary.BigEndian.AppendUint64(nil, uint64(max(ms, 0)))[2:] // 48 bits
	return append(timestamp, make([]byte, 10)...)
}

// ExtendedRequestHash is [RequestHash] for a request with more arguments than
// the payload of its command has.
func ExtendedRequestHash(c *Command, arguments string) []byte {
	d := decodedCommand{command: c, kind: commandKinds[c.Kind]}
	requestHash := d.newRequestHash(append(RequestHash(c), arguments...))
	return requestHash[:]
}
