package main

import (
	"context"
	"net/http"
	"sync/atomic"

	"example.com/chat"
)

// checkHealth fails until the node has been ready once, so that a deployment
// waits for the node's copy of the data. A later fault of chat leaves the shop open.
func checkHealth(node *chat.Node) http.HandlerFunc {
	var wasReady atomic.Bool
	go func() { wasReady.Store(node.Ready(context.Background()) == nil) }()

	return func(w http.ResponseWriter, _ *http.Request) {
		if !wasReady.Load() {
			http.Error(w, "chat is not ready yet", http.StatusServiceUnavailable)
		}
	}
}
