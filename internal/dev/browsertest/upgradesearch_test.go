//go:build upgrade && unix

package browsertest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

const (
	// corpusThreads fills two blocks of the search index.
	corpusThreads = 140

	// commonWord is in each changed message, so its results have many pages.
	commonWord = "common"

	// commonName is the name of a user and of a room, and a part of other names.
	commonName = "kim"
)

// corpus has the messages and names that TestUpgrade searches, and knows the
// right results.
type corpus struct {
	t     *testing.T
	ctx   context.Context
	fleet *fleet
	owner *client.Client // an operator, and the author of the messages
	room  string

	unchanged []corpusThread
	changed   []corpusThread
	texts     map[messageID]string
	words     []string // to search for

	users, rooms []string // the names with commonName
	displayName  string   // of the owner
}

type corpusThread struct{ root, reply messageID }

type messageID struct {
	room string
	seq  uint64
}

func newCorpus(f *fleet) *corpus {
	c := &corpus{
		t:     f.t,
		ctx:   client.WithConsistency(f.t.Context(), client.Linearizable),
		fleet: f,
		owner: f.register("owner"),
		texts: map[messageID]string{},
	}
	f.runTool(f.running()[0].version, "admin", "update-account", "owner", "--operator")
	c.room = must.Get(c.owner.CreateRoom(c.ctx, "corpus")).ID

	for range corpusThreads {
		root := c.send(client.ToRoom(c.room), "a root")
		reply := c.send(client.ToThread(c.room, root.seq), "a reply")
		c.unchanged = append(c.unchanged, corpusThread{root, reply})
		time.Sleep(20 * time.Millisecond) // for the rate limit
	}

	for _, format := range []string{"a%s", "b%s", "c%s", "%s", "%sa", "%sb"} {
		c.addName(fmt.Sprintf(format, commonName))
	}
	return c
}

func (c *corpus) send(to client.Target, text string) messageID {
	receipt := must.Get(c.owner.Send(c.ctx, to, client.Draft{Text: text}))
	id := messageID{receipt.RoomID, receipt.Seq}
	c.texts[id] = text
	return id
}

// addName adds a room and a member with a name.
func (c *corpus) addName(name string) *client.Client {
	must.Get(c.owner.CreateRoom(c.ctx, name))
	c.rooms = append(c.rooms, name)

	user := c.fleet.register(name)
	must.Get(user.JoinRoom(c.ctx, "corpus"))
	c.users = append(c.users, name)
	return user
}

// change puts a new word into old messages, which a stale index would skip. It
// also deletes the results of an earlier change, and renames the owner.
func (c *corpus) change() {
	word := newWord()
	c.words = append(c.words, word)
	text := commonWord + " " + word

	thread := c.unchanged[0]
	c.unchanged = c.unchanged[4:] // to reach each block
	for _, id := range []messageID{thread.root, thread.reply} {
		c.texts[id] = must.Get(c.owner.Edit(c.ctx, id.room, id.seq, client.Draft{Text: fmt.Sprint(text, " ", id)})).Text
	}
	c.send(client.ToThread(c.room, thread.root.seq+1), text)

	c.changed = append(c.changed, thread)
	if earlier := len(c.changed) - 5; earlier >= 0 {
		id := c.changed[earlier].reply
		must.Do(c.owner.Delete(c.ctx, id.room, id.seq))
		delete(c.texts, id)
	}

	c.displayName = word
	must.Get(c.owner.UpdateAccount(c.ctx, client.AccountUpdate{DisplayName: &word}))
}

// eraseUser begins the erasure of a new user with a message and a reply. After
// wait has returned, no search may find these.
func (c *corpus) eraseUser() (wait func()) {
	word := newWord()
	user := c.addName(commonName + word)
	var receipts []client.Receipt
	for _, to := range []client.Target{client.ToRoom(c.room), client.ToThread(c.room, 1)} {
		receipts = append(receipts, must.Get(user.Send(c.ctx, to, client.Draft{Text: word})))
	}
	c.check(c.fleet)

	must.Do(user.EraseAccount(c.ctx, fleetPassword))
	c.users = c.users[:len(c.users)-1]
	return func() {
		for _, r := range receipts {
			waitUntil(c.t, "a message is erased", func() bool {
				return must.Get(c.owner.Messages(c.ctx, r.RoomID, r.Seq))[0].Text == ""
			})
		}
		c.words = append(c.words, word)
	}
}

// newWord returns a random word that contains neither commonWord nor commonName.
func newWord() string { return fmt.Sprintf("%016x", rand.Uint64()) }

// check searches on each node, and also with each page on another node.
func (c *corpus) check(f *fleet) {
	clients, closeAll := f.dialEach("owner")
	defer closeAll()

	for i, node := range clients {
		alone := clients[i : i+1]
		for _, word := range c.words {
			c.checkWord(alone, word)
		}

		inTurns := slices.Concat(clients[i:], clients[:i])
		for _, nodes := range [][]nodeClient{alone, inTurns} {
			c.checkWord(nodes, commonWord)
			c.checkNames(nodes)
			c.checkOperatorLists(nodes)
		}

		mentions, _, err := node.LookUpMentions(c.ctx, client.ToRoom(c.room), "@"+commonName+", ask @"+c.displayName)
		assert.NoError(c.t, err)
		c.expect(alone, "mentions", []string{commonName, "owner"}, mentions)
	}
}

func (c *corpus) checkWord(nodes []nodeClient, word string) {
	var want []string
	for _, text := range c.texts {
		if strings.Contains(text, word) {
			want = append(want, text)
		}
	}

	got := readPages(c, nodes, chatpb.MessageService_SearchMessages_FullMethodName,
		&chatpb.SearchMessagesRequest{Words: word, PageSize: 4},
		(*chatpb.SearchMessagesResponse).GetMessages, (*chatpb.Message).GetText)
	c.expect(nodes, "messages with "+word, want, got)
}

func (c *corpus) checkNames(nodes []nodeClient) {
	accounts := readPages(c, nodes, chatpb.AccountService_ListAccounts_FullMethodName,
		&chatpb.ListAccountsRequest{Pattern: commonName, PageSize: 2},
		(*chatpb.ListAccountsResponse).GetAccounts, (*chatpb.Account).GetName)
	c.expect(nodes, "accounts", c.users, accounts)

	members := readPages(c, nodes, chatpb.RoomService_ListMembers_FullMethodName,
		&chatpb.ListMembersRequest{RoomId: c.room, Pattern: commonName, PageSize: 2},
		(*chatpb.ListMembersResponse).GetMembers, (*chatpb.Member).GetName)
	c.expect(nodes, "members", c.users, members)

	rooms := readPages(c, nodes, chatpb.RoomService_SearchRooms_FullMethodName,
		&chatpb.SearchRoomsRequest{Pattern: commonName, PageSize: 2},
		(*chatpb.SearchRoomsResponse).GetRooms, (*chatpb.Room).GetName)
	c.expect(nodes, "rooms", c.rooms, rooms)
}

func (c *corpus) checkOperatorLists(nodes []nodeClient) {
	accounts := readPages(c, nodes, adminpb.AdminService_ListAccounts_FullMethodName,
		&adminpb.ListAccountsRequest{Pattern: commonName, PageSize: 2},
		(*adminpb.ListAccountsResponse).GetAccounts, func(a *adminpb.ManagedAccount) string { return a.Account.Name })
	c.expect(nodes, "the operator's accounts", c.users, accounts)

	rooms := readPages(c, nodes, adminpb.AdminService_ListRooms_FullMethodName,
		&adminpb.ListRoomsRequest{Pattern: commonName, PageSize: 2},
		(*adminpb.ListRoomsResponse).GetRooms, (*chatpb.Room).GetName)
	c.expect(nodes, "the operator's rooms", c.rooms, rooms)
}

// expect compares results in any order.
func (c *corpus) expect(nodes []nodeClient, what string, want, got []string) {
	c.t.Helper()
	want = slices.Sorted(slices.Values(want))
	slices.Sort(got)
	if !slices.Equal(want, got) {
		c.t.Errorf("%s on %v: got %q, want %q", what, nodes, got, want)
	}
}

type pageResponse interface {
	proto.Message
	GetNextPageToken() string
}

// readPages returns a text for each result of a list. The nodes serve the pages
// in turns.
func readPages[R pageResponse, T any](
	c *corpus, nodes []nodeClient, method string, request proto.Message, results func(R) []T, text func(T) string,
) (texts []string) {
	tokenField := request.ProtoReflect().Descriptor().Fields().ByName("page_token")
	for i := 0; ; i++ {
		var response R
		response = response.ProtoReflect().New().Interface().(R)
		err := nodes[i%len(nodes)].Invoke(c.ctx, method, request, response)
		assert.NoError(c.t, err, "page %d of %s on %v", i+1, method, nodes)

		for _, result := range results(response) {
			texts = append(texts, text(result))
		}
		if response.GetNextPageToken() == "" {
			return texts
		}
		request.ProtoReflect().Set(tokenField, protoreflect.ValueOfString(response.GetNextPageToken()))
	}
}
