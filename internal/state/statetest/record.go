package statetest

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/state/fsmpb"
)

// recordPayload returns a command of the application that makes a room keep
// versions, or that changes a message of the last such room. Most holds end soon,
// because they keep accounts from being deleted.
func (g *Generator) recordPayload() proto.Message {
	room := g.recordRoom
	seq := 1 + g.Uint64N(g.messages[room]+1)
	if f := pick(g, g.files); f.seq != 0 && g.IntN(3) == 0 {
		room = f.room
		seq = f.seq
	}

	switch n := g.IntN(12); {
	case n < 2:
		g.recordRoom = pick(g, g.rooms[pick(g, g.Accounts)])
		return &fsmpb.AdminSetRecordKeeping{Room: g.recordRoom, KeepVersions: new(true)}
	case n < 3:
		return &fsmpb.AdminSetRecordKeeping{Room: room, KeepVersions: new(g.IntN(2) == 0)}
	case n < 4 && g.heldRoom == 0:
		g.heldRoom = room
		return &fsmpb.AdminSetRecordKeeping{Room: room, LegalHold: new(true)}
	case n < 5:
		room = g.heldRoom
		g.heldRoom = 0
		return &fsmpb.AdminSetRecordKeeping{Room: room, LegalHold: new(false)}
	case n < 7:
		return &fsmpb.AdminDeleteMessages{Room: room, Seqs: []uint64{seq}}
	default: // some edits change nothing
		return &fsmpb.UpdatePost{Update: &fsmpb.UpdateMessage{Room: room, Seq: seq, Text: fmt.Sprint(g.IntN(3))}}
	}
}
