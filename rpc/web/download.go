package web

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/httpcall"
	"example.com/chat/rpc/internal/mediatype"
)

// filePolicy is the Content-Security-Policy of files. If a browser took a file
// for a page, that page would have no origin and could run no script. The
// sources are for the page that a browser builds around an image or a video.
const filePolicy = "sandbox; default-src 'none'; img-src 'self'; media-src 'self'; style-src 'unsafe-inline'"

// downloadHandler serves GET and HEAD /files/ID, as a call of DownloadFile.
func (s *serviceMux) downloadHandler(path string, m grpc.StreamDesc, service any) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		limitRequest(w, r, maxRequestSize)
		d := &downloadCall{
			transportStream: &transportStream{method: path, header: w.Header(), trailer: http.Header{}},
			w:               w,
			request:         r,
			uri:             "chat-file:" + toUTF8(r.PathValue("id")),
		}

		ctx := newCallContext(r.Context(), r.Header, r.RemoteAddr, d.transportStream)
		request, _ := proto.Marshal(&chatpb.DownloadFileRequest{Uri: d.uri}) // cannot fail for UTF-8
		stream := &serverStream{
			ServerTransportStream: d,
			ctx:                   grpc.NewContextWithServerTransportStream(ctx, d),
			request:               &message{data: request, codec: newProtoCodec(s.turns)},
			send:                  d.write,
		}

		w.Header().Set("Content-Security-Policy", filePolicy)
		w.Header().Set("Referrer-Policy", "no-referrer")
		// A download takes minutes, and package handler ends one without
		// progress.
		d.connection.write.clear()

		var err error
		if _, _, isSigned := d.SignedURL(); isSigned {
			// An interceptor would miss the credentials of the application. It
			// has seen the call that has returned the URL.
			w.Header().Set("Cross-Origin-Resource-Policy", "cross-origin")
			err = m.Handler(service, stream)
		} else {
			// Other sites must not embed a file with the cookies of a user.
			w.Header().Set("Cross-Origin-Resource-Policy", "same-origin")
			err = s.runStream(m, service, stream)
		}
		d.finish(err)
	})
}

// downloadCall is the transport of a download. It holds the header of the
// response back until the first bytes have come from the bucket, so that a
// failure of the bucket has a status.
type downloadCall struct {
	*transportStream
	w       http.ResponseWriter
	request *http.Request
	uri     string
	planned plannedResponse // set by SelectRange
	started bool            // the header was written
}

var _ httpcall.DownloadCall = (*downloadCall)(nil)

func (d *downloadCall) SignedURL() (uri, token string, ok bool) {
	query := d.request.URL.Query()
	return d.uri, query.Get("token"), query.Has("token")
}

// SelectRange lets [http.ServeContent] serve the request as if its method were
// HEAD. That yields the status and the header for all conditions and ranges,
// and a seek to the first byte.
func (d *downloadCall) SelectRange(file *chatpb.Attachment) (offset, length int64) {
	d.planned.header = newFileHeader(file, d.request.URL.Query().Has("download"))
	head := &http.Request{Method: http.MethodHead, Header: d.request.Header.Clone()}
	// Each range would be a request to the bucket. RFC 9110, section 14.2,
	// allows to send the whole file instead.
	if strings.Contains(head.Header.Get("Range"), ",") {
		head.Header.Del("Range")
	}

	content := io.NewSectionReader(nil, 0, int64(file.SizeBytes))
	http.ServeContent(&d.planned, head, "", time.Time{}, content)
	if d.request.Method == http.MethodHead || d.planned.status >= http.StatusMultipleChoices {
		return 0, 0
	}

	offset, _ = content.Seek(0, io.SeekCurrent)                                  // cannot fail
	length, _ = strconv.ParseInt(d.planned.header.Get("Content-Length"), 10, 64) // ServeContent has set it
	return offset, length
}

func (d *downloadCall) write(frame proto.Message) error {
	data := frame.(*chatpb.DownloadFileResponse).Data
	if len(data) == 0 {
		return nil
	}
	d.start()
	_, err := d.w.Write(data)
	return err
}

func (d *downloadCall) start() {
	if !d.started {
		d.started = true
		maps.Copy(d.w.Header(), d.planned.header)
		d.w.WriteHeader(cmp.Or(d.planned.status, http.StatusOK))
	}
}

// finish ends the response after the method has returned err.
func (d *downloadCall) finish(err error) {
	if err != nil && d.started {
		// Breaking the response off is the only way to tell the client. A short
		// body is not enough, because a middleware may drop Content-Length.
		d.Interrupt()
		return
	}

	d.connection.extendWriteDeadline()
	if err != nil {
		writeStatus(d.w, d.request, err)
		return
	}
	d.start()
	_, _ = d.planned.body.WriteTo(d.w) // fails if the caller has disconnected
}

// newFileHeader returns the header of a response with a file. save is true if
// the browser must not show the file.
func newFileHeader(file *chatpb.Attachment, save bool) http.Header {
	// With its own type, a script of a user could be a script of the site.
	mediaType := mediatype.Unknown
	disposition := "attachment"
	if mediatype.IsInline(file.MediaType) {
		mediaType = file.MediaType
		if !save {
			disposition = "inline"
		}
	}

	h := http.Header{}
	h.Set("Content-Type", mediaType)
	h.Set("Content-Disposition", disposition+formatFileName(file.Name))
	h.Set("ETag", fmt.Sprintf(`"%x"`, file.Sha256))
	// A copy in the browser's cache would stay readable after the login has
	// ended, and after the deletion of the file.
	h.Set("Cache-Control", "no-store, no-transform")
	// nginx would copy the file to its disk, and serve it after its deletion.
	h.Set("X-Accel-Buffering", "no")
	return h
}

// formatFileName returns the parameters of Content-Disposition for a name, as
// in RFC 6266, appendix D: one in ASCII for curl, and one with the exact name.
func formatFileName(name string) string {
	if name == "" {
		return ""
	}

	ascii := strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' || strings.ContainsRune(`"\%`, r) {
			return '_'
		}
		return r
	}, name)
	if ascii == name {
		return fmt.Sprintf(`; filename="%s"`, name)
	}

	exact := strings.ReplaceAll(url.QueryEscape(name), "+", "%20")
	return fmt.Sprintf(`; filename="%s"; filename*=UTF-8''%s`, ascii, exact)
}

// plannedResponse records a response without sending it. Its body is empty, or
// explains an invalid range.
type plannedResponse struct {
	status int
	header http.Header
	body   bytes.Buffer
}

var _ http.ResponseWriter = (*plannedResponse)(nil)

func (p *plannedResponse) Header() http.Header            { return p.header }
func (p *plannedResponse) WriteHeader(status int)         { p.status = status }
func (p *plannedResponse) Write(data []byte) (int, error) { return p.body.Write(data) }
