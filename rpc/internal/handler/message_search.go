package handler

import (
	"cmp"
	"context"
	"math"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/search"
	"example.com/chat/rpc/internal/text"
)

const (
	maxSearchTerms = 16

	// maxSearchTime is the time after which a page of a search gets no further
	// work. Clients try another node if they have no response after 2 seconds.
	maxSearchTime = time.Second
)

func (s messageService) SearchMessages(
	ctx context.Context, r *chatpb.SearchMessagesRequest,
) (*chatpb.SearchMessagesResponse, error) {
	size, sizeErr := parsePageSize(r.PageSize)
	from, tokenErr := decodeCursor[search.Cursor](r)
	q, sender, queryErr := s.parseQuery(r)
	if err := cmp.Or(sizeErr, tokenErr, queryErr); err != nil {
		return nil, err
	}

	q.Account = callerFromContext(ctx).Account
	var err error
	if r.Target == nil {
		if q.AllowedRooms, err = s.findAllowedRooms(ctx, q, &from); err != nil {
			return nil, err
		}
	}

	resp := &chatpb.SearchMessagesResponse{}
	err = s.withScanView(ctx, func(v *state.View) (err error) {
		if r.Target != nil {
			if q.Room, err = s.resolveTarget(ctx, v, r.Target); err != nil || q.Room == 0 {
				return err
			}
		}
		if sender != "" {
			if q.Sender, err = v.AccountID(sender); err != nil {
				return err
			}
			// Errors and page tokens must not reveal whether a user exists. So
			// search anyway, for an account that never is a sender.
			q.Sender = cmp.Or(q.Sender, state.Host)
		}

		// A long page saves work, but must not delay any other search.
		start := time.Now()
		q.MayContinue = func() bool { return time.Since(start) < maxSearchTime && !s.scans.IsWanted(queueKey(ctx)) }

		profiles := s.newProfileReader(v)
		pageBytes := 0
		next, err := search.ReadPage(v, q, from, func(m state.Message) bool {
			out := profiles.toMessage(m)
			pageBytes += proto.Size(out)
			resp.Messages = append(resp.Messages, out)
			resp.Highlights = append(resp.Highlights, findHighlights(m.Text, q.Terms))
			return len(resp.Messages) < size && pageBytes < maxPageBytes
		})
		resp.NextPageToken = encodeCursor(r, next)
		return err
	})
	return resp, s.ignoreMissingAccount(ctx, r.Target, err)
}

func findHighlights(messageText string, terms []text.Term) *chatpb.Highlights {
	h := &chatpb.Highlights{}
	for _, r := range text.Locate(messageText, terms) {
		h.Ranges = append(h.Ranges, &chatpb.TextRange{Start: uint32(r.Start), End: uint32(r.End)})
	}
	return h
}

// parseQuery returns the terms and the times of a request, and the canonical
// name of the sender.
func (s *Service) parseQuery(r *chatpb.SearchMessagesRequest) (q search.Query, sender string, err error) {
	if err := checkSize("words", r.Words, maxInputBytes); err != nil {
		return q, "", err
	}

	q.Terms = text.ParseTerms(r.Words)
	switch {
	case len(q.Terms) == 0 && strings.TrimSpace(r.Words) != "":
		return q, "", grpcerr.Invalid("words", "must contain a letter, a digit, a symbol or an emoji")
	case len(q.Terms) > maxSearchTerms:
		return q, "", grpcerr.Invalid("words", "has %d terms, at most %d are allowed", len(q.Terms), maxSearchTerms)
	case r.Sender != "":
		sender, err = s.accountName("sender", r.Sender)
	}

	var startErr, endErr error
	q.StartMS, startErr = parseTimeBound("start_time", r.StartTime, 0)
	q.EndMS, endErr = parseTimeBound("end_time", r.EndTime, math.MaxInt64)
	return q, sender, cmp.Or(err, startErr, endErr)
}

// parseTimeBound converts a time to Unix milliseconds, the precision of the
// times of messages. It rounds up, and returns defaultMS for nil.
func parseTimeBound(field string, t *timestamppb.Timestamp, defaultMS int64) (int64, error) {
	if t == nil {
		return defaultMS, nil
	}
	if !t.IsValid() {
		return 0, grpcerr.Invalid(field, "is not a time in the years 1 to 9999")
	}
	return t.AsTime().Add(time.Millisecond - 1).UnixMilli(), nil
}

// findAllowedRooms asks the Authorizer about each room that the next page of a
// search would read, and returns the decisions by room ID. It returns nil if no
// Authorizer applies to the call. The page has a later view, so
// findAllowedRooms fixes the bounds of its rooms in from.
func (s *Service) findAllowedRooms(ctx context.Context, q search.Query, from *search.Cursor) (map[uint64]bool, error) {
	visibility := s.newVisibility(ctx)
	if visibility == nil {
		return nil, nil
	}

	var rooms []state.SearchRoom
	if err := s.withScanView(ctx, func(v *state.View) (err error) {
		rooms, *from, err = search.ReadRooms(v, q, *from)
		return err
	}); err != nil {
		return nil, err
	}

	allowed := map[uint64]bool{}
	for _, room := range rooms {
		allowed[room.ID] = false
	}
	for _, room := range omitHiddenRooms(ctx, visibility, rooms, func(r state.SearchRoom) uint64 { return r.ID }) {
		allowed[room.ID] = true
	}
	return allowed, visibility.Err()
}
