package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"example.com/chat/rpc/chatpb"
)

// protocol opens a subscription on a connection of its own, which lasts until
// ctx ends. subscribe returns after the first frame.
type protocol struct {
	name      string
	subscribe func(ctx context.Context, s *server, user string) error
}

var protocols = []protocol{
	{"gRPC", subscribeGRPC},
	{"HTTP, as client.js", func(ctx context.Context, s *server, user string) error {
		return subscribeHTTP(ctx, s, user, "POST", "chat.v1.EventService/Subscribe", "application/connect+proto", "\x00\x00\x00\x00\x00")
	}},
	{"HTTP, text/event-stream", func(ctx context.Context, s *server, user string) error {
		return subscribeHTTP(ctx, s, user, "GET", "events", "", "")
	}},
	{"centrifuge, WebSocket", subscribeCentrifuge},
}

func subscribeGRPC(ctx context.Context, s *server, user string) error {
	conn, err := grpc.NewClient(s.grpcAddr, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	stream, err := chatpb.NewEventServiceClient(conn).Subscribe(withUser(ctx, user), &chatpb.SubscribeRequest{})
	if err != nil {
		return err
	}
	_, err = stream.Recv()
	return err
}

func withUser(ctx context.Context, user string) context.Context {
	return metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+user)
}

func subscribeHTTP(ctx context.Context, s *server, user, method, path, contentType, body string) error {
	response, err := doHTTP(ctx, &http.Client{Transport: &http.Transport{}}, s, user, method, path, contentType, body)
	if err != nil {
		return err
	}
	_, err = response.Body.Read(make([]byte, 1))
	return err
}

func doHTTP(ctx context.Context, c *http.Client, s *server, user, method, path, contentType, body string) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, method, "http://"+s.httpAddr+"/chat/"+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", contentType)
	request.Header.Set("Authorization", "Bearer "+user)
	response, err := c.Do(request)
	if err == nil && response.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(response.Body) // only for the error
		err = fmt.Errorf("%s: %s", response.Status, text)
	}
	return response, err
}

// dialCentrifuge returns a connection that has subscribed to a channel.
func dialCentrifuge(ctx context.Context, s *server, user, channel string) (*websocket.Conn, error) {
	conn, _, err := websocket.Dial(ctx, "ws://"+s.httpAddr+"/centrifuge", nil)
	if err != nil {
		return nil, err
	}
	for _, command := range []string{`{"id":1,"connect":{"token":"` + user + `"}}`, `{"id":2,"subscribe":{"channel":"` + channel + `"}}`} {
		if err := conn.Write(ctx, websocket.MessageText, []byte(command)); err != nil {
			return nil, err
		}
		if _, _, err := conn.Read(ctx); err != nil {
			return nil, err
		}
	}
	return conn, nil
}

func subscribeCentrifuge(ctx context.Context, s *server, user string) error {
	conn, err := dialCentrifuge(ctx, s, user, "room")
	if err != nil {
		return err
	}
	go func() { // answers pings until ctx ends
		for {
			if _, _, err := conn.Read(ctx); err != nil {
				return
			}
			if err := conn.Write(ctx, websocket.MessageText, []byte("{}")); err != nil {
				return
			}
		}
	}()
	return nil
}

// newSender returns a function with which users send messages to themselves
// over HTTP.
func newSender(s *server, contentType string) func(ctx context.Context, user string) error {
	c := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: callers}}
	return func(ctx context.Context, user string) error {
		body := fmt.Sprintf(`{"target":{"user":%q},"text":"hello"}`, user)
		if contentType == "application/proto" {
			data, err := proto.Marshal(newMessage(user))
			if err != nil {
				return err
			}
			body = string(data)
		}
		response, err := doHTTP(ctx, c, s, user, "POST", "chat.v1.MessageService/Send", contentType, body)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		_, err = io.Copy(io.Discard, response.Body)
		return err
	}
}

func newMessage(user string) *chatpb.SendRequest {
	return &chatpb.SendRequest{Target: &chatpb.Target{To: &chatpb.Target_User{User: user}}, Text: "hello"}
}

const (
	callers   = 64 // concurrent calls
	rounds    = 3  // each protocol is measured so many times, in turn with the others
	roundTime = 2 * time.Second
)

func measureCalls(out io.Writer) error {
	s, err := startServer()
	if err != nil {
		return err
	}
	defer s.stop()
	conn, err := grpc.NewClient(s.grpcAddr, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return err
	}
	defer conn.Close()
	senders := []struct {
		name  string
		send  func(ctx context.Context, user string) error
		calls int64
		time  time.Duration // of the processor
	}{
		{name: "gRPC", send: func(ctx context.Context, user string) error {
			_, err := chatpb.NewMessageServiceClient(conn).Send(withUser(ctx, user), newMessage(user))
			return err
		}},
		{name: "HTTP, as client.js", send: newSender(s, "application/proto")},
		{name: "HTTP, JSON", send: newSender(s, "application/json")},
	}
	for range rounds {
		for i := range senders {
			before, err := s.usage()
			if err != nil {
				return err
			}
			calls, err := countCalls(senders[i].send)
			if err != nil {
				return err
			}
			after, err := s.usage()
			if err != nil {
				return err
			}
			senders[i].calls += calls
			senders[i].time += after.ProcessorTime - before.ProcessorTime
		}
	}
	for _, s := range senders {
		perSecond := float64(s.calls) / (rounds * roundTime).Seconds()
		fmt.Fprintf(out, "%-26s %14.0f %20.0f\n", s.name, perSecond, float64(s.time.Microseconds())/float64(s.calls))
	}
	return nil
}

// countCalls returns how many calls succeed in roundTime.
func countCalls(send func(ctx context.Context, user string) error) (int64, error) {
	var calls atomic.Int64
	var group errgroup.Group
	start := time.Now()
	for range callers {
		group.Go(func() error {
			for time.Since(start) < roundTime {
				if err := send(context.Background(), "caller"); err != nil {
					return err
				}
				calls.Add(1)
			}
			return nil
		})
	}
	err := group.Wait()
	return calls.Load(), err
}
