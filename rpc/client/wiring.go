package client

import "example.com/chat/rpc/internal/wiring"

func init() {
	wiring.NewMessageWriter = newMessageWriter
	wiring.ListMessages = listMessages
	wiring.WithStopCheck = withStopCheck
}
