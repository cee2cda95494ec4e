// Package web serves chat over HTTP: to web pages, to curl, and to all other
// clients without gRPC. A host program adds the handler of [NewHandler] to its
// own mux, beside its other routes:
//
//	api := web.NewHandler(node, web.Options{})
//	mux.Handle("/chat/", http.StripPrefix("/chat", api))
//
// The handler also serves a JavaScript client, so a web page of the host
// program needs no further library:
//
//	import { Client, toUser } from "/chat/client.js";
//	const chat = new Client();
//	await chat.accounts.register({ name: "alice", password }); // only once
//	await chat.login("alice", password);
//	await chat.messages.send({ target: toUser("bob"), text: "hello" });
//	for await (const { kind } of chat.events()) {
//		if (kind.case === "message") {
//			console.log(kind.value.sender, kind.value.text);
//		}
//	}
//
// The README in the directory client describes the JavaScript client. Package
// [example.com/chat/rpc/web/ui] adds a complete user interface.
//
// # Paths
//
//	POST /raftchat.v1.SERVICE/METHOD  the methods of the schema raftchat.v1
//	GET  /events                  the events of the caller
//	GET  /socket                  calls and events on one WebSocket
//	PUT  /files                   stores a file; POST works too
//	GET  /files/ID                returns a file
//	GET  /client.js               the JavaScript client
//	GET  /admin.js                its module for operators
//	GET  /ui.js, /ui/NAME         the components, with [Options.UI]
//	GET  /openapi.yaml            a description of the methods
//
// Browsers cannot send streams. So EventService.Connect is missing, and /files
// takes the place of FileService.UploadFile. The calls of admin.js need
// [Options.RegisterAdmin].
//
// A method accepts and returns a JSON object. An error has an HTTP status, and
// the same code and reason as in gRPC:
//
//	curl -H 'Content-Type: application/json' \
//	  -H "Authorization: Bearer $TOKEN" \
//	  -d '{"target":{"user":"bob"},"text":"hello"}' \
//	  http://localhost:8080/chat/raftchat.v1.MessageService/Send
//
// A JSON request with an unknown field or an unknown name of an enum value
// fails with INVALID, so that a misspelling has no surprising effect. A request
// has at most 256 KiB, and must not be compressed.
//
// Clients with generated code can use the Connect protocol, gRPC-Web or gRPC
// with the same paths. gRPC clients need the handler at the root of the mux,
// because their paths have no prefix.
//
// # Events
//
// GET /events returns a text/event-stream, for EventSource and curl:
//
//	curl -N -H "Authorization: Bearer $TOKEN" \
//	  http://localhost:8080/chat/events
//
// Each event has its cursor as id:
//
//	id: CURSOR
//	data: {"cursor":"CURSOR","time":"…","message":{"text":"hello",…}}
//
// To continue after an interruption, a client connects again with the last id,
// in the header Last-Event-ID or in the parameter cursor. EventSource does so
// by itself:
//
//	const source = new EventSource("/chat/events");
//	source.onmessage = (e) => console.log(JSON.parse(e.data));
//
// The other fields of SubscribeRequest are parameters, too: away, room_signals,
// and presence_users, which is repeated for each user. Signals have the type
// "signal" and no id:
//
//	const source = new EventSource(
//		"/chat/events?room_signals=true&presence_users=bob");
//	source.addEventListener("signal", (e) => console.log(e.data));
//
// When the node ends the stream, the last event has the type "end", and its
// data has the code, reason and message of the error.
//
// # Files
//
// The body of an upload is the file itself. The response is an attachment,
// whose URI "chat-file:ID" goes into a message:
//
//	curl -T photo.jpg -H "Authorization: Bearer $TOKEN" \
//	  http://localhost:8080/chat/files/
//	curl -OJ -H "Authorization: Bearer $TOKEN" \
//	  http://localhost:8080/chat/files/ID
//
// FileService in the schema raftchat.v1 documents the routes. The stream
// interceptor sees them as calls of UploadFile and DownloadFile.
//
// An <img> sends no token, so BatchGetFileURLs returns URLs that work for 10 to
// 20 minutes without one. The interceptors and the Authenticator see that call,
// and not the requests for these URLs. If your middleware refuses requests
// without credentials, let these requests pass. The handler checks their token:
//
//	isFileURL := r.Method == "GET" && r.URL.Query().Has("token") &&
//		strings.HasPrefix(r.URL.Path, "/chat/files/")
//
// When a user logs out of the host program, call Logout for that user, which
// ends these URLs at once.
//
// # The WebSocket
//
// The JavaScript client makes its calls and receives its events on one
// WebSocket, which costs a node less than half of what HTTP does. Where a
// socket cannot be opened, the client uses HTTP. SocketRequest in the schema
// raftchat.v1 documents the protocol. A proxy must pass on the headers Upgrade,
// Connection and Host.
//
// The interceptors and the Authenticator see each call on a socket, with its
// token. Middleware and proxies see only the handshake. So rules for single
// methods belong into an interceptor or into chat.Options.Authorizer, and a
// socket does not serve raftchat.admin.v1. If a cookie identifies the user, the
// socket carries only the events. The calls then use HTTP, so that a logout
// takes effect at once. To find that out, the handler passes each handshake to
// the Authenticator without a token, as if it were a call of GetOwnAccount.
// Calls use the socket only if that fails with UNAUTHENTICATED.
//
// To do without sockets, add a route that hides the path:
//
//	mux.Handle("/chat/socket", http.NotFoundHandler())
//
// # Users
//
// Users with a password log in with AccountService.Login, and send the token of
// their session in the header Authorization.
//
// If the host program already has users, its middleware identifies them as on
// all its other routes, for example by a cookie. The middleware stores the user
// in the context of the request, and chat.Options.Authenticator reads the user
// from there. Pages and EventSource then need no token. The example of
// [NewHandler] shows this.
//
// # Other origins
//
// Browsers also send the cookies of a user with requests from the pages of
// other sites, which could then act as that user. So the handler refuses calls
// from pages of other origins, unless [Options.AllowOrigin] accepts the origin.
// Pages of accepted origins must use tokens.
//
// A page of another site can also reach a server in a private network by giving
// that server a name of the site's own (DNS rebinding), and create an account
// there. TLS prevents that. Without TLS, the host program should refuse
// requests with an unknown [http.Request.Host].
//
// # Several nodes
//
// By default, the JavaScript client calls only the server of the page. To
// survive the failure of this server, a page needs the URLs of all nodes, and
// [Options.AllowOrigin] of each node must accept the origin of the page:
//
//	const chat = new Client({
//		endpoints: ["https://n1.example/chat", "https://n2.example/chat"],
//	});
//
// Browsers send cookies only to the server of the page. If cookies identify
// your users, put a load balancer in front of the nodes instead.
//
// # Running and stopping
//
// The host program keeps its own [http.Server], middleware and TLS. Strangers
// could exhaust the memory of a server without limits, so create the server
// with [NewServer], and its listener with chat.LimitListener.
//
// Event streams last for hours, and the transfer of a file for minutes. The
// timeouts of a server do not end them, but [http.TimeoutHandler] does, so do
// not put it around this handler.
// Middleware that wraps the [http.ResponseWriter] needs a method Unwrap; see
// [http.ResponseController]. Without it, the handler refuses to transfer files.
//
// Calls with a password fail if they come from another machine without TLS.
// Behind a proxy that ends TLS, set chat.Options.ClientAddress.
//
// Nodes reach each other with gRPC, so only a cluster of one node works without
// a [grpc.Server]. [Split] serves gRPC and HTTP on one port.
//
// [http.Server.Shutdown] waits for event streams and ignores sockets. Only
// Drain ends both. So stop in this order:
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
	"example.com/chat/internal/guard"
	"example.com/chat/internal/transport"
	"example.com/chat/rpc/chatpb"
)

// maxRequestSize is the maximum size of a request in bytes. It should be small,
// because a client without a session can occupy this much memory with each of
// its concurrent requests. No valid request is larger, even if its JSON
// contains only escaped characters.
const maxRequestSize = 256 << 10

// Registrar is the part of a chat node that [NewHandler] needs: it registers
// the services for clients. *chat.Node implements it.
type Registrar interface {
	// RegisterClients adds the services of raftchat.v1 to a server.
	RegisterClients(grpc.ServiceRegistrar)
}

// Options configures the handler of [NewHandler]. The zero value serves pages
// of the same origin, and clients that are not browsers.
type Options struct {
	// AllowOrigin reports whether pages of another origin, such as
	// "https://app.example", may call this handler. These pages need a token,
	// because they cannot make calls with cookies. nil allows no other origin.
	AllowOrigin func(origin string) bool

	// RegisterAdmin adds the methods of raftchat.admin.v1, which only operators
	// may call. Set it to the method RegisterAdmin of the chat.Node. If it is
	// nil, the handler does not serve these methods.
	RegisterAdmin func(grpc.ServiceRegistrar)

	// UI serves the components for web pages, such as <chat-room>. Set it to
	// the Handler of package [example.com/chat/rpc/web/ui]. If it is nil, the
	// handler does not serve them, and the program does not contain them.
	UI http.Handler

	// UnaryInterceptor runs around each unary call, as on a [grpc.Server]. nil
	// means no interceptor.
	UnaryInterceptor grpc.UnaryServerInterceptor

	// StreamInterceptor runs around each stream, including GET /events. nil
	// means no interceptor. With an interceptor, each socket with a
	// subscription needs one more goroutine.
	StreamInterceptor grpc.StreamServerInterceptor
}

// NewHandler returns a handler for the clients of a node. It can be called
// before or after the node is started.
//
// The interceptors and the functions in chat.Options, such as Authenticator,
// receive the context of the HTTP request. This context has the values that the
// middleware of the host program has stored, and has all request headers as
// gRPC metadata. For a call on a socket, that request is the handshake. If its
// context has such values, the handler returns only when the socket has ended.
func NewHandler(n Registrar, o Options) http.Handler {
	turns := newCodingTurns()
	s := &serviceMux{
		options:        o,
		slowCalls:      guard.NewSlowCalls(),
		turns:          turns,
		handlerOptions: newHandlerOptions(turns),
		socketMethods:  map[string]*socketMethod{},
	}
	n.RegisterClients(s)
	if o.RegisterAdmin != nil {
		o.RegisterAdmin(s)
	}
	clientJS, components := scripts, http.Handler(http.HandlerFunc(refuseUI))
	if o.UI != nil {
		clientJS, components = o.UI, o.UI // its copy of the client is compressed better
	}
	s.mux.Handle("GET /client.js", clientJS)
	s.mux.Handle("GET /admin.js", scripts)
	s.mux.Handle("GET /ui.js", components)
	s.mux.Handle("GET /ui/{name}", components)
	s.mux.HandleFunc("GET /openapi.yaml", serveDescription)
	s.mux.HandleFunc(socketPath, refuseSocket)
	s.mux.HandleFunc("/", refuseUnknownPath)
	requests := withConnection(checkOrigin(o.AllowOrigin, &s.mux))
	// A socket has no *connection, which would keep the buffers of net/http.
	sockets := checkOrigin(o.AllowOrigin, http.HandlerFunc(s.serveSocket))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == socketPath && s.socketService != nil && isSocketHandshake(r) {
			sockets.ServeHTTP(w, r)
		} else {
			requests.ServeHTTP(w, r)
		}
	})
}

// serviceMux creates an HTTP handler for each gRPC method that is registered.
type serviceMux struct {
	options        Options
	mux            http.ServeMux
	slowCalls      guard.SlowCalls
	turns          codingTurns
	handlerOptions connect.HandlerOption
	socketMethods  map[string]*socketMethod // by path
	socketService  transport.SocketService  // nil without the method Subscribe
}

var _ grpc.ServiceRegistrar = (*serviceMux)(nil)

func (s *serviceMux) RegisterService(d *grpc.ServiceDesc, service any) {
	for _, m := range d.Methods {
		path := fmt.Sprintf("/%s/%s", d.ServiceName, m.MethodName)
		s.handleMethod(path, "application/", unaryUsage, s.unaryHandler(path, m, service))
		s.addSocketMethod(&socketMethod{path: path, service: service, unary: m.Handler})
	}
	for _, m := range d.Streams {
		path := fmt.Sprintf("/%s/%s", d.ServiceName, m.StreamName)
		stream := prepareStream(s.streamHandler(path, m, service))
		switch path {
		case chatpb.FileService_UploadFile_FullMethodName:
			for _, method := range []string{http.MethodPost, http.MethodPut} {
				s.mux.Handle(method+" /files", requireDeadlines(s.uploadHandler(path, m, service)))
				s.mux.Handle(method+" /files/{name...}", requireDeadlines(s.uploadHandler(path, m, service)))
			}
		case chatpb.FileService_DownloadFile_FullMethodName:
			s.mux.Handle("GET /files/{id}", requireDeadlines(s.downloadHandler(path, m, service)))
			stream = requireDeadlines(stream)
		}
		if m.ClientStreams { // browsers cannot send streams
			continue
		}
		s.handleMethod(path, "application/connect+", streamUsage, stream)
		if m.StreamName == "Subscribe" {
			s.mux.Handle("GET /events", prepareStream(s.eventsHandler(path, m, service)))
			s.addSocketMethod(&socketMethod{path: path, service: service, stream: m})
			s.socketService, _ = service.(transport.SocketService)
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
		mediaType := mediaTypeOf(r)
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

// mediaTypeOf returns the Content-Type of a request without its parameters.
func mediaTypeOf(r *http.Request) string {
	mediaType, _, _ := strings.Cut(strings.ToLower(r.Header.Get("Content-Type")), ";")
	return strings.TrimSpace(mediaType)
}

func isCompressed(r *http.Request) bool {
	for _, name := range []string{"Content-Encoding", "Connect-Content-Encoding", "Grpc-Encoding"} {
		if v := r.Header.Get(name); v != "" && v != "identity" {
			return true
		}
	}
	return false
}

// serveTracked serves a call and counts it among the slow calls. If there are
// too many slow calls, the limit may end this call.
func (s *serviceMux) serveTracked(w http.ResponseWriter, r *http.Request, method http.Handler) {
	c := connectionFromContext(r.Context())
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	// A client can end ctx and still leave the response unread. So the call is
	// counted until this function returns, with a context of its own.
	transport, end := context.WithCancel(context.WithoutCancel(ctx))
	defer end()
	ctx = s.slowCalls.Track(ctx, transport, address(r.RemoteAddr), func() {
		c.read.expire()
		cancel()
	})
	defer guard.UntrackCall(ctx)
	method.ServeHTTP(w, r.WithContext(ctx))
}

func refuseUnknownPath(w http.ResponseWriter, r *http.Request) {
	writeError(w, http.StatusNotFound, "%s %s does not exist. "+
		"There are POST /raftchat.v1.SERVICE/METHOD, GET /events, GET /socket, PUT /files, GET /files/ID, "+
		"GET /client.js and GET /openapi.yaml, which describes all methods. "+
		"Only gRPC has EventService.Connect and FileService.UploadFile.", r.Method, r.URL.Path)
}

func refuseUI(w http.ResponseWriter, _ *http.Request) {
	writeError(w, http.StatusNotFound, "this handler has no components: "+
		"set Options.UI of package web to the Handler of package web/ui")
}

// writeError writes an error of the handler itself, in the same format as the
// errors of methods. The text should say how to use the handler.
func writeError(w http.ResponseWriter, status int, format string, args ...any) {
	code, reason := connect.CodeUnimplemented, "UNIMPLEMENTED"
	if status == http.StatusForbidden {
		code, reason = connect.CodePermissionDenied, "NOT_ALLOWED"
	}
	// Without a reason, clients would blame a proxy and repeat the call.
	info := &errdetails.ErrorInfo{Reason: reason, Domain: grpcerr.Domain}
	// Marshal cannot fail for these strings.
	value, _ := proto.Marshal(info)
	detail := map[string]any{
		"type":  proto.MessageName(info),
		"value": base64.RawStdEncoding.EncodeToString(value),
		"debug": info,
	}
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

// requestBody is a request body whose Read fails with the reason INVALID if the
// body is too large. Package connect passes this error on to the client.
type requestBody struct{ io.ReadCloser }

func (b requestBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if _, isTooLarge := errors.AsType[*http.MaxBytesError](err); isTooLarge {
		err = convertError(grpcerr.ToStatus(grpcerr.Invalid("request", "is larger than %d bytes", maxRequestSize)))
	}
	return n, err
}
