// Package web serves chat over HTTP: the methods of the schemas, events,
// WebSockets, files, and the front end. Applications do not need this package,
// because they call Handler or Serve of a chat.Node. Its API can change in any
// version.
//
// examples/docs/reference/http.md has the routes, and rpc/web/DESIGN.md how
// they work.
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

	"connectrpc.com/connect/v2"
	"connectrpc.com/connect/v2/connecthttp"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/base/overload"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/guard"
	"example.com/chat/rpc/internal/httpcall"
)

// maxRequestSize is the maximum size of a request in bytes. It should be small,
// because a client without a session can occupy this much memory with each of
// its concurrent requests. No valid request is larger, even if its JSON
// contains only escaped characters.
const maxRequestSize = 256 << 10

// maxImportSize replaces maxRequestSize for an import by the application.
const maxImportSize = 1 << 20

// Options are the dependencies and settings of [New].
type Options struct {
	// Register adds the gRPC services that the handler serves.
	Register func(grpc.ServiceRegistrar)

	// Ready returns nil while the node can serve clients. It must not block.
	Ready func() error

	// Tunnel accepts the WebSockets of other nodes, and authenticates them. If
	// it is nil, the path does not exist.
	Tunnel http.Handler

	// HasHostKey reports whether a request comes from the application. It must
	// not read the body, and may be nil.
	HasHostKey func(*http.Request) bool

	// chat.WebOptions describes the fields of this group. Each may be nil.
	AllowOrigin       func(origin string) bool
	Page              func(*http.Request) Page
	UnaryInterceptor  grpc.UnaryServerInterceptor
	StreamInterceptor grpc.StreamServerInterceptor

	// Queue is the node's queue for an overload. nil means one of the handler's own.
	Queue overload.Queue
}

// New returns the handler for all routes of a node. Its paths have no prefix;
// see [Mount].
func New(o Options) http.Handler {
	if o.Queue == nil {
		o.Queue = overload.NewQueue(nil, nil)
	}

	turns := newCodingQueue()
	s := &serviceMux{
		options:        o,
		slowCalls:      guard.NewSlowCalls(),
		turns:          turns,
		handlerOptions: newHandlerOptions(turns, maxRequestSize, guard.UnmarshalJSON),
		socketMethods:  map[string]*socketMethod{},
	}

	o.Register(s)
	addFrontend(&s.mux, o.Page)
	s.mux.HandleFunc("/ready", s.serveReady) // some load balancers use OPTIONS
	s.mux.HandleFunc("GET /openapi.yaml", serveDescription)
	if o.Tunnel != nil {
		s.mux.Handle("GET /tunnel", o.Tunnel)
	}
	s.mux.HandleFunc(socketPath, rejectSocket)
	s.mux.HandleFunc("/", rejectUnknownPath)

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
	turns          codingQueue
	handlerOptions []connecthttp.Option
	socketMethods  map[string]*socketMethod // by path
	socketService  httpcall.SocketService   // nil without the method Subscribe
}

var _ grpc.ServiceRegistrar = (*serviceMux)(nil)

func (s *serviceMux) RegisterService(d *grpc.ServiceDesc, service any) {
	for _, m := range d.Methods {
		path := fmt.Sprintf("/%s/%s", d.ServiceName, m.MethodName)
		s.mux.Handle(path, s.checkCall("application/", unaryUsage, s.unaryHandler(path, m, service)))
		s.addSocketMethod(&socketMethod{path: path, service: service, unary: m.Handler})
	}

	for _, m := range d.Streams {
		path := fmt.Sprintf("/%s/%s", d.ServiceName, m.StreamName)
		stream := prepareStream(s.streamHandler(path, m, service))
		switch path {
		case chatpb.FileService_UploadFile_FullMethodName:
			for _, method := range []string{http.MethodPost, http.MethodPut} {
				s.mux.Handle(method+" /files", longRunning(s.uploadHandler(path, m, service)))
				s.mux.Handle(method+" /files/{name...}", longRunning(s.uploadHandler(path, m, service)))
			}
		case chatpb.FileService_DownloadFile_FullMethodName:
			s.mux.Handle("GET /files/{id}", longRunning(s.downloadHandler(path, m, service)))
		case chatpb.EventService_Subscribe_FullMethodName:
			stream = pollIfBuffered(stream)
		}

		if m.ClientStreams { // browsers cannot send streams
			continue
		}
		s.mux.Handle(path, longRunning(s.checkCall("application/connect+", streamUsage, stream)))
		if m.StreamName == "Subscribe" {
			events := prepareStream(s.eventsHandler(path, m, service))
			s.mux.Handle("GET /events", longRunning(pollIfBuffered(events)))
			s.addSocketMethod(&socketMethod{path: path, service: service, stream: m})
			s.socketService, _ = service.(httpcall.SocketService)
		}
	}
}

// Errors for callers who use a method wrongly.
const (
	unaryUsage  = "call this method with POST, the header Content-Type: application/json and a JSON object"
	streamUsage = "call this method with a client of the Connect protocol, or use GET /events"
)

// checkCall checks and limits the requests for a method. mediaTypePrefix is the
// part of the Content-Type before json or proto.
func (s *serviceMux) checkCall(mediaTypePrefix, usage string, method http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mediaType := mediaTypeOf(r)
		format := strings.TrimPrefix(mediaType, mediaTypePrefix)
		isKnownFormat := format == "json" || format == "proto" || strings.HasPrefix(mediaType, "application/grpc")
		switch {
		case r.Method != http.MethodPost:
			w.Header().Set("Allow", http.MethodPost)
			writeError(w, http.StatusMethodNotAllowed, "%s", usage)
		case !isKnownFormat:
			writeError(w, http.StatusUnsupportedMediaType, "the Content-Type is %q: %s", mediaType, usage)
		case isCompressed(r): // decompression would bypass the fair queue
			writeError(w, http.StatusUnsupportedMediaType, "the request is compressed: send it without compression")
		default:
			limitRequest(w, r, s.maxSizeOf(r))
			s.serveTracked(w, r, method)
		}
	})
}

// isImport reports whether a method has large requests. The handlers of these
// methods reject callers without a host key before they decode their requests.
func isImport(path string) bool {
	return path == "/raftchat.admin.v1.HostService/ImportMessages" || path == "/raftchat.admin.v1.HostService/ImportFile"
}

// maxSizeOf returns the number of bytes that the body of a call may have.
func (s *serviceMux) maxSizeOf(r *http.Request) int64 {
	if isImport(r.URL.Path) && s.options.HasHostKey != nil && s.options.HasHostKey(r) {
		return maxImportSize
	}
	return maxRequestSize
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

func rejectUnknownPath(w http.ResponseWriter, r *http.Request) {
	writeError(w, http.StatusNotFound, "%s %s does not exist. "+
		"There are POST /raftchat.v1.SERVICE/METHOD, GET /events, GET /socket, PUT /files, GET /files/ID, "+
		"GET /client.js and GET /openapi.yaml, which describes all methods. "+
		"EventService.Connect and FileService.UploadFile require gRPC. "+
		"If the path has a prefix, pass that prefix to Node.Handler.", r.Method, r.URL.Path)
}

// serveReady responds to the health check of a load balancer. The route is
// public, so it omits the reason, which can name the addresses of nodes.
func (s *serviceMux) serveReady(w http.ResponseWriter, _ *http.Request) {
	if s.options.Ready() != nil {
		http.Error(w, "not ready; see Node.Ready and Node.Status for the reason", http.StatusServiceUnavailable)
		return
	}
	_, _ = io.WriteString(w, "ready\n") // fails if the caller has disconnected
}

// writeError writes an error of the handler itself, in the same format as the
// errors of methods. The text should say how to use the handler.
func writeError(w http.ResponseWriter, status int, format string, args ...any) {
	code := connect.CodeUnimplemented
	reason := "UNIMPLEMENTED"
	if status == http.StatusForbidden {
		code = connect.CodePermissionDenied
		reason = "NOT_ALLOWED"
	}

	// Without a reason, clients would blame a proxy and retry the call.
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
func limitRequest(w http.ResponseWriter, r *http.Request, maxSize int64) {
	c := connectionFromContext(r.Context())
	if !c.hasReadTimeout {
		c.read.reset(readTimeout)
	}
	r.Body = requestBody{http.MaxBytesReader(w, r.Body, maxSize), c.adapter}
}

// requestBody is a request body whose Read fails with the reason INVALID if the
// body is too large or cut off. Package connect passes this error on to the
// client.
type requestBody struct {
	io.ReadCloser
	adapter *adapter
}

func (b requestBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if cause := b.adapter.explainReadError(); cause != "" {
		err = convertError(grpcerr.ToStatus(grpcerr.Invalid("request", "%s", cause)))
	} else if tooLarge, isTooLarge := errors.AsType[*http.MaxBytesError](err); isTooLarge {
		err = convertError(grpcerr.ToStatus(grpcerr.Invalid("request", "is larger than %d bytes", tooLarge.Limit)))
	}
	return n, err
}
