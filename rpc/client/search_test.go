package client

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc"

	"example.com/chat/rpc/chatpb"
)

// searchNode responds to each search with seven full pages.
type searchNode struct {
	*fakeNode
	sizes chan int32
}

func (n searchNode) SearchMessages(_ context.Context, r *chatpb.SearchMessagesRequest) (*chatpb.SearchMessagesResponse, error) {
	n.sizes <- r.PageSize
	page := &chatpb.SearchMessagesResponse{Messages: slices.Repeat([]*chatpb.Message{{}}, int(r.PageSize))}
	if len(r.PageToken) < 6 {
		page.NextPageToken = r.PageToken + "x"
	}
	return page, nil
}

// TestSearch_GrowingPages: a long search needs few pages, and each use of its
// sequence begins with a small one.
func TestSearch_GrowingPages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFakeCluster(t)
		n := searchNode{&fakeNode{cluster: c, addr: "a:1", server: grpc.NewServer()}, make(chan int32, 7)}
		chatpb.RegisterMessageServiceServer(n.server, n)
		chatpb.RegisterClusterServiceServer(n.server, n)
		lis := c.net.Listen(n.addr)
		go func() { _ = n.server.Serve(lis) }() // ends with Stop
		t.Cleanup(n.server.Stop)

		results := c.newClient(n.fakeNode).Search(t.Context(), "parcel", SearchQuery{})
		for range 2 {
			for _, err := range results {
				assert.NoError(t, err)
			}

			var sizes []int32
			for len(n.sizes) > 0 {
				sizes = append(sizes, <-n.sizes)
			}
			assert.Equal(t, []int32{50, 50, 100, 200, 400, 500, 500}, sizes)
		}
	})
}
