//go:build unix

package main

import (
	"cmp"
	"fmt"
	"slices"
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
	if err := p.loadMessages(room); err != nil {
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

// loadRoom makes the calls that precede the messages.
func (p *page) loadRoom(roomID string) (*chatpb.Room, error) {
	ownAccount := pageCall{chatpb.AccountService_GetOwnAccount_FullMethodName, &chatpb.GetOwnAccountRequest{}}
	settings := pageCall{chatpb.ClusterService_GetSettings_FullMethodName, &chatpb.GetSettingsRequest{}}
	if _, err := p.callConcurrently([]pageCall{ownAccount, settings}); err != nil {
		return nil, err
	}

	data, err := p.call(chatpb.RoomService_ListRooms_FullMethodName, &chatpb.ListRoomsRequest{PageSize: roomsPage})
	if err != nil {
		return nil, err
	}
	var list chatpb.ListRoomsResponse
	if err := proto.Unmarshal(data, &list); err != nil {
		return nil, err
	}
	i := slices.IndexFunc(list.Rooms, func(r *chatpb.Room) bool { return r.Id == roomID })
	if i < 0 {
		return nil, fmt.Errorf("the room %s is not among the first %d rooms of its member", roomID, roomsPage)
	}

	cursor, _ := findField(data, roomsCursorField) // the version of -before may lack it
	subscription := &chatpb.SubscribeRequest{Cursor: string(cursor), RoomSignals: true}
	threads := &chatpb.ListThreadsRequest{OnlyFollowed: true, PageSize: largestPage}
	_, err = p.callConcurrently([]pageCall{
		{chatpb.EventService_Subscribe_FullMethodName, subscription},
		{chatpb.RoomService_ListThreads_FullMethodName, threads},
		{chatpb.AccountService_ListBlockedAccounts_FullMethodName, &chatpb.ListBlockedAccountsRequest{}},
		ownAccount,
	})
	return list.Rooms[i], err
}

// loadMessages shows the messages around the read marker.
func (p *page) loadMessages(room *chatpb.Room) error {
	const method = chatpb.MessageService_ListMessages_FullMethodName
	target := toRoom(room.Id)
	calls := []pageCall{
		{method, &chatpb.ListMessagesRequest{Target: target, PageSize: historyPage, BeforeSeq: room.ReadSeq + 1}},
	}
	if room.Unread > 0 {
		calls = append(calls, pageCall{method, &chatpb.ListMessagesRequest{
			Target:   target,
			PageSize: historyPage,
			AfterSeq: room.ReadSeq,
			Order:    chatpb.Order_ORDER_OLDEST_FIRST,
		}})
	}

	responses, err := p.callConcurrently(calls)
	if err != nil {
		return err
	}
	for _, response := range responses {
		for number, data := range readFields(response) {
			if number == listMessagesField {
				p.show(parseMessage(data))
			}
		}
	}
	return nil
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
