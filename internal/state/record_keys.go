package state

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"example.com/chat/internal/base/cursor"
)

// This file is the schema of the database: only it knows the parts of each key
// and their order. A key begins with the letter of its kind (record.go).
// Numbers have 8 bytes, big endian, so that records are sorted by number.
//
//   - xKey returns the key of one record.
//   - xPrefix returns the first parts of such keys, for a scan.
//   - parseXKey returns the parts of a key that its readers need.

// Records of which the cluster has one.

func metaKey() []byte              { return []byte{keyMeta} }
func settingsKey() []byte          { return []byte{keySettings} }
func sinksKey() []byte             { return []byte{keySinks} }
func removedServersKey() []byte    { return []byte{keyRemoved} }
func bucketGenerationKey() []byte  { return []byte{keyBucketGeneration} }
func backupFingerprintKey() []byte { return []byte{keyBackupKey} }
func storageSecretKey() []byte     { return []byte{keyStorageSecret} }

// Records by ID. The owner of a usage is an account or a pool. For files, it
// can also be 0, which is the cluster.

func accountKey(account uint64) []byte     { return key(keyAccount, account) }
func profileKey(account uint64) []byte     { return key(keyProfile, account) }
func activeRoomsKey(account uint64) []byte { return key(keyActive, account) }
func roomKey(room uint64) []byte           { return key(keyRoom, room) }
func detailsKey(room uint64) []byte        { return key(keyDetails, room) }
func reportKey(report uint64) []byte       { return key(keyReport, report) }
func usageKey(owner uint64) []byte         { return key(keyUsage, owner) }
func fileUsageKey(owner uint64) []byte     { return key(keyFileUsage, owner) }
func parseIDKey(k []byte) (id uint64)      { return keyNumber(k, 0) }

func recentChangesKey(account uint64) []byte { return key(keyRecentChanges, account) }

// Records by name. The name of a keyed room is the key that the application has
// given it.

func accountNameKey(name string) []byte   { return nameKey(keyName, name) }
func publicRoomKey(name string) []byte    { return nameKey(keyPublic, name) }
func keyedRoomKey(name string) []byte     { return nameKey(keyRoomKey, name) }
func parseNameKey(k []byte) (name string) { return string(k[1:]) }

func skeletonKey(hash uint64) []byte { return key(keySkeleton, hash) }

// Sessions and operations.

func sessionKey(account, session uint64) []byte { return key(keySession, account, session) }
func sessionPrefix(account uint64) []byte       { return key(keySession, account) }

func tokenKey(tokenHash []byte) []byte          { return append([]byte{keyToken}, tokenHash...) }
func parseTokenKey(k []byte) (tokenHash []byte) { return k[1:] }

func pushTokenKey(token string) []byte {
	hash := sha256.Sum256([]byte(token))
	return append([]byte{keyPushToken}, hash[:]...)
}

func operationKey(ulid []byte, account uint64) []byte {
	return appendNumbers(operationPrefix(ulid), account)
}

func operationPrefix(ulid []byte) []byte { return append([]byte{keyOperation}, ulid...) }

// parseOperationKey returns false for a key of the wrong size.
func parseOperationKey(k []byte) (ulid []byte, ok bool) {
	if len(k) != 1+len(operationID{}) {
		return nil, false
	}
	return k[1 : len(k)-8], true
}

// Members of rooms, and followers of threads.

func directKey(account, peer uint64) []byte {
	return key(keyDirect, min(account, peer), max(account, peer))
}

func memberKey(account, room uint64) []byte { return key(keyMember, account, room) }
func memberPrefix(account uint64) []byte    { return key(keyMember, account) }
func parseMemberKey(k []byte) (room uint64) { return lastNumber(k) }

func rosterKey(room, account uint64) []byte { return key(keyRoster, room, account) }
func rosterPrefix(room uint64) []byte       { return key(keyRoster, room) }

func seniorityKey(room uint64, joined Position, account uint64) []byte {
	return appendNumbers(joined.Append(seniorityPrefix(room)), account)
}

func seniorityPrefix(room uint64) []byte          { return key(keySeniority, room) }
func parseSeniorityKey(k []byte) (account uint64) { return lastNumber(k) }

func roleKey(room uint64, role Role, account uint64) []byte {
	return key(keyRole, room, uint64(role), account)
}

func rolePrefix(room uint64, role Role) []byte { return key(keyRole, room, uint64(role)) }
func allRolesPrefix(room uint64) []byte        { return key(keyRole, room) }
func parseRoleKey(k []byte) (account uint64)   { return lastNumber(k) }

func invitationKey(account, room uint64) []byte { return key(keyInvitation, account, room) }
func invitationPrefix(account uint64) []byte    { return key(keyInvitation, account) }

func followerKey(account, thread uint64) []byte { return key(keyFollower, account, thread) }
func followerPrefix(account uint64) []byte      { return key(keyFollower, account) }
func parseFollowerKey(k []byte) (thread uint64) { return lastNumber(k) }

func followedKey(account, slot uint64) []byte { return key(keyFollowed, account, slot) }
func followedPrefix(account uint64) []byte    { return key(keyFollowed, account) }

// Restrictions. Their room may be Everywhere.

func restrictionKey(id RestrictionID) []byte { return appendRestrictionID(key(keyRestriction), id) }

func restrictionPrefix(room uint64, kind RestrictionKind) []byte {
	return key(keyRestriction, room, uint64(kind))
}

// parseRestrictionKey also accepts an imposedKey and a restrictionEndKey.
func parseRestrictionKey(k []byte) RestrictionID {
	k = k[len(k)-1-3*8:]
	return RestrictionID{keyNumber(k, 0), RestrictionKind(keyNumber(k, 1)), keyNumber(k, 2)}
}

func appendRestrictionID(prefix []byte, id RestrictionID) []byte {
	return appendNumbers(prefix, id.Room, uint64(id.Kind), id.Account)
}

// Messages and files.

func messageKey(room, seq uint64) []byte          { return key(keyMessage, room, seq) }
func messagePrefix(room uint64) []byte            { return key(keyMessage, room) }
func parseMessageKey(k []byte) (room, seq uint64) { return keyNumber(k, 0), lastNumber(k) }

// parseMessageKey also accepts a keptMessageKey.
func keptMessageKey(room, seq uint64) []byte { return key(keyKeptMessage, room, seq) }
func keptMessagePrefix(room uint64) []byte   { return key(keyKeptMessage, room) }

func versionPrefix(room uint64) []byte { return key(keyVersion, room) }

func versionKey(room, seq uint64, number uint32) []byte {
	return key(keyVersion, room, seq, uint64(number))
}

func reactionsKey(room, seq, account uint64) []byte { return key(keyReactions, room, seq, account) }
func reactionsPrefix(room, seq uint64) []byte       { return key(keyReactions, room, seq) }
func parseReactionsKey(k []byte) (account uint64)   { return lastNumber(k) }

func hideKey(account, room, seq uint64) []byte   { return key(keyHide, account, room, seq) }
func hideRoomPrefix(account, room uint64) []byte { return key(keyHide, account, room) }
func hidePrefix(account uint64) []byte           { return key(keyHide, account) }
func parseHideKey(k []byte) (account uint64)     { return keyNumber(k, 0) }

func parseHiddenMessageKey(k []byte) (room, seq uint64) { return keyNumber(k, 1), lastNumber(k) }

func fileKey(id string) []byte { return nameKey(keyFile, id) }

// parseFileKey also accepts an unusedFileKey and a queuedFileKey.
func parseFileKey(k []byte) (id string) { return string(k[len(k)-fileIDSize:]) }

// Events. A position has 12 bytes: index and number.

func roomEventKey(room uint64, p Position) []byte { return p.Append(roomEventPrefix(room)) }
func roomEventPrefix(room uint64) []byte          { return key(keyRoomEvent, room) }

func accountEventKey(account uint64, p Position) []byte { return p.Append(accountEventPrefix(account)) }
func accountEventPrefix(account uint64) []byte          { return key(keyAccountEvent, account) }

func hiddenEventKey(account uint64, p Position) []byte { return p.Append(hiddenEventPrefix(account)) }
func hiddenEventPrefix(account uint64) []byte          { return key(keyHidden, account) }

// parseEventKey accepts the three kinds of keys above.
func parseEventKey(k []byte) Position { return cursor.Decode(k[1+8:]) }

func sinkEventsKey(last Position) []byte          { return last.Append(key(keySinkEvents)) }
func parseSinkEventsKey(k []byte) (last Position) { return cursor.Decode(k[1:]) }

// Imports. See import_source.go for the hashes of names.

func importedKey(room, idHash uint64) []byte { return key(keyImported, room, idHash) }

func importSourceKey(nameHash [sha256.Size]byte) []byte {
	return append([]byte{keyImportSource}, nameHash[:]...)
}

// importUserKey is the importSourceKey of a user. Its first half depends only
// on the skeleton, by which an operator releases a name.
func importUserKey(skeletonHash, nameHash [sha256.Size]byte) []byte {
	return append(importUserPrefix(skeletonHash), nameHash[sha256.Size/2:]...)
}

func importUserPrefix(skeletonHash [sha256.Size]byte) []byte {
	return append([]byte{keyImportSource}, skeletonHash[:sha256.Size/2]...)
}

// Word records (message_words.go). The second byte of a key is a slice of the
// hashes, or one of these kinds.
const (
	wordsPending = wordSlices     // the block waits for its records; the value is the log index of its last change
	wordsVersion = wordSlices + 1 // the value is the WordRules.Version of all records
)

// repliesBit is set in the room ID of the keys of a reply block. A version
// without reply blocks thus takes them for blocks of a room without messages.
const repliesBit = 1 << 63

func wordsKey(slice byte, b block) []byte { return appendNumbers(wordsPrefix(slice, b), b.number) }

// wordsPrefix is the prefix of all blocks that differ from b only in their
// number.
func wordsPrefix(slice byte, b block) []byte {
	if b.ofReplies {
		b.room |= repliesBit
	}
	return appendNumbers([]byte{keyWords, slice}, b.room)
}

func pendingWordsKey(b block) []byte { return wordsKey(wordsPending, b) }
func pendingWordsPrefix() []byte     { return []byte{keyWords, wordsPending} }

func parsePendingWordsKey(k []byte) block {
	room := keyNumber(k[1:], 0)
	return block{room: room &^ repliesBit, number: lastNumber(k), ofReplies: room&repliesBit != 0}
}

func wordsVersionKey() []byte { return []byte{keyWords, wordsVersion} }

// A list is an index whose entries are keys without a value. Each key begins
// with the owner and the number of the list. These numbers are stored, so they
// must never change.
const (
	listPinned         = 1  // pinned messages
	listFiles          = 2  // messages with attachments
	listUncounted      = 3  // messages that do not count as unread, because they are silent or deleted
	listEveryone       = 4  // messages that mention everyone
	listMentions       = 5  // messages that mention an account
	listSaved          = 6  // messages that an account has saved
	listThreads        = 7  // messages with threads
	listFollowers      = 8  // accounts that follow a thread
	listBlocked        = 9  // accounts that an account blocks
	listReports        = 10 // reports that contain text of an account or a room
	listRooms          = 11 // public and private rooms of which an account is a member
	listDeletedRooms   = 12 // deleted rooms that still have data
	listErasedAccounts = 13 // deleted accounts that still have data
	listRetention      = 14 // rooms whose rules have a retention time
	listGuests         = 15 // guests, by the time of their last use
	listHeldNames      = 16 // former names, by the start of their hold
	listRevocations    = 17 // unfinished revocations
	listReacted        = 18 // messages to which an account has reacted
	listAddedEveryone  = 19 // like listEveryone, for the mentions that edits have added
	listAddedMentions  = 20 // like listMentions, for the mentions that edits have added
	listStaleReactions = 21 // messages whose removed reactions are still in the records of accounts
	listUnusedFiles    = 22 // files that may expire
	listQueuedFiles    = 23 // files whose bytes must be deleted
	listStreams        = 24 // open messages
	listInvitations    = 25 // open invitations, by their time
	listRequested      = 26 // rooms and threads with a message on behalf of an account, and the rooms of these threads
	listAppeared       = 27 // members who have appeared in a room; see room_audience.go
	listLegalHolds     = 28 // rooms on a legal hold
	listEdited         = 29 // rooms with a version of another sender's message that names an account as its editor
	listKeptUntil      = 30 // kept messages, by the position of their last event
	listPredecessors   = 31 // clusters from which restores have made this one; see event_cursor.go

	listMuted           = 33 // rooms in which an account is muted
	listImposed         = 34 // restrictions that an account has imposed
	listRestrictionEnds = 35 // restrictions, by their end
	listLifetimes       = 36 // rooms with a lifetime, by their earliest possible end
	listEndedRooms      = 37 // cleaned rooms with a lifetime, by the time of their deletion
	listRemnants        = 38 // records that would outlast a room with a lifetime; see room_forget.go
)

func allListsPrefix(owner uint64) []byte         { return key(keyList, owner) }
func parseListKey(k []byte) (owner, list uint64) { return keyNumber(k, 0), keyNumber(k, 1) }

// isInList reports whether a key of any kind is an entry of a list.
func isInList(k []byte, list uint64) bool { return k[0] == keyList && keyNumber(k, 1) == list }

// Lists of a room or thread.

func pinnedKey(room, seq uint64) []byte { return key(keyList, room, listPinned, seq) }
func pinnedPrefix(room uint64) []byte   { return key(keyList, room, listPinned) }

func appearedKey(room, account uint64) []byte { return key(keyList, room, listAppeared, account) }
func appearedPrefix(room uint64) []byte       { return key(keyList, room, listAppeared) }

func roomReportKey(room, report uint64) []byte { return key(keyList, room, listReports, report) }
func roomReportPrefix(room uint64) []byte      { return key(keyList, room, listReports) }

func attachmentsKey(room, seq uint64) []byte { return key(keyList, room, listFiles, seq) }
func attachmentsPrefix(room uint64) []byte   { return key(keyList, room, listFiles) }

func uncountedKey(room, seq uint64) []byte { return key(keyList, room, listUncounted, seq) }
func uncountedPrefix(room uint64) []byte   { return key(keyList, room, listUncounted) }

func everyoneKey(room, seq uint64) []byte { return key(keyList, room, listEveryone, seq) }
func everyonePrefix(room uint64) []byte   { return key(keyList, room, listEveryone) }

func addedEveryoneKey(room, edit, seq uint64) []byte {
	return key(keyList, room, listAddedEveryone, edit, seq)
}

func addedEveryonePrefix(room uint64) []byte { return key(keyList, room, listAddedEveryone) }

func threadKey(room, rootSeq, thread uint64) []byte {
	return key(keyList, room, listThreads, rootSeq, thread)
}

func threadRootPrefix(room, rootSeq uint64) []byte     { return key(keyList, room, listThreads, rootSeq) }
func threadPrefix(room uint64) []byte                  { return key(keyList, room, listThreads) }
func parseThreadKey(k []byte) (rootSeq, thread uint64) { return keyNumber(k, 2), lastNumber(k) }

func threadFollowerKey(thread, account uint64) []byte {
	return key(keyList, thread, listFollowers, account)
}

func threadFollowerPrefix(thread uint64) []byte { return key(keyList, thread, listFollowers) }

func remnantKey(room uint64, remnant []byte) []byte { return append(remnantPrefix(room), remnant...) }
func remnantPrefix(room uint64) []byte              { return key(keyList, room, listRemnants) }
func parseRemnantKey(k []byte) (remnant []byte)     { return k[1+2*8:] }

// Lists of an account.

func mentionKey(account, room, seq uint64) []byte {
	return key(keyList, account, listMentions, room, seq)
}

func mentionPrefix(account, room uint64) []byte { return key(keyList, account, listMentions, room) }

func addedMentionKey(account, room, edit, seq uint64) []byte {
	return key(keyList, account, listAddedMentions, room, edit, seq)
}

func addedMentionPrefix(account, room uint64) []byte {
	return key(keyList, account, listAddedMentions, room)
}

// parseMentionKey also accepts an addedMentionKey, an everyoneKey and an
// addedEveryoneKey.
func parseMentionKey(k []byte) (seq uint64) { return lastNumber(k) }

func savedKey(account, room, seq uint64) []byte { return key(keyList, account, listSaved, room, seq) }
func savedPrefix(account uint64) []byte         { return key(keyList, account, listSaved) }
func parseSavedKey(k []byte) (room, seq uint64) { return keyNumber(k, 2), keyNumber(k, 3) }

// reactedKey has the parent of a thread, or else the room itself, as parent. So
// the entries of a room and of its threads have a common prefix. The number of
// the message is inverted, so that a ban reaches the newest messages first.
func reactedKey(account, parent, room, seq uint64) []byte {
	return key(keyList, account, listReacted, parent, room, ^seq)
}

func allReactedPrefix(account uint64) []byte      { return key(keyList, account, listReacted) }
func reactedPrefix(account, parent uint64) []byte { return key(keyList, account, listReacted, parent) }
func parseReactedKey(k []byte) (room, seq uint64) { return keyNumber(k, 3), ^lastNumber(k) }

func blockedKey(account, blocked uint64) []byte { return key(keyList, account, listBlocked, blocked) }
func blockedPrefix(account uint64) []byte       { return key(keyList, account, listBlocked) }

func accountReportKey(account, report uint64) []byte {
	return key(keyList, account, listReports, report)
}

func parseAccountReportKey(k []byte) (report uint64) { return lastNumber(k) }

func joinedRoomKey(account, room uint64) []byte { return key(keyList, account, listRooms, room) }
func joinedRoomPrefix(account uint64) []byte    { return key(keyList, account, listRooms) }

func requestedKey(account, room uint64) []byte { return key(keyList, account, listRequested, room) }
func requestedPrefix(account uint64) []byte    { return key(keyList, account, listRequested) }

func editedKey(account, room uint64) []byte { return key(keyList, account, listEdited, room) }
func editedPrefix(account uint64) []byte    { return key(keyList, account, listEdited) }

func mutedKey(account, room uint64) []byte { return key(keyList, account, listMuted, room) }
func mutedPrefix(account uint64) []byte    { return key(keyList, account, listMuted) }

func imposedKey(moderator uint64, id RestrictionID) []byte {
	return appendRestrictionID(key(keyList, moderator, listImposed), id)
}

// Lists of the cluster, whose owner is 0.

func deletedRoomKey(room uint64) []byte { return key(keyList, 0, listDeletedRooms, room) }
func deletedRoomPrefix() []byte         { return key(keyList, 0, listDeletedRooms) }

func erasedAccountKey(account uint64) []byte { return key(keyList, 0, listErasedAccounts, account) }
func erasedAccountPrefix() []byte            { return key(keyList, 0, listErasedAccounts) }

func retentionKey(room uint64) []byte { return key(keyList, 0, listRetention, room) }
func retentionPrefix() []byte         { return key(keyList, 0, listRetention) }

func legalHoldKey(room uint64) []byte { return key(keyList, 0, listLegalHolds, room) }
func legalHoldPrefix() []byte         { return key(keyList, 0, listLegalHolds) }

func restrictionEndKey(endMS int64, id RestrictionID) []byte {
	return appendRestrictionID(key(keyList, 0, listRestrictionEnds, uint64(endMS)), id)
}

func restrictionEndPrefix() []byte { return key(keyList, 0, listRestrictionEnds) }

func parseRestrictionEndKey(k []byte) (endMS int64, id RestrictionID) {
	return int64(keyNumber(k, 2)), parseRestrictionKey(k)
}

func lifetimeKey(timeMS int64, room uint64) []byte {
	return key(keyList, 0, listLifetimes, uint64(timeMS), room)
}

func lifetimePrefix() []byte { return key(keyList, 0, listLifetimes) }

func endedRoomKey(deleteTimeMS int64, room uint64) []byte {
	return key(keyList, 0, listEndedRooms, uint64(deleteTimeMS), room)
}

func endedRoomPrefix() []byte { return key(keyList, 0, listEndedRooms) }

func keptUntilKey(p Position, room, seq uint64) []byte {
	return key(keyList, 0, listKeptUntil, p.Index, uint64(p.Number), room, seq)
}

// keptUntilBound returns the exclusive upper bound of the entries up to a position.
func keptUntilBound(p Position) []byte {
	return key(keyList, 0, listKeptUntil, p.Index, uint64(p.Number)+1)
}

func keptUntilPrefix() []byte                       { return key(keyList, 0, listKeptUntil) }
func parseKeptUntilKey(k []byte) (room, seq uint64) { return keyNumber(k, 4), lastNumber(k) }

func predecessorKey(p predecessor) []byte {
	var lossy uint64
	if p.isLossy {
		lossy = 1
	}
	return append(key(keyList, 0, listPredecessors, p.lastIndex, p.number, lossy), p.id...)
}

// predecessorBound returns the lower bound of the clusters that have an entry.
func predecessorBound(index uint64) []byte { return key(keyList, 0, listPredecessors, index) }
func predecessorPrefix() []byte            { return key(keyList, 0, listPredecessors) }

func parsePredecessorKey(k []byte) predecessor {
	return predecessor{
		id:        string(k[1+5*8:]),
		lastIndex: keyNumber(k, 2),
		number:    keyNumber(k, 3),
		isLossy:   keyNumber(k, 4) == 1,
	}
}

func guestKey(loginMS int64, account uint64) []byte {
	return key(keyList, 0, listGuests, uint64(loginMS), account)
}

func guestPrefix() []byte { return key(keyList, 0, listGuests) }

func parseGuestKey(k []byte) (loginMS int64, account uint64) {
	return int64(keyNumber(k, 2)), lastNumber(k)
}

func heldNameKey(sinceMS int64, skeletonHash uint64) []byte {
	return key(keyList, 0, listHeldNames, uint64(sinceMS), skeletonHash)
}

func heldNamePrefix() []byte                          { return key(keyList, 0, listHeldNames) }
func parseHeldNameKey(k []byte) (skeletonHash uint64) { return lastNumber(k) }

func revocationKey(room, account uint64) []byte {
	return key(keyList, 0, listRevocations, room, account)
}

func revocationPrefix() []byte                           { return key(keyList, 0, listRevocations) }
func parseRevocationKey(k []byte) (room, account uint64) { return keyNumber(k, 2), keyNumber(k, 3) }

func staleReactionsKey(room, seq, nextGeneration uint64) []byte {
	return key(keyList, 0, listStaleReactions, room, seq, nextGeneration)
}

func staleReactionsPrefix() []byte { return key(keyList, 0, listStaleReactions) }

func parseStaleReactionsKey(k []byte) (room, seq, nextGeneration uint64) {
	return keyNumber(k, 2), keyNumber(k, 3), keyNumber(k, 4)
}

func unusedFileKey(timeMS int64, id string) []byte {
	return append(fileTimePrefix(listUnusedFiles, timeMS), id...)
}

func queuedFileKey(timeMS int64, id string) []byte {
	return append(fileTimePrefix(listQueuedFiles, timeMS), id...)
}

func fileTimePrefix(list uint64, timeMS int64) []byte { return key(keyList, 0, list, uint64(timeMS)) }

func openStreamKey(sender, room, seq uint64) []byte {
	return key(keyList, 0, listStreams, sender, room, seq)
}

func openStreamPrefix(sender, room uint64) []byte { return key(keyList, 0, listStreams, sender, room) }
func allOpenStreamsPrefix() []byte                { return key(keyList, 0, listStreams) }

func parseOpenStreamKey(k []byte) (sender, room, seq uint64) {
	return keyNumber(k, 2), keyNumber(k, 3), keyNumber(k, 4)
}

func invitationTimeKey(timeMS int64, account, room uint64) []byte {
	return key(keyList, 0, listInvitations, uint64(timeMS), account, room)
}

func invitationTimePrefix() []byte                           { return key(keyList, 0, listInvitations) }
func parseInvitationTimeKey(k []byte) (account, room uint64) { return keyNumber(k, 3), keyNumber(k, 4) }

// Keys for frequent reads. lookupXKey is xKey without an allocation. The key is
// valid until the next call of any of these methods.

func (r *reader) lookupAccountKey(account uint64) []byte     { return r.lookupKey(keyAccount, account) }
func (r *reader) lookupActiveRoomsKey(account uint64) []byte { return r.lookupKey(keyActive, account) }
func (r *reader) lookupRoomKey(room uint64) []byte           { return r.lookupKey(keyRoom, room) }
func (r *reader) lookupDetailsKey(room uint64) []byte        { return r.lookupKey(keyDetails, room) }
func (r *reader) lookupProfileKey(account uint64) []byte     { return r.lookupKey(keyProfile, account) }
func (r *reader) lookupUsageKey(owner uint64) []byte         { return r.lookupKey(keyUsage, owner) }
func (r *reader) lookupMessageKey(room, seq uint64) []byte   { return r.lookupKey(keyMessage, room, seq) }

func (r *reader) lookupSessionKey(account, session uint64) []byte {
	return r.lookupKey(keySession, account, session)
}

func (r *reader) lookupMemberKey(account, room uint64) []byte {
	return r.lookupKey(keyMember, account, room)
}

func (r *reader) lookupFollowerKey(account, thread uint64) []byte {
	return r.lookupKey(keyFollower, account, thread)
}

func (r *reader) lookupImportedKey(room, idHash uint64) []byte {
	return r.lookupKey(keyImported, room, idHash)
}

// Keys for frequent writes. newXKey is xKey without an allocation. The key is
// valid until the end of the command.

func (t *tx) newRoomKey(room uint64) []byte             { return t.newKey(keyRoom, room) }
func (t *tx) newUsageKey(owner uint64) []byte           { return t.newKey(keyUsage, owner) }
func (t *tx) newMessageKey(room, seq uint64) []byte     { return t.newKey(keyMessage, room, seq) }
func (t *tx) newMemberKey(account, room uint64) []byte  { return t.newKey(keyMember, account, room) }
func (t *tx) newImportedKey(room, idHash uint64) []byte { return t.newKey(keyImported, room, idHash) }

func (t *tx) newFollowerKey(account, thread uint64) []byte {
	return t.newKey(keyFollower, account, thread)
}

// newOperationKey returns the key of the current operation.
func (t *tx) newOperationKey() []byte {
	at := len(t.buf)
	t.buf = append(t.buf, keyOperation)
	t.buf = append(t.buf, t.operationID[:]...)
	return slices.Clip(t.buf[at:])
}

// Bounds of scans.

// kindPrefix returns the prefix of all keys of a kind.
func kindPrefix(letter byte) []byte { return []byte{letter} }

// kindEnd returns the exclusive upper bound of the keys of a kind.
func kindEnd(letter byte) []byte { return []byte{letter + 1} }

// prefixEnd returns the exclusive upper bound of the keys that begin with
// prefix. nil means no bound.
func prefixEnd(prefix []byte) []byte {
	end := append([]byte(nil), prefix...)
	for i := len(end) - 1; i >= 0; i-- {
		end[i]++
		if end[i] != 0 {
			return end[:i+1]
		}
	}
	return nil
}

// timeBound returns the exclusive upper bound of the entries from before a
// time, in a list that is sorted by time.
func timeBound(prefix []byte, timeMS int64) []byte {
	return appendNumbers(slices.Clone(prefix), uint64(max(timeMS, 0)))
}

// keyAfter returns the smallest key that is greater than k. It appends to k.
func keyAfter(k []byte) []byte { return append(k, 0) }

// Functions for code that scans keys of several kinds, such as scanIDs,
// scanNames and seqIterator.

func idKey(letter byte, id uint64) []byte     { return key(letter, id) }
func nameKey(letter byte, name string) []byte { return append([]byte{letter}, name...) }

func appendNumbers(prefix []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		prefix = binary.BigEndian.AppendUint64(prefix, n)
	}
	return prefix
}

// numberAfter returns the number that follows a prefix of a key.
func numberAfter(prefix, k []byte) uint64 { return binary.BigEndian.Uint64(k[len(prefix):]) }

// lastNumber returns the number at the end of a key.
func lastNumber(k []byte) uint64 { return binary.BigEndian.Uint64(k[len(k)-8:]) }

// withLastNumber returns a copy of a key with another number at its end.
func withLastNumber(k []byte, n uint64) []byte { return appendNumbers(slices.Clone(k[:len(k)-8]), n) }

// Functions that only this file calls.

// key returns a key with spare capacity for a position or another number.
func key(letter byte, numbers ...uint64) []byte {
	return appendKey(make([]byte, 0, 1+8*len(numbers)+12), letter, numbers...)
}

func (r *reader) lookupKey(letter byte, numbers ...uint64) []byte {
	return appendKey(r.keyBuffer[:0], letter, numbers...)
}

func (t *tx) newKey(letter byte, numbers ...uint64) []byte {
	at := len(t.buf)
	t.buf = appendKey(t.buf, letter, numbers...)
	return slices.Clip(t.buf[at:])
}

func appendKey(b []byte, letter byte, numbers ...uint64) []byte {
	return appendNumbers(append(b, letter), numbers...)
}

// keyNumber returns the number at index i of a key.
func keyNumber(k []byte, i int) uint64 { return binary.BigEndian.Uint64(k[1+8*i:]) }
