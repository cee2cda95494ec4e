package main

import (
	"crypto/rand"
	"net/http"

	"example.com/chat"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/client"
)

// placeOrder gives a new order its conversation, which begins with a card.
func placeOrder(node *chat.Node) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		buyer, err := currentUser(r.Context())
		if err != nil {
			http.Error(w, err.Error(), http.StatusForbidden)
			return
		}

		id := rand.Text()[:16] // from your database; never reuse it
		members := []string{buyer.ID, "sam", "assistant"}
		room, err := node.Admin().EnsureRoom(r.Context(), admin.Room{
			Key:         "order:" + id,
			DisplayName: "Order " + id,
			Members:     members,
		})
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}

		card := client.Draft{Type: "order", Text: "Order placed", Data: `{"item": "A book", "price": "€24"}`}
		if _, err := node.Admin().Post(r.Context(), client.ToRoom(room.ID), card); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		http.Redirect(w, r, "/?order="+id, http.StatusSeeOther)
	}
}
