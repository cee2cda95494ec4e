package exporter_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"image"
	"image/png"
	"io"
	"iter"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc/metadata"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/admin/exporter"
	"example.com/chat/rpc/admin/importer"
	"example.com/chat/rpc/admin/internal/migration"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// TestRoundTrip fills a cluster at random, exports it, and imports the file
// twice into an empty one. Each user must see the same in both. The export
// begins before the cleanup of the last erasures and expiries, and its pages are
// so small that they end at each kind of place.
func TestRoundTrip(t *testing.T) {
	heavy.OrRace(t)
	randomized.Run(t, randomized.Seeds{Count: heavy.Choose(4, 40)}, func(t *testing.T, seed uint64) {
		state.SetTestExportCost(1 + int(seed*seed%50))
		defer state.SetTestExportCost(0)

		synctest.Test(t, func(t *testing.T) {
			source := newCluster(t, 1)
			g := newGenerator(t, source, seed)
			for range 400 {
				g.act()
			}

			name := filepath.Join(t.TempDir(), "chat.jsonl")
			must.Get(exporter.Export(t.Context(), source.Nodes[0].Admin(), name, exporter.Options{}))
			target := newCluster(t, 1)
			first := importFile(t, target, name)
			second := importFile(t, target, name)
			assert.Equal(t, importer.Summary{Rooms: first.Rooms, Existing: first.Added}, second)

			// No view has all fields, such as who has imposed a ban.
			again := filepath.Join(t.TempDir(), "again.jsonl")
			must.Get(exporter.Export(t.Context(), target.Nodes[0].Admin(), again, exporter.Options{}))
			assert.Equal(t, readUsersAndMembers(name), readUsersAndMembers(again))

			// The cleanup ends, and no further message expires.
			time.Sleep(retention / 4)
			for _, user := range g.users {
				assert.Equal(t, describeView(t, source, user), describeView(t, target, user), "user %s", user)
			}
		})
	})
}

func newCluster(t *testing.T, nodes int) *chattest.Cluster {
	return chattest.New(t, nodes, hostUsers(func(*chat.Options) {})...)
}

// hostUsers returns the options of a cluster in which the token of a user is the
// user's ID.
func hostUsers(change func(*chat.Options)) []chattest.Option {
	return []chattest.Option{
		chattest.WithLogin(func(user string) client.Option { return client.WithToken(user) }),
		chattest.WithOptions(func(_ int, o *chat.Options) {
			o.PublicDirectory = true
			o.Authenticator = func(ctx context.Context) (chat.Identity, error) {
				token := strings.Join(metadata.ValueFromIncomingContext(ctx, "authorization"), "")
				return chat.Identity{ID: strings.TrimPrefix(token, "Bearer ")}, nil
			}
			change(o)
		}),
	}
}

// importFile checks and imports a file, and expects no notes.
func importFile(t *testing.T, c *chattest.Cluster, name string) (summary importer.Summary) {
	t.Helper()
	for _, dryRun := range []bool{true, false} {
		summary = must.Get(importer.Import(t.Context(), c.Leader().Admin(), name, importer.Options{DryRun: dryRun}))
		assert.Zero(t, summary.Notes)
	}
	return summary
}

// readUsersAndMembers returns these lines of an export, without the IDs that an
// import assigns anew.
func readUsersAndMembers(name string) (lines []string) {
	deletedUser := regexp.MustCompile(`deleted-\w+`)
	for line := range bytes.Lines(must.Get(os.ReadFile(name))) {
		var l migration.Line
		must.Do(json.Unmarshal(deletedUser.ReplaceAll(line, []byte("deleted")), &l))
		if l.User != "" || l.Role != "" {
			l.SourceID, l.RoomSourceID, l.AvatarFile, l.Blocks = "", "", "", nil
			l.FirstVisible, l.FirstVisibleTime, l.FirstUnread = "", "", ""
			lines = append(lines, string(must.Get(json.Marshal(l))))
		}
	}
	slices.Sort(lines)
	return lines
}

const retention = 20 * time.Minute

// generator changes a cluster at random. It ignores rejections, which are common.
type generator struct {
	*rand.Rand
	t       *testing.T
	app     *admin.Client
	users   []string
	clients map[string]*client.Client // of the application, so without rate limits
	rooms   []string
	sent    []client.Receipt
	step    int
}

func newGenerator(t *testing.T, c *chattest.Cluster, seed uint64) *generator {
	g := &generator{
		Rand:    rand.New(rand.NewPCG(seed, 44)),
		t:       t,
		app:     c.Nodes[0].Admin(),
		users:   []string{"Ada", "ada", "auth0|7", "ben", "cy", "dee", "eve", "robot"},
		clients: map[string]*client.Client{},
	}

	bot := &adminpb.CreateAccountRequest{Name: "robot", Kind: chatpb.AccountKind_ACCOUNT_KIND_BOT}
	must.Get(g.app.CreateAccount(t.Context(), bot))
	for _, user := range g.users {
		g.clients[user] = must.Get(c.Nodes[0].Client(t.Context(), user))
		t.Cleanup(func() { _ = g.clients[user].Close() })
	}
	for range 5 {
		g.addRoom()
	}
	return g
}

func pick[T any](g *generator, values []T) T { return values[g.IntN(len(values))] }

func (g *generator) oneIn(n int) bool { return g.IntN(n) == 0 }
func (g *generator) text() string     { return fmt.Sprint("text <", g.Uint32(), ">\n\"é\"") }

func (g *generator) rules() *client.Rules {
	rules := &client.Rules{HideHistory: g.oneIn(2), Pin: client.RoleMember, MentionEveryone: client.RoleMember}
	if g.oneIn(3) {
		rules.Retention = retention
	}
	return rules
}

func (g *generator) addRoom() {
	ctx := g.t.Context()
	owner := g.clients[pick(g, g.users)]
	room, err := client.Room{}, error(nil)
	switch g.IntN(3) {
	case 0:
		room, err = owner.CreateRoom(ctx, fmt.Sprint("public", g.Uint32()))
	case 1:
		room, err = owner.CreatePrivateRoom(ctx, "same-name")
	default:
		room, err = g.app.EnsureRoom(ctx, admin.Room{
			Key:         fmt.Sprint("order:", g.Uint32()),
			DisplayName: "Order",
			Topic:       "A topic",
			AvatarURI:   "https://example.com/order.png",
			Data:        g.text(),
			Rules:       g.rules(),
		})
	}
	if err != nil {
		return
	}

	g.rooms = append(g.rooms, room.ID)
	_, _ = owner.UpdateRoom(ctx, room.ID, client.RoomUpdate{Rules: g.rules(), Topic: new("About"), Data: new(g.text())})
	for range 4 {
		g.setRole(room.ID, chatpb.MemberRole_MEMBER_ROLE_MEMBER)
	}
}

func (g *generator) setRole(room string, role chatpb.MemberRole) {
	_, _ = g.app.SetRole(g.t.Context(), &adminpb.SetRoleRequest{RoomId: room, User: pick(g, g.users), Role: role})
}

// upload returns a picture, or a file that may need several calls.
func (g *generator) upload(user *client.Client, isPicture bool) client.Attachment {
	var content bytes.Buffer
	name := "../picture.png"
	if isPicture {
		must.Do(png.Encode(&content, image.NewGray(image.Rect(0, 0, 1+g.IntN(9), 1+g.IntN(9)))))
	} else {
		name = "notes.txt"
		content.WriteString(strings.Repeat(g.text(), pick(g, []int{0, 1, 1, 30_000})))
	}

	options := client.UploadOptions{Name: name, Size: int64(content.Len())}
	file, _ := user.Upload(g.t.Context(), bytes.NewReader(content.Bytes()), options)
	return file
}

func (g *generator) act() {
	g.step++
	switch {
	case g.step == 150:
		time.Sleep(retention - time.Minute)
	case g.step == 395: // in some rooms, the messages before the pause expire
		time.Sleep(time.Minute + 10*time.Second)
	}

	name := pick(g, g.users)
	switch n := g.IntN(20); {
	case n < 9 || len(g.sent) == 0:
		g.send(name)
	case n < 15:
		g.changeMessage(g.clients[name], pick(g, g.sent[len(g.sent)/2:]))
	case n < 19:
		g.changeRoom(g.clients[name], pick(g, g.rooms))
	default:
		g.changeAccount(name)
	}

	if g.step == 300 || g.step == 400 {
		_, _ = g.app.DeleteAccount(g.t.Context(), &adminpb.DeleteAccountRequest{User: name, Erase: g.oneIn(2)})
	}
}

func (g *generator) send(name string) {
	ctx := g.t.Context()
	user := g.clients[name]
	draft := client.Draft{Text: g.text(), Silent: g.oneIn(8), MentionsEveryone: g.oneIn(10)}
	if g.oneIn(3) {
		draft.Mentions = []string{pick(g, g.users)}
	}

	to := client.ToRoom(pick(g, g.rooms))
	switch {
	case g.oneIn(6):
		to = client.ToUser(pick(g, g.users))
	case len(g.sent) == 0:
	case g.oneIn(3): // some threads get many replies
		root := g.sent[g.IntN(len(g.sent))&^3]
		to = client.ToThread(root.RoomID, root.Seq)
	case g.oneIn(3):
		quoted := pick(g, g.sent)
		to = client.ToRoom(quoted.RoomID)
		draft.ReplyTo = quoted.Seq
	}

	send := user.Send
	switch g.IntN(12) {
	case 0:
		draft.Type = "order"
		draft.Data = g.text()
		draft.Choices = []string{"Accept", "Decline"}
		send = g.app.Post
	case 1:
		picture := g.upload(user, true)
		picture.ThumbnailURI = g.upload(user, true).URI
		draft.Attachments = []client.Attachment{picture, g.upload(user, false)}
	case 2:
		hash := sha256.Sum256([]byte(draft.Text))
		draft.Attachments = []client.Attachment{{URI: "https://example.com/a", Name: "a", Data: "custom", SHA256: hash[:]}}
	}

	if receipt, err := send(ctx, to, draft); err == nil {
		g.sent = append(g.sent, receipt)
	}
}

func (g *generator) changeMessage(user *client.Client, m client.Receipt) {
	ctx := g.t.Context()
	switch g.IntN(8) {
	case 0:
		_ = g.app.Edit(ctx, m.RoomID, m.Seq, client.Draft{Text: g.text()})
	case 1:
		_, _ = g.app.DeleteMessages(ctx, &adminpb.DeleteMessagesRequest{RoomId: m.RoomID, Seqs: []uint64{m.Seq}})
	case 2:
		_ = user.Pin(ctx, m.RoomID, m.Seq)
	case 3:
		_ = user.Hide(ctx, m.RoomID, m.Seq)
	case 4:
		_ = user.MarkRead(ctx, m.RoomID, m.Seq)
	case 5:
		_ = user.Archive(ctx, m.RoomID)
	default:
		_, _ = user.React(ctx, m.RoomID, m.Seq, pick(g, []string{"👍", "🎉"}))
	}
}

func (g *generator) changeRoom(user *client.Client, room string) {
	ctx := g.t.Context()
	switch g.IntN(14) {
	case 0:
		g.addRoom()
	case 7:
		_ = user.SetRole(ctx, room, pick(g, g.users), client.RoleReader)
	case 8:
		_ = user.LeaveRoom(ctx, room)
	case 1:
		_ = user.Invite(ctx, room, pick(g, g.users))
	case 2:
		_ = user.Ban(ctx, room, pick(g, g.users))
	case 3:
		settings := client.NotificationSettings{Level: client.NotifyMentions, Favorite: true, MarkedUnread: g.oneIn(2)}
		_ = user.UpdateNotificationSettings(ctx, room, settings)
	case 4:
		_, _ = user.UpdateRoom(ctx, room, client.RoomUpdate{AvatarURI: new(g.upload(user, true).URI)})
	case 5, 6:
		g.setRole(room, chatpb.MemberRole(1+g.IntN(int(chatpb.MemberRole_MEMBER_ROLE_OWNER))))
	default:
		g.setRole(room, chatpb.MemberRole_MEMBER_ROLE_MEMBER)
	}
}

func (g *generator) changeAccount(name string) {
	ctx := g.t.Context()
	user := g.clients[name]
	switch g.IntN(6) {
	case 0:
		_ = user.Block(ctx, pick(g, g.users))
	case 1:
		_, _ = user.UpdateAccount(ctx, client.AccountUpdate{AvatarURI: new(g.upload(user, true).URI)})
	case 2:
		_, _ = user.UpdateAccount(ctx, client.AccountUpdate{
			HideReadMarkers:   new(g.oneIn(2)),
			HidePresence:      new(g.oneIn(2)),
			RejectNewContacts: new(g.oneIn(2)),
		})
	case 3:
		_, _ = user.UpdateAccount(ctx, client.AccountUpdate{DisplayName: new("Name of " + name), Data: new(g.text())})
	case 4:
		if g.step > 380 {
			_, _ = g.app.UpdateAccount(ctx, &adminpb.UpdateAccountRequest{User: name, Disabled: new(true)})
		}
	default:
		if g.step < 300 {
			_ = g.app.EnsureUser(ctx, admin.User{ID: name, DisplayName: "Supplied", AvatarURI: "https://example.com/u.png"})
		}
	}
}

// viewer describes what a user sees, without the IDs and numbers that an import
// assigns anew.
type viewer struct {
	t *testing.T
	*client.Client
}

func describeView(t *testing.T, c *chattest.Cluster, user string) string {
	ctx := t.Context()
	page := must.Get(c.Leader().Admin().ListAccounts(ctx, &adminpb.ListAccountsRequest{}))
	i := slices.IndexFunc(page.Accounts, func(a *adminpb.ManagedAccount) bool { return a.Account.Name == user })
	switch {
	case i < 0:
		return "no account"
	case page.Accounts[i].Disabled:
		return "disabled"
	}

	v := viewer{t, c.Client(user)}
	var lines []string
	for _, a := range collect(v.SearchAccounts(ctx, "")) {
		a.LoginTime = time.Time{} // this view changes it
		a.AvatarURI = v.describeFile(a.AvatarURI)
		lines = append(lines, fmt.Sprintf("%+v\n", a))
	}
	for _, room := range slices.Concat(collect(v.Rooms(ctx)), collect(v.ArchivedRooms(ctx))) {
		lines = append(lines, v.describeRoom(room))
	}
	for _, room := range collect(v.SearchRooms(ctx, "")) {
		lines = append(lines, fmt.Sprintln("public:", room.Name, room.Members, room.Role))
	}

	slices.Sort(lines)
	return fmt.Sprintln("blocks:", must.Get(v.BlockedUsers(ctx))) + strings.Join(lines, "")
}

func collect[T any](list iter.Seq2[T, error]) (all []T) {
	for item, err := range list {
		all = append(all, must.Get(item, err))
	}
	return all
}

func (v viewer) describeRoom(room client.Room) string {
	ctx := v.t.Context()
	shown := room
	shown.ID, shown.FirstSeq, shown.LastSeq, shown.ReadSeq, shown.LastMessage = "", 0, 0, 0, nil
	shown.AvatarURI = v.describeFile(room.AvatarURI)
	shown.OtherMembers = slices.Sorted(slices.Values(room.OtherMembers))
	text := fmt.Sprintf("room %+v\n", shown)
	if room.Role == client.RoleInvited {
		return text
	}

	messages := v.history(room.ID)
	var members []string
	for _, role := range []client.Role{0, client.RoleInvited, client.RoleBanned} {
		for _, m := range collect(v.MembersWithRole(ctx, room.ID, role)) {
			isUnread := func(message client.Message) bool { return message.Seq > m.ReadSeq }
			firstUnread := slices.IndexFunc(messages, isUnread)
			if role != 0 { // the marker of a former member is of no use
				firstUnread = 0
			}
			if m.Name != "" {
				members = append(members, fmt.Sprintln("  member", m.Name, m.Role, firstUnread))
			}
		}
	}
	slices.Sort(members)
	text += strings.Join(members, "") + v.describeMessages(messages, "  ")

	for _, thread := range collect(v.Threads(ctx, room.ID)) {
		if replies := v.history(thread.ID); len(replies) > 0 {
			root := slices.IndexFunc(messages, func(m client.Message) bool { return m.Seq == thread.RootSeq })
			text += fmt.Sprintln("  thread", root, thread.Unread, thread.UnreadMentions, thread.Notifications)
			text += v.describeMessages(replies, "    ")
		}
	}
	return text
}

// history returns the messages of a room that are not deleted.
func (v viewer) history(room string) []client.Message {
	all := collect(v.History(v.t.Context(), client.ToRoom(room), client.Query{OldestFirst: true}))
	return slices.DeleteFunc(all, func(m client.Message) bool { return !m.DeleteTime.IsZero() })
}

func (v viewer) describeMessages(messages []client.Message, indent string) (text string) {
	for _, m := range messages {
		var details []string
		for _, r := range m.Reactions {
			details = append(details, fmt.Sprint(r))
		}
		if len(m.Reactions) > 0 {
			for _, r := range collect(v.Reactions(v.t.Context(), m.RoomID, m.Seq)) {
				details = append(details, fmt.Sprint(r.User, slices.Sorted(slices.Values(r.Keys))))
			}
		}
		slices.Sort(details)

		for _, a := range m.Attachments {
			a.URI = v.describeFile(a.URI)
			a.ThumbnailURI = v.describeFile(a.ThumbnailURI)
			details = append(details, fmt.Sprint(a))
		}

		quoted := slices.IndexFunc(messages, func(q client.Message) bool { return q.Seq == m.ReplyTo })
		text += fmt.Sprintf("%s%q %q %v %v %v %v quotes %d, %v %v %q %q %v %q, pinned %t, %d replies, %v\n",
			indent, m.Sender, m.Text, m.System, m.Time.UnixMilli(), m.UpdateTime.UnixMilli(), m.Silent, quoted,
			m.Mentions, m.MentionsEveryone, m.Type, m.Data, m.Choices, m.Requester, !m.PinTime.IsZero(),
			m.ThreadReplies, details)
	}
	return text
}

// describeFile replaces the URI of a stored file with the hash of its content.
func (v viewer) describeFile(uri string) string {
	if !strings.HasPrefix(uri, "chat-file:") {
		return uri
	}

	content := must.Get(v.Download(v.t.Context(), uri))
	defer func() { _ = content.Close() }()
	return fmt.Sprintf("%s %x", content.File.MediaType, sha256.Sum256(must.Get(io.ReadAll(content))))
}
