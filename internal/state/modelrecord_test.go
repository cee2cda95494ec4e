package state

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/state/fsmpb"
)

// modelVersion is a message before an edit or its deletion.
type modelVersion struct {
	text, data string
	files      []string
	editor     uint64
	deleted    bool
	joins      int // of the room so far, or 0 for an imported version
}

func (m *model) setRecordKeeping(p *AdminSetRecordKeeping) fsmpb.Reason {
	room := m.rooms[p.Room]
	if room == nil || room.deleted || room.parent != nil {
		return fsmpb.Reason_REASON_NO_SUCH_ROOM
	}

	// The generator sets only one field.
	switch {
	case p.LegalHold != nil:
		room.isHeld = *p.LegalHold
		room.keepsVersions = room.keepsVersions || room.isHeld
	case room.isHeld && !*p.KeepVersions:
		return fsmpb.Reason_REASON_LEGAL_HOLD
	default:
		room.keepsVersions = *p.KeepVersions
	}
	return 0
}

// keepEdited adds the version for an edit, which has changed before to after.
func (m *model) keepEdited(room *modelRoom, before modelMessage, after *modelMessage) {
	describe := func(m *modelMessage) string {
		return fmt.Sprintln(m.text, m.data, m.attachments, m.mentions, m.everyone)
	}
	if room.top().keepsVersions && describe(&before) != describe(after) {
		after.versions = append(after.versions, modelVersion{before.text, before.data, before.files, m.actor, false, room.top().joins})
	}
}

// deleteMessage deletes a message in any way but by an erasure.
func (m *model) deleteMessage(room *modelRoom, msg *modelMessage) {
	versions := msg.versions
	if room.top().keepsVersions && !msg.deleted {
		versions = append(versions, modelVersion{msg.text, msg.data, msg.files, m.actor, true, room.top().joins})
		room.top().editors = append(room.top().editors, m.actor)
	}
	msg.delete()
	msg.versions = versions
}

func (m *modelMessage) hasVersionWith(file string) bool {
	return slices.ContainsFunc(m.versions, func(v modelVersion) bool { return slices.Contains(v.files, file) })
}

// isHeld reports whether an account has written or deleted in a room on hold.
func (m *model) isHeld(account uint64) bool {
	isOwn := func(msg modelMessage) bool { return msg.sender == account || msg.requester == account }
	for _, room := range m.rooms {
		isDirectUser := room.isDirect() && room.top().members[account] != nil
		isEditor := slices.Contains(room.editors, account)
		if room.top().isHeld && (isDirectUser || isEditor || slices.ContainsFunc(room.messages, isOwn)) {
			return true
		}
	}
	return false
}

// mayEraseHeldAccount reports whether a command erases accounts that were deleted
// earlier, while a room is on hold. The model does not know these accounts.
func (m *model) mayEraseHeldAccount(payload proto.Message) bool {
	deletion, _ := payload.(*AdminDeleteMessages)
	erasure, ok := payload.(interface{ GetErase() bool })
	if !deletion.GetEraseDeletedSenders() && (!ok || !erasure.GetErase() || len(m.erasable) == 0) {
		return false
	}

	for _, room := range m.rooms {
		if room.isHeld {
			return true
		}
	}
	return false
}

// checkVersions compares the versions of all messages, and who learns of a hold.
func (m *model) checkVersions(h *harness, v *View) {
	h.t.Helper()
	for id, room := range m.rooms {
		if room.deleted || room.top().deleted {
			continue
		}
		if r, err := v.HostRoom(id); err != nil || r.KeepsVersions != room.keepsVersions || r.LegalHold != room.isHeld {
			h.t.Fatalf("room %d is %+v, %v, want %+v", id, r, err, room)
		}
		for account := range room.members {
			if r, _ := v.VisibleRoom(account, id); r.LegalHold {
				h.t.Fatalf("account %d sees the hold of room %d", account, id)
			}
		}

		for seq := room.first; seq <= uint64(len(room.messages)); seq++ {
			var got, want []string
			versions, err := v.Versions(id, seq)
			for _, x := range versions {
				got = append(got, fmt.Sprintln(x.Content.Text, x.Content.Data, filesOf(x.Content.Attachments), x.Editor, x.Deleted))
			}
			for _, x := range room.messages[seq-1].versions {
				editor := m.sender(&modelMessage{sender: x.editor}).name
				want = append(want, fmt.Sprintln(x.text, x.data, x.files, editor, x.deleted))
			}
			if err != nil || !slices.Equal(got, want) {
				h.t.Fatalf("message %d of room %d has the versions %q, %v, want %q", seq, id, got, err, want)
			}
		}
	}
}

// checkVersionRecords checks that the Version records are exactly those that the
// messages count, and that exactly their files are marked.
func (h *harness) checkVersionRecords() {
	h.t.Helper()
	r := &reader{store: h.db}

	uncounted := 0
	var marked, kept []string
	r.scan(nil, nil, func(k, v []byte) bool {
		switch k[0] {
		case keyVersion:
			uncounted++
		case keyFile:
			if decodeAs[fsmpb.File](r, k, v).InVersion {
				marked = append(marked, parseFileKey(k))
			}
		case keyMessage, keyKeptMessage:
			m := decodeAs[fsmpb.Message](r, k, v)
			room, seq := parseMessageKey(k)
			uncounted -= int(m.Versions)
			bytes := int64(0)
			for _, version := range r.versionRecords(room, seq, m) {
				bytes += versionCharge(version.Content)
				kept = append(kept, filesOf(version.Content.Attachments)...)
			}
			if bytes != m.VersionBytes {
				h.t.Errorf("message %d of room %d counts %d bytes of versions, want %d", seq, room, m.VersionBytes, bytes)
			}
		}
		return true
	})

	slices.Sort(kept)
	if kept = slices.Compact(kept); uncounted != 0 || !slices.Equal(marked, kept) || r.err != nil {
		h.t.Fatalf("after entry %d, %d versions have no message, and the files %v are marked, want %v; error: %v",
			h.index, uncounted, marked, kept, r.err)
	}
}

func (r *reader) versionRecords(room, seq uint64, m *fsmpb.Message) (all []*fsmpb.Version) {
	for n := range m.Versions {
		all = append(all, r.version(room, seq, n+1))
	}
	return all
}

// filesWithVersions returns the files of a message and its versions, each once.
func (r *reader) filesWithVersions(room, seq uint64, m *fsmpb.Message) []string {
	attachments := slices.Clone(m.Attachments)
	for _, version := range r.versionRecords(room, seq, m) {
		attachments = append(attachments, version.Content.GetAttachments()...)
	}
	return filesOf(attachments)
}

// retentionOf returns rules with only the retention of others, which may be nil.
func retentionOf(rules *Rules) *Rules {
	if rules == nil {
		return &Rules{}
	}
	return &Rules{RetentionMs: rules.RetentionMs}
}
