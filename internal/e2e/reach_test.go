package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"

	"example.com/chat"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// companies is a product with two companies, which share the user "helper". The
// names and texts of Globex all contain "globex".
type companies struct {
	*chattest.Cluster
	joe          *client.Client // of Acme
	acme, globex client.Room
}

func newCompanies(t *testing.T, configure func(*chat.Options)) companies {
	names := map[string]string{
		"joe": "Joe", "u2": "Bob Roy", "u3": "Bob Lee", "helper": "Helper",
		"globex-bob": "Bob of globex", "globex-absent": "Bob of globex",
	}
	c := companies{Cluster: newIdentityCluster(t, func(o *chat.Options) {
		o.LookupUser = func(_ context.Context, id string) (chat.Identity, error) {
			if names[id] == "" {
				return chat.Identity{}, nil
			}
			return chat.Identity{ID: id, DisplayName: names[id]}, nil
		}
		configure(o)
	})}

	ensure := func(key string, members ...string) client.Room {
		return must.Get(c.Nodes[0].Admin().EnsureRoom(t.Context(), admin.Room{Key: key, Members: members}))
	}
	c.globex = ensure("globex-key", "globex-bob", "helper")
	c.acme = ensure("acme", "joe", "u2", "u3", "helper")
	c.joe = c.Client("joe")
	return c
}

// actAs returns the application's client for a user.
func (c companies) actAs(t *testing.T, user string) *client.Client {
	local := must.Get(c.Nodes[0].Client(t.Context(), user))
	t.Cleanup(func() { _ = local.Close() })
	return local
}

// reachProbes has, for each method, the fields of the requests with which a user
// aims at another company. $USER, $ROOM, $KEY, $NAME and $FILE belong to that
// company. The user owns the rooms $OWN and $PUBLIC. $TARGET is each kind of
// Target.
var reachProbes = map[protoreflect.Name][]string{
	"Register":            {`"name": "$USER", "password": "a long password"`},
	"Login":               {`"name": "$USER", "password": "a long password"`},
	"CreateGuest":         {``},
	"Logout":              {`"sessionId": "1"`},
	"ChangePassword":      {``},
	"DeleteAccount":       {``},
	"ExportAccount":       {``},
	"ListAccounts":        {``, `"pattern": "$USER"`, `"pattern": "Bob"`, `"pattern": "*", "pageSize": 1`},
	"GetOwnAccount":       {``},
	"BatchGetAccounts":    {`"names": ["$USER", "helper"]`},
	"BatchGetPresences":   {`"users": ["$USER"]`},
	"UpdateAccount":       {`"data": "x"`},
	"BlockAccount":        {`"user": "$USER"`, `"user": "$USER", "remove": true`},
	"ListBlockedAccounts": {``},
	"ListSessions":        {``},
	"UpdateSession":       {`"label": "x"`},
	"GetOperation":        {`"id": "00VHNCZB000000000000000000"`},
	"CancelOperation":     {`"id": "00000000000000000000000000"`},

	"OpenDirectRoom": {`"name": "$USER"`},
	"CreateRoom":     {`"name": "$NAME"`, `"name": "$NAME", "kind": "ROOM_KIND_PUBLIC"`},
	"GetRoom":        {`"roomId": "$ROOM"`, `"roomKey": "$KEY"`},
	"UpdateRoom": {
		`"roomId": "$ROOM", "topic": "x"`,
		`"roomId": "$ROOM", "name": "other"`,
		`"roomId": "$OWN", "name": "$NAME"`,
		`"roomId": "$PUBLIC", "name": "$NAME"`,
	},
	"DeleteRoom":  {`"roomId": "$ROOM"`},
	"JoinRoom":    {`"roomId": "$ROOM"`, `"name": "$NAME"`},
	"LeaveRoom":   {`"roomId": "$ROOM"`},
	"ArchiveRoom": {`"roomId": "$ROOM"`},
	"Restrict": {
		`"roomId": "$OWN", "user": "$USER", "kind": "RESTRICTION_KIND_MUTE"`,
		`"roomId": "$OWN", "user": "$USER", "kind": "RESTRICTION_KIND_BAN"`,
		`"roomId": "$ROOM", "user": "$USER", "kind": "RESTRICTION_KIND_BAN", "lift": true`,
	},
	"ListRestrictions": {`"roomId": "$ROOM"`, `"roomId": "$OWN", "user": "$USER"`},
	"SetRole": {
		`"roomId": "$OWN", "user": "$USER", "role": "MEMBER_ROLE_INVITED"`,
		`"roomId": "$OWN", "user": "$USER", "role": "MEMBER_ROLE_BANNED"`,
		`"roomId": "$OWN", "user": "$USER", "role": "MEMBER_ROLE_OWNER"`,
		`"roomId": "$ROOM", "user": "helper", "role": "MEMBER_ROLE_NONE"`,
		`"roomId": "$ROOM", "user": "$USER", "role": "MEMBER_ROLE_BANNED"`,
	},
	"PreviewChange": {
		`"leaveRoom": {"roomId": "$ROOM"}`,
		`"deleteRoom": {"roomId": "$ROOM"}`,
		`"updateRoom": {"roomId": "$PUBLIC", "name": "$NAME"}`,
		`"setRole": {"roomId": "$OWN", "user": "$USER", "role": "MEMBER_ROLE_BANNED"}`,
		`"setRole": {"roomId": "$ROOM", "user": "helper", "role": "MEMBER_ROLE_NONE"}`,
	},
	"ListRooms":                  {``, `"archived": true`, `"unread": true`},
	"GetUnreadCount":             {``},
	"SearchRooms":                {``, `"pattern": "$NAME"`},
	"ListMembers":                {`"roomId": "$ROOM"`, `"roomId": "$OWN", "pattern": "$USER"`},
	"ListThreads":                {`"onlyFollowed": true`, `"roomId": "$ROOM"`},
	"UpdateNotificationSettings": {`"roomId": "$ROOM", "notificationSettings": {}`},

	"Send": {
		`$TARGET, "text": "x"`,
		`"target": {"roomId": "$OWN"}, "text": "x", "mentions": ["$USER"]`,
		`"target": {"roomId": "$OWN"}, "attachments": [{"uri": "$FILE"}]`,
	},
	"UpdateMessage": {
		`"roomId": "$ROOM", "seq": 1, "text": "x"`,
		`"roomId": "$OWN", "seq": 1, "text": "x", "mentions": ["$USER"]`,
	},
	"AppendMessage":    {`"roomId": "$ROOM", "seq": 1, "text": "x"`},
	"StopMessage":      {`"roomId": "$ROOM", "seq": 1`},
	"ListMessages":     {`$TARGET`},
	"BatchGetMessages": {`"roomId": "$ROOM", "seqs": [1]`},
	"SearchMessages":   {`$TARGET, "words": "plans"`, `"words": "plans"`, `"sender": "$USER"`},
	"DeleteMessages": {
		`"roomId": "$ROOM", "seqs": [1]`,
		`"roomId": "$OWN", "user": "$USER", "maxAge": "60s"`,
	},
	"React":             {`"roomId": "$ROOM", "seq": 1, "key": "👍"`},
	"ListReactions":     {`"roomId": "$ROOM", "seq": 1`},
	"PinMessage":        {`"roomId": "$ROOM", "seq": 1`},
	"SaveMessage":       {`"roomId": "$ROOM", "seq": 1`},
	"ListSavedMessages": {``},
	"ReportMessage":     {`"roomId": "$ROOM", "seq": 1, "reason": "x"`},
	"HideMessages":      {`"roomId": "$ROOM", "seqs": [1]`},
	"MarkRead":          {`"roomId": "$ROOM", "seq": 1`},

	"Subscribe":  {`"presenceUsers": ["$USER"], "roomSignals": true`},
	"Connect":    {`"sends": [{$TARGET, "text": "x"}]`},
	"SendSignal": {`$TARGET, "name": "typing"`},

	"UploadFile":       {`"roomId": "$ROOM", "name": "x", "sizeBytes": 1, "data": "eA=="`},
	"DownloadFile":     {`"uri": "$FILE"`},
	"BatchGetFileURLs": {`"uris": ["$FILE"]`},

	"GetStatus":   {``},
	"GetSettings": {``},
}

// probeGoal has the values for the variables of reachProbes.
type probeGoal struct{ user, room, key, name, file string }

// TestReach_AllMethods aims each method at the users and rooms of another
// company. It expects the same responses as for names that do not exist, and
// neither an event nor a notification in that company.
func TestReach_AllMethods(t *testing.T) {
	// Users read the errors of a hook, which may repeat what the hook has seen.
	closeRooms := func(_ context.Context, a chat.Action) error {
		if a.User == "joe" && a.RoomID != "" && a.RoomName != "own" {
			return chat.Reject(a.RoomName + " is closed")
		}
		return nil
	}

	for name, configure := range map[string]func(*chat.Options){
		"default":                 func(*chat.Options) {},
		"UsersStartConversations": func(o *chat.Options) { o.UsersStartConversations = true },
		"Authorizer":              func(o *chat.Options) { o.Authorizer = closeRooms },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { probeAllMethods(t, configure) })
		})
	}
}

func probeAllMethods(t *testing.T, configure func(*chat.Options)) {
	ctx := t.Context()
	checkRecipients := func(ctx context.Context, node *chat.Node, events []chat.Event) error {
		for _, e := range events {
			for r, err := range node.Recipients(ctx, e) {
				if err == nil && strings.Contains(r.User, "globex") {
					t.Errorf("%s is notified of %+v", r.User, e)
				}
			}
		}
		return nil
	}
	c := newCompanies(t, func(o *chat.Options) {
		configure(o)
		o.Sinks = map[string]chat.Sink{"push": {Deliver: checkRecipients}}
	})

	own := must.Get(c.actAs(t, "joe").CreatePrivateRoom(ctx, "own"))
	must.Get(c.joe.Send(ctx, client.ToRoom(own.ID), client.Draft{Text: "hello"}))
	ownPublic := must.Get(c.actAs(t, "joe").CreateRoom(ctx, "lobby"))
	public := must.Get(c.actAs(t, "globex-bob").CreateRoom(ctx, "general"))
	bob := c.Client("globex-bob")
	file := must.Get(bob.Upload(ctx, strings.NewReader("globex"), client.UploadOptions{Name: "globex.txt"}))
	must.Get(bob.Send(ctx, client.ToRoom(c.globex.ID), client.Draft{Text: "globex plans"}))
	must.Get(bob.Send(ctx, client.ToRoom(public.ID), client.Draft{Text: "globex", Attachments: []client.Attachment{file}}))
	events := must.Get(bob.Subscribe(ctx, client.SubscribeOptions{RoomSignals: true}))

	missing := probeGoal{"nobody", "r99999", "no-key", "no-name", file.URI[:len(file.URI)-8] + "22222222"}
	hidden := []probeGoal{
		{"globex-bob", c.globex.ID, "globex-key", "general", file.URI},
		{"globex-absent", public.ID, "globex-key", "general", file.URI},
	}
	conn := dialRaw(t, c.Cluster, c.Nodes[0]).cc
	for _, method := range userMethods() {
		probes := expandTargets(reachProbes[method.Name()])
		if len(probes) == 0 {
			t.Errorf("%s is not classified: add each way in which it names a user or a room to reachProbes", method.FullName())
		}

		for _, probe := range probes {
			probe = strings.NewReplacer("$OWN", own.ID, "$PUBLIC", ownPublic.ID).Replace(probe)
			want := missing.call(t, conn, method, probe)
			assert.NotContains(t, want, "globex", "%s {%s}", method.Name(), probe)
			if !strings.Contains(probe, "$") {
				continue
			}

			assert.NotContains(t, want, "InvalidArgument", "%s {%s} tests nothing", method.Name(), probe)
			for _, goal := range hidden {
				if got := goal.call(t, conn, method, probe); got != want {
					t.Errorf("%s {%s} with %v:\ngot  %s\nwant %s", method.Name(), probe, goal, got, want)
				}
			}
		}
	}

	wait, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if e, err := events.Next(wait); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("the other company receives %+v, %v", e, err)
	}
	assert.Zero(t, must.Get(c.actAs(t, "helper").Accounts(ctx, "globex-absent")))
}

// TestReach_LargeRoom puts the users of both companies and a visitor into one
// large room. No method and no event may name a silent member of that room to an
// ordinary member, or treat such a member differently from a missing user.
func TestReach_LargeRoom(t *testing.T) {
	for name, test := range map[string]struct {
		caller    string
		configure func(*chat.Options)
		shrinks   bool
	}{
		"customer":    {"joe", func(*chat.Options) {}, false},
		"visitor":     {"visitor", func(o *chat.Options) { o.PublicDirectory = true }, false},
		"shrunk room": {"joe", func(*chat.Options) {}, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { probeLargeRoom(t, test.caller, test.configure, test.shrinks) })
		})
	}
}

// newLargeRoom returns companies that share a room of 150 members. Its first
// message is from "writer", and all members whose names contain "globex" are
// silent.
func newLargeRoom(t *testing.T, configure func(*chat.Options)) (companies, client.Room) {
	ctx := t.Context()
	c := newCompanies(t, func(o *chat.Options) {
		authenticate := o.Authenticator
		o.Authenticator = func(ctx context.Context) (chat.Identity, error) {
			user, err := authenticate(ctx)
			user.Guest = user.ID == "visitor"
			return user, err
		}
		o.LookupUser = nil
		configure(o)
	})
	must.Get(c.Client("visitor").OwnAccount(ctx))

	members := []string{"globex-bob", "globex-absent"}
	for i := range 145 {
		members = append(members, fmt.Sprint("globex-", i))
	}
	members = append(members, "writer", "joe", "visitor")

	var room client.Room
	for part := range slices.Chunk(members, 100) {
		room = must.Get(c.Nodes[0].Admin().EnsureRoom(ctx, admin.Room{Key: "news", Members: part}))
	}
	must.Get(c.Client("writer").Send(ctx, client.ToRoom(room.ID), client.Draft{Text: "our plans"}))
	return c, room
}

func probeLargeRoom(t *testing.T, caller string, configure func(*chat.Options), shrinks bool) {
	ctx := t.Context()
	c, room := newLargeRoom(t, configure)
	app := c.Nodes[0].Admin()
	for i := 4; shrinks && i < 145; i++ {
		must.Do(app.RemoveMembers(ctx, room.ID, fmt.Sprint("globex-", i)))
	}

	live := must.Get(c.Client(caller).Subscribe(ctx, client.SubscribeOptions{RoomSignals: true}))
	must.Get(c.Client("writer").Send(ctx, client.ToRoom(room.ID), client.Draft{Text: "begin"}))
	cursor := must.Get(live.Next(ctx)).Cursor

	// The audience is online, reads, comes and goes.
	bob := c.Client("globex-bob")
	must.Get(bob.Subscribe(ctx, client.SubscribeOptions{}))
	must.Do(bob.MarkRead(ctx, room.ID, 1))
	must.Get(app.EnsureRoom(ctx, admin.Room{Key: "news", Members: []string{"globex-new"}}))
	must.Do(c.Client("globex-1").LeaveRoom(ctx, room.ID))
	for user, role := range map[string]chatpb.MemberRole{
		"globex-2": chatpb.MemberRole_MEMBER_ROLE_BANNED,
		"globex-3": chatpb.MemberRole_MEMBER_ROLE_MODERATOR,
	} {
		must.Get(app.SetRole(ctx, &adminpb.SetRoleRequest{RoomId: room.ID, User: user, Role: role}))
	}

	conn := dialRaw(t, c.Cluster, c.Nodes[0]).cc
	call := func(user string, method protoreflect.MethodDescriptor, probe string) string {
		// A probe may have left the room.
		must.Get(app.EnsureRoom(ctx, admin.Room{Key: "news", Members: []string{caller}}))
		return probeGoal{user, room.ID, "news", "no-name", "no-file"}.callAs(t, caller, conn, method, probe)
	}
	for _, method := range userMethods() {
		if method.Name() == "DeleteAccount" || method.Name() == "Logout" { // they name nobody
			continue
		}

		for _, probe := range expandTargets(slices.Concat(reachProbes[method.Name()], audienceProbes[method.Name()])) {
			probe = strings.NewReplacer("$OWN", room.ID, "$PUBLIC", room.ID).Replace(probe)
			want := call("nobody", method, probe)
			assert.NotContains(t, want, "globex", "%s {%s}", method.Name(), probe)
			if !strings.Contains(probe, "$USER") {
				continue
			}

			for _, silent := range []string{"globex-bob", "globex-1", "globex-2", "globex-3"} {
				assert.Equal(t, want, call(silent, method, probe), "%s {%s} with %s", method.Name(), probe, silent)
			}
		}
	}

	// A resumed subscription has only the events since the last join.
	must.Get(app.EnsureRoom(ctx, admin.Room{Key: "news", Members: []string{caller, "globex-last"}}))

	// The mentions of the probes are now part of the history.
	history := call("", messageMethod("ListMessages"), `"target": {"roomId": "$ROOM"}`)
	assert.Contains(t, history, "begin")
	assert.NotContains(t, history, "globex")

	resumed := must.Get(c.Client(caller).Subscribe(ctx, client.SubscribeOptions{Cursor: cursor}))
	for _, events := range []*client.Subscription{live, resumed} {
		wait, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()

		count := 0
		for e, err := events.Next(wait); err == nil; e, err = events.Next(wait) {
			assert.NotContains(t, string(must.Get(json.Marshal(e))), "globex")
			count++
		}
		assert.NotZero(t, count)
	}
}

// audienceProbes adds to reachProbes what only a member of the room can try.
var audienceProbes = map[protoreflect.Name][]string{
	"ListMembers": {
		`"roomId": "$ROOM", "role": "MEMBER_ROLE_BANNED"`,
		`"roomId": "$ROOM", "role": "MEMBER_ROLE_MODERATOR"`,
		`"roomId": "$ROOM", "pattern": "*"`,
	},
	"Send":          {`"target": {"threadRoot": {"roomId": "$ROOM", "seq": 1}}, "text": "x", "mentions": ["$USER"]`},
	"UpdateMessage": {`"roomId": "$ROOM", "seq": 3, "text": "x", "mentions": ["$USER"]`},
}

func messageMethod(name protoreflect.Name) protoreflect.MethodDescriptor {
	return chatpb.File_raftchat_v1_message_proto.Services().ByName("MessageService").Methods().ByName(name)
}

// TestReach_LargeRoomWriters expects that an ordinary member of a large room
// finds, mentions and blocks its writers, and that a moderator and a company
// with UsersStartConversations see everybody.
func TestReach_LargeRoomWriters(t *testing.T) {
	members := func(t *testing.T, user *client.Client, room client.Room) (names []string) {
		for _, m := range collect(t, user.Members(t.Context(), room.ID)) {
			names = append(names, m.Name)
		}
		return names
	}

	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		c, room := newLargeRoom(t, func(*chat.Options) {})
		assert.Equal(t, []string{"writer"}, members(t, c.joe, room))
		assert.Equal(t, 1, len(must.Get(c.joe.Accounts(ctx, "writer"))))

		draft := client.Draft{Text: "hello", Mentions: []string{"writer", "globex-bob"}}
		sent := must.Get(c.joe.Send(ctx, client.ToRoom(room.ID), draft))
		assert.Equal(t, []string{"writer"}, must.Get(c.joe.Messages(ctx, room.ID, sent.Seq))[0].Mentions)
		assert.NoError(t, c.joe.Block(ctx, "writer"))

		promotion := &adminpb.SetRoleRequest{RoomId: room.ID, User: "joe", Role: chatpb.MemberRole_MEMBER_ROLE_MODERATOR}
		must.Get(c.Nodes[0].Admin().SetRole(ctx, promotion))
		assert.Equal(t, 150, len(members(t, c.joe, room)))
		assert.NoError(t, c.joe.Ban(ctx, room.ID, "globex-bob"))
	})

	synctest.Test(t, func(t *testing.T) {
		c, room := newLargeRoom(t, func(o *chat.Options) { o.UsersStartConversations = true })
		assert.Equal(t, 150, len(members(t, c.joe, room)))
		assert.Equal(t, []string{"writer"}, members(t, c.Client("visitor"), room))
	})
}

// userMethods returns all methods of the schema for users.
func userMethods() (methods []protoreflect.MethodDescriptor) {
	protoregistry.GlobalFiles.RangeFilesByPackage("raftchat.v1", func(f protoreflect.FileDescriptor) bool {
		for i := range f.Services().Len() {
			list := f.Services().Get(i).Methods()
			for j := range list.Len() {
				methods = append(methods, list.Get(j))
			}
		}
		return true
	})
	return methods
}

func expandTargets(probes []string) (expanded []string) {
	for _, probe := range probes {
		for _, to := range []string{
			`"user": "$USER"`, `"roomId": "$ROOM"`, `"roomKey": "$KEY"`, `"threadRoot": {"roomId": "$ROOM", "seq": 1}`,
		} {
			expanded = append(expanded, strings.ReplaceAll(probe, "$TARGET", `"target": {`+to+`}`))
		}
	}
	return slices.Compact(expanded)
}

// changingValues matches what differs between two equal calls.
var changingValues = regexp.MustCompile(`"(\w*[tT]ime|cursor|index|id|seq|revision)": ?[^,}]+`)

// call sends a probe as Joe. It returns the responses and the error, without
// the values that they repeat from the request.
func (g probeGoal) call(t *testing.T, conn *grpc.ClientConn, m protoreflect.MethodDescriptor, probe string) string {
	return g.callAs(t, "joe", conn, m, probe)
}

func (g probeGoal) callAs(
	t *testing.T, caller string, conn *grpc.ClientConn, m protoreflect.MethodDescriptor, probe string,
) string {
	values := map[string]string{"$USER": g.user, "$ROOM": g.room, "$KEY": g.key, "$NAME": g.name, "$FILE": g.file}
	fields := probe
	for variable, value := range values {
		fields = strings.ReplaceAll(fields, variable, value)
	}
	request := dynamicpb.NewMessage(m.Input())
	assert.NoError(t, protojson.Unmarshal([]byte("{"+fields+"}"), request))

	time.Sleep(200 * time.Millisecond) // for the rate limits
	ctx, cancel := context.WithCancel(withToken(t.Context(), "token of "+caller))
	defer cancel()
	defer time.AfterFunc(time.Second, cancel).Stop() // a subscription has no end
	path := fmt.Sprintf("/%s/%s", m.Parent().FullName(), m.Name())
	stream := must.Get(conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, path))
	_ = stream.SendMsg(request) // RecvMsg returns the error
	must.Do(stream.CloseSend())

	text := ""
	for {
		response := dynamicpb.NewMessage(m.Output())
		if err := stream.RecvMsg(response); err != nil {
			text += err.Error()
			break
		}
		text += string(must.Get(protojson.Marshal(response)))
	}

	for variable, value := range values {
		if strings.Contains(probe, variable) {
			text = strings.ReplaceAll(text, value, variable)
		}
	}
	return changingValues.ReplaceAllString(text, "$1")
}

// TestReach_UsersStart expects that colleagues start private conversations, and
// that each rejection names the option that would allow the call.
func TestReach_UsersStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		c := newCompanies(t, func(o *chat.Options) { o.UsersStartConversations = true })
		bob := c.Client("u2")

		room := must.Get(c.joe.CreateRoom(ctx, "plans"))
		assert.Equal(t, client.PrivateRoom, room.Kind)
		public := must.Get(c.actAs(t, "joe").CreateRoom(ctx, "general"))
		for _, room := range []client.Room{room, public} {
			assert.NoError(t, c.joe.Invite(ctx, room.ID, "u2"))
			assert.NoError(t, errorOf(bob.AcceptInvitation(ctx, room.ID)))
			must.Do(bob.LeaveRoom(ctx, room.ID))
			assert.IsError(t, errorOf(bob.AcceptInvitation(ctx, room.ID)), client.ErrNoSuchRoom)
		}
		assert.Contains(t, fmt.Sprint(errorOf(bob.JoinRoom(ctx, "general"))), "PublicDirectory")
		assert.Contains(t, fmt.Sprint(errorOf(bob.OpenDirect(ctx, "globex-bob"))), "PublicDirectory")

		// A retry gets its first result, but its ID reaches nobody else.
		draft := client.Draft{Text: "hello", OperationID: c.joe.NewOperationID()}
		must.Get(c.joe.Send(ctx, client.ToUser("u3"), draft))
		must.Do(c.actAs(t, "u3").DeleteAccount(ctx, ""))
		assert.True(t, must.Get(c.joe.Send(ctx, client.ToUser("u3"), draft)).Duplicate)
		for _, user := range []string{"globex-bob", "globex-absent", "nobody"} {
			assert.IsError(t, errorOf(c.joe.Send(ctx, client.ToUser(user), draft)), client.ErrOperationMismatch)
		}
		assert.Zero(t, must.Get(c.actAs(t, "helper").Accounts(ctx, "globex-absent")))
	})
}

// TestReach_Search expects that users find the members of their rooms by display
// name, unless the Authorizer denies the list of these members.
func TestReach_Search(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCompanies(t, func(o *chat.Options) {
			o.Authorizer = func(_ context.Context, a chat.Action) error {
				if a.Method == chatpb.RoomService_ListMembers_FullMethodName && a.RoomKey == "globex-key" {
					return chat.Reject("this list is secret")
				}
				return nil
			}
		})
		accounts := dialRaw(t, c.Cluster, c.Nodes[0]).accounts
		search := func(user, pattern string) (ids []string) {
			request := &chatpb.ListAccountsRequest{Pattern: pattern, PageSize: 1}
			for more := true; more; more = request.PageToken != "" {
				page := must.Get(accounts.ListAccounts(withToken(t.Context(), "token of "+user), request))
				for _, a := range page.Accounts {
					ids = append(ids, a.Name)
				}
				request.PageToken = page.NextPageToken
			}
			slices.Sort(ids)
			return ids
		}

		assert.Equal(t, []string{"u2"}, search("joe", "Bob Roy"))
		assert.Equal(t, []string{"u2", "u3"}, search("joe", "bob"))
		assert.Equal(t, []string{"helper"}, search("joe", "helper"))
		assert.Equal(t, []string{"u2", "u3"}, search("helper", "bob"))
		assert.Contains(t, fmt.Sprint(errorOf(c.joe.OpenDirect(t.Context(), "u2"))), "UsersStartConversations")
	})
}

// TestReach_Guest: a public directory does not let a visitor find anybody.
func TestReach_Guest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		c := newCompanies(t, func(o *chat.Options) {
			authenticate := o.Authenticator
			o.Authenticator = func(ctx context.Context) (chat.Identity, error) {
				user, err := authenticate(ctx)
				user.Guest = user.ID == "joe"
				return user, err
			}
			o.LookupUser = nil
			o.PublicDirectory = true
		})
		public := must.Get(c.actAs(t, "globex-bob").CreateRoom(ctx, "general"))
		must.Get(c.joe.Send(ctx, client.ToRoom(c.acme.ID), client.Draft{Text: "hello"}))

		missing := probeGoal{"nobody", "r99999", "no-key", "no-name", "no-file"}
		hidden := probeGoal{"globex-bob", public.ID, "globex-key", "general", "no-file"}
		conn := dialRaw(t, c.Cluster, c.Nodes[0]).cc
		for _, method := range userMethods() {
			for _, probe := range expandTargets(reachProbes[method.Name()]) {
				probe = strings.NewReplacer("$OWN", c.acme.ID, "$PUBLIC", c.acme.ID).Replace(probe)
				if strings.Contains(probe, "$") {
					want := missing.call(t, conn, method, probe)
					assert.Equal(t, want, hidden.call(t, conn, method, probe), "%s {%s}", method.Name(), probe)
				}
			}
		}
	})
}
