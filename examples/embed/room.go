package main

import (
	"context"
	"fmt"

	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/client"
)

// key returns the key of the order's room. A key must never be reused, because
// the next buyer would read the earlier conversation. So it contains the random
// ID, and not the number, which begins at 1 again in a new database.
func (o order) key() string { return "order:" + o.ID }

// room describes the whole conversation of an order. So if the order gets
// another seller, one more call of EnsureRoom also removes the former seller.
func (o order) room() admin.Room {
	rules := new(client.Rules)
	if o.IsClosed {
		rules.Send = client.RoleNobody
	}

	return admin.Room{
		Key:          o.key(),
		DisplayName:  fmt.Sprint("Order ", o.Number),
		Topic:        o.Item.Name + " for " + o.Total,
		AvatarURI:    o.Item.Photo,
		Data:         o.json(), // for the labels and the buttons of the page
		Rules:        rules,
		KeepVersions: true, // so that nobody can deny what was agreed
		Archived:     &o.IsClosed,
		Members:      []string{o.Buyer.ID, o.Seller.ID},
		RemoveOthers: true,
	}
}

// card returns the first message of the order's room.
func (o order) card() client.Draft {
	text := fmt.Sprintf("Order %d is placed: %s", o.Number, o.Item.Name)
	return client.Draft{Type: "order", Text: text, Data: o.json(), OperationID: o.operationID("card")}
}

// operationID names a step of the order's next change. If the user repeats a
// change that has failed halfway, its message still appears once.
func (o order) operationID(step string) string {
	return client.DeriveOperationID(o.Attempted, fmt.Sprintln(o.ID, o.Version, step))
}

// statusLine returns a message that says what a user has done with an order.
func statusLine(text string) client.Draft { return client.Draft{Type: "status", Text: text} }

// announce posts a user's change of an order.
func (s *shop) announce(ctx context.Context, u user, o order, news client.Draft) (client.Receipt, error) {
	news.OperationID = o.operationID(u.ID + news.Text + news.Data)
	return s.node.Admin().PostAs(ctx, u.ID, client.ToKey(o.key()), news)
}

// updateRoom makes the room match an order. It is the last step of a change,
// because a later message would reopen an archived room. The buttons of the page
// follow the room's data, so a user can repeat a change that has failed earlier.
func (s *shop) updateRoom(ctx context.Context, o order) error {
	_, err := s.node.Admin().EnsureRoom(ctx, o.room())
	return err
}
