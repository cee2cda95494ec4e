package client

import "example.com/chat/rpc/internal/wiring"

func init() {
	wiring.NewMessageWriter = newMessageWriter
	wiring.ListMessages = listMessages
	wiring.BindLogin = (*Client).bindLogin
	wiring.WithStopCheck = withStopCheck
	wiring.ChangedFields = changedFields
}
