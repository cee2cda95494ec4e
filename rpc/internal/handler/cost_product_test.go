package handler

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/search"
)

// product is a chat that has grown, for TestCosts. It has a crowd of any size,
// whose users are all called Smith, and these users:
//
//   - alice and bob are early members, and yvonne is the newest one;
//   - owner owns the large rooms, and bot answers in the hall;
//   - seller has a room for an order of each user;
//   - victim has not read the room with the spam;
//   - tina and tom are a tenant that does not grow.
//
// The words "hello" and "parcel" are common, and "zeppelin" is rare.
type product struct {
	*testHost
	methods     map[string]protoreflect.MethodDescriptor
	recordsRead atomic.Int64
	queued      []*state.Command // see queue

	hall   uint64 // has the crowd, half of which writes, and many short threads
	thread uint64 // the long thread of message 1 of the hall, which also has many reactions
	news   uint64 // has many messages and former members, but no threads
	forum  uint64 // hides its history, and has many writers, threads and invitations
	spam   uint64 // has many deleted messages and bans
	order  uint64 // the oldest order, which is that of alice

	openSeq      uint64 // the newest message of the hall, which bot is still writing
	fileURI      string // of a file in the hall
	oldCursor    string // from before the crowd
	recentCursor string // from after the crowd
}

// newProduct returns a product with a crowd of this many users. It needs the
// fake time of synctest.
func newProduct(t *testing.T, users int) *product {
	p := &product{
		testHost: newTestHost(t, zap.NewNop(), grpc.Creds(encryptedCreds{insecure.NewCredentials()})),
		methods:  schemaMethods(t),
	}
	p.state.CountReads(&p.recordsRead)
	p.passwords = newPasswords(Policy{FailedLoginsPerMinute: 20, RegistrationsPerHour: 20, CheapHashes: true})
	p.passwords.verify = func(password, _ string) (bool, error) { return password == testPassword, nil }

	p.addFirstUsers()
	p.addFirstRooms()
	p.oldCursor = p.currentCursor()
	p.addCrowd(users)
	p.recentCursor = p.currentCursor()
	p.addRecentActivity()

	indexer := state.Indexer{Rules: new(search.Rules), Commits: new(sync.Mutex)}
	for more := true; more; {
		more = must.Get(p.state.IndexWords(indexer))
	}
	return p
}

// application is the name under which the application acts in a product.
const application = ""

func (p *product) addFirstUsers() {
	// TestRegistration_OldState has the cost of a registration that is open by default.
	settings := &state.Settings{GuestsAllowed: new(true), RegistrationClosed: new(false)}
	p.do(application, &state.AdminUpdateSettings{Settings: settings})
	p.do(application, &state.AdminUpdateAccount{Name: "bot", Create: true, Kind: state.Bot})
	p.do(application, &state.RegisterAccount{Name: "tom", DisplayName: "Tom Smith", PasswordHash: "none"})
	for _, name := range []string{"alice", "bob", "owner", "seller", "victim", "tina"} {
		p.addUser(name)
	}
	p.do("alice", &state.BlockAccount{Name: "tom"})
}

func (p *product) addUser(name string) {
	p.do(application, &state.RegisterAccount{Name: name, DisplayName: name, PasswordHash: "none"})
}

func (p *product) addFirstRooms() {
	p.hall = p.addRoom("hall", nil, "alice", "bob", "seller", "bot")
	p.do("owner", &state.SetRole{Room: p.hall, Name: "bob", Role: state.RoleModerator})
	p.do("owner", &state.SetRole{Room: p.hall, Name: "seller", Role: state.RoleReader})
	p.addRareMessage()
	p.thread = p.do("alice", newReply(p.hall, 1)).Room
	p.do("alice", newText(p.hall, "hello"))

	p.news = p.addRoom("news", nil, "alice", "bob")
	p.do("bob", newText(p.news, "zeppelin"))

	p.forum = p.addRoom("forum", &state.Rules{HideHistory: true}, "bob")
	p.spam = p.addRoom("spam", nil, "victim")
	p.order = p.do(application, newOrder("alice")).Room

	team := p.do(application, &state.EnsureRoom{Key: "team", Members: []string{"tina", "tom"}}).Room
	p.do("tina", newText(team, "hello"))
}

func (p *product) addRoom(name string, rules *state.Rules, members ...string) uint64 {
	room := p.do("owner", &state.CreateRoom{Name: name, Rules: rules}).Room
	for _, member := range members {
		p.do(member, &state.JoinRoom{Room: room})
	}
	return room
}

// addRareMessage adds a message to the hall that each filter selects. The hall
// has one at each end, so a list must not read the messages between them.
func (p *product) addRareMessage() {
	ctx := p.logIn(productUser{"bob", withPasswords})
	p.fileURI = must.Get(p.callUpload(ctx, &chatpb.UploadFileRequest{Name: "plan", SizeBytes: 1, Data: []byte("x")}))

	message := newText(p.hall, "zeppelin")
	message.Mentions = []string{"alice"}
	message.Attachments = []*state.Attachment{{Uri: p.fileURI}}
	seq := p.do("bob", message).Seq

	p.do("owner", &state.PinMessage{Room: p.hall, Seq: seq})
	p.do("alice", &state.SaveMessage{Room: p.hall, Seq: seq})
}

// addCrowd adds everything that grows.
func (p *product) addCrowd(users int) {
	names := make([]string, users)
	for i := range names {
		names[i] = fmt.Sprintf("user%06d", i)
		p.queue(application, &state.RegisterAccount{Name: names[i], DisplayName: "Sam Smith", PasswordHash: "none"})
	}
	p.flush()

	for i, name := range names {
		p.queue(name, &state.JoinRoom{Room: p.hall})
		p.queue(application, newOrder(name))
		if i%2 == 0 {
			p.queueWriter(name, uint64(i/2))
		} else {
			p.queueSilentUser(name, uint64(i/2))
		}
	}
	p.flush()
}

// queueWriter adds the activity of a user who writes in the hall. earlier is the
// number of such users so far.
func (p *product) queueWriter(name string, earlier uint64) {
	root := 3 + 2*earlier // the hall begins with two messages
	p.queue(name, newText(p.hall, "hello"))
	p.queue(name, newText(p.hall, "hello"))
	p.queue(name, newReply(p.hall, root))
	p.queue(name, newReply(p.hall, 1))
	p.queue(name, &state.React{Room: p.hall, Seq: 1, Key: "👍"})

	p.queue(name, &state.JoinRoom{Room: p.forum})
	p.queue(name, newText(p.forum, "hello"))
	p.queue(name, newReply(p.forum, earlier+1))

	file := strings.ToLower(rand.Text())
	p.queue("seller", &state.ReserveFile{Id: file, Name: "bill", SizeBytes: 1})
	p.queue("seller", &state.ConfirmFile{Id: file, Sha256: make([]byte, sha256.Size)})
	p.queue("seller", &state.SendMessage{
		Target:      state.ToKey(newOrder(name).Key),
		Text:        "parcel",
		Attachments: []*state.Attachment{{Uri: state.FileScheme + file}},
	})
}

// queueSilentUser is queueWriter for a user who only reads the hall.
func (p *product) queueSilentUser(name string, earlier uint64) {
	p.queue(name, &state.CreateRoom{Name: "club-" + name})
	p.queue(name, &state.SendMessage{Target: state.ToUser("seller"), Text: "parcel"})
	p.queue("bob", &state.SetRole{Room: p.forum, Name: name, Role: state.RoleInvited})

	p.queue(name, &state.JoinRoom{Room: p.news})
	p.queue(name, newText(p.news, "hello"))
	p.queue(name, newText(p.news, "hello"))
	p.queue(name, &state.ReportMessage{Room: p.news, Seq: 1, Reason: "rude"})
	p.queue(name, &state.LeaveRoom{Room: p.news})
	p.queue("owner", &state.Restrict{Room: p.news, Name: name, Kind: state.Mute})

	p.queue("owner", newText(p.spam, "hello"))
	p.queue("owner", &state.DeleteMessages{Room: p.spam, Seqs: []uint64{earlier + 1}})
	p.queue("owner", &state.SetRole{Room: p.spam, Name: name, Role: state.RoleBanned})
}

// addRecentActivity adds what a scan from the oldest record would find last.
func (p *product) addRecentActivity() {
	p.addUser("yvonne")
	p.do(application, newOrder("yvonne"))
	p.do("owner", &state.SetRole{Room: p.spam, Name: "yvonne", Role: state.RoleBanned})
	for _, room := range []uint64{p.hall, p.forum} {
		p.do("yvonne", &state.JoinRoom{Room: room})
		root := p.do("yvonne", newText(room, "hello")).Seq
		p.do("yvonne", newReply(room, root))
	}

	p.addRareMessage()
	p.openSeq = p.do("bot", &state.SendMessage{Target: state.ToRoom(p.hall), Text: "x", Stream: true}).Seq
}

// do applies a command of a user, which must succeed.
func (p *product) do(user string, payload proto.Message) *state.Result {
	p.t.Helper()
	return p.mustPropose(p.actor(user), payload)
}

// queue is like do, but faster, because many commands share a log entry. The
// caller ends with flush.
func (p *product) queue(user string, payload proto.Message) {
	p.queued = append(p.queued, must.Get(state.NewCommand(p.actor(user), nil, payload)))
	if len(p.queued) == 256 {
		p.flush()
	}
}

func (p *product) flush() {
	results, _, err := p.apply(p.queued...)
	must.Do(err)
	for i, result := range results {
		if err := state.Err(result); err != nil {
			p.t.Fatalf("%v: %v", p.queued[i].Kind, err)
		}
	}

	p.queued = nil
	time.Sleep(time.Second) // so that later messages are newer
}

func (p *product) actor(user string) state.Actor { return hostActor(must.Get(p.accountByName(user))) }

func (p *product) currentCursor() string {
	return cursor.Cursor{Cluster: p.state.ClusterID(), Position: cursor.EndOf(p.state.Applied())}.String()
}

func newOrder(buyer string) *state.EnsureRoom {
	return &state.EnsureRoom{Key: "order-" + buyer, Members: []string{"seller", buyer}}
}

func newText(room uint64, text string) *state.SendMessage {
	return &state.SendMessage{Target: state.ToRoom(room), Text: text}
}

func newReply(room, root uint64) *state.SendMessage {
	return &state.SendMessage{Target: state.ToRoom(room), ThreadRoot: root, Text: "hello"}
}
