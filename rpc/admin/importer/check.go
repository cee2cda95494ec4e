package importer

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"time"
	"unicode/utf8"

	"example.com/chat/rpc/adminpb"
)

// maxTextBytes is the limit of raftchat.v1.SendRequest.
const maxTextBytes = 16 << 10

// checker compares each message with the earlier ones in the file. A message
// that the cluster skips cannot be added later, so a dry run must find these
// errors. The checker needs about 30 bytes for each message.
type checker struct {
	seed maphash.Seed
	now  time.Time

	// lastMS has a time for each message: that of the last reply in its thread,
	// or else its own. The ID "" stands for the room.
	lastMS  map[uint64]int64
	roots   map[uint64]uint64 // of the replies in threads
	repeats map[uint64]int    // of messages with the same derived ID
}

func newChecker() *checker {
	return &checker{
		seed:    maphash.MakeSeed(),
		now:     time.Now(),
		lastMS:  map[uint64]int64{},
		roots:   map[uint64]uint64{},
		repeats: map[uint64]int{},
	}
}

// messageID identifies a message in a file.
type messageID struct {
	room room
	id   string
}

func (c *checker) key(in room, id string) uint64 {
	return maphash.Comparable(c.seed, messageID{in, id})
}

func (c *checker) has(in room, id string) bool {
	_, ok := c.lastMS[c.key(in, id)]
	return ok
}

// check returns a note if a message must be skipped, and otherwise remembers
// the message. It adds a missing ID.
func (c *checker) check(in room, m *adminpb.ImportedMessage) (kind adminpb.ImportNoteKind, note string) {
	if m.Id == "" {
		m.Id = c.deriveID(in, m)
	}

	conversation := c.key(in, "")
	timeMS := m.CreateTime.AsTime().UnixMilli()
	isReply := m.ThreadRoot != "" && c.has(in, m.ThreadRoot)
	if isReply { // the root may be a reply itself
		root := c.key(in, m.ThreadRoot)
		conversation = cmp.Or(c.roots[root], root)
	}

	switch {
	case m.Text == "" && m.Data == "" && len(m.Attachments) == 0 && !m.Deleted:
		return empty, "the message has no content"
	case c.has(in, m.Id):
		return rejected, "an earlier message of the room has the same id; make the IDs unique, or remove the line"
	case m.CreateTime.AsTime().After(c.now):
		return rejected, "time is in the future; correct it or its zone"
	case timeMS > 0 && timeMS < c.lastMS[conversation]:
		return rejected, "time is before that of an earlier message in the room or thread; sort the lines by time"
	}

	c.lastMS[conversation] = max(timeMS, c.lastMS[conversation])
	c.lastMS[c.key(in, m.Id)] = timeMS
	if isReply {
		c.roots[c.key(in, m.Id)] = conversation
	}
	return 0, ""
}

// deriveID returns an ID that stays the same if lines are added to the file or
// removed from it, which the number of the line would not. The hash of an ID
// outlasts its message, and must not confirm a guess of a deleted text. So the
// ID has only the length of the text.
func (c *checker) deriveID(in room, m *adminpb.ImportedMessage) string {
	id := fmt.Sprintf("%d\n%s\n%d", m.CreateTime.AsTime().UnixMilli(), m.Sender, len(m.Text))
	if !c.has(in, id) {
		return id
	}
	c.repeats[c.key(in, id)]++
	return fmt.Sprint(id, "-", c.repeats[c.key(in, id)])
}

// splitText shortens a text that is too long, and returns further messages with
// the rest.
func splitText(m *adminpb.ImportedMessage) (rest []*adminpb.ImportedMessage) {
	for last := m; len(last.Text) > maxTextBytes; last = rest[len(rest)-1] {
		end := maxTextBytes
		for !utf8.RuneStart(last.Text[end]) {
			end--
		}
		rest = append(rest, &adminpb.ImportedMessage{
			Id:         fmt.Sprint(m.Id, "\npart ", len(rest)+2),
			Sender:     m.Sender,
			System:     m.System,
			CreateTime: m.CreateTime,
			ThreadRoot: m.ThreadRoot,
			Text:       last.Text[end:],
		})
		last.Text = last.Text[:end]
	}
	return rest
}
