// Package unexported lets our packages call functions of the public packages
// that are not part of their API. An exported function could never change, and
// would distract the readers of go doc.
//
// The public packages set the variables in their init functions. They import
// this package, so it cannot name their types, and callers assert the type of
// each value. The package internal of grpc-go works in the same way.
package unexported

import (
	"context"
	"fmt"
	"io"

	"example.com/chat/internal/base/chaterr"
)

// ErrClusterStopped is an ErrNoLeader that the application's clients do not
// retry.
var ErrClusterStopped = fmt.Errorf("%w: this node is shutting down and reaches no quorum; "+
	"stop one node at a time, or finish your calls before Drain", chaterr.ErrNoLeader)

// Client has the conversions and constructors of package rpc/client as its
// methods; see the type shared in that package.
var Client any

// SkipDrain makes Close of a *chat.Node stop the node abruptly, like a crash.
var SkipDrain func(node any)

// NewAdminClient returns an *admin.Client that makes its calls through conn.
var NewAdminClient func(conn AdminConn) any

// AdminConn carries the calls of an admin.Client to a cluster.
type AdminConn interface {
	// Invoke calls a method of raftchat.admin.v1 by its full gRPC name.
	Invoke(ctx context.Context, method string, req, resp any) error
	// Backup writes a backup to w.
	Backup(ctx context.Context, w io.Writer) error
	// Close releases the connections.
	Close() error
}
