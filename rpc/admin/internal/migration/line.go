// Package migration has what the packages importer and exporter share: the lines
// of their file, the place of its stored files, and their retries.
// examples/docs/howto/import.md describes the common fields of the format.
package migration

import (
	"encoding/json"
	"strings"
	"time"

	"example.com/chat/rpc/chatpb"
)

// Line is a line of the file. It describes a user, a room, a message or a
// member, or it marks the beginning or the end of an export.
type Line struct {
	Export string `json:"export,omitempty"` // Begin or End

	// User is set in the line of a user, and Selector in the other lines.
	User string `json:"user,omitempty"`
	Selector

	// Member is set in the line of a member, and ID may be in that of a message.
	Member string `json:"member,omitempty"`
	ID     string `json:"id,omitempty"`

	// Thread belongs to messages and members, and Deleted to messages and users.
	// Time is that of the message, or of the creation of the user or the room.
	//
	// A member with Thread follows that thread. A deleted message has no content,
	// and is kept for its thread or its versions.
	Thread  string `json:"thread,omitempty"`
	Deleted bool   `json:"deleted,omitempty"`
	Time    string `json:"time,omitempty"`

	Profile
	UserFields
	RoomFields
	MessageFields
	MemberFields

	// Mute and Ban belong to users and members. Each is a
	// raftchat.v1.Restriction.
	Mute json.RawMessage `json:"mute,omitempty"`
	Ban  json.RawMessage `json:"ban,omitempty"`

	// Data belongs to users, rooms and messages.
	Data string `json:"data,omitempty"`
}

// The values of Line.Export. A file with the first is complete only if it ends
// with the second.
const (
	Begin = "begin"
	End   = "end"
)

// Selector names the room of a line. If several rooms have the same name, each of
// their lines needs a RoomSourceID.
type Selector struct {
	Room         string   `json:"room,omitempty"`
	RoomKey      string   `json:"room_key,omitempty"`
	RoomID       string   `json:"room_id,omitempty"`
	Direct       []string `json:"direct,omitempty"`
	RoomSourceID string   `json:"room_source_id,omitempty"`
}

// Profile has the fields that users and rooms share.
type Profile struct {
	DisplayName    string `json:"display_name,omitempty"`
	AvatarURI      string `json:"avatar_uri,omitempty"`
	AvatarFile     string `json:"avatar_file,omitempty"`
	AvatarFromHost bool   `json:"avatar_from_host,omitempty"`
}

// UserFields are the fields of a user. Kind is "person", "guest" or "bot". Blocks
// lists users, and StorageKey is the secret that encrypts the user's drafts.
type UserFields struct {
	SourceID            string   `json:"source_id,omitempty"`
	Kind                string   `json:"kind,omitempty"`
	HostBot             bool     `json:"host_bot,omitempty"`
	Disabled            bool     `json:"disabled,omitempty"`
	DisplayNameFromHost bool     `json:"display_name_from_host,omitempty"`
	HidePresence        bool     `json:"hide_presence,omitempty"`
	HideReadMarkers     bool     `json:"hide_read_markers,omitempty"`
	RejectNewContacts   bool     `json:"reject_new_contacts,omitempty"`
	LoginTime           string   `json:"login_time,omitempty"`
	Blocks              []string `json:"blocks,omitempty"`
	StorageKey          []byte   `json:"storage_key,omitempty"`
}

// RoomFields are the fields of a room.
type RoomFields struct {
	Topic   string          `json:"topic,omitempty"`
	Members []string        `json:"members,omitempty"`
	Public  *bool           `json:"public,omitempty"`
	Rules   json.RawMessage `json:"rules,omitempty"` // a raftchat.v1.Rules

	HidesAudience  bool `json:"hides_audience,omitempty"`
	ArchivedForAll bool `json:"archived_for_all,omitempty"`
	KeepsVersions  bool `json:"keeps_versions,omitempty"`
	LegalHold      bool `json:"legal_hold,omitempty"`

	DeleteAfter string `json:"delete_after,omitempty"` // such as "90s" or "24h"
}

// MessageFields are the fields of a message.
type MessageFields struct {
	Sender           *string             `json:"sender,omitempty"` // nil for the application
	Text             string              `json:"text,omitempty"`
	EditTime         string              `json:"edit_time,omitempty"`
	ReplyTo          string              `json:"reply_to,omitempty"`
	Reactions        map[string][]string `json:"reactions,omitempty"`
	Pinned           bool                `json:"pinned,omitempty"`
	Mentions         []string            `json:"mentions,omitempty"`
	MentionsEveryone bool                `json:"mentions_everyone,omitempty"`
	Silent           bool                `json:"silent,omitempty"`
	Type             string              `json:"type,omitempty"`
	Choices          []string            `json:"choices,omitempty"`
	Requester        string              `json:"requester,omitempty"`
	ShowsRequester   bool                `json:"shows_requester,omitempty"`
	Attachments      []Attachment        `json:"attachments,omitempty"`
	Versions         []Version           `json:"versions,omitempty"`
}

// Version is a raftchat.admin.v1.MessageVersion. The oldest version is first.
type Version struct {
	Time             string       `json:"time,omitempty"`
	Text             string       `json:"text,omitempty"`
	Mentions         []string     `json:"mentions,omitempty"`
	MentionsEveryone bool         `json:"mentions_everyone,omitempty"`
	Type             string       `json:"type,omitempty"`
	Data             string       `json:"data,omitempty"`
	Choices          []string     `json:"choices,omitempty"`
	Attachments      []Attachment `json:"attachments,omitempty"`
	ReplaceTime      string       `json:"replace_time"`
	Editor           string       `json:"editor,omitempty"`
	ByApplication    bool         `json:"by_application,omitempty"`
	Deleted          bool         `json:"deleted,omitempty"`
}

// Attachment refers to a file by its URI, or by its name in the [FileDir].
type Attachment struct {
	URI           string `json:"uri,omitempty"`
	File          string `json:"file,omitempty"`
	Name          string `json:"name,omitempty"`
	MediaType     string `json:"media_type,omitempty"`
	SizeBytes     uint64 `json:"size_bytes,omitempty"`
	SHA256        string `json:"sha256,omitempty"` // in hex
	Width         uint32 `json:"width,omitempty"`
	Height        uint32 `json:"height,omitempty"`
	ThumbnailURI  string `json:"thumbnail_uri,omitempty"`
	ThumbnailFile string `json:"thumbnail_file,omitempty"`
	Data          string `json:"data,omitempty"`
}

// MemberFields are the fields of a member. FirstVisible, FirstUnread and Hidden
// are IDs of messages, and FirstVisible comes with FirstVisibleTime. RestrictedBy
// is the role that has restricted the member, or "operator".
type MemberFields struct {
	Role             string          `json:"role,omitempty"`
	RestrictedBy     string          `json:"restricted_by,omitempty"`
	Inviter          string          `json:"inviter,omitempty"`
	FirstVisible     string          `json:"first_visible,omitempty"`
	FirstVisibleTime string          `json:"first_visible_time,omitempty"`
	FirstUnread      string          `json:"first_unread,omitempty"`
	Notifications    json.RawMessage `json:"notifications,omitempty"` // a raftchat.v1.NotificationSettings
	Archived         bool            `json:"archived,omitempty"`
	Hidden           []string        `json:"hidden,omitempty"`
}

// Roles has the words for MemberFields.Role and RestrictedBy.
var Roles = map[chatpb.MemberRole]string{
	chatpb.MemberRole_MEMBER_ROLE_BANNED:    "banned",
	chatpb.MemberRole_MEMBER_ROLE_INVITED:   "invited",
	chatpb.MemberRole_MEMBER_ROLE_READER:    "reader",
	chatpb.MemberRole_MEMBER_ROLE_MEMBER:    "member",
	chatpb.MemberRole_MEMBER_ROLE_MODERATOR: "moderator",
	chatpb.MemberRole_MEMBER_ROLE_OWNER:     "owner",
	chatpb.MemberRole_MEMBER_ROLE_NOBODY:    "operator",
}

// Kinds has the words for UserFields.Kind.
var Kinds = map[chatpb.AccountKind]string{
	chatpb.AccountKind_ACCOUNT_KIND_PERSON: "person",
	chatpb.AccountKind_ACCOUNT_KIND_GUEST:  "guest",
	chatpb.AccountKind_ACCOUNT_KIND_BOT:    "bot",
}

// FormatTime writes a time in RFC 3339, in a form that sorts as text.
func FormatTime(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }

// FileDir returns the directory with the stored files of the named file, such as
// "chat.files" for "chat.jsonl". No line names it, so that no file can choose
// what an import uploads.
func FileDir(name string) string {
	return strings.TrimSuffix(name, ".jsonl") + ".files"
}

// FileScheme begins the URI of a stored file.
const FileScheme = "chat-file:"

// SlackKeyPrefix begins the keys that an import gives to the rooms of Slack.
const SlackKeyPrefix = "slack:"
