package webhook

import (
	"encoding/json"
	"fmt"

	"google.golang.org/protobuf/encoding/protojson"

	"example.com/chat"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

// maxNotify is the number of users in one element.
const maxNotify = 100

const bodyStart, bodyEnd = `{"events":[`, `]}`

// element is one entry in the list of a request, during one call of deliver.
type element struct {
	chat.Event
	notify []string

	// head and tail are the JSON. The elements of one event share the head,
	// because an event can have thousands of elements.
	head, tail []byte

	isLast bool // among the elements of its event
	isStub bool // see newStub

	failures int   // of the requests that had only this element
	err      error // the result of the last such request
}

// newElements returns the elements for an event and its users; at least one.
func (s *sender) newElements(e chat.Event, notify []string) (elements []*element, err error) {
	head, err := s.encodeHead(e.Proto)
	if err != nil {
		return nil, err
	}

	for isLast := false; !isLast; {
		n := min(len(notify), maxNotify)
		users, _ := json.Marshal(append([]string{}, notify[:n]...)) // cannot fail for strings
		isLast = n == len(notify)
		elements = append(elements, &element{
			Event:  e,
			notify: notify[:n],
			head:   head,
			tail:   fmt.Appendf(nil, `"notify":%s}`, users),
			isLast: isLast,
		})
		notify = notify[n:]
	}
	return elements, nil
}

// encodeHead returns the start of an element, with the ID and the event. An
// event has another ID after a delay, so that a receiver of both webhooks does
// not take the second delivery for a duplicate.
func (s *sender) encodeHead(e *chatpb.Event) ([]byte, error) {
	event, err := protojson.Marshal(e)
	if err != nil {
		return nil, err
	}
	id := client.DeriveOperationID(e.Time.AsTime(), fmt.Sprint(e.Cursor, s.options.Delay > 0))
	return fmt.Appendf(nil, `{"id":"%s","event":%s,`, id, event), nil
}

// size returns the bytes of an element in a body, with its comma.
func (e *element) size() int { return len(e.head) + len(e.tail) + 1 }

func encodeBody(elements []*element) []byte {
	body := []byte(bodyStart)
	for i, e := range elements {
		if i > 0 {
			body = append(body, ',')
		}
		body = append(body, e.head...)
		body = append(body, e.tail...)
	}
	return append(body, bodyEnd...)
}
