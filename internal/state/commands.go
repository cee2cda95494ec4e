package state

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"example.com/chat/internal/state/fsmpb"
)

// The payloads of commands, for the packages that propose them.
type (
	FormCluster     = fsmpb.FormCluster
	RegisterAccount = fsmpb.RegisterAccount
	ChangePassword  = fsmpb.ChangePassword
	DeleteAccount   = fsmpb.DeleteAccount
	CreateSession   = fsmpb.CreateSession
	RevokeSession   = fsmpb.RevokeSession
	OpenDirectRoom  = fsmpb.OpenDirectRoom
	CreateRoom      = fsmpb.CreateRoom
	JoinRoom        = fsmpb.JoinRoom
	LeaveRoom       = fsmpb.LeaveRoom
	ArchiveRoom     = fsmpb.ArchiveRoom
	SendMessage     = fsmpb.SendMessage
	AppendMessage   = fsmpb.AppendMessage
	StopMessage     = fsmpb.StopMessage
	HideMessages    = fsmpb.HideMessages
	MarkRead        = fsmpb.MarkRead
	RaiseLevel      = fsmpb.RaiseLevel
	RecordStateHash = fsmpb.RecordStateHash
	VerifyState     = fsmpb.VerifyState
	RemoveServers   = fsmpb.RemoveServers
	KeepServers     = fsmpb.KeepServers
	UpdateRoom      = fsmpb.UpdateRoom
	SetRole         = fsmpb.SetRole
	UpdateMessage   = fsmpb.UpdateMessage
	DeleteMessages  = fsmpb.DeleteMessages
	React           = fsmpb.React
	PinMessage      = fsmpb.PinMessage
	SaveMessage     = fsmpb.SaveMessage
	DeleteRoom      = fsmpb.DeleteRoom
	TrimRoom        = fsmpb.TrimRoom
	CleanRoom       = fsmpb.CleanRoom
	EraseMessages   = fsmpb.EraseMessages
	CleanAccount    = fsmpb.CleanAccount
	CleanRevocation = fsmpb.CleanRevocation
	CleanReactions  = fsmpb.CleanReactions
	RecordRejection = fsmpb.RecordRejection
	UpdateAccount   = fsmpb.UpdateAccount
	SetHostProfile  = fsmpb.SetHostProfile
	BlockAccount    = fsmpb.BlockAccount
	UpdateSession   = fsmpb.UpdateSession
	RemovePushToken = fsmpb.RemovePushToken
	ReportMessage   = fsmpb.ReportMessage
	DeleteReports   = fsmpb.DeleteReports
	RegisterSink    = fsmpb.RegisterSink
	AdvanceSink     = fsmpb.AdvanceSink
	SkipSinkEvents  = fsmpb.SkipSinkEvents
	TrimSinkEvents  = fsmpb.TrimSinkEvents
	CreateGuest     = fsmpb.CreateGuest
	RenewSession    = fsmpb.RenewSession
	ExpireGuest     = fsmpb.ExpireGuest
	ExpireNames     = fsmpb.ExpireNames
	ImportMessages  = fsmpb.ImportMessages

	ExpireInvitations = fsmpb.ExpireInvitations

	Restrict           = fsmpb.Restrict
	AdminRestrict      = fsmpb.AdminRestrict
	ExpireRestrictions = fsmpb.ExpireRestrictions
	ExpireRooms        = fsmpb.ExpireRooms
	ForgetRoom         = fsmpb.ForgetRoom

	ReserveFile      = fsmpb.ReserveFile
	ConfirmFile      = fsmpb.ConfirmFile
	AbandonFiles     = fsmpb.AbandonFiles
	QueueOrphanFiles = fsmpb.QueueOrphanFiles
	ForgetFiles      = fsmpb.ForgetFiles

	ExpireOperations           = fsmpb.ExpireOperations
	UpdateNotificationSettings = fsmpb.UpdateNotificationSettings

	InterruptMessages       = fsmpb.InterruptMessages
	ReplaceBucketGeneration = fsmpb.ReplaceBucketGeneration
	ReplaceBackupKey        = fsmpb.ReplaceBackupKey

	ExtendBackupWindow = fsmpb.ExtendBackupWindow

	AdminUpdateAccount  = fsmpb.AdminUpdateAccount
	AdminCreateToken    = fsmpb.AdminCreateToken
	AdminDeleteAccount  = fsmpb.AdminDeleteAccount
	AdminReleaseName    = fsmpb.AdminReleaseName
	AdminSetRole        = fsmpb.AdminSetRole
	AdminDeleteRoom     = fsmpb.AdminDeleteRoom
	AdminDeleteMessages = fsmpb.AdminDeleteMessages
	AdminResolveReport  = fsmpb.AdminResolveReport
	AdminUpdateSettings = fsmpb.AdminUpdateSettings

	AdminSetRecordKeeping = fsmpb.AdminSetRecordKeeping

	EnsureRoom    = fsmpb.EnsureRoom
	RemoveMembers = fsmpb.RemoveMembers
	PostMessage   = fsmpb.PostMessage
	UpdatePost    = fsmpb.UpdatePost
	AppendPost    = fsmpb.AppendPost
)

// Parts of payloads and of the data that a View returns.
type (
	Rules      = fsmpb.Rules
	Attachment = fsmpb.Attachment
	Reaction   = fsmpb.Reaction
	Settings   = fsmpb.Settings

	NotificationSettings = fsmpb.NotificationSettings
	SilentMessage        = fsmpb.InterruptMessages_Message
)

// Command is one change of the state, as encoded in the log.
type Command = fsmpb.Command

// Actor is the account and session that propose a command. The zero Actor is
// for commands that need no session, and for the administration by the
// application.
type Actor struct{ Account, Session uint64 }

// NewCommand encodes a payload, such as a [SendMessage], as a command of the
// actor a. operationID is a 16-byte ULID, by which the state recognizes
// retries. It may be empty if the command can be applied twice without harm.
func NewCommand(a Actor, operationID []byte, payload proto.Message) (*Command, error) {
	kind, ok := kindsByPayload[proto.MessageName(payload)]
	if !ok {
		return nil, fmt.Errorf("%T is not the payload of a command", payload)
	}
	p, err := proto.Marshal(payload)
	if err != nil {
		return nil, err
	}
	return &Command{Kind: kind, OperationId: operationID, Account: a.Account, Session: a.Session, Payload: p}, nil
}

// commandKind describes one kind of command.
type commandKind struct {
	noSession bool // the command needs no session
	admin     bool // the actor must be an operator, or the zero Actor
	hostOnly  bool // the actor must be the zero Actor, and not even an operator
	hostToo   bool // the actor may also be the zero Actor
	retry     retryRule
	compares  bool // the command compares states, and does not count as a change

	// notifies is true if an account can repeat the command without end, and
	// other accounts receive an event each time.
	notifies bool

	// addsData is true if the command makes the state larger, and nobody needs
	// it to log in, to moderate or to delete something.
	addsData bool

	// scans is true if the command may read a long list, even if it is
	// rejected. See Cost.
	scans bool

	// level is the feature level that introduced the command. It is 0 for the
	// commands of the first level.
	level uint32

	// fields holds the level of each field that was added to the payload, or to
	// a message in it, after the command was released. A field without an entry
	// has the level of the command.
	fields map[protoreflect.FullName]uint32

	// The fields below are set by newKind.
	payload  proto.Message                    // an empty payload, for its type
	apply    func(*tx, proto.Message) *Result // carries out the command
	hasSeqs  bool                             // the payload is a messageList
	messages []protoreflect.FieldDescriptor   // fields that contain messages
}

// retryRule determines which commands are retries of an earlier command with
// the same operation ID. Other commands with that ID are rejected.
type retryRule uint8

const (
	// samePayload requires an equal payload.
	samePayload retryRule = iota
	// sameName requires the same account name. The password hash differs, as
	// each attempt has a new salt.
	sameName
	// sameKind requires only the same kind of command.
	sameKind
)

// commandKinds describes every command. A row must stay for as long as a log
// may contain the command. kindsByPayload finds the kind of a payload.
var commandKinds, kindsByPayload = byKind(
	newKind((*tx).formCluster, commandKind{noSession: true}),
	newKind((*tx).registerAccount, commandKind{addsData: true, noSession: true, retry: sameName}),
	newKind((*tx).changePassword, commandKind{retry: sameKind}),
	newKind((*tx).deleteAccount, commandKind{retry: sameKind}),
	newKind((*tx).createSession, commandKind{noSession: true}),
	newKind((*tx).revokeSession, commandKind{}),
	newKind((*tx).openDirectRoom, commandKind{addsData: true}),
	newKind((*tx).createRoom, commandKind{
		addsData: true,
		fields:   map[protoreflect.FullName]uint32{"raftchat.fsm.v1.Rules.set_slow_mode": 4},
	}),
	newKind((*tx).joinRoom, commandKind{notifies: true, addsData: true}),
	newKind((*tx).leaveRoom, commandKind{}),
	newKind((*tx).archiveRoom, commandKind{}),
	newKind((*tx).sendMessage, commandKind{notifies: true, addsData: true}),
	newKind((*tx).appendMessage, commandKind{notifies: true, addsData: true}),
	newKind((*tx).stopMessage, commandKind{}),
	newKind((*tx).interruptMessages, commandKind{noSession: true}),
	newKind((*tx).hideMessages, commandKind{}),
	newKind((*tx).markRead, commandKind{}),
	newKind((*tx).raiseLevel, commandKind{
		noSession: true,
		fields: map[protoreflect.FullName]uint32{
			"raftchat.fsm.v1.RaiseLevel.skipped_ids":    3,
			"raftchat.fsm.v1.RaiseLevel.storage_secret": 3,
		},
	}),
	newKind((*tx).recordStateHash, commandKind{noSession: true, compares: true}),
	newKind((*tx).verifyState, commandKind{noSession: true, compares: true}),
	newKind((*tx).removeServers, commandKind{noSession: true}),
	newKind((*tx).keepServers, commandKind{noSession: true}),
	newKind((*tx).replaceBucketGeneration, commandKind{noSession: true}),
	newKind((*tx).extendBackupWindow, commandKind{noSession: true}),
	newKind((*tx).replaceBackupKey, commandKind{noSession: true}),
	newKind((*tx).updateMessage, commandKind{notifies: true, addsData: true}),
	newKind((*tx).deleteMessages, commandKind{}),
	newKind((*tx).react, commandKind{notifies: true, addsData: true}),
	newKind((*tx).pinMessage, commandKind{notifies: true, addsData: true}),
	newKind((*tx).saveMessage, commandKind{scans: true, addsData: true}),
	newKind((*tx).deleteRoom, commandKind{}),
	newKind((*tx).trimRoom, commandKind{noSession: true}),
	newKind((*tx).cleanRoom, commandKind{noSession: true}),
	newKind((*tx).eraseMessages, commandKind{noSession: true}),
	newKind((*tx).cleanAccount, commandKind{noSession: true}),
	newKind((*tx).cleanRevocation, commandKind{noSession: true}),
	newKind((*tx).cleanReactions, commandKind{noSession: true}),
	newKind((*tx).expireOperations, commandKind{noSession: true}),
	newKind((*tx).recordRejection, commandKind{}),
	newKind((*tx).updateRoom, commandKind{
		notifies: true,
		addsData: true,
		fields: map[protoreflect.FullName]uint32{
			"raftchat.fsm.v1.UpdateRoom.rules_mask": MaskLevel,
			"raftchat.fsm.v1.Rules.set_slow_mode":   4,
		},
	}),
	newKind((*tx).setRole, commandKind{notifies: true}),
	newKind((*tx).updateAccount, commandKind{notifies: true, addsData: true}),
	newKind((*tx).setHostProfile, commandKind{addsData: true, noSession: true}),
	newKind((*tx).blockAccount, commandKind{scans: true}),
	newKind((*tx).updateSession, commandKind{addsData: true}),
	newKind((*tx).removePushToken, commandKind{noSession: true}),
	newKind((*tx).updateNotificationSettings, commandKind{
		addsData: true,
		fields:   map[protoreflect.FullName]uint32{"raftchat.fsm.v1.UpdateNotificationSettings.mask": MaskLevel},
	}),
	newKind((*tx).reportMessage, commandKind{addsData: true}),
	newKind((*tx).deleteReports, commandKind{noSession: true}),
	newKind((*tx).registerSink, commandKind{noSession: true}),
	newKind((*tx).advanceSink, commandKind{noSession: true}),
	newKind((*tx).skipSinkEvents, commandKind{noSession: true}),
	newKind((*tx).trimSinkEvents, commandKind{noSession: true}),
	newKind((*tx).createGuest, commandKind{noSession: true, addsData: true}),
	newKind((*tx).renewSession, commandKind{}),
	newKind((*tx).expireGuest, commandKind{noSession: true}),
	newKind((*tx).expireNames, commandKind{noSession: true}),
	newKind((*tx).expireInvitations, commandKind{noSession: true}),
	newKind((*tx).restrict, commandKind{notifies: true, level: 4}),
	newKind((*tx).adminRestrict, commandKind{admin: true, level: 4}),
	newKind((*tx).expireRestrictions, commandKind{noSession: true, level: 4}),
	newKind((*tx).expireRooms, commandKind{noSession: true, level: 4}),
	newKind((*tx).forgetRoom, commandKind{noSession: true, level: 4}),
	newKind((*tx).adminUpdateAccount, commandKind{admin: true}),
	newKind((*tx).adminCreateToken, commandKind{admin: true}),
	newKind((*tx).adminDeleteAccount, commandKind{admin: true}),
	newKind((*tx).importMessages, commandKind{
		hostOnly: true,
		addsData: true,
		fields: map[protoreflect.FullName]uint32{
			"raftchat.fsm.v1.ImportMessages.Details.hides_audience": 3,
			"raftchat.fsm.v1.ImportMessages.Details.archived":       3,
			"raftchat.fsm.v1.ImportMessages.Account.storage_key":    3,
			"raftchat.fsm.v1.ImportMessages.Details.keeps_versions": 3,
			"raftchat.fsm.v1.ImportMessages.Details.legal_hold":     3,
			"raftchat.fsm.v1.ImportMessages.Message.versions":       3,

			"raftchat.fsm.v1.ImportMessages.Details.delete_after_ms": 4,
			"raftchat.fsm.v1.ImportMessages.Membership.mute":         4,
			"raftchat.fsm.v1.ImportMessages.Membership.ban":          4,
			"raftchat.fsm.v1.ImportMessages.Account.mute":            4,
			"raftchat.fsm.v1.ImportMessages.Account.ban":             4,
			"raftchat.fsm.v1.Rules.set_slow_mode":                    4,
		},
	}),
	newKind((*tx).adminReleaseName, commandKind{admin: true}),
	newKind((*tx).adminSetRole, commandKind{admin: true}),
	newKind((*tx).adminDeleteRoom, commandKind{admin: true}),
	newKind((*tx).adminSetRecordKeeping, commandKind{admin: true, level: 3}),
	newKind((*tx).adminDeleteMessages, commandKind{admin: true}),
	newKind((*tx).adminResolveReport, commandKind{admin: true}),
	newKind((*tx).adminUpdateSettings, commandKind{admin: true}),
	newKind((*tx).ensureRoom, commandKind{
		hostOnly: true,
		addsData: true,
		scans:    true,
		fields: map[protoreflect.FullName]uint32{
			"raftchat.fsm.v1.EnsureRoom.archived":      3,
			"raftchat.fsm.v1.EnsureRoom.keep_versions": 3,

			"raftchat.fsm.v1.EnsureRoom.rules_mask":      4,
			"raftchat.fsm.v1.EnsureRoom.delete_after_ms": 4,
			"raftchat.fsm.v1.EnsureRoom.must_exist":      4,
			"raftchat.fsm.v1.Rules.set_slow_mode":        4,
		},
	}),
	newKind((*tx).removeMembers, commandKind{hostOnly: true, scans: true}),
	newKind((*tx).postMessage, commandKind{hostOnly: true, addsData: true}),
	newKind((*tx).updatePost, commandKind{hostOnly: true, addsData: true}),
	newKind((*tx).appendPost, commandKind{hostOnly: true, addsData: true}),
	newKind((*tx).reserveFile, commandKind{hostToo: true, addsData: true}),
	newKind((*tx).confirmFile, commandKind{hostToo: true}),
	newKind((*tx).abandonFiles, commandKind{noSession: true}),
	newKind((*tx).queueOrphanFiles, commandKind{noSession: true}),
	newKind((*tx).forgetFiles, commandKind{noSession: true}),
)

// newKind completes k with the function that carries out the command, and with
// the fields that depend only on the type of its payload.
func newKind[P proto.Message](apply func(*tx, P) *Result, k commandKind) *commandKind {
	var none P
	k.payload = none.ProtoReflect().New().Interface()
	k.apply = func(t *tx, p proto.Message) *Result { return apply(t, p.(P)) }
	_, k.hasSeqs = k.payload.(messageList)

	fields := k.payload.ProtoReflect().Descriptor().Fields()
	for i := range fields.Len() {
		if f := fields.Get(i); f.Message() != nil {
			k.messages = append(k.messages, f)
		}
	}
	return &k
}

// byKind finds the kind of each command by the name of its payload, such as
// KIND_SEND_MESSAGE for SendMessage.
func byKind(commands ...*commandKind) (map[fsmpb.Kind]*commandKind, map[protoreflect.FullName]fsmpb.Kind) {
	kinds := map[fsmpb.Kind]*commandKind{}
	byPayload := map[protoreflect.FullName]fsmpb.Kind{}
	for _, k := range commands {
		name := proto.MessageName(k.payload)
		kindName := "KIND"
		for _, letter := range string(name.Name()) {
			if letter <= 'Z' {
				kindName += "_"
			}
			kindName += string(letter)
		}

		kind := fsmpb.Kind(fsmpb.Kind_value[strings.ToUpper(kindName)])
		kinds[kind] = k
		byPayload[name] = kind
	}
	return kinds, byPayload
}

func (k *commandKind) decodePayload(c *Command) (proto.Message, error) {
	p := k.payload.ProtoReflect().New().Interface()
	return p, proto.Unmarshal(c.Payload, p)
}

// AddsData reports whether a command needs disk space that is not freed soon.
// Such commands are rejected while the disks are nearly full. A command that
// only removes or clears something adds no data, whatever its kind is.
func AddsData(c *Command) bool {
	k := commandKinds[c.Kind]
	if k == nil || !k.addsData {
		return false
	}

	p, _ := k.decodePayload(c) // the state rejects a malformed payload immediately
	switch p := p.(type) {
	case interface{ GetRemove() bool }:
		return !p.GetRemove()
	case *AppendMessage:
		return p.Text != ""
	case *AppendPost:
		return p.Append.GetText() != ""
	case *UpdateAccount:
		return hasText(p.GetDisplayName(), p.GetAvatarUri(), p.GetData())
	case *UpdateSession:
		return hasText(p.GetLabel(), p.GetPushToken())
	case *UpdateRoom: // its rules can set a retention
		return hasText(p.GetName(), p.GetDisplayName(), p.GetTopic(), p.GetAvatarUri(), p.GetData())
	default:
		return true
	}
}

func hasText(texts ...string) bool { return cmp.Or(texts...) != "" }

// NotifiesOthers reports whether an account can cause any number of events for
// other accounts or for sinks by repeating a command.
func NotifiesOthers(c *Command) bool {
	k := commandKinds[c.Kind]
	return k != nil && k.notifies
}

// RateRoom returns a number that stands for the room of a command in rate
// limits, or 0 if the command names no room. It is the ID of the room, or a
// hash of the key or the user by which the command names the room.
func RateRoom(c *Command) uint64 {
	k := commandKinds[c.Kind]
	if k == nil {
		return 0
	}

	p, _ := k.decodePayload(c) // the state rejects a malformed payload immediately
	if send, ok := p.(*SendMessage); ok && send.GetRoom() == 0 {
		target := send.GetName() + "\n" + send.GetRoomKey()
		return 1<<32 | uint64(crc32.ChecksumIEEE([]byte(target)))
	}
	return RoomOf(p)
}

// CreatesRoom tells the limit on new rooms what a command may create. creates
// is true if the command creates a public or private room. directName is the
// name of the other account if the command uses a direct room, which the
// command creates if necessary. directName shares the memory of the command.
func CreatesRoom(c *Command) (creates bool, directName []byte) {
	field := protowire.Number(0)
	switch c.Kind {
	case fsmpb.Kind_KIND_CREATE_ROOM:
		return true, nil
	case fsmpb.Kind_KIND_OPEN_DIRECT_ROOM:
		field = 1 // OpenDirectRoom.name
	case fsmpb.Kind_KIND_SEND_MESSAGE:
		field = 2 // SendMessage.name
	default:
		return false, nil
	}

	for b := c.Payload; len(b) > 0; { // decoding all fields would take longer
		number, kind, n := protowire.ConsumeTag(b)
		if n < 0 {
			return false, nil
		}
		b = b[n:]
		if number == field {
			directName, _ = protowire.ConsumeBytes(b)
			return false, directName
		}

		n = protowire.ConsumeFieldValue(number, kind, b)
		if n < 0 {
			return false, nil
		}
		b = b[n:]
	}
	return false, nil
}
