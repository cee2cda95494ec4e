// Package wiring lets the packages of rpc call some functions of package client
// and package admin that are not public API, as the package internal of grpc-go
// does.
//
// Each owner sets its variables in init. They have the type any, because this
// package cannot import their owners. So assert the type in a package-level
// variable, where each test finds a mismatch.
package wiring

import (
	"context"
	"io"
)

// These are the functions newMessageWriter, listMessages, Client.bindLogin,
// withStopCheck and changedFields of package client.
var (
	NewMessageWriter any
	ListMessages     any
	BindLogin        any
	WithStopCheck    any
	ChangedFields    any
)

// NewAdminClient is the function newClient of package admin.
var NewAdminClient any

// AdminConn carries the calls of an admin.Client to a cluster. It must be safe
// for concurrent use.
type AdminConn interface {
	// Invoke calls a method of raftchat.admin.v1 by its full gRPC name. Its
	// errors wrap those of package admin and of package client.
	Invoke(ctx context.Context, method string, req, resp any) error

	// Backup writes a backup to w.
	Backup(ctx context.Context, w io.Writer) error

	// Close releases the connections.
	Close() error
}
