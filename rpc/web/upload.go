package web

import (
	"cmp"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"connectrpc.com/connect/v2/connecthttp"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/httpcall"
)

// discardTimeout limits the time in which net/http reads the rest of a rejected
// upload, which it does before it sends the error.
const discardTimeout = 2 * time.Second

// uploadHandler serves POST and PUT /files, as a call of UploadFile.
func (s *serviceMux) uploadHandler(path string, m grpc.StreamDesc, service any) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		u := &uploadStream{body: r.Body}
		u.call = &transportStream{method: path, header: w.Header(), trailer: http.Header{}}
		ctx := newCallContext(r.Context(), r.Header, r.RemoteAddr, u.call)
		u.serverStream = serverStream{
			ServerTransportStream: u.call,
			ctx:                   grpc.NewContextWithServerTransportStream(ctx, uploadCall{u.call}),
			send: func(m proto.Message) error {
				u.attachment = m.(*chatpb.UploadFileResponse).Attachment
				return nil
			},
		}

		// An upload takes minutes, and package handler ends one without
		// progress.
		c := u.call.connection
		c.read.clear()
		c.write.clear()

		var err error
		if u.first, err = parseUploadRequest(r); err == nil {
			err = s.runStream(m, service, u)
		}
		c.extendWriteDeadline()

		if err != nil {
			// If the client had sent too little, net/http would not report EOF.
			if errors.Is(c.readErr, io.EOF) && c.bodyBytes < r.ContentLength {
				c.readErr = errBodyConsumed
			}
			if cause := c.explainReadError(); cause != "" {
				err = middlewareError(cause)
			}
			if !u.hasEnded && r.ContentLength != 0 {
				c.read.reset(discardTimeout)
			}
			writeStatus(w, r, err)
			return
		}

		response, _ := protojson.Marshal(u.attachment) // cannot fail for UTF-8
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write(response) // fails if the caller has disconnected
	})
}

// middlewareError returns the status of an upload that the application's server
// has ended. Its metadata tells clients that the text is not meant for users.
func middlewareError(cause string) error {
	return grpcerr.Failure{
		Code:     codes.InvalidArgument,
		Reason:   "INVALID",
		Message:  grpcerr.Invalid("request", "%s", cause).Error(),
		Metadata: map[string]string{"source": "middleware"},
	}.Err()
}

// parseUploadRequest returns the first frame of an upload, or a status.
func parseUploadRequest(r *http.Request) (*chatpb.UploadFileRequest, error) {
	query := r.URL.Query()
	mediaType := mediaTypeOf(r)
	var err error
	switch {
	case r.ContentLength < 0:
		err = grpcerr.Invalid("Content-Length", "is missing: the size must be known, so upload a file and not a stream")
	case isCompressed(r):
		err = grpcerr.Invalid("Content-Encoding", "is set: send the file without compression")
	case mediaType == multipartForm:
		err = grpcerr.Invalid("Content-Type", "is that of a form: send the file itself as the body, as curl -T does")
	case mediaType == encodedForm: // the default of curl --data-binary
		mediaType = ""
	}

	return &chatpb.UploadFileRequest{
		Name:      toUTF8(cmp.Or(query.Get("name"), r.PathValue("name"))),
		SizeBytes: uint64(r.ContentLength),
		MediaType: toUTF8(mediaType),
		RoomId:    toUTF8(query.Get("room_id")),
	}, grpcerr.ToStatus(err)
}

func toUTF8(s string) string { return strings.ToValidUTF8(s, "\ufffd") }

// writeStatus writes the error of a method as JSON.
func writeStatus(w http.ResponseWriter, r *http.Request, err error) {
	// The writer chooses a protocol by the Content-Type, which is that of a
	// file here.
	plain := &http.Request{Method: r.Method, URL: r.URL}
	_ = connecthttp.NewErrorWriter().Write(w, plain, convertError(err)) // fails if the caller has disconnected
}

// uploadStream turns the body of a request into the frames of UploadFile.
// net/http sends "100 Continue" at the first read of the body, which is after
// the method has accepted the first frame.
type uploadStream struct {
	serverStream
	call       *transportStream
	first      *chatpb.UploadFileRequest // nil after RecvMsg
	body       io.Reader
	buffer     []byte // has the data of the last frame
	hasEnded   bool   // the body was read to its end
	attachment *chatpb.Attachment
}

func (u *uploadStream) RecvMsg(m any) error {
	frame := unwrapMessage(m).(*chatpb.UploadFileRequest)
	if u.first != nil {
		proto.Merge(frame, u.first)
		u.first = nil
		return nil
	}

	if u.buffer == nil {
		u.buffer = make([]byte, httpcall.FileFrameBytes)
	}
	n, err := io.ReadFull(u.body, u.buffer)
	frame.Data = u.buffer[:n]

	// ReadFull has the same error for a short last frame as net/http has for a
	// body that the network has cut off. A client should retry the latter.
	isCutOff := errors.Is(u.call.connection.readErr, io.ErrUnexpectedEOF)
	u.hasEnded = !isCutOff && (errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF))

	switch {
	case u.hasEnded && n == 0:
		return io.EOF
	case err != nil && !u.hasEnded:
		return status.Errorf(codes.Canceled, "receive the file: %v", err)
	default:
		return nil
	}
}

// uploadCall is the transport of an upload.
type uploadCall struct{ *transportStream }

// Interrupt ends only the reads, so that the client still receives the error.
func (u uploadCall) Interrupt() { u.connection.read.expire() }
