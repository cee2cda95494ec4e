package state

import (
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/state/fsmpb"
)

// The first byte of a key is the kind of the record. A new kind needs a
// constant here, a row in recordKinds, and functions for its key in
// record_keys.go. If users can create any number of its records, it also needs
// a row in chargeRules.
const (
	keyMeta    = 'm' // format, level and cluster ID of the state, last applied entry
	keyAccount = 'a' // name and password hash; a deleted account keeps an empty record
	keyName    = 'n' // finds an account by its name
	// marks the names that look like the name of an account, or of a deleted
	// account
	keySkeleton         = 'k'
	keySession          = 's' // finds the sessions of an account
	keyToken            = 't' // finds a session by its token
	keyPushToken        = 'T' // finds the one session that has a push token
	keyRoom             = 'r' // name, last message number, position of the last event
	keyPublic           = 'p' // finds a public room by its name
	keyRoomKey          = 'K' // finds a room of the application by its key
	keyDirect           = 'd' // finds the direct room of two accounts
	keyMember           = 'b' // where an account joined or left a room, and its read marker
	keyRoster           = 'B' // finds the current members of a room
	keySeniority        = 'j' // finds the members of a public or private room in the order of joining
	keyActive           = 'v' // rooms of an account that are not archived
	keyMessage          = 'M' // history of a room
	keyRoomEvent        = 'E' // changes in a room other than new messages
	keyHide             = 'h' // marks a message that an account has hidden
	keyHidden           = 'H' // events of an account that hid messages
	keyOperation        = 'o' // results of commands, for retries
	keyRemoved          = 'x' // servers that an operator has removed from the cluster
	keyBucketGeneration = 'Q' // identifies the bucket of the cluster
	keyBackupKey        = 'Y' // fingerprint of the key that encrypts backups
	keyStorageSecret    = 'Z' // random value from which the storage keys of accounts are derived
	keyRecentChanges    = 'z' // times of the last changes of an account, see operation_change.go
	keyRole             = 'l' // finds the accounts that are moderators of a room, or invited or banned
	keyInvitation       = 'i' // finds the open invitations of an account
	keyDetails          = 'c' // display name, topic, avatar and data of a room
	keyList             = 'L' // finds messages of a room or an account by a property, see record_keys.go
	keyReactions        = 'y' // reactions of an account to a message
	keyProfile          = 'P' // display name, avatar and data of an account
	keyAccountEvent     = 'A' // changes that only one account receives
	keyFollower         = 'f' // where an account began to follow a thread, and its read marker
	keyFollowed         = 'F' // finds the threads that an account follows
	keyReport           = 'R' // complaint with copies of messages
	keySinks            = 'S' // positions of the sinks
	keySinkEvents       = 'O' // events that are kept for sinks
	keySettings         = 'g' // settings of the cluster
	keyUsage            = 'u' // bytes that an account or a pool stores, see quota.go
	keyImported         = 'I' // finds an imported message by its ID in the source
	keyImportSource     = 'J' // remembers the rooms and members of imports, also deleted ones
	keyFile             = 'D' // object in the bucket, and where it is used
	keyFileUsage        = 'U' // files of an account, a pool or the cluster, see file_quota.go
	keyWords            = 'W' // hashes of the words of messages; derived data, see message_words.go
	keyVersion          = 'V' // content that an edit or a deletion has replaced
	keyKeptMessage      = 'X' // removed message that a sink has not reached, see event_sinkkept.go
	keyRestriction      = 'q' // mute, or end and reason of a ban
)

// recordKind describes one kind of record.
type recordKind struct {
	name string

	// key lists the fields of the key after its first byte, and keySize is
	// their size in bytes.
	key     string
	keySize int

	// value is an empty value, for its type. It is nil for a value of valueSize
	// raw bytes.
	value     proto.Message
	valueSize int

	// uncached records bypass the caches (record_cache.go, view_shared.go). Set
	// it for records that commands seldom read. A scan by a command does not
	// see uncached records of earlier commands in the same batch.
	uncached bool
}

// anySize is the size of keys and values whose sizes vary.
const anySize = -1

// recordKinds describes every kind of record, by the first byte of its key.
// record_keys.go builds and parses the keys.
var recordKinds = [256]recordKind{
	keyMeta:    {name: "Meta", value: new(fsmpb.Meta), uncached: true},
	keyAccount: {name: "Account", key: "account", keySize: 8, value: new(fsmpb.Account)},
	// The value is the ID of the account.
	keyName:     {name: "Name", key: "name", keySize: anySize, valueSize: 8},
	keySkeleton: {name: "Skeleton", key: "skeleton hash", keySize: 8, value: new(fsmpb.Skeleton)},
	// The value is the time of the expiry and the hash of the token.
	keySession: {name: "AccountSession", key: "account, session", keySize: 16, valueSize: 40},
	keyToken:   {name: "Session", key: "token hash", keySize: 32, value: new(fsmpb.Session)},
	// The value is the token hash of the session.
	keyPushToken: {name: "PushToken", key: "push token hash", keySize: 32, valueSize: 32},
	keyRoom:      {name: "Room", key: "room", keySize: 8, value: new(fsmpb.Room)},
	// The value is the ID of the room.
	keyPublic: {name: "PublicRoom", key: "name", keySize: anySize, valueSize: 8},
	// The value is the ID of the room.
	keyRoomKey: {name: "RoomKey", key: "key", keySize: anySize, valueSize: 8},
	// The value is the ID of the room.
	keyDirect:    {name: "DirectRoom", key: "lower account, upper account", keySize: 16, valueSize: 8},
	keyMember:    {name: "Member", key: "account, room", keySize: 16, value: new(fsmpb.Member)},
	keyRoster:    {name: "Roster", key: "room, account", keySize: 16},
	keySeniority: {name: "Seniority", key: "room, position, account", keySize: 28},
	keyActive:    {name: "ActiveRooms", key: "account", keySize: 8, value: new(fsmpb.ActiveRooms)},
	keyMessage: {
		name:     "Message",
		key:      "room, message number",
		keySize:  16,
		value:    new(fsmpb.Message),
		uncached: true,
	},
	keyRoomEvent: {
		name:     "RoomEvent",
		key:      "room, position",
		keySize:  20,
		value:    new(fsmpb.RoomEvent),
		uncached: true,
	},
	keyHide:   {name: "HiddenMessage", key: "account, room, message number", keySize: 24},
	keyHidden: {name: "Hidden", key: "account, position", keySize: 20, value: new(fsmpb.Hidden), uncached: true},
	keyOperation: {
		name:     "Operation",
		key:      "operation ID, account",
		keySize:  24,
		value:    new(fsmpb.Operation),
		uncached: true,
	},
	keyRemoved:          {name: "RemovedServers", value: new(fsmpb.RemovedServers)},
	keyBucketGeneration: {name: "BucketGeneration", value: new(fsmpb.BucketGeneration)},
	keyBackupKey:        {name: "BackupKey", value: new(fsmpb.BackupKey)},
	keyStorageSecret:    {name: "StorageSecret", valueSize: StorageKeySize},
	keyRecentChanges:    {name: "RecentChanges", key: "account", keySize: 8, valueSize: anySize, uncached: true},
	keyRole:             {name: "RoleInRoom", key: "room, role, account", keySize: 24},
	keyInvitation:       {name: "Invitation", key: "account, room", keySize: 16},
	keyDetails:          {name: "RoomDetails", key: "room", keySize: 8, value: new(fsmpb.RoomDetails)},
	keyList:             {name: "ListEntry", key: "owner, list, numbers", keySize: anySize},
	keyReactions: {
		name:     "Reactions",
		key:      "room, message number, account",
		keySize:  24,
		value:    new(fsmpb.Reactions),
		uncached: true,
	},
	keyProfile: {name: "Profile", key: "account", keySize: 8, value: new(fsmpb.Profile)},
	keyAccountEvent: {
		name:     "AccountEvent",
		key:      "account, position",
		keySize:  20,
		value:    new(fsmpb.AccountEvent),
		uncached: true,
	},
	keyFollower: {name: "Follower", key: "account, thread", keySize: 16, value: new(fsmpb.Member)},
	// The value is the ID of the thread.
	keyFollowed:   {name: "FollowedThread", key: "account, slot", keySize: 16, valueSize: 8},
	keyReport:     {name: "Report", key: "report", keySize: 8, value: new(fsmpb.Report), uncached: true},
	keySinks:      {name: "Sinks", value: new(fsmpb.Sinks)},
	keySinkEvents: {name: "SinkEvents", key: "position", keySize: 12, value: new(fsmpb.SinkEvents), uncached: true},
	keySettings:   {name: "Settings", value: new(fsmpb.Settings)},
	keyUsage:      {name: "Usage", key: "account or pool", keySize: 8, value: new(fsmpb.Usage)},
	keyImported: {
		name:     "Imported",
		key:      "room, hash of the ID",
		keySize:  16,
		value:    new(fsmpb.Imported),
		uncached: true,
	},
	// The value is the ID of the room or of the account.
	keyImportSource: {name: "ImportSource", key: "salted hash of a name", keySize: 32, valueSize: 8},
	keyFile:         {name: "File", key: "file ID", keySize: fileIDSize, value: new(fsmpb.File)},
	keyFileUsage:    {name: "FileUsage", key: "account, pool or 0", keySize: 8, value: new(fsmpb.FileUsage)},
	keyWords:        {name: "Words", key: "slice, room, block", keySize: anySize, valueSize: anySize, uncached: true},
	keyVersion: {
		name:     "Version",
		key:      "room, message number, version number",
		keySize:  24,
		value:    new(fsmpb.Version),
		uncached: true,
	},
	keyKeptMessage: {
		name:     "KeptMessage",
		key:      "room, message number",
		keySize:  16,
		value:    new(fsmpb.Message),
		uncached: true,
	},
	keyRestriction: {name: "Restriction", key: "room, kind, account", keySize: 24, value: new(fsmpb.Restriction)},
}

// isCached reports whether the cache holds the record under a key.
func isCached(k []byte) bool { return !recordKinds[k[0]].uncached }
