package importer

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"example.com/chat/internal/base/textinput"
	"example.com/chat/rpc/admin/internal/migration"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
)

// readExportTime returns when an export was made, or nil for another file.
func readExportTime(r io.Reader) (*timestamppb.Timestamp, error) {
	var first migration.Line
	_ = json.NewDecoder(io.LimitReader(textinput.NewReader(r), maxRecordBytes)).Decode(&first) // readLines reports it
	if first.Export != migration.Begin {
		return nil, nil
	}

	var p fieldParser
	exportTime := p.optionalTime("the time of the first line", first.Time)
	return exportTime, p.err
}

// readLines reads lines of JSON. A bad line becomes a record with a note.
//
// It fails if an export lacks its last line, even among other lines.
// Its rooms could lack messages, members and bans.
func readLines(r io.Reader, yield func(record) error) error {
	lines := bufio.NewScanner(textinput.NewReader(r))
	lines.Buffer(make([]byte, 64<<10), maxLineBytes)

	number := 1
	done := int64(0)
	isInExport := false
	for ; lines.Scan(); number++ {
		done += int64(len(lines.Bytes())) + 1
		text := bytes.TrimSpace(bytes.TrimPrefix(lines.Bytes(), []byte("\ufeff"))) // files may have been joined
		if len(text) == 0 {
			continue
		}

		rec, err := parseLine(text)
		switch isBegin, isEnd := errors.Is(err, errIsBegin), errors.Is(err, errIsEnd); {
		case isBegin && isInExport:
			return errCutShort
		case isBegin, isEnd:
			isInExport = isBegin
			continue
		case err != nil:
			rec = record{note: err.Error(), kind: rejected}
		}

		rec.line = number
		rec.done = done
		if err := yield(rec); err != nil {
			return err
		}
	}

	switch err := lines.Err(); {
	case errors.Is(err, bufio.ErrTooLong):
		return fmt.Errorf("line %d is longer than 2 MiB; write each message on a line of its own, "+
			"and divide a long list of members among several lines", number)
	case err == nil && done == 0:
		return errors.New("the file is empty; copy it again, or export again")
	case err == nil && isInExport:
		return errCutShort
	default:
		return err
	}
}

var errCutShort = errors.New("the export is incomplete, because its last line is missing; copy it again, or export again")

// These are the results of parseLine for the first and the last line of an export.
var (
	errIsBegin = errors.New("the line begins an export")
	errIsEnd   = errors.New("the line ends an export")
)

func parseLine(text []byte) (rec record, err error) {
	var l migration.Line
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields() // a misspelled field would be lost
	var wrongType *json.UnmarshalTypeError
	switch err := d.Decode(&l); {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return rec, errors.New("the JSON is truncated; copy the file again, or write each object on one line")
	case errors.As(err, &wrongType) && wrongType.Field != "":
		return rec, fmt.Errorf("%s is a JSON %s; write a %s", fieldName(wrongType), wrongType.Value, jsonKind(wrongType))
	case wrongType != nil:
		return rec, errors.New("the line is not a JSON object; write each object on one line, without a list around them")
	case err != nil:
		return rec, fmt.Errorf("%.100s; correct the line", strings.TrimPrefix(err.Error(), "json: "))
	case d.InputOffset() < int64(len(text)):
		return rec, errors.New("text follows the object; write each object on a line of its own")
	}

	if !utf8.Valid(text) {
		identifiers := *cmp.Or(l.Sender, new("")) + l.ID
		if strings.ContainsRune(identifiers, utf8.RuneError) { // different values would become equal
			return rec, errors.New("sender or id is not UTF-8; convert the file, for example with iconv")
		}
		rec.note = "bytes that are not UTF-8 are replaced; convert the file to keep them"
		rec.kind = cleaned
	}

	err = fillRecord(&rec, &l)
	return rec, err
}

// fillRecord decides what a line describes. A field that does not belong to it
// is an error, because it would be lost.
func fillRecord(rec *record, l *migration.Line) (err error) {
	hasMessage := l.ID != "" || !isZero(l.MessageFields)
	hasMember := l.Member != "" || !isZero(l.MemberFields)
	hasUser := l.User != "" || !isZero(l.UserFields)
	hasRoom := !isZero(l.RoomFields)
	hasProfile := l.Profile != migration.Profile{}
	isMark := !hasMessage && !hasMember && !hasUser && !hasRoom

	switch {
	case l.Export == migration.Begin && isMark:
		return errIsBegin
	case l.Export == migration.End && isMark:
		return errIsEnd
	case l.Export != "":
		return errors.New("export is only for the first and the last line of an export; remove it")
	case hasMessage && (hasUser || hasRoom || hasProfile || hasMember):
		return errors.New("a message has fields of a user, a room or a member, such as user, display_name, topic or " +
			"members; name its author in sender, and describe users and rooms on lines of their own")
	case hasMember && (hasUser || hasRoom || hasProfile):
		return errors.New("a member has fields of a user or a room; describe these on lines of their own")
	case (l.Mute != nil || l.Ban != nil) && !hasMember && !hasUser:
		return errors.New("mute and ban describe a user or a member; add user or member, or remove them")
	case hasUser && l.User == "":
		return errors.New("source_id or another field describes a user; add user, or remove it")
	case hasUser:
		return fillUser(rec, l)
	}

	if rec.room, err = parseRoom(l.Selector); err != nil {
		return err
	}
	rec.direct = rec.room.direct

	switch {
	case hasMessage:
		return fillMessage(rec, l)
	case hasMember:
		return fillMember(rec, l)
	default:
		return fillRoom(rec, l)
	}
}

func isZero(fields any) bool { return reflect.ValueOf(fields).IsZero() }

// fieldName returns the path of a field in the line, without the Go structs that
// group the fields.
func fieldName(err *json.UnmarshalTypeError) string {
	isStruct := func(name string) bool { return name != strings.ToLower(name) }
	return strings.Join(slices.DeleteFunc(strings.Split(err.Field, "."), isStruct), ".")
}

// jsonKind returns the kind of JSON value that a field needs.
func jsonKind(err *json.UnmarshalTypeError) string {
	kinds := map[string]string{
		"slice":  "list",
		"map":    "JSON object",
		"struct": "JSON object",
		"string": "string",
		"bool":   "boolean",
	}
	if kind, ok := kinds[err.Type.Kind().String()]; ok {
		return kind
	}
	return "whole number"
}

func parseRoom(l migration.Selector) (room, error) {
	r := room{id: l.RoomID, name: l.Room, key: l.RoomKey}
	if len(l.Direct) == 2 {
		r.direct = [2]string(l.Direct)
	}

	only := []room{{id: r.id}, {name: r.name}, {key: r.key}, {direct: r.direct}}
	switch {
	case r == (room{}) || !slices.Contains(only, r):
		return r, errors.New("the room is unclear; write one of room, room_key, room_id, and direct with two users")
	case l.RoomSourceID != "" && r.name+r.key == "":
		return r, errors.New("room_source_id needs room or room_key; remove it")
	}

	r.sourceID = l.RoomSourceID
	return r, nil
}

func fillUser(rec *record, l *migration.Line) error {
	rec.user = l.User
	rec.sourceID = l.SourceID
	rec.displayName = l.DisplayName

	// With only these fields, the account is created when a room needs it.
	rest := *l
	rest.User, rest.SourceID, rest.DisplayName = "", "", ""
	if isZero(rest) {
		return nil
	}

	var p fieldParser
	rec.account = &adminpb.ImportedUser{
		Name:                l.User,
		SourceId:            l.SourceID,
		Deleted:             l.Deleted,
		Kind:                parseWord(&p, "kind", l.Kind, migration.Kinds),
		HostBot:             l.HostBot,
		Disabled:            l.Disabled,
		DisplayName:         l.DisplayName,
		DisplayNameFromHost: l.DisplayNameFromHost,
		AvatarUri:           l.AvatarURI,
		AvatarFromHost:      l.AvatarFromHost,
		Data:                l.Data,
		CreateTime:          p.optionalTime("time", l.Time),
		LoginTime:           p.optionalTime("login_time", l.LoginTime),
		Blocked:             l.Blocks,
		StorageKey:          l.StorageKey,
		Mute:                parseProto[chatpb.Restriction](&p, "mute", l.Mute),
		Ban:                 parseProto[chatpb.Restriction](&p, "ban", l.Ban),
		Privacy: &chatpb.Privacy{
			HidePresence:      l.HidePresence,
			HideReadMarkers:   l.HideReadMarkers,
			RejectNewContacts: l.RejectNewContacts,
		},
	}
	rec.addFile(localFile{path: l.AvatarFile, isPreview: true, uri: &rec.account.AvatarUri})
	return p.err
}

func fillRoom(rec *record, l *migration.Line) error {
	rec.displayName = l.DisplayName
	rec.topic = l.Topic
	rec.members = l.Members
	rec.public = l.Public
	hasSwitch := l.HidesAudience || l.ArchivedForAll || l.KeepsVersions || l.LegalHold
	if l.Time+l.Data+l.AvatarURI+l.AvatarFile+l.DeleteAfter == "" && l.Rules == nil && !hasSwitch {
		return nil
	}

	var p fieldParser
	rec.details = &adminpb.ImportedRoomDetails{
		AvatarUri:      l.AvatarURI,
		AvatarFromHost: l.AvatarFromHost,
		Data:           l.Data,
		CreateTime:     p.optionalTime("time", l.Time),
		Rules:          parseProto[chatpb.Rules](&p, "rules", l.Rules),
		HidesAudience:  l.HidesAudience,
		KeepsVersions:  l.KeepsVersions,
		LegalHold:      l.LegalHold,
		Archived:       l.ArchivedForAll,
		DeleteAfter:    p.optionalDuration("delete_after", l.DeleteAfter),
	}
	rec.addFile(localFile{path: l.AvatarFile, isPreview: true, uri: &rec.details.AvatarUri})
	return p.err
}

func fillMessage(rec *record, l *migration.Line) error {
	var p fieldParser
	m := &adminpb.ImportedMessage{
		Id:               l.ID,
		Deleted:          l.Deleted,
		Sender:           *cmp.Or(l.Sender, new("")),
		System:           l.Sender == nil,
		CreateTime:       p.time("time", l.Time),
		UpdateTime:       p.optionalTime("edit_time", l.EditTime),
		Text:             l.Text,
		ReplyTo:          l.ReplyTo,
		ThreadRoot:       l.Thread,
		Mentions:         l.Mentions,
		MentionsEveryone: l.MentionsEveryone,
		Silent:           l.Silent,
		Type:             l.Type,
		Data:             l.Data,
		Choices:          l.Choices,
		Pinned:           l.Pinned,
		Requester:        l.Requester,
		ShowsRequester:   l.ShowsRequester,
	}
	if len(l.Reactions) > 0 {
		for _, key := range slices.Sorted(maps.Keys(l.Reactions)) {
			m.Reactions = append(m.Reactions, &adminpb.ImportedReaction{Key: key, Users: l.Reactions[key]})
		}
	}

	m.Attachments = rec.parseAttachments(&p, l.Attachments)
	m.Versions = rec.parseVersions(&p, l.Versions)
	rec.message = m
	return p.err
}

// parseAttachments converts attachments, and adds their files to the record.
func (r *record) parseAttachments(p *fieldParser, attachments []migration.Attachment) (all []*chatpb.Attachment) {
	for _, a := range attachments {
		hash, err := hex.DecodeString(a.SHA256)
		if err != nil {
			p.fail("sha256 is not hexadecimal; correct it or remove it")
		}

		out := &chatpb.Attachment{
			Uri:          a.URI,
			Name:         a.Name,
			MediaType:    a.MediaType,
			SizeBytes:    a.SizeBytes,
			Sha256:       hash,
			Width:        a.Width,
			Height:       a.Height,
			ThumbnailUri: a.ThumbnailURI,
			Data:         a.Data,
		}
		r.addFile(localFile{path: a.File, name: a.Name, mediaType: a.MediaType, sha256: a.SHA256, uri: &out.Uri})
		r.addFile(localFile{path: a.ThumbnailFile, isPreview: true, uri: &out.ThumbnailUri})
		all = append(all, out)
	}
	return all
}

func fillMember(rec *record, l *migration.Line) error {
	var p fieldParser
	rec.membership = &adminpb.ImportedMembership{
		User:                 l.Member,
		Role:                 parseWord(&p, "role", l.Role, migration.Roles),
		RestrictedBy:         parseWord(&p, "restricted_by", l.RestrictedBy, migration.Roles),
		Inviter:              l.Inviter,
		ThreadRoot:           l.Thread,
		FirstVisible:         l.FirstVisible,
		FirstVisibleTime:     p.optionalTime("first_visible_time", l.FirstVisibleTime),
		FirstUnread:          l.FirstUnread,
		NotificationSettings: parseProto[chatpb.NotificationSettings](&p, "notifications", l.Notifications),
		Archived:             l.Archived,
		Hidden:               l.Hidden,
		Mute:                 parseProto[chatpb.Restriction](&p, "mute", l.Mute),
		Ban:                  parseProto[chatpb.Restriction](&p, "ban", l.Ban),
	}
	return p.err
}

// addFile adds a file to the record, unless it has neither a path nor the URI of a
// stored file. checkFile rejects such a URI.
func (r *record) addFile(f localFile) {
	if f.path != "" || strings.HasPrefix(*f.uri, migration.FileScheme) {
		*f.uri = pendingURI
		r.files = append(r.files, f)
	}
}

// fieldParser converts the fields of a line, and keeps the first error.
type fieldParser struct{ err error }

func (p *fieldParser) fail(format string, args ...any) {
	p.err = cmp.Or(p.err, fmt.Errorf(format, args...))
}

// timeLayouts are RFC 3339, and the forms of it that databases and strftime write.
var timeLayouts = []string{time.RFC3339, "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05Z07"}

func (p *fieldParser) time(field, value string) *timestamppb.Timestamp {
	value = strings.Replace(value, " ", "T", 1)
	for _, layout := range timeLayouts {
		if t, err := time.Parse(layout, value); err == nil {
			return timestamppb.New(t)
		}
	}
	p.fail("%s is not a time with a zone; write it like 2016-03-01T10:00:00Z", field)
	return timestamppb.New(time.Time{})
}

// optionalTime returns nil for an empty value.
func (p *fieldParser) optionalTime(field, value string) *timestamppb.Timestamp {
	if value == "" {
		return nil
	}
	return p.time(field, value)
}

// optionalDuration returns nil for an empty value.
func (p *fieldParser) optionalDuration(field, value string) *durationpb.Duration {
	if value == "" {
		return nil
	}

	d, err := time.ParseDuration(value)
	if err != nil {
		p.fail("%s is not a duration; write it like 90m or 24h", field)
	}
	return durationpb.New(d)
}

// parseWord returns the value of an enum that has a word, or 0 for "".
func parseWord[E ~int32](p *fieldParser, field, word string, words map[E]string) E {
	for value, w := range words {
		if w == word {
			return value
		}
	}
	if word != "" {
		p.fail("%s is unknown; write one of %s", field, strings.Join(slices.Sorted(maps.Values(words)), ", "))
	}
	return 0
}

// parseProto returns nil for a missing field.
func parseProto[M any, P interface {
	*M
	proto.Message
}](p *fieldParser, field string, text json.RawMessage) P {
	if text == nil {
		return nil
	}

	m := P(new(M))
	if err := protojson.Unmarshal(text, m); err != nil {
		p.fail("%s is not a valid %s; write it as for the HTTP API", field, proto.MessageName(m))
	}
	return m
}
