package chat

import "context"

// IsHostKeyCall reports whether ctx belongs to a call of one of chat's methods
// that has one of [Options.HostKeys]. An interceptor that authenticates all
// callers must let such a call through, because the key is not a user's token.
// The result is false for the application's own methods.
func (n *Node) IsHostKeyCall(ctx context.Context) bool { return n.server.IsHostKeyCall(ctx) }
