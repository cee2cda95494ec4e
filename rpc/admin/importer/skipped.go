package importer

import (
	"cmp"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"example.com/chat/rpc/adminpb"
)

// A skipped message can be the root of a thread. In the room itself, its replies
// would lose their context, and put the older messages that follow them in the
// file out of order. Skipping them too would lose them, because a later run cannot
// insert their root. So a deleted message takes the place of the root.

// skipMessage reports a message that is not sent, and remembers it for its
// replies.
func (im *importer) skipMessage(r record, kind adminpb.ImportNoteKind, note string) {
	im.addNote(r.place, kind, note)
	if id := r.message.Id; !im.checker.has(r.room, id) {
		im.skipped[messageID{r.room, id}] = r.message.CreateTime.AsTime().UnixMilli()
	}
}

// replaceSkippedRoot adds a placeholder for the root of a reply, if that root was
// skipped or may have been in an unreadable line. If the room has the root after
// all, the cluster deduplicates the placeholder by its ID.
func (im *importer) replaceSkippedRoot(reply record) {
	id := reply.message.ThreadRoot
	if id == "" || id == reply.message.Id {
		return
	}

	timeMS, isSkipped := im.skipped[messageID{reply.room, id}]
	isChecked := im.checker.has(reply.room, id) // but the cluster may reject it
	mayBeUnreadable := im.hasUnreadableLine && !isChecked && !im.lateRoots[messageID{reply.room, id}]
	if !isSkipped && !mayBeUnreadable {
		return
	}

	replyMS := reply.message.CreateTime.AsTime().UnixMilli()
	if timeMS > replyMS { // the time may be what is wrong with the root
		timeMS = 0
	}
	timeMS = cmp.Or(max(timeMS, im.checker.lastMS[im.checker.key(reply.room, "")]), replyMS)

	root := &adminpb.ImportedMessage{Id: id, Deleted: true, CreateTime: timestamppb.New(time.UnixMilli(timeMS))}
	if !isChecked {
		if _, note := im.checker.check(reply.room, root); note != "" { // it has the bad time of the reply
			return
		}
	}

	if !isSkipped {
		im.guessedRoots[messageID{reply.room, id}] = true
	}
	delete(im.skipped, messageID{reply.room, id})
	im.appendMessage(record{place: reply.place, room: reply.room, direct: reply.direct, message: root, isPlaceholder: true})
}

// noteLateRoot recognizes a root that was not in an unreadable line after all, but
// follows its reply in the file. Later passes give its ID to no placeholder.
func (im *importer) noteLateRoot(r record) {
	if id := (messageID{r.room, r.message.Id}); im.guessedRoots[id] {
		im.lateRoots[id] = true
	}
}
