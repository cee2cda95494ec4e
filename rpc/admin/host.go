package admin

import (
	"bytes"
	"context"
	"crypto/sha256"
	"io"
	"iter"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

// User describes a user of the application for [Client.EnsureUser].
type User struct {
	// ID is the name of the account, as in chat.Identity.
	ID string

	// DisplayName and AvatarURI are what other users see, in at most 256 and
	// 1,024 bytes. An empty field keeps its present value. With ClearAvatarURI,
	// an empty AvatarURI removes the avatar that the application has supplied.
	DisplayName, AvatarURI string
	ClearAvatarURI         bool

	// Data is custom data of up to 4,096 bytes, such as {"verified":true}. The
	// user cannot change it. Those who share a room with the user can read it,
	// unless that room hides its audience from them. An empty Data keeps the
	// present data, unless ClearData is set.
	Data      string
	ClearData bool
}

// EnsureUser creates the account of a user of the application, or updates its
// profile. Call it for a user who may never have opened the chat, so that
// others see a name. It is idempotent, and a call that changes nothing causes
// no event.
//
// Errors: [client.ErrNameTaken] if somebody has registered the name with a
// password, and [client.ErrNoSuchUser] if chat.Options.LookupUser does not know
// the user, or if you have deleted the user in the last 30 days. ReleaseName
// lets a deleted user return.
func (c *Client) EnsureUser(ctx context.Context, u User) error {
	_, err := c.host.EnsureUser(ctx, &adminpb.EnsureUserRequest{
		User:        u.ID,
		DisplayName: u.DisplayName,
		AvatarUri:   u.AvatarURI,
		Data:        optional(u.Data, u.ClearData),

		ClearAvatarUri: u.ClearAvatarURI,
	})
	return describe("ensure user", err)
}

// Room describes a room of the application for [Client.EnsureRoom]. Only Key is
// required, and an empty field keeps what an existing room has.
type Room struct {
	// Key identifies the room, such as "order:4711". It has 1 to 255 bytes of
	// UTF-8 without control characters, and is compared byte for byte. Members
	// see the key, and can address the room with [client.ToKey].
	Key string

	// DisplayName is what members see as the name of the room, such as "Order
	// 4711". It has at most 256 bytes.
	DisplayName string

	// Topic says what the room is about, in at most 1,024 bytes.
	Topic string

	// AvatarURI is the address of the room's picture, such as the photo of a
	// product. It has at most 1,024 bytes, and is not a file of the cluster.
	// Members cannot change it. Browsers load it, so do not let users choose it.
	AvatarURI string

	// Data is custom data of up to 4,096 bytes, which members can read but not
	// change.
	Data string

	// Each of these makes its field replace what the room has, even if the
	// field is empty.
	ClearDisplayName, ClearTopic, ClearAvatarURI, ClearData bool

	// Rules replaces all rules. Here, the default of [client.Rules.Invite] is
	// RoleNobody, so that only the application adds members. To change only
	// some rules, use [Client.ChangeRules].
	Rules *client.Rules

	// KeepVersions makes the room keep what edits and deletions replace, for
	// [Client.Versions]. Only SetRecordKeeping turns that off again.
	KeepVersions bool

	// Members has up to 100 users, who become members without an invitation.
	// Banned and deleted users are skipped.
	Members []string

	// RemoveOthers makes Members the complete list. All other members, also
	// moderators and bots, are removed as by [Client.RemoveMembers], and all
	// invitations end. Bans stay, and so do the roles of the listed members.
	//
	// Members must not be empty then, and the room may have at most 100 members
	// before the call. If the room exists, unknown members are skipped, such as
	// a guest who has expired.
	RemoveOthers bool

	// Unread is the number of the last messages that are unread for the members
	// whom this call adds, for example when a person takes over from a bot.
	// They can read these messages even with [client.Rules.HideHistory].
	Unread uint64

	// Archived closes and reopens a case in a shared inbox. new(true) archives
	// the room for all members, also for those whom you add later, and
	// new(false) makes it active for all. Nil changes nothing.
	//
	// A member who has an unread message keeps the room until reading it, if
	// the room has two members, or if that member has read or written there.
	//
	// A new message makes the room active again, so post a last message first.
	// The result of EnsureRoom and RoomByKey has [client.Room.Archived] until
	// then. A room with more than 100 members cannot be archived.
	Archived *bool

	// DeleteAfter gives the room a lifetime, such as that of a match: the
	// cluster deletes the room when it and its threads have had no message for
	// this time. It counts from this call at the earliest, unless the call
	// changes nothing. It is at least a minute, and [client.KeepForever] removes
	// a lifetime.
	//
	// A legal hold defers the deletion, sinks still receive all messages, and
	// reports keep their copies. After 30 more days, the cluster forgets who
	// was a member. A subscription that resumes from before the deletion then
	// misses that event.
	DeleteAfter time.Duration

	// MustExist makes EnsureRoom fail with [client.ErrNoSuchRoom] instead of
	// creating the room. Set it to archive a room that may have been deleted.
	MustExist bool
}

// EnsureRoom creates the private room with a key, or updates it and its members,
// in one step. It is idempotent, and may run on several nodes concurrently: all
// calls return the same room, and take effect one after the other. A call that
// changes nothing causes no event. The result lacks the fields that belong to a
// user.
//
// Never reuse a key for something else, such as the number of an order after a
// reset of your database. The new members would read the earlier conversation.
//
// The room has no owner, and stays when its members leave. DeleteRoom deletes
// it, and frees the key for a new room.
//
// After an error, read your data again before you repeat the call. The retries
// within one call never undo the members of a newer call, but each further call
// counts as the newest.
//
// Errors: [client.ErrNoSuchUser] names the unknown member. If the application
// authenticates the users, a member needs no account yet. A deleted guest whom
// LookupUser no longer knows is an unknown member, so set RemoveOthers, or omit
// that guest. With [Room.RemoveOthers], [client.ErrInvalid] means an empty
// list. [client.ErrLimit] means a room that is too large for RemoveOthers or for
// Archived.
// [client.ErrOperationTooOld] means that a newer call has overtaken this one,
// which has changed nothing.
func (c *Client) EnsureRoom(ctx context.Context, r Room) (client.Room, error) {
	resp, err := c.host.EnsureRoom(ctx, &adminpb.EnsureRoomRequest{
		Key:          r.Key,
		DisplayName:  optional(r.DisplayName, r.ClearDisplayName),
		Topic:        optional(r.Topic, r.ClearTopic),
		AvatarUri:    optional(r.AvatarURI, r.ClearAvatarURI),
		Data:         optional(r.Data, r.ClearData),
		Rules:        r.Rules.Proto(),
		Members:      r.Members,
		RemoveOthers: r.RemoveOthers,
		Unread:       r.Unread,
		KeepVersions: r.KeepVersions,
		Archived:     r.Archived,
		DeleteAfter:  toLifetime(r.DeleteAfter),
		MustExist:    r.MustExist,
	})
	return client.RoomFromProto(resp.GetRoom()), describe("ensure room", err)
}

func toLifetime(d time.Duration) *durationpb.Duration {
	switch d {
	case 0:
		return nil
	case client.KeepForever:
		return durationpb.New(0)
	default:
		return durationpb.New(d)
	}
}

// ChangeRules changes some rules of the room with a key, and returns the
// changed room. It calls change once with the current rules. The rules that
// change leaves alone keep their values, even if a moderator or another call
// changes them meanwhile.
//
//	_, err := app.ChangeRules(ctx, "world", func(r *client.Rules) {
//		r.Retention = 24 * time.Hour
//	})
//
// Errors: [client.ErrNoSuchRoom].
func (c *Client) ChangeRules(ctx context.Context, key string, change func(*client.Rules)) (client.Room, error) {
	room, err := c.RoomByKey(ctx, key)
	if err != nil {
		return client.Room{}, err
	}

	rules := room.Rules
	change(&rules)
	mask := changedFields(room.Rules.Proto(), rules.Proto())
	if mask == nil {
		return room, nil
	}

	req := &adminpb.EnsureRoomRequest{Key: key, Rules: rules.Proto(), RulesMask: mask, MustExist: true}
	resp, err := c.host.EnsureRoom(ctx, req)
	return client.RoomFromProto(resp.GetRoom()), describe("change rules", err)
}

// optional returns nil for an empty text, unless it is meant to be empty.
func optional(text string, isMeant bool) *string {
	if text == "" && !isMeant {
		return nil
	}
	return &text
}

// RoomByKey returns the room with a key, without the fields that belong to a
// user.
//
// Errors: [client.ErrNoSuchRoom].
func (c *Client) RoomByKey(ctx context.Context, key string) (client.Room, error) {
	resp, err := c.host.FindRoom(ctx, &adminpb.FindRoomRequest{Key: key})
	return client.RoomFromProto(resp.GetRoom()), describe("find room", err)
}

// RemoveMembers ends the memberships and invitations of up to 100 users in a
// public or private room. It ignores users who have neither, and never ends a
// ban. A private room without a key is deleted with its last member.
//
// Errors: [client.ErrNoSuchRoom], [client.ErrDirectRoom].
func (c *Client) RemoveMembers(ctx context.Context, roomID string, users ...string) error {
	_, err := c.host.RemoveMembers(ctx, &adminpb.RemoveMembersRequest{RoomId: roomID, Members: users})
	return describe("remove members", err)
}

// Post sends a message without a sender; see [client.Message.System]. The target
// is any room, such as client.ToKey("order:4711"), or any thread, but not a user.
// The rules of the room and the hooks of the application do not apply.
//
// A reply to a user counts towards that user's quota, and is erased with that
// user, who can neither prevent nor delete it. chat.OnBehalfOf does the same for
// any post, but the post then fails if the user is above the quota or deleted.
//
// After [client.ErrUnknownOutcome], the message may have been sent. Set
// [client.Draft.OperationID] to the OperationID of the returned receipt, and
// call Post again: the message still appears once.
//
// Other errors: [client.ErrNoSuchRoom], [client.ErrNoSuchMessage] for ReplyTo,
// and [client.ErrNoSuchFile] for a stored file, which needs [Client.PostAs]
// with its uploader.
func (c *Client) Post(ctx context.Context, to client.Target, d client.Draft) (client.Receipt, error) {
	return c.PostAs(ctx, "", to, d)
}

// PostAs is [Client.Post] in the name of a user, who has then read the room.
// The user need not be a member, and does not become one. The message counts
// towards the user's quota, and belongs to the user's export and erasure.
// An empty sender posts without one.
//
// Errors: those of Post, and [client.ErrNoSuchUser], also if a bot posts into its
// direct room with a deleted user.
func (c *Client) PostAs(ctx context.Context, sender string, to client.Target, d client.Draft) (client.Receipt, error) {
	if d.OperationID == "" {
		d.OperationID = newOperationID(ctx, c.conn)
	}
	return c.post(ctx, sender, d.Proto(to))
}

func (c *Client) post(ctx context.Context, sender string, m *chatpb.SendRequest) (client.Receipt, error) {
	id := m.OperationId
	m.OperationId = ""
	resp, err := c.host.Post(ctx, &adminpb.PostRequest{OperationId: id, Message: m, Sender: sender})
	if err != nil {
		return client.Receipt{OperationID: id}, describe("post", err)
	}

	r := resp.Receipt
	return client.Receipt{
		RoomID:      r.RoomId,
		Seq:         r.Seq,
		Time:        r.CreateTime.AsTime(),
		Duplicate:   r.Duplicate,
		OperationID: id,
	}, nil
}

// Stream is [Client.PostAs] for a message whose text grows, such as the answer
// of a language model. An empty sender posts without one. The caller must
// close the writer, which [client.Client.Stream] describes.
//
// On a node that has just started, Stream waits within ctx until the node is
// ready, unless d has an operation ID. A new ID needs the time of the cluster.
func (c *Client) Stream(ctx context.Context, sender string, to client.Target, d client.Draft) *client.MessageWriter {
	ctx = bindLogin(ctx, c.conn)
	if d.OperationID == "" {
		d.OperationID = newOperationID(ctx, c.conn)
	}

	send := func(ctx context.Context, d client.Draft) (client.Receipt, error) {
		req := d.Proto(to)
		req.Stream = true
		return c.post(ctx, sender, req)
	}
	appendText := func(ctx context.Context, req *chatpb.AppendMessageRequest) error {
		_, err := c.host.AppendPost(ctx, &adminpb.AppendPostRequest{Append: req})
		return describe("append", err)
	}
	return newMessageWriter(ctx, d, send, appendText)
}

// Edit replaces the text, mentions, attachments and data of any message, for
// example of a card whose order has a new status. The sender and the type stay.
// Rules, the time limit for edits and the hooks of the application do not
// apply. After [client.ErrUnknownOutcome], call Edit again.
//
// Errors: [client.ErrNoSuchRoom], [client.ErrNoSuchMessage] also for a deleted
// message, [client.ErrRevisionChanged] if [client.Draft.Revision] is set.
func (c *Client) Edit(ctx context.Context, roomID string, seq uint64, d client.Draft) error {
	content := d.Proto(client.ToRoom(roomID))
	update := &chatpb.UpdateMessageRequest{
		RoomId:           roomID,
		Seq:              seq,
		Revision:         d.Revision,
		Text:             d.Text,
		Mentions:         d.Mentions,
		MentionsEveryone: d.MentionsEveryone,
		Attachments:      content.Attachments,
		Data:             d.Data,
	}
	_, err := c.host.UpdatePost(ctx, &adminpb.UpdatePostRequest{OperationId: d.OperationID, Update: update})
	return describe("edit", err)
}

// History lists the messages of any room or thread, as
// [client.Client.History] does for a member. The target cannot be a user. An
// error ends the sequence.
//
// Errors: [client.ErrNoSuchRoom], [client.ErrNoSuchMessage] for a thread.
func (c *Client) History(ctx context.Context, target client.Target, q client.Query) iter.Seq2[client.Message, error] {
	ctx = bindLogin(ctx, c.conn)
	return listMessages(ctx, target, q, func(req *chatpb.ListMessagesRequest) (*chatpb.ListMessagesResponse, error) {
		resp, err := c.host.ReadMessages(ctx, &adminpb.ReadMessagesRequest{Query: req})
		return resp.GetPage(), describe("read messages", err)
	})
}

// Download writes the content of any stored file to w, such as a file of a
// report, by its URI. The content is complete, and has the SHA-256 of the
// upload, only if Download returns nil.
//
// To upload a file, use chat.Node.Client, and then [Client.PostAs] with the
// same user.
//
// Errors: [client.ErrNoSuchFile], [client.ErrBucketUnavailable],
// [client.ErrFileCorrupt].
func (c *Client) Download(ctx context.Context, uri string, w io.Writer) error {
	ctx = bindLogin(ctx, c.conn)
	hash := sha256.New()
	req := &adminpb.ReadFileRequest{Uri: uri}
	for {
		resp, err := c.host.ReadFile(ctx, req)
		if err == nil {
			_, err = io.MultiWriter(w, hash).Write(resp.Data)
		}
		if err != nil {
			return describe("download", err)
		}

		req.Offset += uint64(len(resp.Data))
		if req.Offset < resp.Attachment.GetSizeBytes() && len(resp.Data) > 0 {
			continue
		}

		if !bytes.Equal(hash.Sum(nil), resp.Attachment.GetSha256()) {
			return describe("download", client.ErrFileCorrupt)
		}
		return nil
	}
}
