package main

import (
	"testing"
	"testing/synctest"

	"google.golang.org/grpc"

	"example.com/chat"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// TestDeleteMessage checks that the shop can delete a message whose author has
// left the room.
func TestDeleteMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sessions := newSessionStore()
		c := chattest.New(t, 1,
			chattest.WithOptions(func(_ int, o *chat.Options) { o.Authenticator, o.LookupUser = authenticate, sessions.lookUpUser }),
			chattest.WithLogin(func(user string) client.Option { return client.WithToken(sessions.signIn(user)) }),
			chattest.WithServer(func(n *chat.Node) *grpc.Server { return newServer(sessions, &orderService{node: n}, n) }))
		alice, mallory := c.Client("alice"), c.Client("mallory")
		room, err := alice.CreatePrivateRoom(t.Context(), "customers", "mallory")
		if err != nil {
			t.Fatal(err)
		}
		if _, err := mallory.AcceptInvitation(t.Context(), room.ID); err != nil {
			t.Fatal(err)
		}
		if _, err := mallory.Send(t.Context(), client.ToRoom(room.ID), client.Draft{Text: "buy at another shop"}); err != nil {
			t.Fatal(err)
		}
		if err := mallory.LeaveRoom(t.Context(), room.ID); err != nil {
			t.Fatal(err)
		}
		for m, err := range alice.History(t.Context(), client.ToRoom(room.ID), client.Query{}) {
			if err != nil {
				t.Fatal(err)
			}
			if err := deleteMessage(t.Context(), c.Nodes[0].Node, m); err != nil {
				t.Error(err)
			}
		}
		room, err = alice.Room(client.WithConsistency(t.Context(), client.Linearizable), room.ID)
		if err != nil || room.LastMessage == nil || room.LastMessage.Text != "" || room.LastMessage.DeleteTime.IsZero() {
			t.Errorf("the last message is %+v, %v", room.LastMessage, err)
		}
	})
}
