//go:build unix

package main

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync/atomic"

	"google.golang.org/grpc/credentials"

	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

// These are the numbers of results that a user sees at a time.
const (
	listPage   = 50
	searchPage = 20
)

// checkedCall is something that a user does, with as many requests as it takes.
// Its function also fails if the result is wrong.
type checkedCall struct {
	name string
	do   func(context.Context) error
}

func (c checkedCall) run(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	if err := c.do(ctx); err != nil {
		return fmt.Errorf("%s: %w", c.name, err)
	}
	return nil
}

// everydayCalls has the sends last, because they change what the others read.
func (p *product) everydayCalls() []checkedCall {
	return []checkedCall{
		{"list of rooms", p.listRooms},
		{"badge", p.countUnread},
		{"page of history", p.listHistory},
		{"page of members", p.listMembers},
		{"complete a mention", p.completeMention},
		{"resolve a typed mention", p.resolveMention},
		{"find a person", p.findPerson},
		{"search for a rare word", p.searchRareWord},
		{"search for a common word", p.searchCommonWord},
		{"seller: page of rooms", p.listOrders},
		{"seller: first page of a search", p.searchOrders},
		{"operator: find an account", p.findAccount},
		{"operator: find a room", p.findRoom},
		{"send", p.send},
		{"reply", p.reply},
	}
}

func (p *product) listRooms(ctx context.Context) error {
	return expectAll(p.member.Rooms(ctx), func(r client.Room) string { return r.Key }, communityKey, orderKey(1))
}

func (p *product) countUnread(ctx context.Context) error {
	unread, err := p.member.UnreadCount(ctx)
	if err == nil && unread == 0 {
		return fmt.Errorf("got no unread message among %d", p.N)
	}
	return err
}

func (p *product) listHistory(ctx context.Context) error {
	messages := p.member.History(ctx, client.ToRoom(p.community), client.Query{Limit: listPage})
	return expectPage(messages, messageText, listPage, commonWord)
}

func (p *product) listMembers(ctx context.Context) error {
	return expectPage(p.member.Members(ctx, p.community), memberName, listPage, "user")
}

func (p *product) completeMention(ctx context.Context) error {
	return expectAll(p.member.SearchMembers(ctx, p.community, "yvo"), memberName, newcomerID)
}

func (p *product) resolveMention(ctx context.Context) error {
	names, _, err := p.member.LookUpMentions(ctx, client.ToRoom(p.community), "thanks @"+newcomerName+", well done")
	if err != nil {
		return err
	}
	return expectEqual(names, newcomerID)
}

func (p *product) findPerson(ctx context.Context) error {
	accounts := p.member.SearchAccounts(ctx, "quigley")
	return expectAll(accounts, func(a client.Account) string { return a.Name }, newcomerID)
}

func (p *product) searchRareWord(ctx context.Context) error {
	return expectAll(p.member.Search(ctx, rareWord, client.SearchQuery{}), messageText, rareWord)
}

func (p *product) searchCommonWord(ctx context.Context) error {
	return expectPage(p.member.Search(ctx, commonWord, client.SearchQuery{}), messageText, searchPage, commonWord)
}

func (p *product) listOrders(ctx context.Context) error {
	return expectPage(p.seller.Rooms(ctx), func(r client.Room) string { return r.Key }, listPage, "order:")
}

func (p *product) searchOrders(ctx context.Context) error {
	return expectPage(p.seller.Search(ctx, orderWord, client.SearchQuery{}), messageText, searchPage, orderWord)
}

// findAccount reads pages until one has a result.
func (p *product) findAccount(ctx context.Context) error {
	request := &adminpb.ListAccountsRequest{Pattern: "quigley"}
	for {
		p.requests.Add(1)
		page, err := p.operator.ListAccounts(ctx, request)
		switch {
		case err != nil:
			return err
		case len(page.Accounts) > 0:
			return expectEqual([]string{page.Accounts[0].GetAccount().GetName()}, newcomerID)
		case page.NextPageToken == "":
			return expectEqual(nil, newcomerID)
		}
		request.PageToken = page.NextPageToken
	}
}

// findRoom is like findAccount, for the whole key of the last order.
func (p *product) findRoom(ctx context.Context) error {
	key := orderKey(p.N/2 - 1)
	request := &adminpb.ListRoomsRequest{Pattern: key}
	for {
		p.requests.Add(1)
		page, err := p.operator.ListRooms(ctx, request)
		switch {
		case err != nil:
			return err
		case len(page.Rooms) > 0:
			return expectEqual([]string{page.Rooms[0].Key}, key)
		case page.NextPageToken == "":
			return expectEqual(nil, key)
		}
		request.PageToken = page.NextPageToken
	}
}

func (p *product) send(ctx context.Context) error {
	return p.sendAfter(ctx, client.ToRoom(p.community), p.N)
}

func (p *product) reply(ctx context.Context) error {
	return p.sendAfter(ctx, client.ToThread(p.community, 1+threadDistance), threadReplies)
}

// sendAfter sends to a conversation to which the fill has added count messages.
func (p *product) sendAfter(ctx context.Context, to client.Target, count int) error {
	receipt, err := p.member.Send(ctx, to, client.Draft{Text: "good morning"})
	if err == nil && receipt.Seq <= uint64(count) {
		return fmt.Errorf("got the sequence number %d, want more than %d", receipt.Seq, count)
	}
	return err
}

// expectAll reads a list to its end, and compares a field of its items.
func expectAll[T any](items iter.Seq2[T, error], field func(T) string, want ...string) error {
	var got []string
	for item, err := range items {
		if err != nil {
			return err
		}
		got = append(got, field(item))
	}
	return expectEqual(got, want...)
}

// expectPage reads the first items of a list, whose field must contain a text.
func expectPage[T any](items iter.Seq2[T, error], field func(T) string, size int, text string) error {
	count := 0
	for item, err := range items {
		count++
		switch {
		case err != nil:
			return err
		case !strings.Contains(field(item), text):
			return fmt.Errorf("got %q, want a result with %q", field(item), text)
		case count == size:
			return nil
		}
	}
	return fmt.Errorf("got %d results, want %d", count, size)
}

func expectEqual(got []string, want ...string) error {
	if !slices.Equal(got, want) {
		return fmt.Errorf("got %q, want %q", got, want)
	}
	return nil
}

func messageText(m client.Message) string { return m.Text }

func memberName(m client.Member) string { return m.Name }

// requestCounter counts the requests of Go clients. They take no interceptor,
// but ask their credentials before each request.
type requestCounter struct{ atomic.Int64 }

var _ credentials.PerRPCCredentials = (*requestCounter)(nil)

// GetRequestMetadata counts a request, unless it only checks the node's health.
func (c *requestCounter) GetRequestMetadata(ctx context.Context, _ ...string) (map[string]string, error) {
	if info, _ := credentials.RequestInfoFromContext(ctx); info.Method != chatpb.ClusterService_GetStatus_FullMethodName {
		c.Add(1)
	}
	return map[string]string{}, nil
}

// RequireTransportSecurity returns false, because the counter sends no secret.
func (*requestCounter) RequireTransportSecurity() bool { return false }
