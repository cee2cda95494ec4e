package handler

import (
	"encoding/base64"
	"math"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/search"
)

func TestParsePageSize(t *testing.T) {
	for size, want := range map[int32]int{0: 50, 1: 1, 500: 500, 501: 500, math.MaxInt32: 500} {
		assert.Equal(t, want, must.Get(parsePageSize(size)), "size %d", size)
	}

	_, err := parsePageSize(-1)
	assert.IsError(t, err, chaterr.ErrInvalid)
}

func TestPageToken_RoundTrip(t *testing.T) {
	r := &chatpb.ListAccountsRequest{}
	for _, name := range []string{"", "alice", "é", "a\x00b", strings.Repeat("x", state.MaxAccountName)} {
		r.PageToken = encodeNameToken(r, name)
		_, got, err := parseNamedPage(r)
		assert.NoError(t, err)
		assert.Equal(t, name, got)
	}

	for _, n := range []uint64{0, 1, 500, math.MaxUint64} {
		r.PageToken = encodeNumberToken(r, n)
		_, got, err := parseNumberedPage(r)
		assert.NoError(t, err)
		assert.Equal(t, n, got)
	}

	r.PageToken = encodeNameToken(r, strings.Repeat("x", maxInputBytes+1))
	_, _, err := parseNamedPage(r)
	assert.IsError(t, err, errPageToken)
}

// TestPageToken_Foreign: each list rejects a position without a checksum, a
// corrupt token, and the tokens of all other lists.
func TestPageToken_Foreign(t *testing.T) {
	_, methods, _ := newPagedHost(t)

	foreign := []string{"%%%", base64.URLEncoding.EncodeToString([]byte("a"))}
	for _, position := range []string{
		"2", "02", "-4611686018427387902", "alice", "alice\x00", "\x00", "\x01\x02\x03",
		strings.Repeat("\x00", 52), strings.Repeat("\x01", 52), strings.Repeat("\x01", 60),
	} {
		foreign = append(foreign, base64.RawURLEncoding.EncodeToString([]byte(position)))
	}

	owners := map[string]string{}
	for _, m := range methods {
		_, token, err := m.readPage("")
		assert.NoError(t, err, m.name)
		if token != "" {
			owners[token] = m.name
			foreign = append(foreign, token, token[:len(token)-1], token+"A")
		}
	}
	assert.True(t, len(owners) >= 10, "only these lists have a second page: %v", owners)

	for _, m := range methods {
		for _, token := range foreign {
			_, _, err := m.readPage(token)
			if owners[token] == m.name {
				assert.NoError(t, err, m.name)
			} else {
				assert.IsError(t, err, errPageToken, "%s with the token %q", m.name, token)
			}
		}
	}
}

// TestPageToken_OtherFormat: some methods serve several lists, whose tokens have
// different formats.
func TestPageToken_OtherFormat(t *testing.T) {
	h := newTestHost(t, zap.NewNop())
	ctx := must.Get(h.authenticateAs(Identity{ID: "a"}, "127.0.0.1"))

	active := &chatpb.ListRoomsRequest{}
	archived := &chatpb.ListRoomsRequest{Archived: true}
	active.PageToken = encodeNumberToken(archived, 7)
	archived.PageToken = encodeRoomsToken(active, []uint64{'7'})
	for _, r := range []*chatpb.ListRoomsRequest{active, archived} {
		_, err := roomService{Service: h.Service}.ListRooms(ctx, r)
		assert.IsError(t, err, errPageToken)
	}

	inDirectory := &chatpb.ListAccountsRequest{}
	inDirectory.PageToken = encodeNumberToken(inDirectory, 7)
	_, err := accountService{Service: h.Service}.ListAccounts(ctx, inDirectory)
	assert.IsError(t, err, errPageToken)
}

// TestReleasedFormat_PageTokens: during a rolling upgrade, a node continues the
// lists that another version has begun.
func TestReleasedFormat_PageTokens(t *testing.T) {
	key := search.SortKey{Position: state.Position{Index: 3, Number: 4}, Room: 5, Seq: 6, Reply: 7}
	cursor := search.Cursor{FirstRoom: 1, LastRoom: 2, Key: key, Since: 8}

	assert.Equal(t, "0gPvmWFsaWNl", encodeNameToken(&chatpb.ListAccountsRequest{}, "alice"))
	assert.Equal(t, "E1-wezQy", encodeNumberToken(&chatpb.ListMessagesRequest{}, 42))
	assert.Equal(t, "jx0-HAGsAg", encodeRoomsToken(&chatpb.ListRoomsRequest{}, []uint64{1, 300}))
	assert.Equal(t, "OOEyRAAAAAAAAAABAAAAAAAAAAIAAAAAAAAAAwAAAAQAAAAAAAAABQAAAAAAAAAGAAAAAAAAAAcAAAAAAAAACA",
		encodeCursor(&chatpb.SearchMessagesRequest{}, cursor))
}
