package handler

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"strconv"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/state"
)

var errPageToken = grpcerr.Invalid("page_token", "is not a page token for this list; start again without one")

// tokenRequest is a request that can continue a list.
type tokenRequest interface {
	proto.Message
	GetPageToken() string
}

// listRequest is a tokenRequest whose caller chooses the size of the page.
type listRequest interface {
	tokenRequest
	GetPageSize() int32
}

// tokenFormat names the encoding of the position in a page token. If the meaning
// of a position changes, give it a new format, so that nodes of different
// versions reject each other's tokens.
type tokenFormat string

const (
	nameFormat   tokenFormat = "name"
	numberFormat tokenFormat = "number"
	cursorFormat tokenFormat = "cursor"
	roomsFormat  tokenFormat = "rooms"
)

// encodePageToken returns the page token for a position in the list that r
// requests. An empty position means the end of the list, which has no token.
//
// Almost any bytes are a valid position in some list, so a token of another
// method or format would give a wrong page. Each token therefore begins with a
// checksum of its method, its format and its position. Callers can still forge
// a token, so a position must not give any rights.
func encodePageToken(r tokenRequest, format tokenFormat, position []byte) string {
	if len(position) == 0 {
		return ""
	}
	return base64.RawURLEncoding.EncodeToString(append(tokenChecksum(r, format, position), position...))
}

// parsePageToken returns the position in the token of r, or nil for the first
// page. It is the inverse of encodePageToken.
func parsePageToken(r tokenRequest, format tokenFormat) ([]byte, error) {
	if r.GetPageToken() == "" {
		return nil, nil
	}

	token, err := base64.RawURLEncoding.DecodeString(r.GetPageToken())
	if err != nil || len(token) <= crc32.Size {
		return nil, errPageToken
	}
	checksum, position := token[:crc32.Size], token[crc32.Size:]
	if !bytes.Equal(checksum, tokenChecksum(r, format, position)) {
		return nil, errPageToken
	}
	return position, nil
}

func tokenChecksum(r tokenRequest, format tokenFormat, position []byte) []byte {
	list := string(proto.MessageName(r)) + " " + string(format) + " "
	return binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE(append([]byte(list), position...)))
}

// parsePageSize returns the largest number of results on a page.
func parsePageSize(size int32) (int, error) {
	switch {
	case size < 0:
		return 0, grpcerr.Invalid("page_size", "is negative")
	case size == 0:
		return defaultPageSize, nil
	default:
		return min(int(size), maxPageSize), nil
	}
}

// parsePage returns the size of the requested page, and its position.
func parsePage(r listRequest, format tokenFormat) (size int, position []byte, err error) {
	if size, err = parsePageSize(r.GetPageSize()); err != nil {
		return 0, nil, err
	}
	position, err = parsePageToken(r, format)
	return size, position, err
}

// encodeNameToken returns the page token of a list that is sorted by name.
func encodeNameToken(r tokenRequest, name string) string {
	return encodePageToken(r, nameFormat, []byte(name))
}

// parseNamedPage is parsePage for the tokens of encodeNameToken.
func parseNamedPage(r listRequest) (size int, name string, err error) {
	size, position, err := parsePage(r, nameFormat)
	if len(position) > maxInputBytes {
		return 0, "", errPageToken
	}
	return size, string(position), err
}

// encodeNumberToken returns the page token for a number. 0 means the end of the
// list.
func encodeNumberToken(r tokenRequest, n uint64) string {
	if n == 0 {
		return ""
	}
	return encodePageToken(r, numberFormat, strconv.AppendUint(nil, n, 10))
}

// parseNumberedPage is parsePage for the tokens of encodeNumberToken. n is 0 for
// the first page.
func parseNumberedPage(r listRequest) (size int, n uint64, err error) {
	size, position, err := parsePage(r, numberFormat)
	if position == nil {
		return size, 0, err
	}
	if n, err = strconv.ParseUint(string(position), 10, 64); err != nil {
		return 0, 0, errPageToken
	}
	return size, n, nil
}

// encodeCursor returns the page token for a struct of numbers. The zero value
// means the end of the list.
func encodeCursor[C comparable](r tokenRequest, cursor C) string {
	if cursor == *new(C) {
		return ""
	}
	// Append fails only for types without a fixed size.
	position, _ := binary.Append(nil, binary.BigEndian, cursor)
	return encodePageToken(r, cursorFormat, position)
}

// decodeCursor is the inverse of encodeCursor. It returns the zero value for the
// first page.
func decodeCursor[C comparable](r tokenRequest) (cursor C, err error) {
	position, err := parsePageToken(r, cursorFormat)
	if position == nil {
		return cursor, err
	}
	if n, err := binary.Decode(position, binary.BigEndian, &cursor); err != nil || n != len(position) {
		return cursor, errPageToken
	}
	return cursor, nil
}

// encodeRoomsToken returns the page token for the active rooms that are left.
// Each message changes their order, so a token with a position in the list
// would skip rooms. Therefore the token contains all their IDs. It needs no
// signature, because each page checks the memberships.
func encodeRoomsToken(r tokenRequest, ids []uint64) string {
	var position []byte
	for _, id := range ids {
		position = binary.AppendUvarint(position, id)
	}
	return encodePageToken(r, roomsFormat, position)
}

// parseRoomsToken is the inverse of encodeRoomsToken.
func parseRoomsToken(r tokenRequest) (ids []uint64, err error) {
	rest, err := parsePageToken(r, roomsFormat)
	for len(rest) > 0 {
		id, n := binary.Uvarint(rest)
		if n <= 0 || len(ids) == state.MaxRoomOrder {
			return nil, errPageToken
		}
		ids = append(ids, id)
		rest = rest[n:]
	}
	return ids, err
}
