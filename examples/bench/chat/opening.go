//go:build unix

package main

import (
	"cmp"
	"sync"

	"google.golang.org/protobuf/proto"

	"example.com/chat/rpc/chatpb"
)

// pageCall is a call with which a page opens a room.
type pageCall struct {
	method  string
	request proto.Message
}

// open subscribes, and returns when the page has loaded a room.
func (p *page) open(roomID string) error {
	read := &marker{room: roomID, isPending: true} // until the page shows messages
	p.mu.Lock()
	p.markers[roomID] = read
	p.mu.Unlock()

	room, err := p.loadRoom(roomID)
	if err != nil {
		return err
	}

	p.mu.Lock()
	read.isPending = false
	if read.seq > room.ReadSeq {
		p.scheduleMarkerLocked(read)
	}
	p.mu.Unlock()

	if p.isLarge {
		return nil
	}

	// A small room shows the read markers of its members.
	members := &chatpb.ListMembersRequest{RoomId: roomID, PageSize: maxSmallRoom}
	_, err = p.call(chatpb.RoomService_ListMembers_FullMethodName, members)
	return err
}

// loadRoom makes the one round of calls with which a page starts, subscribes, and
// shows the messages.
func (p *page) loadRoom(roomID string) (*chatpb.Room, error) {
	newest := &chatpb.ListMessagesRequest{Target: toRoom(roomID), PageSize: historyPage}
	threads := &chatpb.ListThreadsRequest{OnlyFollowed: true, PageSize: largestPage}
	responses, err := p.callConcurrently([]pageCall{
		{chatpb.RoomService_ListRooms_FullMethodName, &chatpb.ListRoomsRequest{PageSize: roomsPage}},
		{chatpb.RoomService_GetRoom_FullMethodName, &chatpb.GetRoomRequest{RoomId: roomID}},
		{chatpb.MessageService_ListMessages_FullMethodName, newest},
		{chatpb.AccountService_GetOwnAccount_FullMethodName, &chatpb.GetOwnAccountRequest{}},
		{chatpb.RoomService_ListThreads_FullMethodName, threads},
		{chatpb.AccountService_ListBlockedAccounts_FullMethodName, &chatpb.ListBlockedAccountsRequest{}},
		{chatpb.ClusterService_GetSettings_FullMethodName, &chatpb.GetSettingsRequest{}},
	})
	if err != nil {
		return nil, err
	}

	var found chatpb.GetRoomResponse
	if err := proto.Unmarshal(responses[1], &found); err != nil {
		return nil, err
	}
	p.showAll(responses[2])

	cursor, _ := findField(responses[0], roomsCursorField) // the version of -before may lack it
	subscription := &chatpb.SubscribeRequest{Cursor: string(cursor), RoomSignals: true}
	if _, err := p.call(chatpb.EventService_Subscribe_FullMethodName, subscription); err != nil {
		return nil, err
	}

	if found.Room.Unread < historyPage {
		return found.Room, nil
	}
	return found.Room, p.loadUnread(found.Room)
}

// loadUnread shows the messages around a read marker that is above the newest ones.
func (p *page) loadUnread(room *chatpb.Room) error {
	const method = chatpb.MessageService_ListMessages_FullMethodName
	target := toRoom(room.Id)
	responses, err := p.callConcurrently([]pageCall{
		{method, &chatpb.ListMessagesRequest{Target: target, PageSize: historyPage, BeforeSeq: room.ReadSeq + 1}},
		{method, &chatpb.ListMessagesRequest{
			Target:   target,
			PageSize: historyPage,
			AfterSeq: room.ReadSeq,
			Order:    chatpb.Order_ORDER_OLDEST_FIRST,
		}},
	})
	if err != nil {
		return err
	}
	for _, response := range responses {
		p.showAll(response)
	}
	return nil
}

// showAll shows the messages in a response of ListMessages.
func (p *page) showAll(response []byte) {
	for number, data := range readFields(response) {
		if number == listMessagesField {
			p.show(parseMessage(data))
		}
	}
}

func (p *page) callConcurrently(calls []pageCall) ([][]byte, error) {
	responses := make([][]byte, len(calls))
	errs := make([]error, len(calls))

	var group sync.WaitGroup
	for i, c := range calls {
		group.Go(func() { responses[i], errs[i] = p.call(c.method, c.request) })
	}
	group.Wait()
	return responses, cmp.Or(errs...)
}
