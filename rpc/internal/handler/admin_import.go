package handler

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/text"
)

const (
	// maxImportMessages is the largest number of messages in a request. The
	// same holds for memberships and users, and for what an export asks for.
	maxImportMessages = 1000
	// maxImportReactors is the largest number of reactions of all users to one
	// imported message. The message must fit into one command.
	maxImportReactors = state.MaxExportReactors
	// maxImportBytes is the size of its messages at which a command ends.
	maxImportBytes = 256 << 10
	// maxNamedAccounts is the largest number of names in an error.
	maxNamedAccounts = 20
)

// These are the kinds of notes.
const (
	noteCleaned  = adminpb.ImportNoteKind_IMPORT_NOTE_KIND_CLEANED
	noteEmpty    = adminpb.ImportNoteKind_IMPORT_NOTE_KIND_EMPTY
	noteRejected = adminpb.ImportNoteKind_IMPORT_NOTE_KIND_REJECTED
)

// outcomeNotes explains the outcomes that differ from the request.
var outcomeNotes = map[state.ImportOutcome]struct {
	kind adminpb.ImportNoteKind
	text string
}{
	state.ImportWithoutReply: {noteCleaned, "reply_to does not refer to an earlier message in the same room or thread, " +
		"so the message quotes nothing; import both into a new room to keep the quote"},
	state.ImportWithoutThread: {noteCleaned, "the root of the thread is not an earlier message in the room, " +
		"so the reply is in the room itself; import both into a new room to keep the thread"},
	state.ImportWithoutPin: {noteCleaned, "the room or thread has too many pins, so the message is not pinned"},
	state.ImportOutOfOrder: {noteRejected, "the time is before that of the last message in the room or thread; " +
		"sort the messages by time, and import them into a new room"},
	state.ImportFromFuture: {noteRejected, "the time or that of the edit is in the future; correct it or its zone"},
	state.ImportLive: {noteRejected, "the room or thread has a message that was not imported; " +
		"import into a new room"},
	state.ImportRoomDeleted: {noteRejected, "the room, or a user of the direct room, was deleted after an earlier import; " +
		"to bring the messages back, make a new export, choose another room name or key, or release the name of the user"},
	state.ImportUserDeleted: {noteRejected, "the user was deleted after an earlier import; " +
		"to bring the account back, make a new export, or release its name"},
	state.ImportSenderReplaced: {noteRejected, "an earlier import has added the message for an account that was deleted " +
		"since, perhaps with the message; delete the room in this cluster, and import again"},
	state.ImportNotInRoom: {noteRejected, "the member is not one of the two users of the direct room; correct the line"},
}

// importCall is the state of one call of ImportMessages. A request can need
// several commands, because the work of a command is limited.
type importCall struct {
	hostService
	request   *adminpb.ImportMessagesRequest
	response  adminpb.ImportMessagesResponse
	confirmed map[string]bool // the account names of request.ConfirmedUsers
	// readersErr is not nil if the room must get no new messages and members.
	readersErr error

	// The fields below belong to the next command.
	command     *state.ImportMessages
	users       map[string]uint32 // index in command.Users, by the name in the request
	sources     []importSource    // of the outcomes of the command
	cost, bytes int
}

// importSource says where a message, a membership or an account of a command
// comes from.
type importSource struct {
	index        int      // in the request
	isMembership bool     // the response does not count it
	changes      []string // notes that count only if the message is added
}

func (s hostService) ImportMessages(
	ctx context.Context, r *adminpb.ImportMessagesRequest,
) (*adminpb.ImportMessagesResponse, error) {
	if err := cmp.Or(
		checkImportCount("messages", len(r.Messages)),
		checkImportCount("memberships", len(r.Memberships)),
		checkImportCount("users", len(r.Users)),
	); err != nil {
		return nil, err
	}

	c := &importCall{hostService: s, request: r, confirmed: map[string]bool{}}
	for _, user := range r.ConfirmedUsers {
		// A message of a user with a bad name gets a note of its own.
		if name, err := s.accountName("confirmed_users", user); err == nil {
			c.confirmed[name] = true
		}
	}

	err := c.beginCommand()
	if err == nil {
		err = c.addMembers(ctx)
	}
	for i := 0; i < len(r.Messages) && err == nil; i++ {
		if err = c.makeSpace(ctx, importCost(r.Messages[i])); err == nil {
			c.addMessage(i, r.Messages[i])
		}
	}
	for i := 0; i < len(r.Memberships) && err == nil; i++ {
		err = c.addMembership(ctx, len(r.Messages)+i, r.Memberships[i])
	}
	for i := 0; i < len(r.Users) && err == nil; i++ {
		err = c.addAccount(ctx, i, r.Users[i])
	}
	if err == nil {
		err = c.proposeImport(ctx)
	}

	slices.SortStableFunc(c.response.Notes, func(a, b *adminpb.ImportNote) int { return int(a.Index - b.Index) })
	return &c.response, err
}

func checkImportCount(field string, n int) error {
	if n > maxImportMessages {
		return grpcerr.Invalid(field, "has %d elements, at most %d are allowed; make several calls", n, maxImportMessages)
	}
	return nil
}

// makeSpace begins the next command, if something with this cost does not fit
// into the present one.
func (c *importCall) makeSpace(ctx context.Context, cost int) error {
	if c.cost+cost > state.MaxImportCost || c.bytes > maxImportBytes {
		return c.flushCommand(ctx)
	}
	return nil
}

// importCost is at least the [state.ImportCost] that a message has after its
// conversion.
func importCost(m *adminpb.ImportedMessage) int {
	reactors := 0
	for _, r := range m.Reactions {
		reactors += len(r.Users)
	}
	files := 2 * min(len(m.Attachments), state.MaxAttachments) // with thumbnails
	return 1 + min(len(m.Mentions), state.MaxMentions) + min(reactors, maxImportReactors) + files +
		versionsCost(m.Versions)
}

// flushCommand proposes the command, and begins the next one.
func (c *importCall) flushCommand(ctx context.Context) error {
	if err := c.proposeImport(ctx); err != nil {
		return err
	}
	return c.beginCommand()
}

// beginCommand begins a command for the room of the request.
func (c *importCall) beginCommand() (err error) {
	r := c.request
	c.command = &state.ImportMessages{
		RoomKey:      r.RoomKey,
		SourceId:     r.SourceId,
		Public:       r.Public,
		DisplayName:  r.DisplayName,
		Topic:        r.Topic,
		Details:      toImportedDetails(r.Details),
		ExportTimeMs: uint64(max(r.ExportTime.AsTime().UnixMilli(), 0)),
	}
	c.users = map[string]uint32{}
	c.sources = nil
	c.cost = 0
	c.bytes = 0

	hasUsers := len(r.Users) > 0
	targets := []bool{r.RoomId != "", r.RoomKey != "", r.RoomName != "", len(r.DirectUsers) > 0, hasUsers}
	targets = slices.DeleteFunc(targets, func(isSet bool) bool { return !isSet })
	switch {
	case len(targets) != 1:
		err = grpcerr.Invalid("request", "needs exactly one of room_id, room_key, room_name, direct_users and users")
	case hasUsers && len(r.Messages)+len(r.Members)+len(r.Memberships) > 0:
		err = grpcerr.Invalid("users", "is set together with the content of a room; make two calls")
	case hasUsers:
	case r.RoomName == "" && r.Public:
		err = grpcerr.Invalid("public", "needs room_name; omit public, or use room_name")
	case r.RoomName == "" && r.RoomKey == "" && r.SourceId != "":
		err = grpcerr.Invalid("source_id", "needs room_name or room_key; omit source_id, or use one of them")
	case r.RoomId != "":
		c.command.Room, err = parseRoomID(r.RoomId)
	case r.RoomKey != "":
		err = checkRoomKey("room_key", r.RoomKey)
	case r.RoomName != "":
		c.command.Name, err = canonicalName("room_name", r.RoomName)
		c.command.Skeleton = text.Skeleton(c.command.Name)
	case len(r.DirectUsers) != 2:
		err = grpcerr.Invalid("direct_users", "has %d users; name two", len(r.DirectUsers))
	default:
		c.command.Direct, err = c.addUsers("direct_users", r.DirectUsers)
	}

	d := c.command.Details
	return cmp.Or(
		err,
		checkSize("source_id", r.SourceId, state.MaxRoomKey),
		checkRoomFields(d.GetRules(), r.DisplayName, r.Topic, d.GetAvatarUri(), d.GetData()),
	)
}

func toImportedDetails(d *adminpb.ImportedRoomDetails) *state.ImportedDetails {
	if d == nil {
		return nil
	}
	return &state.ImportedDetails{
		Rules:          toStateRules(d.Rules),
		AvatarUri:      d.AvatarUri,
		AvatarFromHost: d.AvatarFromHost,
		Data:           d.Data,
		CreateTimeMs:   d.CreateTime.AsTime().UnixMilli(),
		HidesAudience:  d.HidesAudience,
		KeepsVersions:  d.KeepsVersions,
		LegalHold:      d.LegalHold,
		Archived:       d.Archived,
		DeleteAfterMs:  toPeriodMS(d.DeleteAfter),
	}
}

func (c *importCall) addUsers(field string, users []string) (indexes []uint32, err error) {
	indexes = make([]uint32, len(users))
	for i := 0; i < len(users) && err == nil; i++ {
		indexes[i], err = c.addUser(field, users[i])
	}
	return indexes, err
}

// addUser returns the index of a user in the command.
func (c *importCall) addUser(field, user string) (uint32, error) {
	if i, ok := c.users[user]; ok {
		return i, nil
	}
	return c.appendUser(field, user, c.request.DisplayNames[user], c.request.UserSourceIds[user])
}

// appendUser adds a user to the command, and returns its index.
func (c *importCall) appendUser(field, user, displayName, sourceID string) (uint32, error) {
	name, err := c.accountName(field, user)
	if err != nil {
		return 0, err
	}

	cleanLabels(&displayName)
	if len(displayName) > state.MaxDisplayName {
		displayName = strings.ToValidUTF8(displayName[:state.MaxDisplayName], "")
	}

	c.users[user] = uint32(len(c.command.Users))
	c.command.Users = append(c.command.Users, &state.ImportedUser{
		Name:        name,
		Skeleton:    text.Skeleton(name),
		DisplayName: displayName,
		Unconfirmed: !c.confirmed[name],
		Key:         importKey(sourceID),
	})
	return c.users[user], nil
}

// addMessage cleans a message and adds it to the command, or else adds a note.
func (c *importCall) addMessage(index int, m *adminpb.ImportedMessage) {
	source := importSource{index: index}
	before := m.Text
	cleanContent(&m.Text, m.Attachments)
	cleanChoices(m.Choices)
	if m.Text != before {
		source.changes = append(source.changes, "control characters are removed from the text")
	}
	if m.Text == "" && m.Data == "" && len(m.Attachments) == 0 && !m.Deleted {
		c.addNote(index, noteEmpty, "the message has no content")
		return
	}

	out, err := c.convertMessage(m)
	if err != nil {
		c.reject(index, err)
		return
	}
	if !m.Deleted && !c.addReactions(out, m.Reactions) {
		source.changes = append(source.changes, "reactions above the limits, or with a bad key or user, are omitted")
	}

	c.command.Messages = append(c.command.Messages, out)
	c.sources = append(c.sources, source)
	c.cost += state.ImportCost(out)
	c.bytes += proto.Size(out)
}

// convertMessage validates a message, and converts all but its reactions.
func (c *importCall) convertMessage(m *adminpb.ImportedMessage) (out *state.ImportedMessage, err error) {
	out = &state.ImportedMessage{
		Key:              importKey(m.Id),
		ReplyTo:          importKey(m.ReplyTo),
		ThreadRoot:       importKey(m.ThreadRoot),
		TimeMs:           m.CreateTime.AsTime().UnixMilli(),
		UpdateTimeMs:     m.UpdateTime.AsTime().UnixMilli(),
		Text:             m.Text,
		Type:             m.Type,
		Data:             m.Data,
		Pinned:           m.Pinned,
		System:           m.System,
		Silent:           m.Silent,
		Choices:          m.Choices,
		MentionsEveryone: m.MentionsEveryone,
		ShowsRequester:   m.ShowsRequester,
	}

	switch {
	case m.Id == "":
		return nil, grpcerr.Invalid("id", "is empty; use the ID that the message has in its source")
	case !m.CreateTime.IsValid() || out.TimeMs <= 0:
		return nil, grpcerr.Invalid("the time", "is missing, or not after 1970")
	case m.UpdateTime != nil && !m.UpdateTime.IsValid():
		return nil, grpcerr.Invalid("the time of the edit", "is not in the years 1 to 9999")
	case m.UpdateTime != nil && out.UpdateTimeMs < out.TimeMs:
		return nil, grpcerr.Invalid("the time of the edit", "is before that of the message")
	case out.TimeMs > c.nowMS():
		return nil, grpcerr.Invalid("the time", "is in the future; correct it or its zone")
	case out.UpdateTimeMs > c.nowMS():
		return nil, grpcerr.Invalid("the time of the edit", "is in the future; correct it or its zone")
	}

	place := &state.ImportedMessage{Key: out.Key, ThreadRoot: out.ThreadRoot, TimeMs: out.TimeMs, Deleted: true}
	switch {
	case m.Deleted && len(m.Versions) == 0:
		return place, nil
	case m.Deleted:
		place.System = out.System
		place.ReplyTo = out.ReplyTo
		out = place
	default:
		out.Mentions, out.Attachments, err = c.convertContent(m)
		if err := cmp.Or(err, checkMessageType(m.Type, m.Text), checkChoices(m.Choices)); err != nil {
			return nil, err
		}
	}

	if err := c.addVersions(out, m.Versions); err != nil {
		return nil, err
	}
	if m.Requester != "" {
		requester, err := c.addUser("requester", m.Requester)
		if err != nil {
			return nil, err
		}
		out.Requester = &requester
	}

	out.Sender, err = c.addSender(m)
	return out, err
}

// addSender returns the index of the sender of a message in the command, if it
// has one.
func (c *importCall) addSender(m *adminpb.ImportedMessage) (uint32, error) {
	isStored := func(a *chatpb.Attachment) bool { return isFileURI(a.GetUri()) || isFileURI(a.GetThumbnailUri()) }
	hasStored := func(v *adminpb.MessageVersion) bool { return slices.ContainsFunc(v.Attachments, isStored) }
	switch {
	case !m.System:
		return c.addUser("sender", m.Sender)
	case m.Sender != "":
		return 0, grpcerr.Invalid("sender", "is set together with system; omit one of them")
	case slices.ContainsFunc(m.Attachments, isStored), slices.ContainsFunc(m.Versions, hasStored):
		return 0, grpcerr.Invalid("attachments", "has a stored file, but the message has no sender; name one")
	default:
		return 0, nil
	}
}

// importKey returns the hash of an ID, which is 0 only for an empty ID.
func importKey(id string) uint64 {
	if id == "" {
		return 0
	}
	sum := sha256.Sum256([]byte(id))
	return max(1, binary.BigEndian.Uint64(sum[:]))
}

// addReactions adds the valid reactions to a message. It returns false if it
// has omitted any.
func (c *importCall) addReactions(m *state.ImportedMessage, reactions []*adminpb.ImportedReaction) (complete bool) {
	complete = true
	total := 0
	ofUser := map[uint32]int{}
	for _, r := range reactions {
		out := &state.ImportedReaction{Key: text.CleanReaction(r.Key[:min(len(r.Key), maxInputBytes)])}
		if len(m.Reactions) == state.MaxReactions || len(r.Key) > maxInputBytes || checkReaction(out.Key) != nil {
			complete = false
			continue
		}

		for _, name := range r.Users {
			if total == maxImportReactors {
				complete = false
				break
			}
			user, err := c.addUser("reactions", name)
			if err != nil || ofUser[user] == state.MaxOwnReactions {
				complete = false
				continue
			}
			out.Users = append(out.Users, user)
			ofUser[user]++
			total++
		}
		m.Reactions = append(m.Reactions, out)
	}
	return complete
}

// proposeImport proposes the command, and adds its outcomes to the response.
func (c *importCall) proposeImport(ctx context.Context) error {
	if len(c.request.Users) > 0 && len(c.command.Accounts) == 0 { // all have notes
		return nil
	}

	outcomes, err := c.runCommand(ctx)
	if errors.Is(err, chaterr.ErrNameTaken) {
		return c.explainTakenName(err)
	}
	if err != nil {
		return err
	}

	for i, outcome := range outcomes {
		note, hasNote := outcomeNotes[outcome]
		if hasNote {
			c.addNote(c.sources[i].index, note.kind, note.text)
		}
		switch {
		case c.sources[i].isMembership:
		case outcome == state.ImportExists:
			c.response.Existing++
		case note.kind != noteRejected:
			c.response.Added++
			if c.request.ValidateOnly {
				c.response.NewIndexes = append(c.response.NewIndexes, int32(c.sources[i].index))
			}
			for _, change := range c.sources[i].changes {
				c.addNote(c.sources[i].index, noteCleaned, change)
			}
		}
	}
	return nil
}

// explainTakenName says whether users or the room are the reason for a
// rejection.
func (c *importCall) explainTakenName(rejection error) error {
	var names []string
	err := c.withView(func(v *state.View) (err error) {
		names, err = v.DoubtfulUsers(c.command)
		return err
	})
	if err != nil {
		return err
	}

	switch {
	case len(names) == 0 && c.request.RoomKey != "":
		return fmt.Errorf("%w: the key %q belongs to a room that was not created by an import; "+
			"choose another key, or use its room_id if its members may read the messages", rejection, c.request.RoomKey)
	case len(names) == 0:
		return fmt.Errorf("%w: a public room has a name like %q, or had it in the last 30 days; "+
			"import a private room, choose another name, or delete that room and release its name",
			rejection, c.command.Name)
	}
	return fmt.Errorf("%w: the accounts %q may belong to others, who would get the messages of these users; "+
		"give the users other names, or confirm those whose accounts are theirs",
		rejection, names[:min(len(names), maxNamedAccounts)])
}

// runCommand returns the outcomes of the command. With validate_only, it only
// reads the state.
func (c *importCall) runCommand(ctx context.Context) (outcomes []state.ImportOutcome, err error) {
	if c.request.ValidateOnly || c.readersErr != nil {
		addsMembers := false
		err = c.withView(func(v *state.View) (err error) {
			addsMembers = v.ImportAddsMembers(c.command, len(c.request.OtherMembers) > 0)
			outcomes, err = v.CheckImport(c.command)
			return err
		})
		if err == nil && (addsMembers || slices.Contains(outcomes, state.ImportAdded)) {
			err = c.readersErr
		}
		if err != nil || c.request.ValidateOnly {
			return outcomes, err
		}
	}

	result, err := c.proposeCommand(ctx, "", c.command)
	if err != nil {
		return nil, err
	}
	if result.Room != 0 {
		c.response.RoomId = formatRoomID(result.Room)
	}
	return result.ImportOutcomes, nil
}

// reject adds the note for something that is skipped because of a bad field.
func (c *importCall) reject(index int, invalid error) {
	reason := strings.TrimPrefix(invalid.Error(), chaterr.ErrInvalid.Error()+": ")
	if !strings.Contains(reason, ";") {
		reason += "; correct the field"
	}
	c.addNote(index, noteRejected, reason)
}

func (c *importCall) addNote(index int, kind adminpb.ImportNoteKind, text string) {
	c.response.Notes = append(c.response.Notes, &adminpb.ImportNote{Index: int32(index), Kind: kind, Text: text})
}
