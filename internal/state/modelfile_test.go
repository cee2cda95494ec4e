package state

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state/fsmpb"
)

// modelFile does not know its place. The model searches for it, so it cannot
// miss a way in which a place disappears.
type modelFile struct {
	account                     uint64
	confirmed, isImage, wasUsed bool // an abandoned file counts as used
}

// modelPlace is a message, a room or, if room is nil, the uploader's account.
type modelPlace struct {
	room *modelRoom
	seq  uint64
}

func (m *model) placeOf(id string) (p modelPlace, ok bool) {
	for _, room := range m.rooms {
		if room.avatar == FileScheme+id {
			return modelPlace{room: room}, true
		}
		for seq := room.first; seq <= uint64(len(room.messages)); seq++ {
			if msg := &room.messages[seq-1]; slices.Contains(msg.files, id) || msg.hasVersionWith(id) {
				return modelPlace{room, seq}, true
			}
		}
	}
	return p, m.accounts[m.files[id].account].avatar == FileScheme+id
}

// ownFile returns a file of an account whose use has not ended, or nil.
func (m *model) ownFile(account uint64, id string) *modelFile {
	f := m.files[id]
	if f == nil || f.account != account {
		return nil
	}
	if _, ok := m.placeOf(id); f.wasUsed && !ok {
		return nil
	}
	return f
}

// namesFileBeforeCleanup reports whether a command names a file whose place is
// gone, but may still be stored.
func (m *model) namesFileBeforeCleanup(payload proto.Message) bool {
	text := fmt.Sprint(payload)
	for id := range m.files {
		if !strings.Contains(text, id) {
			continue
		}
		if p, _ := m.placeOf(id); p.room != nil && p.room.top().deleted {
			return true
		}
		for roomID, room := range m.rooms {
			for i, msg := range room.messages {
				if (slices.Contains(msg.files, id) || msg.hasVersionWith(id)) && m.mayBeStoredForSinks(roomID, uint64(i+1)) {
					return true
				}
			}
		}
	}
	return false
}

func (m *model) changeFiles(account uint64, payload proto.Message) fsmpb.Reason {
	switch p := payload.(type) {
	case *ReserveFile:
		m.files[p.Id] = &modelFile{account: account}
	case *ConfirmFile:
		f := m.ownFile(account, p.Id)
		if f == nil {
			return fsmpb.Reason_REASON_NO_SUCH_FILE
		}
		if !f.confirmed {
			f.confirmed = true
			f.isImage = p.MediaType == "image/png"
		}
	case *AbandonFiles:
		for _, id := range p.Ids {
			if f := m.files[id]; f != nil {
				f.wasUsed = true
			}
		}
	}
	return 0
}

func thumbnailsOf(attachments []*Attachment) (ids []string) {
	for _, a := range attachments {
		ids = appendFileID(ids, a.ThumbnailUri)
	}
	return ids
}

func (m *model) useFiles(account uint64, before, after, images []string) fsmpb.Reason {
	for _, id := range after {
		switch f := m.ownFile(account, id); {
		case slices.Contains(before, id):
		case f == nil || !f.confirmed:
			return fsmpb.Reason_REASON_NO_SUCH_FILE
		case f.wasUsed:
			return fsmpb.Reason_REASON_FILE_IN_USE
		}
	}
	for _, id := range images {
		if !m.files[id].isImage {
			return fsmpb.Reason_REASON_BAD_AVATAR
		}
	}

	for _, id := range after {
		m.files[id].wasUsed = true
	}
	return 0
}

func (m *model) setAvatar(account uint64, avatar *string, uri string) fsmpb.Reason {
	ids := appendFileID(nil, uri)
	reason := m.useFiles(account, appendFileID(nil, *avatar), ids, ids)
	if reason == 0 {
		*avatar = uri
	}
	return reason
}

// checkFiles compares who may read each file. It omits operators and the files
// of deleted accounts and of rooms with a retention, because the model knows
// neither the copies in reports nor erasure and expiry.
func (m *model) checkFiles(h *harness, v *View) {
	h.t.Helper()
	for id, f := range m.files {
		p, hasPlace := m.placeOf(id)
		mayBeErased := false
		for account, a := range m.accounts {
			if a.deleted && p.seq != 0 && m.isErasedWith(p.room, &p.room.messages[p.seq-1], account) {
				mayBeErased = true
			}
		}
		if p.seq != 0 && (mayBeErased || p.room.top().rules.GetRetentionMs() != 0) {
			continue
		}

		for reader, a := range m.accounts {
			var want bool
			switch {
			case a.deleted || a.operator:
				continue
			case !hasPlace:
				want = reader == f.account && f.confirmed && !f.wasUsed
			case p.room == nil:
				want = reader == f.account || !m.accounts[f.account].disabled
			case p.seq == 0:
				want = p.room.isVisible(reader)
			case p.room.deleted || p.room.top().deleted, !slices.Contains(p.room.messages[p.seq-1].files, id):
			default:
				member := p.room.members[reader]
				isHidden := (member != nil && member.hidden[p.seq]) || a.blocks[f.account]
				want = reader == f.account || (p.room.role(reader) >= RoleReader && !isHidden)
			}

			if _, err := v.File(reader, id, 0); (want && err != nil) || (!want && !errors.Is(err, chaterr.ErrNoSuchFile)) {
				h.t.Fatalf("account %d reads the file %s (%+v at %+v): %v, want access: %v", reader, id, f, p, err, want)
			}
		}
	}
}

// checkFileRecords checks that each file is unused, queued, or has exactly the
// references that its record names, and that the lists and the counts match the
// records.
func (h *harness) checkFileRecords() {
	h.t.Helper()
	r := &reader{store: h.db}

	// These maps say how often each fact holds.
	found := map[string]int64{}
	recorded := map[string]int64{}
	add := func(facts map[string]int64, n int64, fact ...any) { facts[fmt.Sprintln(fact...)] += n }
	refer := func(ids []string, place ...any) {
		for _, id := range ids {
			add(found, 1, id, place)
		}
	}

	r.scan(nil, nil, func(k, v []byte) bool {
		switch k[0] {
		case keyMessage, keyKeptMessage:
			m := decodeAs[fsmpb.Message](r, k, v)
			room, seq := parseMessageKey(k)
			refer(r.filesWithVersions(room, seq, m), "message", room, seq, m.Sender)
		case keyProfile:
			refer(r.filesInRecord(k, v), "account", parseIDKey(k))
		case keyDetails:
			refer(r.filesInRecord(k, v), "room", parseIDKey(k))
		case keyReport:
			refer(r.filesInRecord(k, v), "report")
			reporter := decodeAs[fsmpb.Report](r, k, v).Reporter
			for _, id := range r.filesInRecord(k, v) {
				add(recorded, 1, "files", reporter)
				add(recorded, int64(r.file(id).GetSizeBytes()), "bytes", reporter)
			}
		case keyList:
			if isInList(k, listUnusedFiles) || isInList(k, listQueuedFiles) {
				add(found, 1, k)
			}
		case keyFileUsage:
			u := decodeAs[fsmpb.FileUsage](r, k, v)
			add(found, u.Files, "files", parseIDKey(k))
			add(found, u.Bytes, "bytes", parseIDKey(k))
			add(found, u.Unused, "unused", parseIDKey(k))
		case keyFile:
			id := parseFileKey(k)
			f := decodeAs[fsmpb.File](r, k, v)
			add(recorded, int64(f.Reports), id, []any{"report"})
			switch f.Status {
			case fileInMessage:
				add(recorded, 1, id, []any{"message", f.Room, f.Seq, f.Account})
			case fileAccountAvatar:
				add(recorded, 1, id, []any{"account", f.Account})
			case fileRoomAvatar:
				add(recorded, 1, id, []any{"room", f.Room})
			case fileEvidence:
				add(recorded, oneIf(f.Reports == 0), id, "evidence without a report")
				add(recorded, 1, "files", 0)
				add(recorded, int64(f.SizeBytes), "bytes", 0)
			default:
				add(recorded, 1, fileListKey(id, f))
			}
			for _, owner := range []uint64{filePayer(f), 0} {
				add(recorded, oneIf(isCharged(f)), "files", owner)
				add(recorded, oneIf(isCharged(f))*int64(f.SizeBytes), "bytes", owner)
				add(recorded, oneIf(isUnused(f)), "unused", owner)
			}
		}
		return true
	})

	for fact, n := range recorded {
		found[fact] -= n
	}
	maps.DeleteFunc(found, func(_ string, n int64) bool { return n == 0 })
	if len(found) > 0 || r.err != nil {
		h.t.Fatalf("after entry %d, the records of files lack these facts: %v; error: %v", h.index, found, r.err)
	}
}
