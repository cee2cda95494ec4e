package client

import (
	"context"
	"iter"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"example.com/chat/rpc/chatpb"
)

// Each page of a search has to look into all rooms of its user. So a page asks for
// as many results as the earlier pages had together, within these limits.
const minSearchPage, maxSearchPage = 50, 500

// SearchQuery restricts a search. The zero value selects all messages that this
// user can read.
type SearchQuery struct {
	// In restricts the search to a room with its threads, or to one thread. The
	// zero value means all rooms of this user.
	In Target

	// Sender restricts the search to the messages of the user with this name.
	// Empty means all users.
	Sender string

	// Start and End are bounds for [Message.Time]. Start is inclusive and End
	// is exclusive. Zero means no bound.
	Start, End time.Time
}

// Search lists the messages that contain all words, in their text or in the
// names of their attachments. The newest message is first, and the replies in a
// thread are sorted at the place of their root message. For a user with more than
// 2,000 rooms, only the recent messages are in this order. An error ends the
// sequence.
//
// The beginning of a word is enough. Search ignores case, accents and
// punctuation, but not symbols, as in C++. Words in double quotes must be whole
// and follow each other. words has at most 256 bytes and at most
// 16 words or quotations. If it is empty, all messages match.
//
// Search omits deleted messages, and the messages that [Client.History] omits.
//
// Errors: those of [Client.History] if [SearchQuery.In] is set.
func (c *Client) Search(ctx context.Context, words string, q SearchQuery) iter.Seq2[Message, error] {
	ctx = c.bindLogin(ctx)
	return func(yield func(Message, error) bool) {
		listPages(ctx, c.searchPages(ctx, words, q), toMessage)(yield)
	}
}

// searchPages returns a function that reads one page of a search after the other.
func (c *Client) searchPages(
	ctx context.Context, words string, q SearchQuery,
) func(token string) ([]*chatpb.Message, string, error) {
	found := 0
	return func(token string) ([]*chatpb.Message, string, error) {
		req := &chatpb.SearchMessagesRequest{Words: words, Sender: q.Sender, PageToken: token}
		req.PageSize = int32(min(max(found, minSearchPage), maxSearchPage))
		if q.In != (Target{}) {
			req.Target = q.In.proto()
		}
		if !q.Start.IsZero() {
			req.StartTime = timestamppb.New(q.Start)
		}
		if !q.End.IsZero() {
			req.EndTime = timestamppb.New(q.End)
		}

		resp, err := callUnary(ctx, c, chatpb.NewMessageServiceClient, chatpb.MessageServiceClient.SearchMessages, req)
		found += len(resp.GetMessages())
		return resp.GetMessages(), resp.GetNextPageToken(), err
	}
}
