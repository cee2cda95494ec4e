package handler

import (
	"sync/atomic"
	"testing"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/types/known/timestamppb"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/adminpb"
)

// TestImportMessages_LargeRoom: a request without members does not read the 1,200
// members of its room.
func TestImportMessages_LargeRoom(t *testing.T) {
	heavy.Only(t)
	c := newCrowd(t)
	var records atomic.Int64
	c.state.CountReads(&records)

	response := must.Get(hostService{Service: c.Service}.ImportMessages(t.Context(), &adminpb.ImportMessagesRequest{
		RoomId:   formatRoomID(c.lobby),
		Messages: []*adminpb.ImportedMessage{{Id: "1", Sender: "author", Text: "hi", CreateTime: timestamppb.Now()}},
	}))
	assert.Equal(t, 1, response.Added, "%v", response)
	assert.True(t, records.Load() < 200, "the import read %d records", records.Load())
}
