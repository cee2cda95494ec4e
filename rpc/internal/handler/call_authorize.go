package handler

// access says which callers a method accepts. Package state checks the
// permissions inside a room when it applies a command.
type access uint8

const (
	// accessSession admits users with a session.
	accessSession access = iota //nolint:unused // It is the zero value of methodAccess.

	// accessRead is like accessSession for a method that changes nothing, and
	// thus works without a leader.
	accessRead

	// accessRotate is like accessSession for a method that replaces the token.
	// A retry has the old token, so the handler also receives callers without a
	// session, and must reject them itself.
	accessRotate

	// accessPublic admits callers without a session. These methods create
	// accounts and sessions, so they reject callers whom the application
	// authenticates.
	accessPublic

	// accessStatus admits all callers, even while the node rejects other calls.
	// Authenticated users get more details.
	accessStatus
)

// methodAccess has the access of each method, by its full name. A method that
// is not listed has accessSession.
var methodAccess = map[string]access{
	"/raftchat.v1.AccountService/Register":    accessPublic,
	"/raftchat.v1.AccountService/Login":       accessPublic,
	"/raftchat.v1.AccountService/CreateGuest": accessPublic,
	"/raftchat.v1.ClusterService/GetStatus":   accessStatus,
	"/raftchat.v1.ClusterService/GetSettings": accessStatus,

	"/raftchat.v1.AccountService/ChangePassword": accessRotate,

	"/raftchat.v1.AccountService/ListAccounts":        accessRead,
	"/raftchat.v1.AccountService/GetOwnAccount":       accessRead,
	"/raftchat.v1.AccountService/BatchGetAccounts":    accessRead,
	"/raftchat.v1.AccountService/BatchGetPresences":   accessRead,
	"/raftchat.v1.AccountService/ListBlockedAccounts": accessRead,
	"/raftchat.v1.AccountService/ListSessions":        accessRead,
	"/raftchat.v1.AccountService/ExportAccount":       accessRead,
	"/raftchat.v1.RoomService/ListThreads":            accessRead,
	"/raftchat.v1.RoomService/ListRooms":              accessRead,
	"/raftchat.v1.RoomService/GetUnreadCount":         accessRead,
	"/raftchat.v1.RoomService/SearchRooms":            accessRead,
	"/raftchat.v1.RoomService/ListMembers":            accessRead,
	"/raftchat.v1.RoomService/GetRoom":                accessRead,
	"/raftchat.v1.MessageService/ListMessages":        accessRead,
	"/raftchat.v1.MessageService/SearchMessages":      accessRead,
	"/raftchat.v1.MessageService/BatchGetMessages":    accessRead,
	"/raftchat.v1.MessageService/ListReactions":       accessRead,
	"/raftchat.v1.MessageService/ListSavedMessages":   accessRead,
	"/raftchat.v1.FileService/DownloadFile":           accessRead,
	"/raftchat.v1.FileService/BatchGetFileURLs":       accessRead,
	"/raftchat.v1.EventService/SendSignal":            accessRead,

	// These methods need no leader; see authorizeOperator.
	"/raftchat.admin.v1.ClusterService/GetStatus": accessRead,
	"/raftchat.admin.v1.ClusterService/Diagnose":  accessRead,
}
