package rpc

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
	// session, and must refuse them itself.
	accessRotate

	// accessPublic admits callers without a session. These methods create
	// accounts and sessions, so they refuse callers whom the host program
	// authenticates.
	accessPublic

	// accessStatus admits all callers, even while the node refuses other calls.
	// Authenticated users get more details.
	accessStatus
)

// methodAccess has the access of each method, by its full name. A method that
// is not listed has accessSession.
var methodAccess = map[string]access{
	"/chat.v1.AccountService/Register":    accessPublic,
	"/chat.v1.AccountService/Login":       accessPublic,
	"/chat.v1.AccountService/CreateGuest": accessPublic,
	"/chat.v1.ClusterService/GetStatus":   accessStatus,
	"/chat.v1.ClusterService/GetSettings": accessStatus,

	"/chat.v1.AccountService/ChangePassword": accessRotate,

	"/chat.v1.AccountService/ListAccounts":        accessRead,
	"/chat.v1.AccountService/GetOwnAccount":       accessRead,
	"/chat.v1.AccountService/BatchGetAccounts":    accessRead,
	"/chat.v1.AccountService/BatchGetPresences":   accessRead,
	"/chat.v1.AccountService/ListBlockedAccounts": accessRead,
	"/chat.v1.AccountService/ListSessions":        accessRead,
	"/chat.v1.AccountService/ExportAccount":       accessRead,
	"/chat.v1.RoomService/ListThreads":            accessRead,
	"/chat.v1.RoomService/ListRooms":              accessRead,
	"/chat.v1.RoomService/GetUnreadCount":         accessRead,
	"/chat.v1.RoomService/SearchRooms":            accessRead,
	"/chat.v1.RoomService/ListMembers":            accessRead,
	"/chat.v1.RoomService/GetRoom":                accessRead,
	"/chat.v1.MessageService/ListMessages":        accessRead,
	"/chat.v1.MessageService/SearchMessages":      accessRead,
	"/chat.v1.MessageService/BatchGetMessages":    accessRead,
	"/chat.v1.MessageService/ListReactions":       accessRead,
	"/chat.v1.MessageService/ListSavedMessages":   accessRead,
	"/chat.v1.FileService/DownloadFile":           accessRead,
	"/chat.v1.FileService/BatchGetFileURLs":       accessRead,
	"/chat.v1.EventService/SendSignal":            accessRead,

	// These methods need no leader; see authorizeOperator.
	"/chat.admin.v1.ClusterService/GetStatus": accessRead,
	"/chat.admin.v1.ClusterService/Diagnose":  accessRead,
}
