//go:build unix && !before

package main

import (
	"context"
	"slices"

	"example.com/chat"
)

// setBatchAuthorizer allows each page in one call.
func setBatchAuthorizer(o *chat.Options) {
	o.BatchAuthorizer = func(_ context.Context, actions []chat.Action) ([]bool, error) {
		authorizerCalls.Add(1)
		return slices.Repeat([]bool{true}, len(actions)), nil
	}
}
