// Package cursor defines the positions of events in the log, and the cursors
// with which clients resume reading.
package cursor

import (
	"cmp"
	"encoding/binary"
	"math"
	"strconv"
	"strings"

	"example.com/chat/internal/base/chaterr"
)

// Position identifies an event in the log by the raft index of its entry and
// its number among the events of that entry. It is the same on every node. The
// zero Position is before all events.
type Position struct {
	Index  uint64
	Number uint32
}

// At returns the position of an event in an entry.
func At(index uint64, number uint32) Position { return Position{index, number} }

// EndOf returns the position after all events of the entry at index.
func EndOf(index uint64) Position { return Position{index, math.MaxUint32} }

// Compare returns -1 if p is before q in the log, 0 if they are equal, and 1 if
// p is after q.
func (p Position) Compare(q Position) int {
	return cmp.Or(cmp.Compare(p.Index, q.Index), cmp.Compare(p.Number, q.Number))
}

// After reports whether p is after q.
func (p Position) After(q Position) bool { return p.Compare(q) > 0 }

// Before returns the last position before p. If p is the zero Position, there
// is no such position, and Before returns p and false.
func (p Position) Before() (Position, bool) {
	switch {
	case p.Number > 0:
		return Position{p.Index, p.Number - 1}, true
	case p.Index > 0:
		return EndOf(p.Index - 1), true
	default:
		return p, false
	}
}

// Append appends p to b as 12 bytes, which sort in the same order as the
// positions. [Decode] reads these bytes.
func (p Position) Append(b []byte) []byte {
	b = binary.BigEndian.AppendUint64(b, p.Index)
	return binary.BigEndian.AppendUint32(b, p.Number)
}

// Decode returns the position that [Position.Append] has encoded. It panics if
// b has fewer than 12 bytes.
func Decode(b []byte) Position {
	return Position{binary.BigEndian.Uint64(b), binary.BigEndian.Uint32(b[8:])}
}

// Cursor is a position in the log of one cluster. With a cursor, a client can
// resume reading events on any node of this cluster.
type Cursor struct {
	Cluster string // ID of the cluster
	Position
}

// String returns the text form that clients store, which is
// "cluster.index.number". [Parse] reads it.
func (c Cursor) String() string {
	b := append(make([]byte, 0, 64), c.Cluster...) // on the stack; each frame has a cursor
	b = strconv.AppendUint(append(b, '.'), c.Index, 10)
	b = strconv.AppendUint(append(b, '.'), uint64(c.Number), 10)
	return string(b)
}

// Parse reads the text form of a cursor. It returns [chaterr.ErrBadCursor] if
// the text is malformed.
func Parse(s string) (Cursor, error) {
	rest, number, hasNumber := cutLast(s)
	cluster, index, hasIndex := cutLast(rest)
	if !hasNumber || !hasIndex || cluster == "" {
		return Cursor{}, chaterr.ErrBadCursor
	}

	n, numberErr := strconv.ParseUint(number, 10, 32)
	i, indexErr := strconv.ParseUint(index, 10, 64)
	if numberErr != nil || indexErr != nil {
		return Cursor{}, chaterr.ErrBadCursor
	}
	return Cursor{cluster, Position{i, uint32(n)}}, nil
}

// cutLast splits s at the last dot, because cluster IDs may contain dots.
func cutLast(s string) (before, after string, ok bool) {
	i := strings.LastIndexByte(s, '.')
	if i < 0 {
		return "", "", false
	}
	return s[:i], s[i+1:], true
}
