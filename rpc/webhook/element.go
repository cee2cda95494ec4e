package webhook

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"

	"github.com/oklog/ulid/v2"
	"google.golang.org/protobuf/encoding/protojson"

	"example.com/chat"
	"example.com/chat/rpc/chatpb"
)

// maxNotify is the number of users in one element.
const maxNotify = 100

const bodyStart, bodyEnd = `{"events":[`, `]}`

// element is one entry in the list of a request, during one call of deliver.
type element struct {
	chat.Event
	json          []byte
	isLast        bool // among the elements of its event
	failedAsProbe bool
}

// newElements returns the elements for an event and its users; at least one.
func newElements(e chat.Event, notify []string) (elements []*element, err error) {
	for isLast := false; !isLast; {
		n := min(len(notify), maxNotify)
		data, err := encodeElement(e.Proto, notify[:n], false)
		if err != nil {
			return nil, err
		}
		notify, isLast = notify[n:], n == len(notify)
		elements = append(elements, &element{Event: e, json: data, isLast: isLast})
	}
	return elements, nil
}

func encodeElement(e *chatpb.Event, notify []string, isProbe bool) ([]byte, error) {
	event, err := protojson.Marshal(e)
	if err != nil {
		return nil, err
	}
	hash := sha256.Sum256([]byte(e.Cursor))
	id, err := ulid.New(ulid.Timestamp(e.Time.AsTime()), bytes.NewReader(hash[:]))
	if err != nil {
		return nil, err
	}
	var data bytes.Buffer
	encoder := json.NewEncoder(&data)
	encoder.SetEscapeHTML(false) // or a text of "<" would have six times its size
	err = encoder.Encode(struct {
		ID     ulid.ULID       `json:"id"`
		Event  json.RawMessage `json:"event"`
		Notify []string        `json:"notify"`
		Probe  bool            `json:"probe,omitempty"`
	}{id, event, append([]string{}, notify...), isProbe})
	return bytes.TrimSpace(data.Bytes()), err
}

func encodeBody(elements []*element) []byte {
	body := append(make([]byte, 0, bodySize(elements)), bodyStart...)
	for i, e := range elements {
		if i > 0 {
			body = append(body, ',')
		}
		body = append(body, e.json...)
	}
	return append(body, bodyEnd...)
}

// bodySize returns the size of the body for one element or more.
func bodySize(elements []*element) int {
	size := len(bodyStart) + len(bodyEnd) - 1
	for _, e := range elements {
		size += len(e.json) + 1
	}
	return size
}
