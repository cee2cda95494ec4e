package handler

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"
	"github.com/oklog/ulid/v2"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/auth"
)

// FuzzParseID: an ID has only one spelling, apart from the case of an operation
// ID. Otherwise a caller could evade an application that compares IDs.
func FuzzParseID(f *testing.F) {
	for _, s := range []string{
		"", "r1", "r01", "r0", "r", "r+1", "1", "s1", "s01", "r18446744073709551616",
		"01ARZ3NDEKTSV4RRFFQ69G5FAV", "01arz3ndektsv4rrffq69g5fav", "81ARZ3NDEKTSV4RRFFQ69G5FAV",
	} {
		f.Add(s)
	}

	f.Fuzz(func(t *testing.T, id string) {
		n, err := parseRoomID(id)
		isCanonical := n != 0 && formatRoomID(n) == id
		if (err == nil && !isCanonical) || isOtherError(err, chaterr.ErrNoSuchRoom) {
			t.Errorf("room %q: got %d, %v", id, n, err)
		}

		if id == "" {
			return // the other IDs are optional
		}
		n, err = parseSessionID(id)
		isCanonical = n != 0 && formatSessionID(n) == id
		if (err == nil && !isCanonical) || isOtherError(err, chaterr.ErrInvalid) {
			t.Errorf("session %q: got %d, %v", id, n, err)
		}

		b, err := parseOperationID(id)
		if (err == nil && !strings.EqualFold(ulid.ULID(b).String(), id)) || isOtherError(err, chaterr.ErrInvalid) {
			t.Errorf("operation %q: got %x, %v", id, b, err)
		}
	})
}

// FuzzBearerToken: a header is accepted if it has the form of a regular
// expression, and only the token itself has the hash of its session.
func FuzzBearerToken(f *testing.F) {
	const token = "chs_ABCDEFGHIJKLMNOPQRSTUVWXYZ"
	for _, s := range []string{
		"Bearer " + token, "bearer " + token, "Bearer  " + token, "Bearer " + token + " ", "Bearer " + strings.ToLower(token),
		"Basic " + token, token, "Bearer " + token + token + token, "Bearer " + token + "\nBearer " + token, "",
	} {
		f.Add(s)
	}

	form := regexp.MustCompile(`^(?i:bearer) (chs_.*)$`)
	sessionHash, _ := auth.HashToken(token)
	f.Fuzz(func(t *testing.T, headers string) {
		md := metadata.MD{authorizationKey: strings.Split(headers, "\n")}
		got, hash, err := bearerToken(metadata.NewIncomingContext(t.Context(), md))
		if m := form.FindStringSubmatch(headers); m == nil || len(m[1]) > 64 {
			if !errors.Is(err, chaterr.ErrUnauthenticated) || len(err.Error()) > 100 || strings.Contains(err.Error(), "chs_") {
				t.Errorf("%q: got %q, %v", headers, got, err)
			}
		} else if got != m[1] || err != nil || slices.Equal(hash, sessionHash) != (got == token) {
			t.Errorf("%q: got %q with the hash %x, %v", headers, got, hash, err)
		}
	})
}

// pagedMethod is a method whose request has a page token.
type pagedMethod struct {
	name     string
	request  tokenRequest // an empty one
	readPage func(token string) (items []string, next string, err error)
}

// pagedMethods returns all methods with page tokens, for one caller. Each
// request has those fields of the JSON object fields that it knows.
func pagedMethods(tb testing.TB, h *testHost, caller state.Actor, fields string) (methods []pagedMethod) {
	ctx := context.WithValue(tb.Context(), callerKey{}, caller)
	for _, service := range []struct {
		grpc.ServiceDesc
		handlers any
	}{
		{chatpb.AccountService_ServiceDesc, accountService{Service: h.Service}},
		{chatpb.RoomService_ServiceDesc, roomService{Service: h.Service}},
		{chatpb.MessageService_ServiceDesc, messageService{Service: h.Service}},
		{adminpb.AdminService_ServiceDesc, adminService{Service: h.Service}},
	} {
		for _, m := range service.Methods {
			name := service.ServiceName + "." + m.MethodName
			d, err := protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName(name))
			assert.NoError(tb, err)
			input := d.(protoreflect.MethodDescriptor).Input()
			tokenField := input.Fields().ByName("page_token")
			if tokenField == nil {
				continue
			}
			empty := must.Get(protoregistry.GlobalTypes.FindMessageByName(input.FullName())).New().Interface().(tokenRequest)

			methods = append(methods, pagedMethod{name, empty, func(token string) (items []string, next string, err error) {
				response, err := m.Handler(service.handlers, ctx, func(request any) error {
					err := protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal([]byte(fields), request.(proto.Message))
					if search, ok := request.(*chatpb.SearchMessagesRequest); ok {
						search.Target = nil // the token then also selects the rooms
					}
					request.(proto.Message).ProtoReflect().Set(tokenField, protoreflect.ValueOfString(token))
					return err
				}, nil)
				if err != nil {
					return nil, "", err
				}

				for field, value := range response.(proto.Message).ProtoReflect().Range {
					for i := 0; field.IsList() && i < value.List().Len(); i++ {
						item := value.List().Get(i).Interface()
						if m, ok := item.(protoreflect.Message); ok {
							item = m.Interface()
						}
						items = append(items, fmt.Sprint(item))
					}
				}
				return items, response.(interface{ GetNextPageToken() string }).GetNextPageToken(), nil
			}})
		}
	}
	return methods
}

// readAll returns the items of all pages from a token on, and the tokens of the
// later pages.
func (m pagedMethod) readAll(token string) (items, tokens []string, err error) {
	for range 100 {
		page, next, err := m.readPage(token)
		if err != nil && len(tokens) > 0 {
			return nil, nil, fmt.Errorf("the method rejects its own token %q: %s", token, err.Error())
		}
		items = append(items, page...)
		if next == "" {
			return items, tokens, err
		}
		token = next
		tokens = append(tokens, next)
	}
	return nil, nil, errors.New("the list does not end")
}

// newPagedHost returns a host on which most lists have several pages, the methods
// of these lists, and a room that they read.
func newPagedHost(tb testing.TB) (_ *testHost, _ []pagedMethod, room uint64) {
	h := newTestHost(tb, zap.NewNop())
	users := []testUser{h.newUser("alice"), h.newUser("bob"), h.newUser("carol")}
	alice := users[0]
	for i, u := range slices.Concat(users, users[:1]) {
		direct := h.mustPropose(u.Actor, &state.OpenDirectRoom{Name: "carol"}).Room
		room = h.mustPropose(u.Actor, &state.CreateRoom{Name: fmt.Sprint("room", i)}).Room
		for _, in := range []uint64{direct, room, room} {
			attachments := []*state.Attachment{{Uri: fmt.Sprint("https://files.example/", in)}}
			seq := h.mustPropose(u.Actor, &state.SendMessage{Target: state.ToRoom(in), Text: "hello", Attachments: attachments}).Seq
			h.mustPropose(u.Actor, &state.SaveMessage{Room: in, Seq: seq})
			h.mustPropose(u.Actor, &state.SendMessage{Target: state.ToRoom(in), ThreadRoot: seq, Text: "hello"})
		}
	}

	for _, u := range users[1:] {
		h.mustPropose(u.Actor, &state.JoinRoom{Room: room})
		h.mustPropose(u.Actor, &state.ReportMessage{Room: room, Seq: 1, Reason: "spam"})
		h.mustPropose(u.Actor, &state.React{Room: room, Seq: 1, Key: "yes"})
	}

	fields := fmt.Sprintf(`{"pageSize":1,"roomId":%q,"target":{"roomId":%[1]q},"seq":1,"key":"yes","words":"hello"}`, formatRoomID(room))
	return h, pagedMethods(tb, h, alice.Actor, fields), room
}

// FuzzPageToken forges tokens for every list and search. Such a token is
// INVALID, or leads to a list that ends. This list has only items that the
// caller can also read without the token.
func FuzzPageToken(f *testing.F) {
	h, methods, room := newPagedHost(f)
	// An export would wait for the log index in a forged token.
	h.withLock(func() { h.fault = chaterr.ErrNoLeader })

	allItems := map[string][]string{}
	for _, m := range methods {
		items, tokens, err := m.readAll("")
		if err != nil {
			f.Fatalf("%s: %v", m.name, err)
		}
		allItems[m.name] = items
		if len(tokens) > 0 {
			content, err := base64.RawURLEncoding.DecodeString(tokens[0])
			assert.NoError(f, err)
			f.Add(content[crc32.Size:])
		}
	}

	export, err := binary.Append(nil, binary.BigEndian, state.ExportCursor{Index: h.Applied(), Section: 2, ID: room})
	assert.NoError(f, err)
	// The export has only one page, and so no token.
	f.Add(export)
	for _, size := range []int{16, 25, 40} { // the largest numbers in tokens of encodeCursor
		f.Add(slices.Repeat([]byte{0xff}, size))
	}
	f.Add([]byte("18446744073709551615"))

	f.Fuzz(func(t *testing.T, position []byte) {
		for _, m := range methods {
			for _, format := range []tokenFormat{nameFormat, numberFormat, cursorFormat, roomsFormat} {
				items, _, err := m.readAll(encodePageToken(m.request, format, position))
				if err != nil && !errors.Is(err, chaterr.ErrInvalid) && !errors.Is(err, chaterr.ErrNoLeader) {
					t.Errorf("%s: %v", m.name, err)
				}
				for _, item := range items {
					if !slices.Contains(allItems[m.name], item) {
						t.Errorf("%s reveals %s", m.name, item)
					}
				}
			}
		}
	})
}
