package handler

import (
	"strings"

	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/methodkind"
)

// access says which callers a method accepts. Package state checks the
// permissions inside a room when it applies a command.
type access uint8

const (
	// accessSession admits users with a session.
	accessSession access = iota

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

// accessOf returns the access of a method, by its full name. The schema says
// which methods of users store nothing. The reads of operators need a leader;
// see authorizeOperator.
func accessOf(method string) access {
	if a, ok := specialAccess[method]; ok {
		return a
	}
	if strings.HasPrefix(method, "/raftchat.v1.") && !methodkind.Of(method).IsStored() {
		return accessRead
	}
	return accessSession
}

// specialAccess has the methods whose access does not follow from their kind.
var specialAccess = map[string]access{
	chatpb.AccountService_Register_FullMethodName:    accessPublic,
	chatpb.AccountService_Login_FullMethodName:       accessPublic,
	chatpb.AccountService_CreateGuest_FullMethodName: accessPublic,
	chatpb.ClusterService_GetStatus_FullMethodName:   accessStatus,
	chatpb.ClusterService_GetSettings_FullMethodName: accessStatus,

	chatpb.AccountService_ChangePassword_FullMethodName: accessRotate,

	// The application can read as a disabled user, but cannot subscribe as one.
	chatpb.EventService_Subscribe_FullMethodName: accessSession,

	// Operators need these methods most when there is no leader.
	adminpb.ClusterService_GetStatus_FullMethodName: accessRead,
	adminpb.ClusterService_Diagnose_FullMethodName:  accessRead,
}
