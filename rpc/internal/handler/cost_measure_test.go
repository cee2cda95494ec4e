package handler

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
)

// productUser is a caller, together with the options of the node that it calls.
type productUser struct {
	name  string // empty for a caller without a session
	setup productSetup
}

// productSetup stands for the options that decide whom a user sees.
type productSetup string

const (
	withPasswords productSetup = "passwords"   // users find each other by their whole names
	withDirectory productSetup = "a directory" // users search all accounts and public rooms
	withTenants   productSetup = "tenants"     // users see the members of their rooms, if an Authorizer agrees
	withCustomers productSetup = "customers"   // large rooms hide their audience
)

// callCost is what a user's action has cost the node.
type callCost struct {
	requests int
	records  int // that views and commands have read
	err      error
}

func (c callCost) String() string {
	if c.err != nil {
		return c.err.Error()
	}
	return fmt.Sprintf("%d records in %d requests", c.records, c.requests)
}

// measure makes the call of a row. The host has no background jobs, so all
// reads until its goroutines are idle belong to this call.
func (p *product) measure(row costRow) callCost {
	time.Sleep(time.Second) // for the rate limits
	ctx, cancel := context.WithCancel(p.logIn(row.caller))

	p.recordsRead.Store(0)
	requests, err := p.call(ctx, row)
	cancel()
	synctest.Wait()
	return callCost{requests, int(p.recordsRead.Load()), err}
}

// logIn sets the options of the node, and returns the context for a call.
func (p *product) logIn(u productUser) context.Context {
	policy := &p.options.Policy
	*policy = Policy{PublicDirectory: u.setup == withDirectory}
	if u.setup == withTenants {
		policy.UsersStartConversations = true
		policy.Authorizer = func(context.Context, Action) error { return nil }
	}

	ctx := p.t.Context()
	switch {
	case u.setup == withTenants, u.setup == withCustomers:
		policy.Authenticator = func(context.Context) (Identity, error) { return Identity{ID: u.name}, nil }
	case u.name != "":
		ctx = p.newSession(p.actor(u.name).Account).withToken(ctx)
	}
	return ctx
}

// call calls the method of a row.
func (p *product) call(ctx context.Context, row costRow) (requests int, err error) {
	switch r := row.request.(type) {
	case *chatpb.SubscribeRequest:
		return 1, p.callSubscribe(ctx, r)
	case *chatpb.ConnectRequest:
		return 1, p.callConnect(ctx, r)
	case *chatpb.UploadFileRequest:
		_, err := p.callUpload(ctx, r)
		return 1, err
	case *chatpb.DownloadFileRequest:
		return 1, p.callDownload(ctx, r)
	}

	for name, method := range p.methods {
		if method.Input().FullName() == proto.MessageName(row.request) {
			return p.callUnary(ctx, name, row)
		}
	}
	return 0, errors.New("no method has this request")
}

// callUnary calls a method. For a list, it follows the page tokens as a client
// does, until it has enough results for a screen. It reads a list without a page
// size, such as an export, to its end.
func (p *product) callUnary(ctx context.Context, method string, row costRow) (requests int, err error) {
	const screen = 10
	request := proto.Clone(row.request)
	setRequestField(request, "operation_id", newOperationID())
	hasPageSize := setRequestField(request, "page_size", int32(screen))

	response := dynamicpb.NewMessage(p.methods[method].Output())
	fields := response.Descriptor().Fields()
	tokenField := fields.ByName("next_page_token")
	if tokenField == nil {
		return 1, p.conn.Invoke(ctx, method, request, response)
	}

	results := 0
	for results < screen || !hasPageSize {
		response.Reset()
		if err := p.conn.Invoke(ctx, method, request, response); err != nil {
			return 0, err
		}
		requests++
		results += response.Get(fields.ByNumber(1)).List().Len()

		token := response.Get(tokenField).String()
		if token == "" {
			break
		}
		setRequestField(request, "page_token", token)
	}

	if results == 0 && !strings.HasSuffix(row.variant, findsNothing) {
		return 0, errors.New("the list is empty")
	}
	return requests, nil
}

// setRequestField sets a field if the request has it.
func setRequestField(request proto.Message, name protoreflect.Name, value any) (exists bool) {
	m := request.ProtoReflect()
	field := m.Descriptor().Fields().ByName(name)
	if field != nil {
		m.Set(field, protoreflect.ValueOf(value))
	}
	return field != nil
}

// callSubscribe receives the stored events, and stays subscribed while somebody
// sends a message to the hall.
func (p *product) callSubscribe(ctx context.Context, r *chatpb.SubscribeRequest) error {
	stream := must.Get(chatpb.NewEventServiceClient(p.conn).Subscribe(ctx, r))
	if _, err := stream.Recv(); err != nil {
		return err
	}
	go readToEnd(stream)
	synctest.Wait()

	p.do("owner", &state.SendMessage{Target: state.ToRoom(p.hall), Text: "live"})
	synctest.Wait()
	return nil
}

// callConnect waits for the outcome of the only send of a request.
func (p *product) callConnect(ctx context.Context, r *chatpb.ConnectRequest) error {
	stream := must.Get(chatpb.NewEventServiceClient(p.conn).Connect(ctx))
	must.Do(stream.Send(r))

	for {
		switch frame, err := stream.Recv(); {
		case err != nil:
			return err
		case len(frame.Outcomes) == 0:
		case frame.Outcomes[0].GetFailure() != nil:
			return errors.New(frame.Outcomes[0].GetFailure().Message)
		default:
			return nil
		}
	}
}

func (p *product) callUpload(ctx context.Context, r *chatpb.UploadFileRequest) (uri string, err error) {
	stream := must.Get(chatpb.NewFileServiceClient(p.conn).UploadFile(ctx))
	must.Do(stream.Send(r))
	response, err := stream.CloseAndRecv()
	return response.GetAttachment().GetUri(), err
}

func (p *product) callDownload(ctx context.Context, r *chatpb.DownloadFileRequest) error {
	stream, err := chatpb.NewFileServiceClient(p.conn).DownloadFile(ctx, r)
	for err == nil {
		_, err = stream.Recv()
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
