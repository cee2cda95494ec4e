//go:build unix

package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/oklog/ulid/v2"
	"google.golang.org/grpc"

	"example.com/chat/examples/bench/internal/harness"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
)

const (
	// roomsOfUser is the largest number of active rooms of an account.
	roomsOfUser = 1000

	// fillSenders is the number of frames in flight while an archive grows.
	fillSenders = 8

	// maxIndexing limits the wait until a node has indexed all messages.
	maxIndexing = 10 * time.Minute

	// indexingPause is longer than any pause of a node that still has messages
	// to index. See indexInterval in fsm/internal/store.
	indexingPause = 12 * time.Second

	// minArchive is the number of messages below which a run is only a trial,
	// and omits the steps that take seconds at any size.
	minArchive = 20_000

	// largestPage is the largest page_size of lists.
	largestPage = 500
)

// archive is a cluster whose rooms have real lines. Each room has one member,
// and the first user has the first rooms.
type archive struct {
	*harness.Cluster
	store *store
	lines []string

	users     []*user
	roomsEach int // rooms of a user
	burst     int // consecutive messages of fill in one room
	messages  int // that fill has sent
}

// openArchive creates users with their rooms. A small run has fewer rooms.
func openArchive(ctx context.Context, c *harness.Cluster, users int) (a *archive, err error) {
	a = &archive{Cluster: c, burst: 1, roomsEach: min(roomsOfUser, c.N/users/100+1)}
	if a.lines, err = c.ReadLines(); err != nil {
		return nil, err
	}
	if a.store, err = newStore(ctx, c); err != nil {
		return nil, err
	}

	operator, err := dialAdmin(ctx, c)
	if err != nil {
		return nil, err
	}
	_, err = operator.UpdateSettings(ctx, &adminpb.UpdateSettingsRequest{QuotaBytes: new(int64(0))})
	if err := errors.Join(err, operator.Close()); err != nil {
		return nil, err
	}

	c.ShowProgress("creating %d rooms", users*a.roomsEach)
	for i := range users {
		rooms := make([]int, a.roomsEach)
		for k := range rooms {
			rooms[k] = i*a.roomsEach + k
		}
		u, err := a.store.newUser(ctx, harness.AnyNode, rooms)
		if err != nil {
			return nil, err
		}
		a.users = append(a.users, u)
	}
	return a, nil
}

// fill sends messages to the rooms round-robin, until they have N together.
func (a *archive) fill(ctx context.Context) error {
	var next atomic.Int64
	next.Store(int64(a.messages))
	err := harness.ForEach(ctx, fillSenders, fillSenders, func(int) error {
		senders := make([]frameSender, len(a.users))
		for i, u := range a.users {
			senders[i] = frameSender{store: a.store, user: u}
			defer senders[i].closeStream()
		}

		for {
			first := int(next.Add(frameSends)) - frameSends
			if first >= a.N {
				return nil
			}
			if frame := first / frameSends; frame%100 == 0 {
				a.ShowProgress("%d of %d messages", first, a.N)
			}

			// A frame has the messages of one user, and the users take turns.
			user := first / frameSends % len(a.users)
			turn := first / frameSends / len(a.users)
			sends := make([]*chatpb.SendRequest, min(frameSends, a.N-first))
			for i := range sends {
				sends[i] = a.newSend(user, turn*frameSends+i)
			}
			if err := senders[user].send(ctx, sends); err != nil {
				return err
			}
		}
	})

	a.messages = a.N
	return err
}

// newSend returns message i of a user. The rooms begin at lines that are far
// apart, and each room gets consecutive lines, as in a conversation.
func (a *archive) newSend(user, i int) *chatpb.SendRequest {
	room := user*a.roomsEach + i/a.burst%a.roomsEach
	position := i/a.burst/a.roomsEach*a.burst + i%a.burst
	text := a.lines[(room*7919+position)%len(a.lines)]
	return newSend(a.users[user].roomIDs[room], text)
}

// newSend returns a request whose operation ID has 80 random bits. Consecutive
// IDs would need less disk space than those of many clients.
func newSend(room, text string) *chatpb.SendRequest {
	var id ulid.ULID
	binary.BigEndian.PutUint64(id[:8], ulid.Now()<<16|rand.Uint64N(1<<16))
	binary.BigEndian.PutUint64(id[8:], rand.Uint64())
	return &chatpb.SendRequest{OperationId: id.String(), Target: toRoom(room), Text: text}
}

func toRoom(id string) *chatpb.Target { return &chatpb.Target{To: &chatpb.Target_RoomId{RoomId: id}} }

// awaitIndexing waits until the nodes have indexed all messages for the search.
// They do not report that, but an idle node indexes with half a core.
func (a *archive) awaitIndexing(ctx context.Context) error {
	if a.N < minArchive {
		return nil
	}

	hasEnded, err := a.AwaitLongRest(ctx, indexingPause, maxIndexing)
	if err == nil && !hasEnded {
		return fmt.Errorf("the nodes are still busy after %v; try a smaller -n", maxIndexing)
	}
	return err
}

// restartNodes kills all nodes, and reports the time until all serve again.
func restartNodes(ctx context.Context, c *harness.Cluster) error {
	c.ShowProgress("restarting all nodes")
	c.KillAll()
	start := time.Now()
	if err := c.StartMissingNodes(ctx); err != nil {
		return err
	}
	c.AddFigure("restart after kill -9, s", time.Since(start).Seconds())
	return c.AwaitRest(ctx, c.For)
}

// pageReader reads one page of a list, and returns the token of the next page.
type pageReader func(ctx context.Context, conn grpc.ClientConnInterface, token string) (next string, err error)

// measureList lets the first user read all pages of a list from the first node,
// and reports the means of some repetitions.
func (a *archive) measureList(ctx context.Context, name string, repetitions int, readPage pageReader) (err error) {
	a.ShowProgress("%s", name)
	conn, err := dialGRPC(a.Addrs[0].Main)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, conn.Close()) }()

	ctx = withUser(ctx, a.users[0].name)
	calls := 0
	g, err := a.MeasureGrowth(0, func() error {
		return harness.ForEach(ctx, repetitions, 1, func(int) (err error) {
			for token := ""; ; {
				calls++
				token, err = readPage(ctx, conn, token)
				if token == "" {
					return err
				}
			}
		})
	})
	if err != nil {
		return err
	}

	a.AddFigure(name+", ms", harness.Milliseconds(g.Elapsed)/float64(repetitions))
	a.AddFigure(name+", calls", float64(calls)/float64(repetitions))
	a.AddFigure(name+", calls of the Authorizer", float64(g.AuthorizerCalls)/float64(repetitions))
	a.AddCost(name, g, repetitions)
	return nil
}

func listRooms(ctx context.Context, conn grpc.ClientConnInterface, token string) (string, error) {
	request := &chatpb.ListRoomsRequest{PageSize: largestPage, PageToken: token}
	response, err := chatpb.NewRoomServiceClient(conn).ListRooms(ctx, request)
	return response.GetNextPageToken(), err
}

// searchAll searches for a word that no message has, which is the most work.
func searchAll(ctx context.Context, conn grpc.ClientConnInterface, token string) (string, error) {
	request := &chatpb.SearchMessagesRequest{Words: "xyzzyplugh", PageSize: 20, PageToken: token}
	response, err := chatpb.NewMessageServiceClient(conn).SearchMessages(ctx, request)
	return response.GetNextPageToken(), err
}

// measureSearches restarts the nodes, so that the first search finds nothing in
// their memory.
func (a *archive) measureSearches(ctx context.Context) error {
	if err := restartNodes(ctx, a.Cluster); err != nil {
		return err
	}
	if err := a.measureList(ctx, "first search", 1, searchAll); err != nil {
		return err
	}
	return a.measureList(ctx, "second search", 1, searchAll)
}

// runLines is the profile lines.
func runLines(ctx context.Context, c *harness.Cluster) error {
	a, err := openArchive(ctx, c, 1)
	if err != nil {
		return err
	}
	if err := a.fill(ctx); err != nil {
		return err
	}

	c.ShowProgress("waiting %v for background work, such as compactions", c.For)
	if err := harness.Sleep(ctx, c.For); err != nil {
		return err
	}
	if err := a.awaitIndexing(ctx); err != nil {
		return err
	}
	if err := c.AddSizes(); err != nil {
		return err
	}

	if err := a.measureList(ctx, "list of rooms", 20, listRooms); err != nil {
		return err
	}
	return a.measureSearches(ctx)
}
