package state

import "time"

// Limits that Apply enforces. A new value would change the meaning of existing
// log entries, so after a release it needs a new feature level.
const (
	// MaxName is the maximum size of the canonical name of a room, or of a name
	// that a user chooses, in bytes.
	MaxName = 64
	// MaxAccountName is the maximum size of the name of any account in bytes.
	// The IDs of OpenID Connect have this limit.
	MaxAccountName = 255
	// MaxText is the maximum size of a message in bytes.
	MaxText = 16 << 10
	// MaxPasswordHash is the maximum size of a password hash (a PHC string) in
	// bytes.
	MaxPasswordHash = 512
	// MaxSessions is the maximum number of sessions of an account. One more
	// session ends the oldest.
	MaxSessions = 32
	// MaxLoginNetworks is the number of networks that an account remembers; see
	// [View.HasLoggedInFrom].
	MaxLoginNetworks = 8
	// MaxRoomKey is the maximum size of the key of a room in bytes.
	MaxRoomKey = 255
	// MaxNamedMembers is the maximum number of accounts in one EnsureRoom or
	// RemoveMembers, of members in one ImportMessages, and of the members of a
	// room in which EnsureRoom removes the others.
	MaxNamedMembers = 100
	// MaxMessageType is the maximum size of the type of a message in bytes.
	MaxMessageType = 64
	// MaxActiveRooms is the maximum number of active rooms of an account. One
	// more room archives another one. Direct rooms that other users have opened
	// count separately, with the same limit, and so do large rooms.
	MaxActiveRooms = 1000
	// MaxArchiveMembers is the number of members up to which a room can be
	// archived. It limits the work for a message, which restores the room for
	// all of them.
	MaxArchiveMembers = 100
	// MaxVisibleMembers is the number of members above which a room hides its
	// audience for good; see hasAudience.
	MaxVisibleMembers = 100
	// MaxMembersWithEvents is the number of members up to which all members of
	// a room receive each MemberChanged.
	MaxMembersWithEvents = 1000
	// MaxInvitations is the maximum number of open invitations of an account. A
	// further invitation replaces the oldest invitation of the inviter who has
	// sent the most.
	MaxInvitations = 100
	// MaxDisplayName is the maximum size of the display name of a room or an
	// account, and of the label of a session, in bytes.
	MaxDisplayName = 256
	// MaxTopic is the maximum size of a topic or of the URI of an avatar in
	// bytes.
	MaxTopic = 1 << 10
	// MaxData is the maximum size of custom data in bytes.
	MaxData = 4 << 10
	// MaxHide is the maximum number of messages that one command can hide, and
	// MaxDelete is the maximum number that one command can delete.
	MaxHide, MaxDelete = 100, 100
	// MaxVersions is the number of versions that edits can give a message, and
	// MaxVersionBytes the limit for their charges. The deletion adds one more
	// version. A message with all of them fits into one call of an import.
	MaxVersions, MaxVersionBytes = 100, 256 << 10
	// MaxLegalHolds is the maximum number of rooms on a legal hold.
	MaxLegalHolds = 10_000
	// MaxTrim is the maximum number of messages that one TrimRoom removes.
	MaxTrim = maxCleanup
	// MaxMentions is the maximum number of accounts that a message can mention.
	MaxMentions = 50
	// MaxAttachments is the maximum number of attachments of a message. MaxURI
	// and MaxAttachmentData are the maximum sizes of their fields in bytes.
	MaxAttachments, MaxURI, MaxAttachmentData = 10, 2 << 10, 1 << 10
	// MaxChoices is the maximum number of choices of a message, and MaxChoice
	// the maximum size of each in bytes.
	MaxChoices, MaxChoice = 10, 80
	// MaxOpenStreams is the maximum number of open messages of one sender in a
	// room or a thread. All messages without a sender count as those of one
	// sender.
	MaxOpenStreams = 1000
	// MaxInterrupt is the maximum number of messages in one InterruptMessages.
	MaxInterrupt = 100
	// MaxReactions is the maximum number of different reactions to a message,
	// and MaxOwnReactions that of one account.
	MaxReactions, MaxOwnReactions = 32, 8
	// MaxReactionKey is the maximum size of a reaction in bytes. Users have 32
	// bytes, and a node adds up to 16 variation selectors of 3 bytes.
	MaxReactionKey = 80
	// MaxPins is the maximum number of pinned messages of a room.
	MaxPins = 100
	// MaxSaved is the maximum number of saved messages of an account.
	MaxSaved = 1000
	// MaxFollowed is the maximum number of threads that an account follows.
	// When the account begins to follow one more, it stops following the
	// oldest. Threads that it follows only because of other accounts count
	// separately, with the same limit.
	MaxFollowed = 1000
	// MaxBlocked is the maximum number of accounts that an account blocks.
	MaxBlocked = 1000
	// MaxPushToken is the maximum size of a push token in bytes.
	MaxPushToken = 2 << 10
	// MaxReportsPerDay is the maximum number of reports of an account on one
	// day (UTC).
	MaxReportsPerDay = 20
	// MaxReportReason is the maximum size of the reason or the resolution of a
	// report in bytes.
	MaxReportReason = 1 << 10
	// MaxRestrictionReason is the maximum size of the reason of a mute or a ban
	// in bytes.
	MaxRestrictionReason = 1 << 10
	// MaxRestrictions is the number of Restriction records of a room at which
	// its moderators can add no more.
	MaxRestrictions = 10_000
	// MaxImportCost is the maximum [ImportCost] of one ImportMessages.
	MaxImportCost = 2000
	// MaxSinks is the maximum number of sinks. At this number, a new sink can
	// only replace a suspended sink.
	MaxSinks = 32
	// MaxRemove is the maximum number of servers that one command can mark for
	// removal, or keep.
	MaxRemove = 64
	// MaxRemovedServers is the number of removed servers that the state
	// remembers. After a further removal, it forgets the oldest.
	MaxRemovedServers = 1000
	// MaxServerID is the maximum size of a server ID in bytes.
	MaxServerID = 160
	// MaxOperator is the maximum size of the name of an operator in bytes.
	MaxOperator = MaxAccountName
	// DefaultQuota is the number of bytes that an account may store for each
	// year of its age, unless Settings have another one.
	DefaultQuota = 100 << 20
	// PoolFactor is the number of accounts whose quota and rate limits a pool
	// has. With 1, a single account could use up the limits of all its
	// neighbors.
	PoolFactor = 2
	// DefaultMaxFileBytes is the size of the largest file, unless Settings have
	// another one. MaxFileBytes is the highest such setting, which is the limit
	// of S3 for one request.
	DefaultMaxFileBytes, MaxFileBytes = 100 << 20, 5 << 30
	// DefaultFileQuota and DefaultGuestFileQuota are the numbers of bytes that
	// the files of a person and of a guest may have for each year of the
	// account's age, unless Settings have other ones.
	DefaultFileQuota, DefaultGuestFileQuota = 10 << 30, 100 << 20
	// MaxFiles is the number of files that an account with a quota may have for
	// each year of its age.
	MaxFiles = 100_000
	// MaxUnusedFiles is the maximum number of running and of unused uploads of
	// an account with a quota.
	MaxUnusedFiles = 1000
	// MaxDailyUploads is the number of uploads that an account with a quota, or
	// its pool, may begin on one day.
	MaxDailyUploads = 10_000
	// MaxAvatarBytes is the maximum size of an avatar or a thumbnail.
	MaxAvatarBytes = 5 << 20
	// MaxAvatarSide limits an avatar or a thumbnail to the pixels of a square
	// with this side.
	MaxAvatarSide = 1024
	// MaxFileIDs is the maximum number of IDs in one AbandonFiles,
	// QueueOrphanFiles or ForgetFiles.
	MaxFileIDs = 100

	// A user pays for at most maxPaidAnswers replies of bots to one message,
	// within answerWindow, and for maxPaidFileBytes of files in each of them.
	// These limits do not apply if the application names the requester.
	maxPaidAnswers   = 4
	answerWindow     = time.Hour
	maxPaidFileBytes = 10 << 20

	// EditWindow is the time after which a message can no longer be edited,
	// unless Settings have another one.
	EditWindow = 24 * time.Hour
	// MaxSlowMode is the maximum time that a room can demand between two
	// messages of an account.
	MaxSlowMode = 6 * time.Hour
	// MinRetention is the shortest retention that a room or the cluster can
	// have.
	MinRetention = time.Minute
	// MinRestriction and MaxRestriction limit the duration of a mute or a ban
	// that has an end.
	MinRestriction, MaxRestriction = time.Second, 3650 * 24 * time.Hour
	// EndedRoomMemory is the time after its deletion at which the state forgets
	// a room with a lifetime. The room's reports must have expired by then.
	EndedRoomMemory = reportLifetime
	// OperationWindow is the time for which an operation ID is remembered, in
	// log time. Older IDs are rejected, so that no retry is carried out twice.
	OperationWindow = 24 * time.Hour
	// OperationSkew is how far the timestamp of an operation ID may be ahead of
	// log time.
	OperationSkew = 5 * time.Minute
	// lateAfter is the age of its operation ID from which a command counts as
	// late; see operation_order.go.
	lateAfter = time.Second
	// SessionLifetime is the lifetime of the session of a person in log time.
	SessionLifetime = 90 * 24 * time.Hour
	// SessionIdleTimeout is the log time without use after which the session of
	// a person ends. The end can be up to a day late; see [RenewSession].
	SessionIdleTimeout = 30 * 24 * time.Hour
	// GuestLifetime is the time without use after which the account of a guest
	// is deleted.
	GuestLifetime = 30 * 24 * time.Hour
	// InvitationLifetime is the time after which an open invitation expires.
	InvitationLifetime = 30 * 24 * time.Hour
	// NameHold is the time for which the name of a deleted account, and the
	// former name of a public room, stay taken.
	NameHold = 30 * 24 * time.Hour
	// NewAccountTime is the time for which a registered account stays in the
	// pool of its network.
	NewAccountTime = 24 * time.Hour
	// UploadLifetime is the time after its reservation at which a file expires,
	// unless it is used.
	UploadLifetime = 24 * time.Hour
	// RestoreGrace is the time after a restore for which the files of the
	// restored state are kept, and for which an object without a record is kept.
	// The restore may be a mistake, and the earlier cluster may need the bytes.
	RestoreGrace = 7 * 24 * time.Hour
)

// quotaPeriod is the age after which an account gets the quota of the cluster
// once more. A fixed total would be too high for a flood, or too low for ten
// years of use.
const quotaPeriod = 365 * 24 * time.Hour

// operationCleanupInterval is the minimum log time between two deletions of old
// operations.
const operationCleanupInterval = time.Minute

// format is the version of the key and record format.
const format = 1
