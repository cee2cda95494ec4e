//go:build unix && before

// This file replaces the features that the library of -before may lack.

package main

import (
	"context"
	"errors"

	"example.com/chat"
)

func setBatchAuthorizer(*chat.Options) {}

func dialSocket(context.Context, string, string) (userConn, error) {
	return nil, errors.New("-before cannot measure a WebSocket")
}
