package importer

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"example.com/chat"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// manyUsers returns ada and further users, whose names are as long as a UUID.
func manyUsers(n int) []string {
	users := []string{"ada"}
	for i := range n - 1 {
		users = append(users, fmt.Sprintf("User%032d", i))
	}
	return users
}

// Ten times the members cost at most twelve times the requests and the bytes: in
// the first import, in its repetition, and with a further message.
func TestImport_LinearCost(t *testing.T) {
	type cost struct{ requests, bytes int64 }
	measure := func(members int) (costs []cost) {
		synctest.Test(t, func(t *testing.T) {
			var requests, bytes atomic.Int64
			count := func(ctx context.Context, r any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
				resp, err := next(ctx, r)
				response, _ := resp.(proto.Message)
				requests.Add(1)
				bytes.Add(int64(proto.Size(r.(proto.Message)) + proto.Size(response)))
				return resp, err
			}

			hostKey := strings.Repeat("key", 11)
			c := chattest.New(t, 1, chattest.WithLogin(client.WithToken),
				chattest.WithOptions(func(_ int, o *chat.Options) {
					o.HostKeys = []string{hostKey}
					o.Authenticator = func(context.Context) (chat.Identity, error) { return chat.Identity{ID: "x"}, nil }
				}),
				chattest.WithServer(func(n *chat.Node) *grpc.Server {
					server := grpc.NewServer(grpc.UnaryInterceptor(count))
					n.RegisterAdmin(server)
					return server
				}))
			cluster := admin.New(c.Client(hostKey))

			for _, text := range []string{"1", "1", "2"} {
				must.Get(importText(t, cluster, roomLines(`"room":"all"`, text, manyUsers(members)...), Options{}))
				costs = append(costs, cost{requests.Swap(0), bytes.Swap(0)})
			}
			room := onlyRoom(t, cluster)
			assert.Equal(t, members, int(room.Members))
			assert.Equal(t, 2, room.LastSeq)
		})
		return costs
	}

	small, large := measure(300), measure(3000)
	for i := range small {
		isLinear := large[i].requests <= 12*small[i].requests && large[i].bytes <= 12*small[i].bytes
		assert.True(t, isLinear, "run %d: %+v for 300 members, and %+v for 3,000", i, small[i], large[i])
	}
}

// A room whose members do not fit into a request gets the checks of a small one.
func TestImport_LargeRoomReaders(t *testing.T) {
	const room = `"room":"all"`
	members := slices.Clip(manyUsers(3 * maxListedMembers))

	t.Run("later file", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			n := chattest.Start(t, 1).Leader()
			expectImport(t, n.Admin(), roomLines(room, "1", members...), Options{}, "1 0")

			// The last member is missing, and the history must not open to another one.
			last := fmt.Sprintf("[%q]", strings.ToLower(members[len(members)-1]))
			others := append([]string{"eve"}, members[:len(members)-1]...)
			expectRejected(t, n, roomLines(room, "1", others...), Options{}, last)
			expectRejected(t, n, roomLines(room, "2", others[1:]...), Options{}, last)
			expectReadable(t, n, "eve")

			ada := must.Get(n.Node.Client(t.Context(), "ada"))
			defer func() { _ = ada.Close() }()
			must.Do(ada.Invite(t.Context(), onlyRoom(t, n.Admin()).Id, "eve"))
			expectRejected(t, n, roomLines(room, "2", members...), Options{}, `"eve"`)

			expectImport(t, n.Admin(), roomLines(`"room":"open"`, "3", members...), Options{Public: true}, "1 0")
			expectRejected(t, n, roomLines(`"room":"open"`, "4", members...), Options{}, "public is not set")
		})
	})

	t.Run("case of IDs", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			cluster := watchedCluster(t, func(*chattest.Cluster, *adminpb.ImportMessagesResponse) {})
			expectImport(t, cluster, roomLines(room, "1", append(members, "ben")...), Options{}, "1 0")
			_, err := importText(t, cluster, roomLines(room, "2", append(members, "Ben")...), Options{})
			assert.Contains(t, fmt.Sprint(err), `["ben"]`)
		})
	})

	// A room with more readers than a batch has messages is compared less often.
	for readers, batches := range map[int]int{len(members): 1, maxBatchMessages + 1: 2} {
		t.Run(fmt.Sprint("new reader beside ", readers), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := watchedCluster(t, func(c *chattest.Cluster, resp *adminpb.ImportMessagesResponse) {
					if resp.Added == maxBatchMessages {
						must.Get(c.Leader().Admin().SetRole(t.Context(),
							&adminpb.SetRoleRequest{RoomId: resp.RoomId, User: "eve", Role: chatpb.MemberRole_MEMBER_ROLE_MEMBER}))
					}
				})
				file := roomLines(room, "first", manyUsers(readers)...) + "\n"
				expectImport(t, cluster, file+roomLines(`"room":"other"`, "x", "eve"), Options{}, "2 0")

				list, _, _ := strings.Cut(file, "\n")
				s, err := importText(t, cluster, list+"\n"+messageLines(room, batches*maxBatchMessages+1), Options{})
				assert.Contains(t, fmt.Sprint(err), `["eve"]`)
				assert.Equal(t, batches*maxBatchMessages, s.Added)
			})
		})
	}
}
