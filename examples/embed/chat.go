package main

import (
	"context"
	"net/http"

	"example.com/chat"
	"example.com/chat/rpc/client"
)

// authenticate makes the users of the shop the users of chat.
func (s *shop) authenticate(ctx context.Context) (chat.Identity, error) {
	u, err := s.currentUser(ctx)
	return chat.Identity{ID: u.ID, DisplayName: u.Name}, err
}

// openConversation gives an order its conversation, which begins with a card.
func (s *shop) openConversation(ctx context.Context, o order) error {
	room, err := s.node.Admin().EnsureRoom(ctx, o.room())
	if err != nil {
		return err
	}

	_, err = s.node.Admin().Post(ctx, client.ToRoom(room.ID), o.card())
	return err
}

// addChat adds the API of chat and its components to the site of the shop.
func (s *shop) addChat(mux *http.ServeMux) {
	mux.Handle("/chat/", s.node.Handler("/chat/"))
}
