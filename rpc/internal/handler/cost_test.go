package handler

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/fieldmaskpb"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
)

// TestCosts: what a user does costs about the same in a large product as in a
// small one. The test makes the calls of costRows in both, and compares the
// numbers of requests and of records read. go test -v prints these numbers.
//
// It does not see work in memory, deleted keys that the store skips, or the
// background jobs that a call leaves to the leader.
func TestCosts(t *testing.T) {
	heavy.Only(t)

	// Lists of rooms and subscriptions read all active rooms of their user. The
	// seller reaches this limit in both products.
	state.SetTestRoomLimit(50)
	defer state.SetTestRoomLimit(0)

	fewUsers := 256
	manyUsers := heavy.Choose(8, 64) * fewUsers
	rows, small := measureProduct(t, fewUsers)
	_, large := measureProduct(t, manyUsers)

	for i, row := range rows {
		report := fmt.Sprintf("%v: %v, then %v", row, small[i], large[i])
		if fault := row.findFault(small[i], large[i], manyUsers-fewUsers); fault != "" {
			t.Errorf("%s: %s", report, fault)
		} else if testing.Verbose() {
			t.Log(report)
		}
	}

	for name, method := range schemaMethods(t) {
		if !slices.ContainsFunc(rows, func(r costRow) bool { return r.method() == string(method.Name()) }) {
			t.Errorf("costRows has no %s", name)
		}
	}
}

// costRow is one call of TestCosts. The type of its request selects the method.
type costRow struct {
	caller  productUser
	variant string
	request proto.Message
	growth  growth
}

// findsNothing ends the variant of a row whose list is empty on purpose. Any
// other empty list fails the test, because its cost would prove nothing.
const findsNothing = ", no results"

// growth allows the cost of a call to grow with the product. It has one of two
// limits.
type growth struct {
	maxRecords     int     // in a product of any size, and without further requests
	recordsPerUser float64 // at most, for each further user of the product
}

// flat allows no growth.
var flat growth

// These are all reasons for which a cost may grow. limits.md lists them, too.
var (
	// A search reads 512 names before it continues with those in memory.
	upToNameCache = growth{maxRecords: 1800}

	// The call covers up to 1,000 rooms of the caller, including archived ones.
	upToOwnRooms = growth{maxRecords: 8000}

	// A page of a search merges the active rooms and up to 2,000 archived ones.
	upToRoomGroup = growth{maxRecords: 15_000}

	// An unread count passes up to 10,000 deleted messages, until the user
	// reads the room.
	upToDeletedUnread = growth{maxRecords: 10_100}

	// The deletion of a user's recent messages reads up to 100,000 messages
	// from that time, because they have no index by sender.
	upToRecentMessages = growth{maxRecords: maxRecentMessages + 100}

	// A search reads a word record for each 64 messages that it skips.
	withWordRecords = growth{recordsPerUser: 0.1}

	// A search for a rare word opens each room of the caller.
	withOwnRooms = growth{recordsPerUser: 20}

	// Readers have no list of their own, so the call examines all members.
	withMembers = growth{recordsPerUser: 3}

	// A room that hides its audience has one list of all who have written,
	// whatever their role is, and even if they wrote in a hidden history.
	withWriters = growth{recordsPerUser: 2}

	// An export reads all messages in the rooms of its user, and all reports,
	// because neither have an index by account.
	withMessages = growth{recordsPerUser: 5}
)

// costRows returns the calls of TestCosts, in the order in which they are made.
// The type product describes the users and the rooms.
func costRows(p *product) []costRow {
	var (
		// These users log in with passwords.
		anonymous = productUser{"", withPasswords}
		alice     = productUser{"alice", withDirectory}
		bob       = productUser{"bob", withPasswords}
		owner     = productUser{"owner", withDirectory}
		victim    = productUser{"victim", withDirectory}
		bot       = productUser{"bot", withDirectory}

		// The application authenticates these users.
		largeTenant = productUser{"alice", withTenants}
		smallTenant = productUser{"tina", withTenants}
		customer    = productUser{"alice", withCustomers}
		newcomer    = productUser{"yvonne", withCustomers}
		seller      = productUser{"seller", withCustomers}
		visitor     = productUser{"visitor", withCustomers}
	)

	const (
		banned    = chatpb.MemberRole_MEMBER_ROLE_BANNED
		invited   = chatpb.MemberRole_MEMBER_ROLE_INVITED
		reader    = chatpb.MemberRole_MEMBER_ROLE_READER
		moderator = chatpb.MemberRole_MEMBER_ROLE_MODERATOR

		pinned      = chatpb.MessageFilter_MESSAGE_FILTER_PINNED
		files       = chatpb.MessageFilter_MESSAGE_FILTER_FILES
		mentions    = chatpb.MessageFilter_MESSAGE_FILTER_MENTIONS
		oldestFirst = chatpb.Order_ORDER_OLDEST_FIRST

		mute = chatpb.RestrictionKind_RESTRICTION_KIND_MUTE
		ban  = chatpb.RestrictionKind_RESTRICTION_KIND_BAN
	)

	var (
		hall   = formatRoomID(p.hall)
		thread = formatRoomID(p.thread)
		forum  = formatRoomID(p.forum)
		spam   = formatRoomID(p.spam)
		order  = formatRoomID(p.order)

		inHall    = roomTarget(hall)
		inNews    = roomTarget(formatRoomID(p.news))
		inThread  = roomTarget(thread)
		newThread = &chatpb.Target{To: &chatpb.Target_ThreadRoot{ThreadRoot: &chatpb.MessageId{RoomId: hall, Seq: 2}}}
		toYvonne  = &chatpb.Target{To: &chatpb.Target_User{User: "yvonne"}}

		users    = []string{"alice", "seller", "tina", "yvonne"}
		favorite = &chatpb.NotificationSettings{Favorite: true}
		hour     = durationpb.New(time.Hour)
		slowMode = &fieldmaskpb.FieldMask{Paths: []string{"slow_mode"}}
	)

	return []costRow{
		// Open the chat.
		{alice, "", &chatpb.GetStatusRequest{}, flat},
		{alice, "", &chatpb.GetSettingsRequest{}, flat},
		{alice, "", &chatpb.GetOwnAccountRequest{}, flat},
		{visitor, "first call", &chatpb.GetOwnAccountRequest{}, flat},
		{alice, "", &chatpb.ListRoomsRequest{}, flat},
		{seller, "", &chatpb.ListRoomsRequest{}, flat},
		{seller, "archived", &chatpb.ListRoomsRequest{Archived: true}, flat},
		{alice, "unread", &chatpb.ListRoomsRequest{Unread: true}, flat},
		{seller, "unread", &chatpb.ListRoomsRequest{Unread: true}, flat},
		{victim, "", &chatpb.ListRoomsRequest{}, upToDeletedUnread},
		{alice, "", &chatpb.GetUnreadCountRequest{}, flat},
		{seller, "", &chatpb.GetUnreadCountRequest{}, flat},
		{alice, "", &chatpb.GetRoomRequest{RoomId: hall}, flat},
		{alice, "thread", &chatpb.GetRoomRequest{RoomId: thread}, flat},
		{seller, "by key", &chatpb.GetRoomRequest{RoomKey: "order-alice"}, flat},
		{alice, "", &chatpb.SubscribeRequest{}, flat},
		{seller, "presence", &chatpb.SubscribeRequest{PresenceUsers: users, RoomSignals: true}, flat},
		{alice, "recent cursor", &chatpb.SubscribeRequest{Cursor: p.recentCursor}, flat},
		{seller, "recent cursor", &chatpb.SubscribeRequest{Cursor: p.recentCursor}, flat},
		{smallTenant, "old cursor", &chatpb.SubscribeRequest{Cursor: p.oldCursor}, flat},

		// Read messages.
		{alice, "", &chatpb.ListMessagesRequest{Target: inHall}, flat},
		{customer, "oldest", &chatpb.ListMessagesRequest{Target: inHall, Order: oldestFirst}, flat},
		{alice, "old page", &chatpb.ListMessagesRequest{Target: inHall, BeforeSeq: 100}, flat},
		{alice, "thread", &chatpb.ListMessagesRequest{Target: inThread}, flat},
		{alice, "pinned", &chatpb.ListMessagesRequest{Target: inHall, Filter: pinned}, flat},
		{alice, "files", &chatpb.ListMessagesRequest{Target: inHall, Filter: files}, flat},
		{alice, "mentions", &chatpb.ListMessagesRequest{Target: inHall, Filter: mentions, Order: oldestFirst}, flat},
		{victim, "deleted", &chatpb.ListMessagesRequest{Target: roomTarget(spam)}, flat},
		{newcomer, "hidden history", &chatpb.ListMessagesRequest{Target: roomTarget(forum)}, flat},
		{alice, "", &chatpb.BatchGetMessagesRequest{RoomId: hall, Seqs: []uint64{1, p.openSeq}}, flat},
		{alice, "", &chatpb.ListSavedMessagesRequest{}, flat},
		{customer, "", &chatpb.ListReactionsRequest{RoomId: hall, Seq: 1}, flat},
		{alice, "", &chatpb.ListThreadsRequest{RoomId: hall}, flat},
		{alice, "followed", &chatpb.ListThreadsRequest{OnlyFollowed: true}, flat},
		{alice, "followed in a room", &chatpb.ListThreadsRequest{RoomId: hall, OnlyFollowed: true}, flat},
		{newcomer, "hidden history", &chatpb.ListThreadsRequest{RoomId: forum}, flat},
		{alice, "", &chatpb.BatchGetFileURLsRequest{Uris: []string{p.fileURI}}, flat},
		{alice, "", &chatpb.DownloadFileRequest{Uri: p.fileURI}, flat},

		// Search messages.
		{alice, "common", &chatpb.SearchMessagesRequest{Target: inNews, Words: "hello"}, flat},
		{alice, "rare", &chatpb.SearchMessagesRequest{Target: inNews, Words: "zeppelin"}, withWordRecords},
		{alice, "common, threads", &chatpb.SearchMessagesRequest{Target: inHall, Words: "hello"}, flat},
		{alice, "rare, threads", &chatpb.SearchMessagesRequest{Target: inHall, Words: "zeppelin"}, withWordRecords},
		{alice, "rare, all rooms", &chatpb.SearchMessagesRequest{Words: "zeppelin"}, withWordRecords},
		{alice, "only a sender", &chatpb.SearchMessagesRequest{Target: inNews, Sender: "bob"}, withWordRecords},
		{smallTenant, "all rooms", &chatpb.SearchMessagesRequest{Words: "hello"}, flat},
		{seller, "common, all rooms", &chatpb.SearchMessagesRequest{Words: "parcel"}, upToRoomGroup},
		{seller, "rare, all rooms", &chatpb.SearchMessagesRequest{Words: "zeppelin"}, withOwnRooms},

		// Find users and rooms.
		{alice, "", &chatpb.ListAccountsRequest{}, flat},
		{alice, "common", &chatpb.ListAccountsRequest{Pattern: "smith"}, flat},
		{alice, "rare", &chatpb.ListAccountsRequest{Pattern: "yvo"}, upToNameCache},
		{alice, "wildcard", &chatpb.ListAccountsRequest{Pattern: "y*ne"}, upToNameCache},
		{bob, "whole name", &chatpb.ListAccountsRequest{Pattern: "yvonne"}, flat},
		{largeTenant, "common", &chatpb.ListAccountsRequest{Pattern: "smith"}, flat},
		{largeTenant, "rare", &chatpb.ListAccountsRequest{Pattern: "yvo"}, upToNameCache},
		{smallTenant, "common elsewhere", &chatpb.ListAccountsRequest{Pattern: "smith"}, flat},
		{customer, "", &chatpb.ListAccountsRequest{Pattern: "sell"}, flat},
		{seller, "", &chatpb.ListAccountsRequest{Pattern: "yvo"}, upToOwnRooms},
		{alice, "", &chatpb.BatchGetAccountsRequest{Names: users}, flat},
		{customer, "", &chatpb.BatchGetAccountsRequest{Names: users}, flat},
		{seller, "", &chatpb.BatchGetAccountsRequest{Names: users}, flat},
		{customer, "", &chatpb.BatchGetPresencesRequest{Users: users}, flat},
		{seller, "", &chatpb.BatchGetPresencesRequest{Users: users}, flat},
		{alice, "", &chatpb.SearchRoomsRequest{}, flat},
		{alice, "common", &chatpb.SearchRoomsRequest{Pattern: "club"}, flat},
		{alice, "rare", &chatpb.SearchRoomsRequest{Pattern: "hal"}, upToNameCache},
		{bob, "whole name", &chatpb.SearchRoomsRequest{Pattern: "hall"}, flat},

		// List members, and complete mentions.
		{alice, "", &chatpb.ListMembersRequest{RoomId: hall}, flat},
		{alice, "common", &chatpb.ListMembersRequest{RoomId: hall, Pattern: "smith"}, flat},
		{alice, "rare", &chatpb.ListMembersRequest{RoomId: hall, Pattern: "yvo"}, upToNameCache},
		{alice, "moderators", &chatpb.ListMembersRequest{RoomId: hall, Role: moderator}, flat},
		{alice, "readers", &chatpb.ListMembersRequest{RoomId: hall, Role: reader}, withMembers},
		{owner, "invited", &chatpb.ListMembersRequest{RoomId: forum, Role: invited}, flat},
		{owner, "banned", &chatpb.ListMembersRequest{RoomId: spam, Role: banned}, flat},
		{owner, "banned, rare", &chatpb.ListMembersRequest{RoomId: spam, Role: banned, Pattern: "yvo"}, upToNameCache},
		{customer, "", &chatpb.ListMembersRequest{RoomId: hall}, flat},
		{customer, "common", &chatpb.ListMembersRequest{RoomId: hall, Pattern: "smith"}, flat},
		{customer, "rare", &chatpb.ListMembersRequest{RoomId: hall, Pattern: "yvo"}, upToNameCache},
		{customer, "moderators", &chatpb.ListMembersRequest{RoomId: hall, Role: moderator}, withWriters},
		{customer, "invited" + findsNothing, &chatpb.ListMembersRequest{RoomId: hall, Role: invited}, flat},
		{customer, "banned" + findsNothing, &chatpb.ListMembersRequest{RoomId: hall, Role: banned}, flat},
		{newcomer, "hidden history", &chatpb.ListMembersRequest{RoomId: forum}, withWriters},
		{newcomer, "hidden history, rare", &chatpb.ListMembersRequest{RoomId: forum, Pattern: "yvo"}, upToNameCache},

		// Send and change messages.
		{alice, "", &chatpb.MarkReadRequest{RoomId: hall, Seq: p.openSeq}, flat},
		{alice, "thread", &chatpb.MarkReadRequest{RoomId: thread, Seq: 100}, flat},
		{alice, "", &chatpb.SendRequest{Target: inHall, Text: "hi", ReplyTo: 1}, flat},
		{customer, "mentions", &chatpb.SendRequest{Target: inHall, Text: "hi", Mentions: users}, flat},
		{owner, "unseen", &chatpb.SendRequest{Target: inHall, Text: "hi", SeenSeq: new(uint64(1))}, flat},
		{owner, "everyone", &chatpb.SendRequest{Target: inHall, Text: "hi", MentionsEveryone: true}, flat},
		{alice, "thread", &chatpb.SendRequest{Target: inThread, Text: "hi"}, flat},
		{alice, "new thread", &chatpb.SendRequest{Target: newThread, Text: "hi"}, flat},
		{largeTenant, "new direct room", &chatpb.SendRequest{Target: toYvonne, Text: "hi"}, flat},
		{customer, "archived room", &chatpb.SendRequest{Target: roomTarget(order), Text: "hi"}, flat},
		{alice, "", &chatpb.ConnectRequest{Sends: []*chatpb.SendRequest{newSendRequest(p.hall, "hi")}}, flat},
		{seller, "", &chatpb.SendSignalRequest{Target: roomTarget(order), Name: "typing"}, flat},
		{seller, "", &chatpb.UploadFileRequest{Name: "bill", SizeBytes: 1, Data: []byte("x")}, flat},
		{bot, "", &chatpb.AppendMessageRequest{RoomId: hall, Seq: p.openSeq, Offset: 1, Text: "x"}, flat},
		{owner, "", &chatpb.StopMessageRequest{RoomId: hall, Seq: p.openSeq}, flat},
		{bob, "", &chatpb.UpdateMessageRequest{RoomId: hall, Seq: 1, Text: "hi", Mentions: users}, flat},
		{alice, "", &chatpb.ReactRequest{RoomId: hall, Seq: 1, Key: "👍"}, flat},
		{owner, "clear", &chatpb.ReactRequest{RoomId: hall, Seq: 1, Key: "👍", Remove: true, Everybody: true}, flat},
		{owner, "", &chatpb.PinMessageRequest{RoomId: hall, Seq: 2}, flat},
		{alice, "", &chatpb.SaveMessageRequest{RoomId: hall, Seq: 2}, flat},
		{alice, "", &chatpb.ReportMessageRequest{RoomId: hall, Seq: 1, Reason: "rude"}, flat},
		{alice, "", &chatpb.HideMessagesRequest{RoomId: hall, Seqs: []uint64{1}}, flat},
		{bob, "", &chatpb.DeleteMessagesRequest{RoomId: hall, Seqs: []uint64{1}}, flat},

		// Moderate.
		{owner, "mute", &chatpb.RestrictRequest{RoomId: hall, User: "yvonne", Kind: mute, Duration: hour}, flat},
		{owner, "lift", &chatpb.RestrictRequest{RoomId: hall, User: "yvonne", Kind: mute, Lift: true}, flat},
		{owner, "ban", &chatpb.RestrictRequest{RoomId: spam, User: "tina", Kind: ban, Duration: hour}, flat},
		{owner, "", &chatpb.ListRestrictionsRequest{RoomId: spam}, flat},
		{owner, "mutes", &chatpb.ListRestrictionsRequest{RoomId: formatRoomID(p.news)}, flat},
		{owner, "recent", &chatpb.DeleteMessagesRequest{RoomId: hall, User: "yvonne", MaxAge: hour}, upToRecentMessages},
		{bob, "slow mode", &chatpb.UpdateRoomRequest{RoomId: hall, Rules: &chatpb.Rules{}, RulesMask: slowMode}, flat},

		// Change rooms.
		{alice, "", &chatpb.CreateRoomRequest{Name: "garden"}, flat},
		{largeTenant, "", &chatpb.OpenDirectRoomRequest{Name: "seller"}, flat},
		{alice, "", &chatpb.UpdateNotificationSettingsRequest{RoomId: hall, NotificationSettings: favorite}, flat},
		{seller, "", &chatpb.ArchiveRoomRequest{RoomId: order}, flat},
		{seller, "restore", &chatpb.ArchiveRoomRequest{RoomId: order, Restore: true}, flat},
		{alice, "", &chatpb.LeaveRoomRequest{RoomId: hall}, flat},
		{alice, "", &chatpb.JoinRoomRequest{Room: &chatpb.JoinRoomRequest_Name{Name: "hall"}}, flat},
		{bob, "invite", &chatpb.SetRoleRequest{RoomId: forum, User: "seller", Role: invited}, flat},
		{owner, "ban", &chatpb.SetRoleRequest{RoomId: hall, User: "yvonne", Role: banned}, flat},
		{owner, "", &chatpb.UpdateRoomRequest{RoomId: hall, Name: new("lobby")}, flat},
		{owner, "rules", &chatpb.UpdateRoomRequest{RoomId: forum, Rules: &chatpb.Rules{Invite: moderator}}, flat},
		{owner, "", &chatpb.PreviewChangeRequest{Change: &chatpb.PreviewChangeRequest_LeaveRoom{
			LeaveRoom: &chatpb.LeaveRoomRequest{RoomId: hall},
		}}, flat},
		{alice, "", &chatpb.GetOperationRequest{Id: "00000000000000000000000000"}, flat},
		{alice, "", &chatpb.CancelOperationRequest{Id: "00000000000000000000000000"}, flat},
		{owner, "", &chatpb.LeaveRoomRequest{RoomId: forum}, flat},

		// Manage the account.
		{anonymous, "", &chatpb.RegisterRequest{Name: "zoe", Password: testPassword}, flat},
		{anonymous, "", &chatpb.LoginRequest{Name: "seller", Password: testPassword}, flat},
		{anonymous, "", &chatpb.CreateGuestRequest{}, flat},
		{seller, "", &chatpb.UpdateAccountRequest{HidePresence: new(true)}, flat},
		{customer, "", &chatpb.BlockAccountRequest{User: "seller"}, flat},
		{alice, "", &chatpb.ListBlockedAccountsRequest{}, flat},
		{alice, "", &chatpb.ListSessionsRequest{}, flat},
		{alice, "", &chatpb.UpdateSessionRequest{PushToken: new("token")}, flat},
		{alice, "", &chatpb.ExportAccountRequest{}, withMessages},
		{alice, "", &chatpb.LogoutRequest{All: true}, flat},
		{bob, "", &chatpb.ChangePasswordRequest{OldPassword: testPassword, NewPassword: "battery staple"}, flat},

		// Delete what the other rows need.
		{alice, "", &chatpb.DeleteAccountRequest{Password: testPassword, Erase: true}, flat},
		{productUser{"seller", withPasswords}, "", &chatpb.DeleteAccountRequest{Password: testPassword}, upToOwnRooms},
		{owner, "", &chatpb.DeleteRoomRequest{RoomId: hall}, flat},
	}
}

// measureProduct fills a product, and returns its rows and their costs.
func measureProduct(t *testing.T, users int) (rows []costRow, costs []callCost) {
	synctest.Test(t, func(t *testing.T) {
		p := newProduct(t, users)
		rows = costRows(p)

		// The first search for a name reads all names into memory.
		for _, row := range rows {
			if _, isSearch := row.request.(interface{ GetPattern() string }); isSearch {
				p.measure(row)
			}
		}

		for _, row := range rows {
			costs = append(costs, p.measure(row))
		}
	})
	return rows, costs
}

// findFault compares the costs of a call in two products. It returns "" if they
// are as the row says.
func (r costRow) findFault(small, large callCost, addedUsers int) string {
	// A call can take a slightly different path, as in a room that has more
	// than state.MaxMembersWithEvents members.
	tolerance := max(10, small.records/5)

	addedRecords := large.records - small.records
	allowedRecords := int(r.growth.recordsPerUser * float64(addedUsers))
	isUnlimited := r.growth.recordsPerUser > 0
	switch {
	case small.err != nil || large.err != nil:
		return "the call must succeed"
	case !isUnlimited && large.requests > small.requests:
		return "the number of requests grows"
	case r.growth == flat && addedRecords > tolerance:
		return "the cost grows; fix that, or give the row a reason"
	case r.growth != flat && addedRecords <= 0:
		return "the cost no longer grows; mark the row as flat"
	case r.growth.maxRecords > 0 && large.records > r.growth.maxRecords:
		return "the cost grows further than its reason explains"
	case isUnlimited && addedRecords > allowedRecords:
		return "the cost grows faster than its reason explains"
	default:
		return ""
	}
}

// method returns the name of the method without its service.
func (r costRow) method() string {
	return strings.TrimSuffix(string(proto.MessageName(r.request).Name()), "Request")
}

func (r costRow) String() string {
	return fmt.Sprintf("%s(%s) by %q with %s", r.method(), r.variant, r.caller.name, r.caller.setup)
}
