package browsertest

import (
	"archive/zip"
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"html/template"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc/metadata"

	"example.com/chat"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/admin/exporter"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

// TestSupportDesk follows the guides visitors.md and users.md. A visitor
// opens the popup, a slow bot answers and then fails, an employee takes over and
// leaves, and the tenant is deleted.
func TestSupportDesk(t *testing.T) {
	pages.enter(t)
	ctx := t.Context()
	desk := startSupportDesk(t)
	node := desk.node
	host := node.Admin()
	listRooms := func() []*chatpb.Room { return must.Get(host.ListRooms(ctx, &adminpb.ListRoomsRequest{})).Rooms }

	// Neither a page view nor an invented cookie stores anything.
	guest := openURL(t, "visitor", desk.url+"/shop", pageOptions{})
	guest.sees("[part=launcher]", "")
	assert.IsError(t, openHelp(ctx, node, visitor("invented").ID), client.ErrNoSuchUser)
	assert.Zero(t, listRooms())
	assert.Zero(t, must.Get(host.ListAccounts(ctx, &adminpb.ListAccountsRequest{Pattern: "visitor"})).Accounts)
	guest.expect(`attempts.length + sockets.length`, "0")

	// The first request for the room fails.
	guest.click("[part=launcher]", "")
	guest.sees("[part=notice]", "Cannot connect")
	guest.screenshot("desk-1-retry")
	desk.createsRooms.Store(true)
	guest.click("[part=notice] button", "")
	guest.waitFor(`$focused().matches("textarea")`)
	key := listRooms()[0].Key

	guest.fill("textarea", "Where is my parcel?")
	guest.sees("chat-conversation", "Assistant is typing")
	guest.screenshot("desk-2-typing")
	close(desk.modelIsReady)
	guest.sees(".row", "It left our store today.")
	guest.fill("textarea", "Can I change the address?")
	guest.sees("[part=progress]", "interrupted")
	guest.misses("chat-conversation", "is typing")
	guest.misses("chat-conversation", "model is overloaded")
	guest.screenshot("desk-3-failed")

	// Bob takes over.
	var err error
	_, err = node.Admin().EnsureRoom(ctx, admin.Room{Key: key, Members: []string{"u2"}, Unread: 5})
	assert.NoError(t, err)
	bob := desk.newUserNamed("u2")
	inbox := bob.open("<chat-app></chat-app>")
	inbox.click(".entry.unread", "")
	inbox.sees(".row", "Can I change the address?")
	inbox.sees(".tag", "guest")
	inbox.fill("textarea", "Yes, here is the form.")
	guest.sees(".row", "Yes, here is the form.")
	files := []string{bob.sendForm(client.ToKey(key))}
	inbox.screenshot("desk-4-inbox")

	// The tenant has further rooms, and is not alone.
	must.Get(host.EnsureRoom(ctx, admin.Room{Key: "acme:all", Members: []string{"u1", "u2", "assistant"}}))
	ann := desk.newUserNamed("u1")
	files = append(files, bob.sendForm(client.ToUser("u1")), ann.sendForm(client.ToUser("assistant")))
	rooms := listRooms()
	assert.Equal(t, 4, len(rooms))
	other := must.Get(host.EnsureRoom(ctx, admin.Room{Key: "acme2:all", Members: []string{"assistant"}}))

	// Bob leaves the company, and his messages keep his name.
	_, err = node.Admin().UpdateAccount(ctx, &adminpb.UpdateAccountRequest{User: "u2", Disabled: new(true)})
	assert.NoError(t, err)
	inbox.misses(".row", "")
	err = node.Admin().EnsureUser(ctx, admin.User{ID: "u2", DisplayName: "Bob Stone"})
	assert.NoError(t, err)
	guest.reload() // the popup stays open
	guest.sees("[part=name]", "Bob Stone")
	guest.screenshot("desk-5-left")

	var export bytes.Buffer
	assert.NoError(t, exportUser(ctx, node, "u2", &export))
	archive := must.Get(zip.NewReader(bytes.NewReader(export.Bytes()), int64(export.Len())))
	assert.Equal(t, 3, len(archive.File), "the records and two files")
	_, err = node.Admin().DeleteAccount(ctx, &adminpb.DeleteAccountRequest{User: "u2"})
	assert.NoError(t, err)

	// The deletion is repeated after an attempt that has deleted only one room.
	must.Get(host.DeleteRoom(ctx, &adminpb.DeleteRoomRequest{RoomId: rooms[2].Id}))
	for range 2 {
		assert.NoError(t, deleteTenant(ctx, host, "acme", []string{"u1", "u2"}))
	}
	guest.misses(".row", "")
	guest.screenshot("desk-6-deleted")

	remaining := listRooms()
	assert.Equal(t, 1, len(remaining))
	assert.Equal(t, other.ID, remaining[0].Id)
	desk.expectDeleted(rooms, files)
}

// TestSupportDesk_SignUp: in both ways of the guide, the user gets the visitor's
// conversation. The page with the old cookie loses it, and the cookie is void.
func TestSupportDesk_SignUp(t *testing.T) {
	pages.enter(t)
	id := visitor(visitorSecret).ID
	for name, user := range map[string]string{"same ID": id, "other ID": "u1"} {
		t.Run(name, func(t *testing.T) {
			ctx := t.Context()
			desk := startSupportDesk(t)
			desk.createsRooms.Store(true)
			close(desk.modelIsReady)

			guest := openURL(t, "visitor", desk.url+"/shop", pageOptions{})
			guest.click("[part=launcher]", "")
			guest.waitFor(`$focused().matches("textarea")`)
			guest.fill("textarea", "Where is my parcel?")
			guest.sees(".row", "It left our store today.")

			help := admin.Room{Key: "acme:help:" + id, Members: []string{"u2"}}
			must.Get(desk.node.Admin().EnsureRoom(ctx, help))
			bob := desk.newUserNamed("u2")

			for range 2 { // the application repeats the call after an error
				if user == id {
					desk.customers.Store(id, chat.Identity{ID: id, DisplayName: "Vera Kim"})
					assert.NoError(t, signUp(ctx, desk.node, id, "Vera Kim"))
				} else {
					assert.NoError(t, takeOverHelp(ctx, desk.node, id, user))
				}
			}
			bob.sendDraft(client.ToKey(help.Key), client.Draft{Text: "Your refund is on its way."})
			guest.misses(".row", "")

			_ = openHelp(ctx, desk.node, id) // whatever a script with the old cookie achieves
			body := desk.listRoomsAsVisitor()
			assert.True(t, regexp.MustCompile("UNAUTHENTICATED|ACCOUNT_DISABLED").MatchString(body), "%s", body)

			var texts []string
			for m, err := range desk.newUserNamed(user).History(ctx, client.ToKey(help.Key), client.Query{}) {
				assert.NoError(t, err)
				texts = append(texts, m.Text)
			}
			assert.SliceContains(t, texts, "Where is my parcel?")
			assert.SliceContains(t, texts, "Your refund is on its way.")
		})
	}
}

// TestSupportDesk_SignUpWithoutChat: the cookie of a visitor who has never opened
// the popup does not open the user's rooms either.
func TestSupportDesk_SignUpWithoutChat(t *testing.T) {
	ctx := t.Context()
	desk := startSupportDesk(t)
	id := visitor(visitorSecret).ID
	assert.NoError(t, takeOverHelp(ctx, desk.node, id, "u1"))

	desk.customers.Store(id, chat.Identity{ID: id, DisplayName: "Vera Kim"})
	assert.NoError(t, signUp(ctx, desk.node, id, "Vera Kim"))
	assert.Contains(t, desk.listRoomsAsVisitor(), "UNAUTHENTICATED")
}

// TestSupportDesk_NoDirectMessage: the list of members offers an employee a
// direct message to a colleague, but not to a guest.
func TestSupportDesk_NoDirectMessage(t *testing.T) {
	pages.enter(t)
	desk := startSupportDesk(t)
	desk.listRoomsAsVisitor() // creates the guest
	help := admin.Room{Key: "help", DisplayName: "Help", Members: []string{visitor(visitorSecret).ID, "u1", "u2"}}
	must.Get(desk.node.Admin().EnsureRoom(t.Context(), help))

	inbox := desk.newUserNamed("u2").open("<chat-app></chat-app>")
	inbox.click(".entry", "Help")
	inbox.click("button.title", "")

	inbox.click("chat-members button", "Actions for Ann Lee")
	inbox.sees(".menu", "Send direct message")
	inbox.click("chat-members button", "Actions for Ann Lee")
	inbox.misses(".menu", "")

	inbox.click("chat-members button", "Actions for Visitor")
	inbox.sees(".menu", "Block")
	inbox.misses(".menu", "Send direct message")
}

// TestSupportDesk_KeepsOtherRooms: the deletion of a tenant spares a room to
// which its user is only invited. An empty ID, for which ListRooms returns all
// rooms, deletes none.
func TestSupportDesk_KeepsOtherRooms(t *testing.T) {
	ctx := t.Context()
	desk := startSupportDesk(t)
	host := desk.node.Admin()
	must.Get(host.EnsureRoom(ctx, admin.Room{Key: "acme:all", Members: []string{"u1", "u2"}}))
	outsider := desk.newUserNamed("u2")
	must.Get(outsider.OpenDirect(ctx, "u1"))
	other := must.Get(outsider.CreatePrivateRoom(ctx, "plans", "u1"))

	assert.NoError(t, deleteTenant(ctx, host, "acme", []string{"u1"}))
	assert.Error(t, deleteTenant(ctx, host, "acme", []string{""}))

	remaining := must.Get(host.ListRooms(ctx, &adminpb.ListRoomsRequest{})).Rooms
	assert.Equal(t, 1, len(remaining))
	assert.Equal(t, other.ID, remaining[0].Id)
}

// TestSupportDesk_FollowsGuides expects each block of Go from the guides in this
// file.
func TestSupportDesk_FollowsGuides(t *testing.T) {
	source := string(must.Get(os.ReadFile("supportdesk_test.go")))
	for _, guide := range []string{"visitors", "users"} {
		for _, block := range readGuide(t, guide, "go") {
			assert.True(t, strings.Contains(source, block), "%s.md has other code:\n%s", guide, block)
		}
	}
}

// readGuide returns the blocks in a language from a how-to guide.
func readGuide(t *testing.T, name, language string) (blocks []string) {
	t.Helper()
	guide := string(must.Get(os.ReadFile("../../../examples/docs/howto/" + name + ".md")))
	for _, m := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(guide, -1) {
		blocks = append(blocks, m[1])
	}
	assert.NotZero(t, blocks)
	return blocks
}

// visitorSecret is the cookie of the only visitor of a supportDesk.
const visitorSecret = "secret"

// supportDesk is a site with the employees u1 and u2, a bot, and the page /shop.
type supportDesk struct {
	testSite
	createsRooms atomic.Bool   // otherwise /help fails
	modelIsReady chan struct{} // the bot waits until it is closed
	customers    sync.Map      // the Identity of each visitor who has signed up, by ID
}

func startSupportDesk(t *testing.T) *supportDesk {
	t.Helper()
	employees := map[string]chat.Identity{
		"u1": {ID: "u1", DisplayName: "Ann Lee"},
		"u2": {ID: "u2", DisplayName: "Bob Roy"},
	}
	d := &supportDesk{modelIsReady: make(chan struct{})}
	findUser := func(id string) chat.Identity {
		if customer, found := d.customers.Load(id); found {
			return customer.(chat.Identity)
		}
		return employees[id]
	}
	d.testSite = startSite(t, func(o *chat.Options) {
		o.UsersStartConversations = true
		o.Bots = map[string]chat.Bot{"assistant": {DisplayName: "Assistant", Answer: d.answer}}
		o.LookupUser = func(_ context.Context, id string) (chat.Identity, error) { return findUser(id), nil }
		o.Authenticator = func(ctx context.Context) (chat.Identity, error) {
			header := func(name string) string { return strings.Join(metadata.ValueFromIncomingContext(ctx, name), "") }
			if secret, isVisitor := strings.CutPrefix(header("cookie"), "visitor="); isVisitor {
				return visitor(secret), nil
			}
			return findUser(strings.TrimPrefix(header("authorization"), "Bearer ")), nil
		}
	})

	page := template.Must(template.New("").Parse(`<!doctype html><html lang="en">` + readGuide(t, "visitors", "html")[0]))
	d.mux.HandleFunc("/shop", func(w http.ResponseWriter, _ *http.Request) {
		http.SetCookie(w, &http.Cookie{Name: "visitor", Value: visitorSecret, Path: "/", HttpOnly: true})
		_ = page.Execute(w, visitor(visitorSecret)) // fails if the tab has closed
	})
	d.mux.HandleFunc("POST /help", func(w http.ResponseWriter, r *http.Request) {
		cookie, err := r.Cookie("visitor")
		if err != nil || !d.createsRooms.Load() || openHelp(r.Context(), d.node, visitor(cookie.Value).ID) != nil {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	return d
}

func (d *supportDesk) answer(ctx context.Context, q chat.Question, a *chat.Answer) error {
	select {
	case <-d.modelIsReady:
	case <-ctx.Done():
		return ctx.Err()
	}

	if !strings.HasSuffix(q.Message.Text, "?") {
		return nil
	}
	if !strings.Contains(q.Message.Text, "parcel") {
		return errors.New("429: the model is overloaded")
	}
	_, err := io.WriteString(a, "It left our store today.")
	return err
}

// listRoomsAsVisitor returns the response to a call with the visitor's cookie.
func (d *supportDesk) listRoomsAsVisitor() string {
	url := d.url + "/chat/raftchat.v1.RoomService/ListRooms"
	request := must.Get(http.NewRequestWithContext(d.t.Context(), http.MethodPost, url, strings.NewReader("{}")))
	request.Header.Set("Content-Type", "application/json")
	request.AddCookie(&http.Cookie{Name: "visitor", Value: visitorSecret})

	response := must.Get(http.DefaultClient.Do(request))
	defer response.Body.Close()
	return string(must.Get(io.ReadAll(response.Body)))
}

// expectDeleted expects that neither the application nor the remaining accounts
// can read anything of some rooms and files.
func (d *supportDesk) expectDeleted(rooms []*chatpb.Room, files []string) {
	t := d.t
	ctx := t.Context()
	for _, room := range rooms {
		for _, err := range d.node.Admin().History(ctx, client.ToRoom(room.Id), client.Query{}) {
			assert.IsError(t, err, client.ErrNoSuchRoom)
		}
	}
	for _, uri := range files {
		assert.IsError(t, d.node.Admin().Download(ctx, uri, io.Discard), client.ErrNoSuchFile)
	}

	for _, user := range []string{"assistant", visitor(visitorSecret).ID} {
		c := must.Get(d.node.Client(ctx, user))
		var export strings.Builder
		assert.NoError(t, c.Export(ctx, &export))
		for _, word := range []string{"parcel", "today", "form.txt", "acme:"} {
			assert.NotContains(t, export.String(), word)
			for m, err := range c.Search(ctx, word, client.SearchQuery{}) {
				t.Errorf("%s finds %+v, %v", user, m, err)
			}
		}
		assert.NoError(t, c.Close())
	}
}

// sendForm sends a file, and returns its URI.
func (u testUser) sendForm(to client.Target) string {
	u.site.t.Helper()
	file := must.Get(u.Upload(u.site.t.Context(), strings.NewReader("address:"), client.UploadOptions{Name: "form.txt"}))
	u.sendDraft(to, client.Draft{Attachments: []client.Attachment{file}})
	return file.URI
}

// The functions below are those of the guides.

// visitor returns the guest with the secret from a cookie. Other members of a
// room can read an ID, so the ID must not reveal the secret.
func visitor(secret string) chat.Identity {
	return chat.Identity{
		ID:          fmt.Sprintf("visitor:%x", sha256.Sum256([]byte(secret))),
		DisplayName: "Visitor",
		Guest:       true,
	}
}

// openHelp gives a user a room with the bot.
func openHelp(ctx context.Context, node *chat.Node, user string) error {
	_, err := node.Admin().EnsureRoom(chat.OnBehalfOf(ctx, user), admin.Room{
		Key:         "acme:help:" + user,
		DisplayName: "Help",
		Members:     []string{user, "assistant"},
	})
	return err
}

// signUp makes a visitor a full user, who keeps the ID and the rooms. The
// visitor's cookie no longer opens the chat.
func signUp(ctx context.Context, node *chat.Node, id, name string) error {
	// The visitor may never have opened the chat.
	err := node.Admin().EnsureUser(ctx, admin.User{ID: id})
	if err != nil {
		return err
	}

	_, err = node.Admin().UpdateAccount(ctx, &adminpb.UpdateAccountRequest{
		User: id,
		Kind: chatpb.AccountKind_ACCOUNT_KIND_PERSON,
	})
	if err != nil {
		return err
	}

	// Until now, a page with the cookie could store the visitor's name again.
	return node.Admin().EnsureUser(ctx, admin.User{ID: id, DisplayName: name})
}

// takeOverHelp locks a visitor's cookie out, and gives the visitor's room to a
// user with another ID.
func takeOverHelp(ctx context.Context, node *chat.Node, guest, user string) error {
	key := "acme:help:" + guest
	_, err := node.Admin().RoomByKey(ctx, key)
	if errors.Is(err, client.ErrNoSuchRoom) {
		return nil // the visitor has never opened the popup
	}
	if err != nil {
		return err
	}

	_, err = node.Admin().UpdateAccount(ctx, &adminpb.UpdateAccountRequest{User: guest, Disabled: new(true)})
	if err != nil {
		return err
	}

	_, err = node.Admin().EnsureRoom(ctx, admin.Room{Key: key, Members: []string{user}})
	return err
}

// exportUser writes a ZIP archive with a user's profile, messages and files.
func exportUser(ctx context.Context, node *chat.Node, user string, w io.Writer) error {
	c, err := node.Client(ctx, user)
	if err != nil {
		return err
	}
	defer c.Close()
	return c.ExportZip(ctx, w)
}

// deleteTenant deletes the users of a tenant, their direct and private rooms,
// the other rooms that only they use, and the rooms whose keys begin with its ID
// and a colon.
func deleteTenant(ctx context.Context, host *admin.Client, tenant string, users []string) error {
	extraRooms, err := exporter.FindExtraRooms(ctx, host, exporter.Options{KeyPrefix: tenant + ":", Users: users})
	if err != nil {
		return err
	}
	return deleteTenantWith(ctx, host, tenant, users, extraRooms)
}

// deleteTenantWith is deleteTenant with a given list of those other rooms.
func deleteTenantWith(ctx context.Context, host *admin.Client, tenant string, users, extraRooms []string) error {
	for _, id := range extraRooms {
		_, err := host.DeleteRoom(ctx, &adminpb.DeleteRoomRequest{RoomId: id})
		if err != nil && !errors.Is(err, client.ErrNoSuchRoom) {
			return err
		}
	}

	isPersonal := func(r *chatpb.Room) bool {
		isMember := r.Role >= chatpb.MemberRole_MEMBER_ROLE_READER // not just invited or banned
		return isMember && r.Key == "" && r.Kind != chatpb.RoomKind_ROOM_KIND_PUBLIC
	}

	for _, user := range users {
		// The rooms come first, because a retry finds them through the account.
		err := deleteRooms(ctx, host, user, isPersonal)
		if err == nil || errors.Is(err, client.ErrNoSuchUser) { // a deleted user may still have messages
			_, err = host.DeleteAccount(ctx, &adminpb.DeleteAccountRequest{User: user, Erase: true})
		}
		if err != nil && !errors.Is(err, client.ErrNoSuchUser) {
			return err
		}
	}

	return deleteRooms(ctx, host, "", func(r *chatpb.Room) bool { return strings.HasPrefix(r.Key, tenant+":") })
}

// deleteRooms deletes the matching rooms of a user, or of the cluster for "".
func deleteRooms(ctx context.Context, host *admin.Client, user string, matches func(*chatpb.Room) bool) error {
	request := &adminpb.ListRoomsRequest{User: user, PageSize: 500}
	for {
		page, err := host.ListRooms(ctx, request)
		if err != nil {
			return err
		}

		for _, room := range page.Rooms {
			if !matches(room) {
				continue
			}
			_, err := host.DeleteRoom(ctx, &adminpb.DeleteRoomRequest{RoomId: room.Id})
			if err != nil && !errors.Is(err, client.ErrNoSuchRoom) {
				return err
			}
		}

		if page.NextPageToken == "" {
			return nil
		}
		request.PageToken = page.NextPageToken
	}
}
