package browsertest

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/timestamppb"

	"example.com/chat"
	"example.com/chat/fsm/bucket"
	"example.com/chat/internal/base/testknobs"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/client"
	"example.com/chat/rpc/web"
)

// password is the password of all users of [testSite.newUser].
const password = "correct horse"

// host is an application inside of the test process. It serves chat under
// /chat/ and under /page/, and the pages of [testSite.open].
type host struct {
	url       string
	mux       *http.ServeMux // a test may add routes of its own
	node      *chat.Node     // nil in front of the demo
	addrs     []string       // for gRPC
	endpoints []string       // for pages
	hasUsers  bool           // the application authenticates its users
	stop      func() error
}

// testSite is an application in the hands of one test.
type testSite struct {
	*host
	t *testing.T
}

var sharedHost struct {
	once sync.Once
	*host
	err error
}

// sharedSite returns the site that all tests share. It has one node, a bucket,
// accounts with passwords, and no rate limits. Its settings must not change.
func sharedSite(t *testing.T) testSite {
	t.Helper()
	needBrowser(t)
	sharedHost.once.Do(func() { sharedHost.host, sharedHost.err = startHost(filepath.Join(tempDir, "site")) })
	assert.NoError(t, sharedHost.err)
	return testSite{sharedHost.host, t}
}

// startSite starts a site for a test that needs other options or settings, or
// users with fixed names. [hostUsers] is such a change of the options.
func startSite(t *testing.T, changes ...func(*chat.Options)) testSite {
	t.Helper()
	needBrowser(t)
	h, err := startHost(t.TempDir(), changes...)
	assert.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, h.stop()) })
	return testSite{h, t}
}

// hostUsers lets the application authenticate its users. The token or the
// cookie "user" is the ID. displayNames has the display names by ID. The
// directory is public, so that the users of a test can create its rooms.
func hostUsers(displayNames map[string]string) func(*chat.Options) {
	return func(o *chat.Options) {
		o.PublicDirectory = true
		o.Authenticator = func(ctx context.Context) (chat.Identity, error) {
			header := func(name string) string { return strings.Join(metadata.ValueFromIncomingContext(ctx, name), "") }
			id := strings.TrimPrefix(header("authorization"), "Bearer ")
			if id == "" {
				id = strings.TrimPrefix(header("cookie"), "user=")
			}
			return chat.Identity{ID: id, DisplayName: displayNames[id]}, nil
		}
	}
}

func startHost(dir string, changes ...func(*chat.Options)) (*host, error) {
	files, bucketErr := bucket.OpenDir(filepath.Join(dir, "bucket"))
	l, listenErr := net.Listen("tcp", "127.0.0.1:0")
	if err := errors.Join(bucketErr, listenErr); err != nil {
		return nil, err
	}

	o := chat.Options{
		NodeID:          "node-1",
		DataDir:         filepath.Join(dir, "data"),
		Advertise:       l.Addr().String(),
		BootstrapExpect: 1,
		Bucket:          files,
		Limits:          chat.Limits{MessagesPerSecond: -1, MessageBytesPerSecond: -1, RoomsPerDay: -1, RegistrationsPerHour: -1},
		Web:             chat.WebOptions{Admin: true},
		Test:            &testknobs.Knobs{PrivateBucket: true, CheapHashes: true},
	}
	for _, change := range changes {
		change(&o)
	}

	node, err := chat.New(o)
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	server := grpc.NewServer()
	node.Register(server)
	go server.Serve(l) // returns after Stop

	h := newHost()
	h.node = node
	h.addrs = []string{o.Advertise}
	h.endpoints = []string{"/chat"}
	h.hasUsers = o.Authenticator != nil
	h.mux.Handle("/chat/", node.Handler("/chat/"))
	h.mux.Handle("/page/", node.Handler("/page/"))

	stopPages := h.stop
	h.stop = func() error {
		defer server.Stop()
		closeErr := node.Close()
		stopErr := stopPages()
		return errors.Join(closeErr, stopErr)
	}

	ctx, cancel := context.WithTimeout(context.Background(), waitLimit)
	defer cancel()
	if err := node.Ready(ctx); err != nil {
		return nil, errors.Join(err, h.stop())
	}
	return h, nil
}

// newHost starts a server without routes.
func newHost() *host {
	h := &host{mux: http.NewServeMux()}
	server := httptest.NewServer(h.mux)
	h.url = server.URL
	h.stop = server.Config.Close // which does not wait for streams
	return h
}

// demoSite returns a site in front of the three nodes of the demo, for a test
// that calls [killLeader]. Its pages reach each node through a proxy, because
// the nodes accept only the origin of the demo. The site has no [host.node], so
// nothing can act as the application.
func demoSite(t *testing.T) testSite {
	t.Helper()
	needBrowser(t)
	return proxySite(t, demoNodes(t))
}

// proxySite returns a site whose pages reach each node under /ID/chat.
func proxySite(t *testing.T, nodes []node) testSite {
	t.Helper()
	h := newHost()
	t.Cleanup(func() { assert.NoError(t, h.stop()) })
	h.mux.Handle("/chat/", web.Mount("/chat/", web.Frontend(nil)))

	for _, n := range nodes {
		target, err := url.Parse(n.URL)
		assert.NoError(t, err)
		h.addrs = append(h.addrs, target.Host)
		h.endpoints = append(h.endpoints, "/"+n.ID+"/chat")
		h.mux.Handle("/"+n.ID+"/", http.StripPrefix("/"+n.ID, &httputil.ReverseProxy{
			Rewrite: func(r *httputil.ProxyRequest) {
				r.SetURL(target)
				r.Out.Header.Del("Origin")
			},
			ErrorHandler: func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) },
		}))
	}
	return testSite{h, t}
}

// testUser is a user with a Go client, which is much cheaper than a tab.
type testUser struct {
	*client.Client
	site  testSite
	name  string
	token string
}

// newUser creates a user whose name begins with prefix, and logs the user in.
func (s testSite) newUser(prefix string) testUser {
	s.t.Helper()
	return s.newUserNamed(prefix + "-" + randomName())
}

// newUserNamed is like newUser with a fixed name, which needs [startSite]. With
// [hostUsers], name is the ID.
func (s testSite) newUserNamed(name string) testUser {
	t := s.t
	t.Helper()
	options := []client.Option{}
	if s.hasUsers {
		options = append(options, client.WithToken(name))
	}
	c, err := client.Dial(t.Context(), s.addrs, options...)
	assert.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, c.Close()) })

	if s.hasUsers {
		account, err := c.OwnAccount(t.Context()) // creates the account
		assert.NoError(t, err)
		return testUser{c, s, account.Name, name}
	}

	_, err = c.Register(t.Context(), name, password)
	assert.NoError(t, err)
	account, err := c.Login(t.Context(), name, password)
	assert.NoError(t, err)
	return testUser{c, s, account.Name, c.Token()}
}

// setDisplayName changes the display name of the user.
func (u testUser) setDisplayName(name string) {
	u.site.t.Helper()
	_, err := u.UpdateAccount(u.site.t.Context(), client.AccountUpdate{DisplayName: &name})
	assert.NoError(u.site.t, err)
}

// send sends a text to a room, and returns its number.
func (u testUser) send(r testRoom, text string) uint64 {
	u.site.t.Helper()
	return u.sendDraft(client.ToRoom(r.ID), client.Draft{Text: text})
}

// sendDraft sends any message to any target, and returns its number.
func (u testUser) sendDraft(to client.Target, d client.Draft) uint64 {
	u.site.t.Helper()
	receipt, err := u.Send(u.site.t.Context(), to, d)
	assert.NoError(u.site.t, err)
	awaitNextTimestamp()
	return receipt.Seq
}

// awaitNextTimestamp makes the next room or message newer than the last one.
// Lists are sorted by time, and a fast disk commits twice in a millisecond.
func awaitNextTimestamp() { time.Sleep(time.Millisecond) }

// sendMany sends "message 1" to "message n" in this order. Unlike those of
// [testRoom.fill], they are unread, but each takes some milliseconds.
func (u testUser) sendMany(r testRoom, n int) {
	u.site.t.Helper()
	for i := range n {
		u.send(r, fmt.Sprint("message ", i+1))
	}
}

// testRoom is a room of a site.
type testRoom struct {
	client.Room
	site testSite
}

// newRoom creates a public room with an owner and further members.
func (s testSite) newRoom(owner testUser, members ...testUser) testRoom {
	s.t.Helper()
	room, err := owner.CreateRoom(s.t.Context(), "room-"+randomName())
	assert.NoError(s.t, err)
	for _, u := range members {
		_, err := u.JoinRoom(s.t.Context(), room.Name)
		assert.NoError(s.t, err)
	}
	awaitNextTimestamp()
	return testRoom{room, s}
}

// newKeyRoom creates a room of the application, which has a Key.
func (s testSite) newKeyRoom(title string, members ...testUser) testRoom {
	s.t.Helper()
	r := admin.Room{Key: "order:" + randomName(), DisplayName: title}
	for _, u := range members {
		r.Members = append(r.Members, u.name)
	}
	room, err := s.node.Admin().EnsureRoom(s.t.Context(), r)
	assert.NoError(s.t, err)
	awaitNextTimestamp()
	return testRoom{room, s}
}

// newPair returns two new users of the shared site, and a room of both.
func newPair(t *testing.T) (ann, ben testUser, room testRoom) {
	t.Helper()
	s := sharedSite(t)
	ann = s.newUser("ann")
	ben = s.newUser("ben")
	return ann, ben, s.newRoom(ann, ben)
}

// tag returns the HTML that shows the room.
func (r testRoom) tag() string { return fmt.Sprintf(`<chat-room room=%q></chat-room>`, r.ID) }

// post sends a message as the application, which may have a Type. It returns
// the number of the message.
func (r testRoom) post(d client.Draft) uint64 {
	r.site.t.Helper()
	receipt, err := r.site.node.Admin().Post(r.site.t.Context(), client.ToRoom(r.ID), d)
	assert.NoError(r.site.t, err)
	return receipt.Seq
}

// fill imports "message 1" to "message n" into a room without messages. They
// are a minute apart, end now, and are read. The senders take turns.
func (r testRoom) fill(n int, senders ...testUser) {
	r.site.t.Helper()
	messages := make([]*adminpb.ImportedMessage, n)
	now := time.Now()
	for i := range messages {
		messages[i] = &adminpb.ImportedMessage{
			Id:         fmt.Sprint(i),
			Sender:     senders[i%len(senders)].name,
			Text:       fmt.Sprint("message ", i+1),
			CreateTime: timestamppb.New(now.Add(time.Duration(i-n) * time.Minute)),
		}
	}
	r.importMessages(messages...)
}

// importReaction imports a message into a room without messages. Its sender has
// reacted with a key that users could not add, such as a word.
func (r testRoom) importReaction(sender testUser, text, key string) {
	r.site.t.Helper()
	r.importMessages(&adminpb.ImportedMessage{
		Id:         "reacted",
		Sender:     sender.name,
		Text:       text,
		CreateTime: timestamppb.Now(),
		Reactions:  []*adminpb.ImportedReaction{{Key: key, Users: []string{sender.name}}},
	})
}

// importMessages is like fill for any messages, such as those of another year.
func (r testRoom) importMessages(messages ...*adminpb.ImportedMessage) {
	t := r.site.t
	t.Helper()
	for batch := range slices.Chunk(messages, 1000) {
		request := &adminpb.ImportMessagesRequest{RoomId: r.ID, Messages: batch}
		for _, m := range batch {
			request.ConfirmedUsers = append(request.ConfirmedUsers, m.Sender)
			for _, reaction := range m.Reactions {
				request.ConfirmedUsers = append(request.ConfirmedUsers, reaction.Users...)
			}
		}

		res, err := r.site.node.Admin().ImportMessages(t.Context(), request)
		assert.NoError(t, err)
		if int(res.Added) != len(batch) {
			t.Fatalf("imported %d of %d messages: %v", res.Added, len(batch), res.Notes)
		}
	}
}

func randomName() string { return strings.ToLower(rand.Text()[:6]) }
