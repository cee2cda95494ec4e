package state

import (
	"math"
	"slices"
	"strings"

	"example.com/chat/internal/state/fsmpb"
)

// listKeys returns the entries of a message in all lists except listSaved and
// listReacted.
func listKeys(room, seq uint64, m *fsmpb.Message) (keys [][]byte) {
	if m.PinTimeMs != 0 {
		keys = append(keys, pinnedKey(room, seq))
	}
	if slices.ContainsFunc(m.Attachments, countsAsFile) {
		keys = append(keys, attachmentsKey(room, seq))
	}
	if m.StreamState == StreamOpen {
		keys = append(keys, openStreamKey(m.Sender, room, seq))
	}
	if m.Silent || m.DeleteTimeMs != 0 {
		return append(keys, uncountedKey(room, seq)) // and its mentions do not count
	}

	if m.MentionsEveryone {
		keys = append(keys, everyoneKey(room, seq))
	}
	for _, account := range m.Mentions {
		keys = append(keys, mentionKey(account, room, seq))
	}
	for _, first := range m.MentionHistory {
		switch {
		case first.Edit == 0:
		case first.Account == everyone && m.MentionsEveryone:
			keys = append(keys, addedEveryoneKey(room, first.Edit, seq))
		case slices.Contains(m.Mentions, first.Account):
			keys = append(keys, addedMentionKey(first.Account, room, first.Edit, seq))
		}
	}
	return keys
}

// LinkPreviewType is the media type of an attachment that is a link preview.
const LinkPreviewType = "text/x-link-preview"

// countsAsFile reports whether an attachment is more than a link preview, as
// client.Attachment.IsLinkPreview defines it.
func countsAsFile(a *fsmpb.Attachment) bool {
	return a.MediaType != LinkPreviewType || strings.HasPrefix(a.Uri, FileScheme)
}

// countEntries returns the number of entries with a prefix, but not more than
// limit.
func (r *reader) countEntries(prefix []byte, limit int) (n int) {
	r.scanPrefix(prefix, func(_, _ []byte) bool {
		n++
		return n < limit
	})
	return n
}

// lastNumbers returns the last number of each key with a prefix.
func (r *reader) lastNumbers(prefix []byte) []uint64 { return r.firstIDs(prefix, math.MaxInt) }

// firstIDs is lastNumbers for up to limit keys.
func (r *reader) firstIDs(prefix []byte, limit int) (ids []uint64) {
	r.scanPrefix(prefix, func(k, _ []byte) bool {
		ids = append(ids, lastNumber(k))
		return len(ids) < limit
	})
	return ids
}
