package main

import "example.com/chat/rpc/admin"

// room describes the whole conversation of an order. So if the order gets
// another seller, one more call of EnsureRoom also removes the former seller.
func (o order) room() admin.Room {
	return admin.Room{
		Key:          "order:" + o.ID,
		DisplayName:  "Order " + o.ID,
		Topic:        o.Item.Name + " for " + o.Item.Price,
		AvatarURI:    o.Item.Photo,
		Members:      []string{o.Buyer.ID, o.Seller.ID},
		RemoveOthers: true,
	}
}
