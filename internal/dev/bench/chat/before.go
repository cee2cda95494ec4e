//go:build unix && before

// This file replaces the features that the library of -before may lack.

package main

import (
	"context"
	"errors"

	"example.com/chat"
	"example.com/chat/internal/dev/bench/harness"
)

func setBatchAuthorizer(*chat.Options) {}

func setBucket(*chat.Options, harness.Job) error { return nil }

func runFiles(context.Context, *harness.Cluster) error {
	return errors.New("-before cannot measure files")
}

func dialSocket(context.Context, string, string) (userConn, error) {
	return nil, errors.New("-before cannot measure a WebSocket")
}
