package web

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"
	"unicode/utf8"

	"connectrpc.com/connect/v2"
	"connectrpc.com/connect/v2/connecthttp"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/httpcall"
)

// The times after which an EventSource connects again: after a stream has
// ended, and after a node has rejected it for now.
const (
	resumeDelay = 500 * time.Millisecond
	retryDelay  = 3 * time.Second
)

// eventsHandler serves the events of the caller as text/event-stream; see the
// comment of the package. A heartbeat has only an id, which EventSource stores
// without reporting an event.
func (s *serviceMux) eventsHandler(path string, m grpc.StreamDesc, service any) http.Handler {
	errorWriter := connecthttp.NewErrorWriter()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request, _ := proto.Marshal(parseSubscribeRequest(r)) // cannot fail for UTF-8
		trailer := http.Header{}
		t := &transportStream{method: path, header: w.Header(), trailer: trailer}
		out := &eventWriter{w: w, json: newJSONCodec("json", s.turns), connection: connectionFromContext(r.Context())}
		err := s.runStream(m, service, &serverStream{
			ServerTransportStream: t,
			ctx:                   newCallContext(r.Context(), r.Header, r.RemoteAddr, t),
			request:               &message{data: request, codec: newProtoCodec(s.turns)},
			send:                  out.write,
		})

		isEventSource := strings.Contains(r.Header.Get("Accept"), "text/event-stream")
		switch {
		case err == nil: // only if an interceptor ends the stream
		case out.started, isEventSource && isTemporary(err):
			_ = out.writeEnd(err) // fails if the caller has disconnected
		default:
			copyMetadata(w.Header(), trailer)
			_ = errorWriter.Write(w, r, convertError(err)) // as above
		}
	})
}

func parseSubscribeRequest(r *http.Request) *chatpb.SubscribeRequest {
	query := r.URL.Query()
	isSet := func(name string) bool { return query.Has(name) && query.Get(name) != "false" && query.Get(name) != "0" }
	request := &chatpb.SubscribeRequest{
		Cursor:      strings.ToValidUTF8(cmp.Or(r.Header.Get("Last-Event-ID"), query.Get("cursor")), "?"),
		Away:        isSet("away"),
		RoomSignals: isSet("room_signals"),
	}
	for _, user := range query["presence_users"] {
		if utf8.ValidString(user) {
			request.PresenceUsers = append(request.PresenceUsers, user)
		}
	}
	return request
}

// isTemporary reports whether a later call may succeed. An EventSource never
// connects again after an HTTP error. So a temporary error must reach it as the
// end of a stream, and a final error, such as the end of its session, must
// reach it as an HTTP error.
func isTemporary(err error) bool {
	switch toStatus(err).Code() {
	case codes.Unavailable, codes.ResourceExhausted, codes.Internal, codes.DeadlineExceeded:
		return true
	default:
		return false
	}
}

// eventWriter writes frames of a subscription as text/event-stream.
type eventWriter struct {
	w          http.ResponseWriter
	connection *connection
	json       codec
	started    bool
}

func (e *eventWriter) start(reconnectDelay time.Duration) error {
	if e.started {
		return nil
	}
	e.started = true
	e.w.Header().Set("Content-Type", "text/event-stream")
	_, err := fmt.Fprintf(e.w, "retry: %d\n\n", reconnectDelay.Milliseconds())
	return err
}

func (e *eventWriter) write(frame proto.Message) error {
	e.connection.extendWriteDeadline()
	if err := e.start(resumeDelay); err != nil {
		return err
	}

	text, err := httpcall.Encode(frame, httpcall.EventStream, e.encode)
	if err != nil {
		return err
	}
	if _, err := e.w.Write(text); err != nil {
		return err
	}
	e.connection.Flush()
	return nil
}

func (e *eventWriter) encode(m proto.Message) (text []byte, err error) {
	frame := m.(*chatpb.SubscribeResponse)
	for _, event := range frame.Events {
		text = fmt.Appendf(text, "id: %s\ndata: ", event.Cursor)
		if text, err = e.json.marshalQueued(text, event); err != nil {
			return nil, err
		}
		text = append(text, "\n\n"...)
	}
	if len(frame.Events) == 0 { // a heartbeat
		text = fmt.Appendf(text, "id: %s\n\n", frame.Cursor)
	}

	for _, signal := range frame.Signals {
		text = append(text, "event: signal\ndata: "...)
		if text, err = e.json.marshalQueued(text, signal); err != nil {
			return nil, err
		}
		text = append(text, "\n\n"...)
	}
	return text, nil
}

// writeEnd writes the event "end", which says why the stream ends.
func (e *eventWriter) writeEnd(reason error) error {
	if err := e.start(retryDelay); err != nil {
		return err
	}

	s := toStatus(reason)
	data, err := json.Marshal(map[string]string{
		"code":    connect.Code(s.Code()).String(),
		"reason":  grpcerr.Reason(reason),
		"message": s.Message(),
	})
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(e.w, "event: end\ndata: %s\n\n", data)
	return err
}
