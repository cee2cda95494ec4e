package handler

import (
	"context"

	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
)

// accountSearch collects one page of ListAccounts.
type accountSearch struct {
	accountService
	request *chatpb.ListAccountsRequest
	matches func(name, displayName string) bool
	page    matchPage[*chatpb.Account]
}

func (s accountService) ListAccounts(
	ctx context.Context, r *chatpb.ListAccountsRequest,
) (*chatpb.ListAccountsResponse, error) {
	p, err := parsePageRequest(r.PageSize, r.PageToken)
	if err != nil {
		return nil, err
	}
	pattern, err := parseNamePattern(r.Pattern)
	if err != nil {
		return nil, err
	}

	search := accountSearch{
		accountService: s,
		request:        r,
		matches:        s.userMatcher(pattern, r.Pattern),
		page:           matchPage[*chatpb.Account]{size: p.size, visibility: s.newVisibility(ctx)},
	}
	next := ""
	switch {
	case s.hasDirectory(ctx):
		next, err = search.addFromDirectory(ctx, p.after)
	case s.options.Authenticator != nil:
		next, err = search.addFromOwnRooms(ctx)
	default:
		_, err = search.addExactName(ctx, "")
	}
	if err != nil {
		return nil, err
	}

	omitHidden := func(a []*chatpb.Account) []*chatpb.Account {
		const method = chatpb.AccountService_ListAccounts_FullMethodName
		return omitHiddenUsers(ctx, search.page.visibility, method, a, (*chatpb.Account).GetName)
	}
	resp := &chatpb.ListAccountsResponse{}
	resp.Accounts, resp.NextPageToken, err = search.page.finish(next, omitHidden)
	return resp, err
}

// addFromDirectory adds the matches among all accounts, and returns the token
// of the next page.
func (s *accountSearch) addFromDirectory(ctx context.Context, afterName string) (string, error) {
	next := ""
	err := s.withQueuedView(ctx, func(v *state.View) (err error) {
		viewer := s.viewerOf(ctx, v)
		next, err = v.Accounts(afterName, maxExaminedRecords, s.matches, func(a state.Account) bool {
			return !s.isSearchable(ctx, a) || s.page.add(s.markID(toAccount(viewer, a)), encodePageToken(a.Name))
		})
		return err
	})
	return encodePageToken(next), err
}

// addFromOwnRooms adds the user with the exact name, and then the matches among
// the members of the caller's rooms. It returns the token of the next page. It
// reads no other accounts, so neither its work nor its tokens depend on them.
func (s *accountSearch) addFromOwnRooms(ctx context.Context) (string, error) {
	_, above, err := parseNumberedPage(s.request.PageSize, s.request.PageToken)
	if err != nil {
		return "", err
	}

	if s.request.PageToken == "" {
		firstMember := encodePageToken("0")
		if isFull, err := s.addExactName(ctx, firstMember); isFull || err != nil {
			return firstMember, err
		}
	}

	rooms, err := s.findListableRooms(ctx)
	if err != nil {
		return "", err
	}

	next := uint64(0)
	exactName, _ := s.accountName("pattern", s.request.Pattern) // no account has an empty name
	err = s.withQueuedView(ctx, func(v *state.View) (err error) {
		viewer := s.viewerOf(ctx, v)
		next, err = v.AccountsInRooms(rooms, above, maxExaminedRecords, func(a state.Account) bool {
			if !s.isSearchable(ctx, a) || a.Name == exactName || !s.matches(a.Name, a.DisplayName) {
				return true
			}
			return s.page.add(s.markID(toAccount(viewer, a)), encodeNumberToken(a.ID))
		})
		return err
	})
	return encodeNumberToken(next), err
}

// findListableRooms returns the rooms whose members the caller may list. The
// search must not reveal a list that the Authorizer denies.
func (s *accountSearch) findListableRooms(ctx context.Context) (rooms []uint64, err error) {
	err = s.withQueuedView(ctx, func(v *state.View) (err error) {
		rooms, err = s.viewerOf(ctx, v).RoomsForUserSearch()
		return err
	})
	visibility := s.newVisibility(ctx)
	if err != nil || visibility == nil {
		return rooms, err
	}

	visibility.call.Method = chatpb.RoomService_ListMembers_FullMethodName
	visibility.call.Request = &chatpb.ListMembersRequest{Pattern: s.request.Pattern}
	rooms = omitHiddenRooms(ctx, visibility, rooms, func(room uint64) uint64 { return room })
	return rooms, visibility.Err()
}

// addExactName adds the user whose name equals the pattern, if the caller sees
// that user. token continues the list after that user.
func (s *accountSearch) addExactName(ctx context.Context, token string) (isFull bool, err error) {
	found, err := s.findAccount(ctx, s.request.Pattern)
	if err != nil || len(found) == 0 {
		return false, err
	}
	return !s.page.add(found[0], token), nil
}
