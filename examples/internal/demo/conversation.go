package demo

import (
	"context"
	"errors"
	"fmt"

	"example.com/chat/rpc/client"
)

// line is a message of the conversations that exist when the web page opens.
type line struct {
	place        string // name of a room, or of the recipient
	sender, text string
	replyTo      uint64 // number of the message that this message answers
	threadOf     uint64 // number of the message that begins the thread
	mentions     string // name of a user
	reaction, by string // a reaction, and the user who adds it
	pinned       bool
}

// The names of a public room and of a private room.
const launch, notes = "launch", "release-notes"

var lines = []line{
	{place: launch, sender: "carol", text: "Good morning! The release is on Monday at 10:00.", pinned: true},
	{place: launch, sender: "dave", text: "All tests of last night have passed.", reaction: "🎉", by: "alice"},
	{place: launch, sender: "bob", text: "Great. Are the release notes ready?"},
	{
		place: launch, sender: "alice", text: "Almost. @bob, can you read them today?",
		replyTo: 3, mentions: "bob", reaction: "👍", by: "bob",
	},
	{place: launch, sender: "bob", text: "Yes, after lunch. What if a server fails on Monday?"},
	{
		place: launch, sender: "alice", replyTo: 5,
		text: "Another one takes over. Try it: kill the leader with the button above, and continue to write.",
	},
	{place: launch, threadOf: 6, sender: "carol", text: "How long does that take?"},
	{place: launch, threadOf: 6, sender: "alice", text: "About half a second. Messages wait until then."},
	{
		place: launch, threadOf: 6, sender: "dave", text: "I have tried it, and no message was lost.",
		reaction: "👍", by: "carol",
	},
	{place: "kitchen", sender: "dave", text: "There is cake."},
	{place: "kitchen", sender: "carol", text: "There was.", reaction: "😢", by: "bob"},
	{place: notes, sender: "alice", text: "The draft is in this room. Please add what is missing."},
	{place: "bob", sender: "alice", text: "Have you seen my invitation to #" + notes + "?"},
}

// conversations are the users of the web page and the IDs of their rooms.
type conversations struct {
	users map[string]*client.Client // by name
	rooms map[string]string         // IDs by name
}

// openConversations logs the users in. At the first start of a cluster, it also
// creates the rooms and their messages.
func openConversations(ctx context.Context, addrs []string) (c conversations, err error) {
	c = conversations{users: map[string]*client.Client{}, rooms: map[string]string{}}
	for _, name := range []string{"alice", "bob", "carol", "dave"} {
		user, err := registerAndLogin(ctx, name, addrs)
		if err != nil {
			return c, err
		}
		c.users[name] = user
	}
	room, err := c.users["alice"].CreateRoom(ctx, launch)
	if errors.Is(err, client.ErrNameTaken) { // --data-dir contains the conversations
		room, err = c.users["alice"].JoinRoom(ctx, launch)
		c.rooms[launch] = room.ID
		return c, err
	}
	if err == nil {
		err = c.create(client.WithConsistency(ctx, client.Linearizable))
	}
	return c, err
}

// create creates the rooms, and sends the lines.
func (c conversations) create(ctx context.Context) error {
	for _, user := range c.users {
		for _, name := range []string{launch, "kitchen"} {
			room, err := createOrJoinRoom(ctx, user, name)
			if err != nil {
				return err
			}
			c.rooms[name] = room.ID
		}
	}
	topic := "Release on Monday"
	if _, err := c.users["alice"].UpdateRoom(ctx, c.rooms[launch], client.RoomUpdate{Topic: &topic}); err != nil {
		return err
	}
	private, err := c.users["alice"].CreatePrivateRoom(ctx, notes, "bob", "carol")
	if err == nil {
		_, err = c.users["carol"].AcceptInvitation(ctx, private.ID)
	}
	if err != nil {
		return err
	}
	c.rooms[notes] = private.ID
	for _, l := range lines {
		if err := c.sendLine(ctx, l); err != nil {
			return fmt.Errorf("message %q: %w", l.text, err)
		}
	}
	return nil
}

// sendLine sends a line, and adds its reaction and its pin.
func (c conversations) sendLine(ctx context.Context, l line) error {
	target := client.ToUser(l.place)
	if id := c.rooms[l.place]; id != "" {
		target = client.ToRoom(id)
	}
	if l.threadOf != 0 {
		target = client.ToThread(c.rooms[l.place], l.threadOf)
	}
	draft := client.Draft{Text: l.text, ReplyTo: l.replyTo}
	if l.mentions != "" {
		draft.Mentions = []string{l.mentions}
	}
	m, err := c.users[l.sender].Send(ctx, target, draft)
	if err == nil && l.reaction != "" {
		_, err = c.users[l.by].React(ctx, m.RoomID, m.Seq, l.reaction)
	}
	if err == nil && l.pinned {
		err = c.users["alice"].Pin(ctx, m.RoomID, m.Seq)
	}
	return err
}

func (c conversations) close() error {
	var errs []error
	for _, user := range c.users {
		errs = append(errs, user.Close())
	}
	return errors.Join(errs...)
}
