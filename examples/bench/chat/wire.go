//go:build unix

package main

import (
	"iter"

	"google.golang.org/protobuf/encoding/protowire"
)

// Decoding each frame for thousands of browsers would take more CPU time than
// the node needs to send it. So the browsers read only these fields.
const (
	socketFrameField  = 4 // SocketResponse.frame
	frameEventsField  = 1 // SubscribeResponse.events
	frameCursorField  = 2 // SubscribeResponse.cursor
	eventMessageField = 3 // Event.message
	listMessagesField = 1 // ListMessagesResponse.messages
	roomsCursorField  = 3 // ListRoomsResponse.cursor

	// These are fields of Message.
	roomIDField        = 1
	seqField           = 2
	senderField        = 3
	textField          = 4
	senderProfileField = 21
)

// message has some fields of a Message. They point into its encoding.
type message struct {
	room, sender, text []byte
	seq                uint64
	hasProfile         bool
}

// forEachMessage calls f for the new messages in a SubscribeResponse.
func forEachMessage(frame []byte, f func(message)) {
	for number, event := range readFields(frame) {
		if number != frameEventsField {
			continue
		}
		if data, ok := findField(event, eventMessageField); ok {
			f(parseMessage(data))
		}
	}
}

func parseMessage(data []byte) (m message) {
	for number, value := range readFields(data) {
		switch number {
		case roomIDField:
			m.room = value
		case seqField:
			m.seq, _ = protowire.ConsumeVarint(value)
		case senderField:
			m.sender = value
		case textField:
			m.text = value
		case senderProfileField:
			m.hasProfile = true
		}
	}
	return m
}

func findField(data []byte, wanted int) ([]byte, bool) {
	for number, value := range readFields(data) {
		if number == wanted {
			return value, true
		}
	}
	return nil, false
}

// readFields yields the numbers and values of the fields of an encoded message,
// up to the first invalid one.
func readFields(data []byte) iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		for rest := data; len(rest) > 0; {
			number, kind, size := protowire.ConsumeTag(rest)
			if size < 0 {
				return
			}
			rest = rest[size:]

			var value []byte
			if kind == protowire.BytesType {
				value, size = protowire.ConsumeBytes(rest)
			} else {
				size = protowire.ConsumeFieldValue(number, kind, rest)
				value = rest[:max(size, 0)]
			}
			if size < 0 || !yield(int(number), value) {
				return
			}
			rest = rest[size:]
		}
	}
}
