// Package web serves chat over HTTP: to web pages, to curl, and to all other
// clients without gRPC. A host program adds a handler to its own mux, beside
// its other routes:
//
//	mux.Handle("/chat/", http.StripPrefix("/chat", web.NewHandler(node, web.Options{})))
//
// A web page of the host program then needs no further library:
//
//	import { Client, toUser } from "/chat/client.js";
//	const chat = new Client();
//	await chat.login("alice", password); // chat.accounts.register({ name, password }) creates an account
//	await chat.messages.send({ target: toUser("bob"), text: "hello" });
//	for await (const { kind } of chat.events()) {
//		if (kind.case === "message") console.log(kind.value.sender, kind.value.text);
//	}
//
// The README in the directory client describes this client.
//
// # Paths
//
//	POST /chat.v1.SERVICE/METHOD  all methods of the schema except EventService.Connect, because browsers cannot send streams
//	GET  /events                  the events of the caller as text/event-stream, for EventSource and curl
//	GET  /client.js               the JavaScript client
//	GET  /admin.js                its module for operators, whose calls need Options.RegisterAdmin
//	GET  /openapi.yaml            a description of the methods for people and code generators
//
// A method accepts and returns a JSON object. Errors have an HTTP status, and
// the same codes and reasons as in gRPC:
//
//	curl -H 'Content-Type: application/json' -H "Authorization: Bearer $TOKEN" \
//	  -d '{"target":{"user":"bob"},"text":"hello"}' http://localhost:8080/chat/chat.v1.MessageService/Send
//	curl -N -H "Authorization: Bearer $TOKEN" http://localhost:8080/chat/events
//
// A JSON request with an unknown field or an unknown name of an enum value
// fails with INVALID. Requests must not be compressed.
//
// Clients with generated code can use the Connect protocol, gRPC-Web or gRPC
// with the same paths. gRPC clients need the handler at the root of the mux,
// because their paths have no prefix.
//
// # Events
//
// GET /events sends each event with its cursor as id:
//
//	id: CURSOR
//	data: {"cursor":"CURSOR","time":"2026-01-01T00:00:00Z","message":{"sender":"alice","text":"hello"}}
//
// A client that connects again with the last id, in the header Last-Event-ID or
// in the parameter cursor, continues after that event. EventSource does so by
// itself:
//
//	new EventSource("/chat/events").onmessage = (e) => console.log(JSON.parse(e.data));
//
// The other fields of SubscribeRequest are parameters, too. Signals have the
// type "signal" and no id:
//
//	const source = new EventSource("/chat/events?room_signals=true&presence_users=bob&presence_users=carol&away=false");
//	source.addEventListener("signal", (e) => console.log(JSON.parse(e.data)));
//
// When the node ends the stream, the last event has the type "end", and its
// data has the code, reason and message of the error.
//
// # Users
//
// Users with a password log in with AccountService.Login, and send the token of
// their session in the header Authorization.
//
// If the host program has users already, its middleware identifies them as for
// all other routes, for example by a cookie. It stores the user in the context
// of the request, and chat.Options.Authenticator reads the user from there.
// Pages and EventSource then need no token. The example of NewHandler shows
// this.
//
// # Other origins
//
// Browsers also send the cookies of a user with requests from pages of other
// sites. Therefore the handler refuses calls from pages of other origins,
// unless Options.AllowOrigin accepts the origin. These pages must use tokens.
//
// Without TLS, the host program should also refuse unknown names in
// http.Request.Host. Otherwise, a page of another site can give a server in a
// private network a name of its own (DNS rebinding), and create an account
// there.
//
// # Several nodes
//
// new Client() calls only the server of the page. A page that must survive the
// failure of this server needs the URLs of all nodes, and AllowOrigin of the
// nodes must accept the origin of the page:
//
//	const chat = new Client({ endpoints: ["https://node1.example/chat", "https://node2.example/chat"] });
//
// Browsers send cookies only to the server of the page. If cookies identify
// your users, use a load balancer instead.
//
// # Running and stopping
//
// The host program keeps its own http.Server, middleware and TLS. Against
// strangers who occupy its memory, create the server with NewServer, and its
// listener with chat.LimitListener. The WriteTimeout of a server does not end
// event streams. Do not put http.TimeoutHandler around this handler, because it
// does end them. Middleware that wraps the http.ResponseWriter needs a method
// Unwrap, see http.ResponseController.
//
// Calls with a password fail if they come from another machine without TLS.
// Behind a proxy that ends TLS, set chat.Options.ClientAddress.
//
// Nodes reach each other with gRPC, so only a cluster of one node works without
// a grpc.Server. Split serves gRPC and HTTP on one port.
//
// To stop, call these functions in this order. Drain ends the event streams,
// for which http.Server.Shutdown waits:
//
//	node.Drain(ctx)
//	httpServer.Shutdown(ctx)
//	node.Shutdown(ctx, grpcServer)
package web

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"connectrpc.com/connect"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/grpcerr"
	"example.com/chat/internal/limit"
)

// maxRequestSize is the maximum size of a request in bytes. No valid request is
// larger, even if its JSON contains only escaped characters. A client without a
// session can fill this memory for each of its concurrent requests.
const maxRequestSize = 256 << 10

// Registrar registers the services for clients. *chat.Node implements it.
type Registrar interface {
	RegisterClients(grpc.ServiceRegistrar)
}

// Options configures a handler. The zero value is for pages of the same origin.
type Options struct {
	// AllowOrigin reports whether pages of another origin, such as
	// "https://app.example", may call this handler. These pages need a token,
	// because they cannot make calls with cookies. nil allows no other origin.
	AllowOrigin func(origin string) bool

	// RegisterAdmin adds the methods of chat.admin.v1, which only operators may
	// call. Set it to Node.RegisterAdmin. nil means that the handler does not
	// have them.
	RegisterAdmin func(grpc.ServiceRegistrar)

	// UnaryInterceptor and StreamInterceptor run before each call, as on a
	// grpc.Server. nil means none.
	UnaryInterceptor  grpc.UnaryServerInterceptor
	StreamInterceptor grpc.StreamServerInterceptor
}

// NewHandler returns a handler for the clients of a node. It can be called
// before or after Node.Start.
//
// The functions in chat.Options, such as Authenticator, and the interceptors
// receive the context of the HTTP request, with the values that the middleware
// of the host program has stored there, and all request headers as metadata.
func NewHandler(n Registrar, o Options) http.Handler {
	turns := newCodingTurns()
	s := &serviceMux{options: o, slowCalls: limit.NewSlowCalls(), turns: turns, handlerOptions: newHandlerOptions(turns)}
	n.RegisterClients(s)
	if o.RegisterAdmin != nil {
		o.RegisterAdmin(s)
	}
	s.mux.HandleFunc("GET /client.js", serveScript)
	s.mux.HandleFunc("GET /admin.js", serveScript)
	s.mux.HandleFunc("GET /openapi.yaml", serveDescription)
	s.mux.HandleFunc("/", refuseUnknownPath)
	return withConnection(checkOrigin(o.AllowOrigin, &s.mux))
}

// serviceMux creates an HTTP handler for each gRPC method that is registered.
type serviceMux struct {
	options        Options
	mux            http.ServeMux
	slowCalls      limit.SlowCalls
	turns          codingTurns
	handlerOptions connect.HandlerOption
}

var _ grpc.ServiceRegistrar = (*serviceMux)(nil)

func (s *serviceMux) RegisterService(d *grpc.ServiceDesc, service any) {
	for _, m := range d.Methods {
		path := fmt.Sprintf("/%s/%s", d.ServiceName, m.MethodName)
		s.handleMethod(path, "application/", unaryUsage, s.unaryHandler(path, m, service))
	}
	for _, m := range d.Streams {
		if m.ClientStreams { // browsers cannot send streams
			continue
		}
		path := fmt.Sprintf("/%s/%s", d.ServiceName, m.StreamName)
		s.handleMethod(path, "application/connect+", streamUsage, prepareStream(s.streamHandler(path, m, service)))
		if m.StreamName == "Subscribe" {
			s.mux.Handle("GET /events", prepareStream(s.eventsHandler(path, m, service)))
		}
	}
}

// Errors for callers who use a method wrongly.
const (
	unaryUsage  = "call this method with POST, the header Content-Type: application/json and a JSON object"
	streamUsage = "call this method with a client of the Connect protocol, or use GET /events"
)

// handleMethod adds the handler of a method. mediaTypePrefix is the part of the
// Content-Type before json or proto.
func (s *serviceMux) handleMethod(path, mediaTypePrefix, usage string, method http.Handler) {
	s.mux.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) {
		mediaType, _, _ := strings.Cut(strings.ToLower(r.Header.Get("Content-Type")), ";")
		format := strings.TrimPrefix(mediaType, mediaTypePrefix)
		switch {
		case r.Method != http.MethodPost:
			w.Header().Set("Allow", http.MethodPost)
			writeError(w, http.StatusMethodNotAllowed, "%s", usage)
		case format != "json" && format != "proto" && !strings.HasPrefix(mediaType, "application/grpc"):
			writeError(w, http.StatusUnsupportedMediaType, "the Content-Type is %q: %s", mediaType, usage)
		case isCompressed(r): // connect would decompress all of it, also beyond maxRequestSize
			writeError(w, http.StatusUnsupportedMediaType, "the request is compressed: send it without compression")
		default:
			limitRequest(w, r)
			s.serveTracked(w, r, method)
		}
	})
}

func isCompressed(r *http.Request) bool {
	for _, name := range []string{"Content-Encoding", "Connect-Content-Encoding", "Grpc-Encoding"} {
		if v := r.Header.Get(name); v != "" && v != "identity" {
			return true
		}
	}
	return false
}

// serveTracked serves a call, and ends it if it is one of too many slow calls.
func (s *serviceMux) serveTracked(w http.ResponseWriter, r *http.Request, method http.Handler) {
	c := connectionFromContext(r.Context())
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	// a client can end ctx, and still keep the response unread
	transport, end := context.WithCancel(context.WithoutCancel(ctx))
	defer end()
	ctx = s.slowCalls.Track(ctx, transport, address(r.RemoteAddr), func() {
		c.read.expire()
		cancel()
	})
	defer limit.UntrackCall(ctx)
	method.ServeHTTP(w, r.WithContext(ctx))
}

func refuseUnknownPath(w http.ResponseWriter, r *http.Request) {
	writeError(w, http.StatusNotFound, "%s %s does not exist. There are POST /chat.v1.SERVICE/METHOD, GET /events, GET /client.js and "+
		"GET /openapi.yaml, which describes all methods. Only gRPC has EventService.Connect.", r.Method, r.URL.Path)
}

// writeError writes an error of the handler itself, in the format of all other
// errors. Its text says how to use the handler.
func writeError(w http.ResponseWriter, status int, format string, args ...any) {
	code, reason := connect.CodeUnimplemented, "UNIMPLEMENTED"
	if status == http.StatusForbidden {
		code, reason = connect.CodePermissionDenied, "NOT_ALLOWED"
	}
	// without it, clients would repeat the call
	info := &errdetails.ErrorInfo{Reason: reason, Domain: grpcerr.Domain}
	// cannot fail for these strings
	value, _ := proto.Marshal(info)
	detail := map[string]any{"type": proto.MessageName(info), "value": base64.RawStdEncoding.EncodeToString(value), "debug": info}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	body := map[string]any{"code": code.String(), "message": fmt.Sprintf(format, args...), "details": []any{detail}}
	_ = json.NewEncoder(w).Encode(body) // fails if the caller has disconnected
}

// limitRequest limits the size of a request, and the time in which it must
// arrive.
func limitRequest(w http.ResponseWriter, r *http.Request) {
	if r.Body == http.NoBody {
		return // net/http waits for the next request already, and a deadline would cancel this one
	}
	if c := connectionFromContext(r.Context()); !c.hasReadTimeout {
		c.read.reset(readTimeout)
	}
	r.Body = requestBody{http.MaxBytesReader(w, r.Body, maxRequestSize)}
}

// requestBody is a request body that fails with a reason if it is too large.
// connect passes this error on.
type requestBody struct{ io.ReadCloser }

func (b requestBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if _, isTooLarge := errors.AsType[*http.MaxBytesError](err); isTooLarge {
		err = convertError(grpcerr.ToStatus(grpcerr.Invalid("request", "is larger than %d bytes", maxRequestSize)))
	}
	return n, err
}
