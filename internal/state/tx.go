package state

import (
	"encoding/binary"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/state/fsmpb"
)

// tx carries out one command. Its writes are collected in reader.changes, and
// are added to the batch only if the command succeeds. Reads of single records
// include these writes, scans do not. The next command reuses the memory.
type tx struct {
	reader
	batch         *Batch
	account       uint64 // the actor
	session       uint64
	byApplication bool // the application acts as the actor
	eventsBefore  int  // number of events in the batch before the command
	lastID        uint64
	freeResults   []Result // memory for results, allocated once for each entry
	buf           []byte   // memory for the keys and values of changes
	operationID   operationID
	requestHash   [requestHashSize]byte

	operationTimeMS int64 // the time in the operation ID, or 0 without an ID

	seenSeq *uint64  // Command.SeenSeq
	preview *Preview // nil unless the tx belongs to View.Preview

	restrictionEndMS int64 // the new Meta.RestrictionEndMs

	knownActor   *fsmpb.Account // see actorRecord
	knownActorID uint64

	requester      uint64 // on whose behalf the command runs, or 0; see host_requester.go
	namesRequester bool   // the command itself sets the requester, perhaps to 0

	authorSearchBytes int        // see mayHaveOtherAuthor
	holds             holdSearch // see checkLegalHolds

	ownerCandidates int               // see nextOwner
	restored        int               // memberships, see extraBytes
	revocations     []revocation      // that the command has caused
	largeRooms      []largeRoomChange // see announceLargeRooms
	charges         []charge          // of the command, at most one for each account
	overQuota       bool              // see settleCharges

	operation fsmpb.Operation // memory for a record
	sent      fsmpb.Message   // the same
}

func (t *tx) reset(d decodedCommand) {
	t.account = d.command.Account
	t.session = d.command.Session
	t.byApplication = d.command.Privileged
	t.requester = d.command.GetRequester()
	t.namesRequester = d.command.Requester != nil
	t.seenSeq = d.command.SeenSeq

	t.lastID = t.batch.meta.LastId
	t.eventsBefore = len(t.batch.events)
	t.logTimeMS = t.batch.meta.TimeMs
	t.operationTimeMS = 0
	t.restrictionEndMS = t.batch.meta.RestrictionEndMs
	t.knownActor = nil

	t.changes = t.changes[:0]
	t.index = changeIndex{}
	t.buf = t.buf[:0]
	t.authorSearchBytes = 0
	t.holds = holdSearch{}
	t.ownerCandidates = 0
	t.revocations = t.revocations[:0]
	t.charges = t.charges[:0]
	t.overQuota = false
	t.largeRooms = t.largeRooms[:0]
	t.restored = 0
	t.records.reset()
}

// run checks the session and the operation ID of a command and carries it out.
// A retry gets the result of the first attempt.
func (t *tx) run(d decodedCommand) *Result {
	if d.payload == nil {
		return malformed("the payload cannot be decoded")
	}

	c := d.command
	switch {
	case d.kind.noSession, (d.kind.admin || d.kind.hostOnly || d.kind.hostToo) && c.Account == 0:
	case d.kind.hostOnly:
		return notAllowed("only the application can do this; use Node.Admin or a host key")
	case !t.sessionActive(Actor{c.Account, c.Session}, t.batch.meta.TimeMs):
		return newRejection(fsmpb.Reason_REASON_UNAUTHENTICATED)
	case d.kind.admin && !t.activeAccount(c.Account).GetOperator():
		return notAllowed("only operators may do this; ask an operator for permission")
	}

	if len(c.OperationId) == 0 {
		return t.applyPayload(d)
	}
	t.hashRequest(d)
	if first := t.checkOperation(c); first != nil {
		return first
	}

	r := t.applyPayload(d)
	if r.Reason == fsmpb.Reason_REASON_UNSPECIFIED {
		t.operation.RequestHash = t.storedRequestHash(c)
		t.operation.Result = storedResult(c, r)
		t.put(t.newOperationKey(), &t.operation)
	}
	return r
}

// applyPayload carries out the command and adds the log entry to its result.
func (t *tx) applyPayload(d decodedCommand) *Result {
	r := t.checkMute(d)
	switch {
	case r != nil:
	case d.command.Expected != nil || t.preview != nil:
		r = t.applyWithExpectation(d)
	default:
		r = d.kind.apply(t, d.payload)
	}

	if r.Reason == fsmpb.Reason_REASON_UNSPECIFIED {
		t.startRevocations()
		t.announceLargeRooms()
		if rejection := t.orderChange(d.payload); rejection != nil {
			r = rejection
		} else if rejection := t.trackFiles(); rejection != nil {
			r = rejection
		} else if rejection := t.settleCharges(d); rejection != nil {
			r = rejection
		}
	}

	r.Index = t.batch.meta.Index
	r.TimeMs = t.batch.meta.TimeMs
	return r
}

// actorRecord returns the actor's account as it was at the first call, or nil.
// A message needs it for checkMute and for the sender's name, and so reads it
// once.
func (t *tx) actorRecord() *fsmpb.Account {
	if t.knownActor == nil || t.knownActorID != t.account {
		t.knownActor = t.reader.account(t.account)
		t.knownActorID = t.account
	}
	return t.knownActor
}

// put encodes and writes a record.
func (t *tx) put(k []byte, m proto.Message) {
	at := len(t.buf)
	b, err := fsmpb.Append(t.buf, m)
	if t.noError(k, err) {
		t.buf = b
		t.set(k, b[at:len(b):len(b)])
	}
}

// set writes a value. nil is an empty value and does not delete the record.
func (t *tx) set(k, v []byte) {
	if v == nil {
		v = []byte{}
	}
	t.changes = append(t.changes, change{key: k, value: v})
}

// roomResult returns the result of a command that succeeded in a room, in
// memory of freeResults.
func (t *tx) roomResult(room, seq uint64) *Result {
	r := &t.freeResults[0]
	t.freeResults = t.freeResults[1:]
	r.Room = room
	r.Seq = seq
	return r
}

func (t *tx) setID(k []byte, id uint64) { t.set(k, binary.BigEndian.AppendUint64(nil, id)) }

func (t *tx) remove(k []byte) { t.changes = append(t.changes, change{key: k}) }

// removeAll deletes the uncached records whose keys begin with prefix.
func (t *tx) removeAll(prefix []byte) { t.removeRange(prefix, prefixEnd(prefix)) }

// removeRange deletes the uncached records from key up to, but not including,
// end.
func (t *tx) removeRange(key, end []byte) { t.changes = append(t.changes, change{key: key, end: end}) }

// newID returns the next ID for an account, a session, a room or a report.
func (t *tx) newID() uint64 {
	t.lastID++
	return t.lastID
}

// nextPosition returns the position that the next event gets.
func (t *tx) nextPosition() Position {
	emitted := len(t.batch.events) - t.eventsBefore
	return cursor.At(t.batch.meta.Index, t.batch.nextEventNumber+uint32(emitted))
}

// emit adds an event to the batch and returns its position.
func (t *tx) emit(e Event) Position {
	e.Position = t.nextPosition()
	e.TimeMS = t.batch.meta.TimeMs
	t.batch.events = append(t.batch.events, e)
	return e.Position
}
