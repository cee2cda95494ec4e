// Package fsmpb contains the schema of the raft log and of the records in the
// state, and functions that encode and decode them. Applications do not need
// this package, and its API can change in any version.
//
// Most types are encoded by reflection, with google.golang.org/protobuf. The
// log entry, and the records that every message reads or writes, also have
// generated code without reflection (vtprotobuf). That code saves a fifth of
// the CPU time of applying a message. .buf/buf.gen.yaml lists these types. Both
// ways encode a value to the same bytes.
package fsmpb

import (
	"slices"

	"google.golang.org/protobuf/proto"
)

// vtMessage is implemented by the types for which vtprotobuf has generated
// code.
type vtMessage interface {
	Reset()
	SizeVT() int
	MarshalToSizedBufferVT([]byte) (int, error)
	UnmarshalVT([]byte) error
}

// Append appends the encoding of a message to b.
func Append(b []byte, m proto.Message) ([]byte, error) {
	vt, ok := m.(vtMessage)
	if !ok {
		return proto.MarshalOptions{}.MarshalAppend(b, m)
	}
	size := vt.SizeVT()
	b = slices.Grow(b, size)[:len(b)+size]
	_, err := vt.MarshalToSizedBufferVT(b[len(b)-size:])
	return b, err
}

// Unmarshal replaces m by the message that b encodes.
func Unmarshal(b []byte, m proto.Message) error {
	if vt, ok := m.(vtMessage); ok {
		vt.Reset()
		if vt.UnmarshalVT(b) == nil && !hasUnknownFields(m) {
			return nil
		}
	}
	// Unmarshal accepts more than UnmarshalVT, such as a known field that
	// has another type.
	return proto.Unmarshal(b, m)
}

// UnmarshalEntry is Unmarshal for an entry. It reuses the memory of e, its
// commands and their payloads.
func UnmarshalEntry(b []byte, e *Entry) error {
	e.ResetVT()
	if e.UnmarshalVT(b) == nil && !hasUnknownFields(e) {
		return nil
	}
	return proto.Unmarshal(b, e)
}

// hasUnknownFields reports whether UnmarshalVT has found unknown fields, also
// in nested messages. Its result is then not that of proto.Unmarshal: it takes
// some corrupt bytes for unknown fields, and does not shorten padded tags.
func hasUnknownFields[M proto.Message](m M) bool {
	var nested bool
	switch m := any(m).(type) {
	case *Entry:
		nested = slices.ContainsFunc(m.Commands, hasUnknownFields)
	case *Command:
		nested = m.Expected != nil && hasUnknownFields(m.Expected)
	case *Expectation:
		nested = m.Consequences != nil && hasUnknownFields(m.Consequences)
	case *Room:
		nested = m.Rules != nil && hasUnknownFields(m.Rules)
	case *Member:
		nested = m.Settings != nil && hasUnknownFields(m.Settings)
	case *Message:
		nested = slices.ContainsFunc(m.Attachments, hasUnknownFields) ||
			slices.ContainsFunc(m.Reactions, hasUnknownFields) ||
			slices.ContainsFunc(m.MentionHistory, hasUnknownFields)
	case *Operation:
		nested = m.Result != nil && hasUnknownFields(m.Result)
	case *Result:
		nested = m.Restriction != nil && hasUnknownFields(m.Restriction)
	case *SinkEvent:
		nested = m.Effect != nil && hasUnknownFields(m.Effect)
	case *SinkEvents:
		nested = slices.ContainsFunc(m.Events, hasUnknownFields)
	}
	return nested || len(m.ProtoReflect().GetUnknown()) > 0
}
