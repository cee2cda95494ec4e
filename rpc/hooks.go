package rpc

import (
	"context"

	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/bot"
	"example.com/chat/rpc/internal/handler"
	"example.com/chat/rpc/internal/requester"
	"example.com/chat/rpc/internal/sink"
)

// Package chat converts the application's hooks to these types.
type (
	// Policy has the hooks and limits that the handlers apply to each call.
	Policy = handler.Policy
	// Identity is a user whom the application has authenticated.
	Identity = handler.Identity
	// Action is a call that the application may reject.
	Action = handler.Action
	// Sink receives all committed events.
	Sink = sink.Sink
	// Bot answers the messages of users.
	Bot = bot.Bot
	// Question is a message for a Bot.
	Question = bot.Question
	// Answer is the message that a Bot is writing.
	Answer = bot.Answer
)

const (
	// BotSinkPrefix begins the name of the sink that feeds a bot.
	BotSinkPrefix = bot.SinkPrefix
	// MaxBotTimeout is the longest time that a bot may take for one answer.
	MaxBotTimeout = bot.MaxTimeout
)

// ParseProxies parses IP addresses and networks for Policy.TrustedProxies.
func ParseProxies(list []string) (handler.Proxies, error) { return handler.ParseProxies(list) }

// NewHostKeys returns the value for Policy.HostKeys.
func NewHostKeys(keys []string) handler.HostKeys { return handler.NewHostKeys(keys) }

// SinkEventToProto converts an event of a sink to the schema raftchat.v1.
func SinkEventToProto(e *state.SinkEvent) *chatpb.Event { return handler.ToSinkEvent(e) }

// OnBehalfOf returns a context for calls that a user has caused.
func OnBehalfOf(ctx context.Context, user string) context.Context {
	return requester.NewContext(ctx, requester.User{Name: user})
}

// ReportProgress gives the call of a sink that has ctx another minute.
func ReportProgress(ctx context.Context) { sink.ReportProgress(ctx) }
