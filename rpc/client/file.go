package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/rpc/chatpb"
)

// Errors of uploads and downloads.
var (
	// ErrNoBucket means that the cluster stores no files. Ask the authors of
	// the application to set chat.Options.Bucket.
	ErrNoBucket = chaterr.ErrNoBucket

	// ErrBucketUnavailable means that the storage for files fails or does not
	// respond, also after a few retries. Messages still work. Retry later.
	ErrBucketUnavailable = chaterr.ErrBucketUnavailable

	// ErrFileTooLarge means that the file is larger than the cluster allows,
	// which is 100 MiB by default. Send a smaller file.
	ErrFileTooLarge = chaterr.ErrFileTooLarge

	// ErrNoSuchFile means that the file does not exist, or that this user may
	// not use it, for example because its message is deleted. Read the message
	// again, or upload the file again.
	ErrNoSuchFile = chaterr.ErrNoSuchFile

	// ErrFileCorrupt means that the content of a download differs from that of
	// the upload. Discard what has arrived, and tell an operator.
	ErrFileCorrupt = chaterr.ErrFileCorrupt

	// ErrTransferStalled means that the content of an upload has reached the
	// node too slowly. Retry with a faster source or network.
	ErrTransferStalled = chaterr.ErrTransferStalled
)

// Attachment refers to a file: one from [Client.Upload], or one that the
// program has stored elsewhere. For a file of the cluster, Name, MediaType,
// Size and SHA256 are those of the upload. All other values are claims of the
// sender.
type Attachment struct {
	URI       string // required; at most 2,048 bytes; see IsStoredFile
	Name      string // at most 256 bytes; see SafeName
	MediaType string // such as "image/png"; at most 256 bytes
	Size      uint64 // in bytes
	SHA256    []byte // empty or 32 bytes
	Data      string // custom data; at most 1,024 bytes

	// ThumbnailURI names a small image that stands for the file, such as a
	// second upload. It may be empty, and has at most 2,048 bytes. A file of
	// the cluster must be a PNG, JPEG, GIF or WebP image of up to 5 MiB and
	// 1,024 by 1,024 pixels.
	ThumbnailURI string

	// Width and Height are the size of an image or a video in pixels, so that
	// clients can reserve its place before it has loaded. 0 means unknown.
	// In a message, an image of the cluster has the size in its header.
	Width, Height uint32
}

// AttachmentFromProto converts an attachment of the schema raftchat.v1.
func AttachmentFromProto(a *chatpb.Attachment) Attachment {
	return Attachment{
		URI:          a.GetUri(),
		Name:         a.GetName(),
		MediaType:    a.GetMediaType(),
		Size:         a.GetSizeBytes(),
		SHA256:       a.GetSha256(),
		Data:         a.GetData(),
		ThumbnailURI: a.GetThumbnailUri(),
		Width:        a.GetWidth(),
		Height:       a.GetHeight(),
	}
}

func toProtoAttachments(list []Attachment) (out []*chatpb.Attachment) {
	for _, a := range list {
		out = append(out, &chatpb.Attachment{
			Uri:          a.URI,
			Name:         a.Name,
			MediaType:    a.MediaType,
			SizeBytes:    a.Size,
			Sha256:       a.SHA256,
			Data:         a.Data,
			ThumbnailUri: a.ThumbnailURI,
			Width:        a.Width,
			Height:       a.Height,
		})
	}
	return out
}

// IsStoredFile reports whether a URI has the form "chat-file:ID" of a file that
// the cluster stores. Other URIs of attachments and avatars are claims of their
// sender, and [Client.Download] does not follow them.
func IsStoredFile(uri string) bool { return strings.HasPrefix(uri, storedFilePrefix) }

const storedFilePrefix = "chat-file:"

// LinkPreviewType is the media type of a link preview; see
// [Attachment.IsLinkPreview].
const LinkPreviewType = "text/x-link-preview"

// IsLinkPreview reports whether the attachment describes a web page, and is not
// a file. URI is then the link, Name the title of the page, and Data its
// description. Only the application adds such attachments, for example with
// package linkpreview. A node drops the previews that a user sends.
//
// Show both texts as plain text, and beside them the host of URI, because the
// page can claim any title. Omit the preview when you edit its message.
func (a Attachment) IsLinkPreview() bool {
	return a.MediaType == LinkPreviewType && !IsStoredFile(a.URI)
}

// SafeName returns a name under which a program can save the file. The sender
// has chosen Name, and could choose "../.profile". The result is never empty,
// has at most 200 bytes, and has no path, no dot or dash at its beginning, and
// no character that a file system rejects or that changes what a terminal
// shows. A file with this name may exist, so create it with [os.O_EXCL].
func (a Attachment) SafeName() string {
	base := a.Name[strings.LastIndexAny(a.Name, `/\`)+1:]
	name := strings.Map(func(r rune) rune {
		isControl := unicode.In(r, unicode.Cc, unicode.Bidi_Control, unicode.Zl, unicode.Zp)
		if isControl || strings.ContainsRune(`<>:"|?*`, r) {
			return '_'
		}
		return r
	}, base)

	if len(name) >= 200 { // the end has the extension
		name = strings.ToValidUTF8(name[:178]+"_"+name[len(name)-20:], "")
	}

	name = strings.TrimLeft(name, ".- ")
	name = strings.TrimRight(name, ". ")
	name = cmp.Or(name, "file")
	if !filepath.IsLocal(name) { // a device of Windows, such as NUL
		return "_" + name
	}
	return name
}

// maxFileURLs is the number of files in one call of BatchGetFileURLs.
const maxFileURLs = 100

// FileURL is an address from which a browser can load a file without a header.
type FileURL struct {
	// URL is relative to the handler of package web on any node, such as
	// "files/ID?token=TOKEN". Everybody who has it can download this one file.
	URL string

	// ExpireTime is 10 to 20 minutes after the call. The URL stops working
	// earlier if the session ends, or if this user loses the access.
	ExpireTime time.Time
}

// FileURLs returns short-lived URLs for stored files, by their URIs, for
// example for the <img> elements of a page that the program renders. It omits
// other URIs, and the files that this user may not download.
//
// Errors: [ErrNoBucket].
func (c *Client) FileURLs(ctx context.Context, uris ...string) (map[string]FileURL, error) {
	ctx = c.bindLogin(ctx)
	urls := map[string]FileURL{}
	for batch := range slices.Chunk(uris, maxFileURLs) {
		resp, err := callUnary(ctx, c, chatpb.NewFileServiceClient, chatpb.FileServiceClient.BatchGetFileURLs,
			&chatpb.BatchGetFileURLsRequest{Uris: batch})
		if err != nil {
			return nil, err
		}
		for _, u := range resp.Urls {
			urls[u.Uri] = FileURL{u.Url, toTime(u.ExpireTime)}
		}
	}
	return urls, nil
}

// A transfer may take any time, so it has a timeout only for the time in which
// nothing moves. The network or the bucket may merely be slow, so this timeout
// doubles each time it ends an attempt. The maximum is above the timeouts of
// the nodes, whose errors name the cause.
const (
	minStallTimeout = 10 * time.Second
	maxStallTimeout = 80 * time.Second
)

// transfer holds what the attempts of an upload or a download share.
type transfer struct {
	client       *Client
	position     int64 // in the file, in bytes
	isSent       bool  // the attempt has sent a whole upload, which the node may store
	stallTimeout time.Duration
}

// run calls try for one node after another, as tryNodes does. The time
// limit of tryNodes ends no attempt, and begins anew when an attempt has got
// further than all attempts before it. A few silent nodes would use up that
// limit, so it also begins anew after a stall while a node is still untried.
//
// try must update t.position, and must pause the watchdog while it waits
// for the program. To end the transfer with an error that is not the fault of
// the node, it returns a finalError.
func (t *transfer) run(ctx context.Context, req proto.Message,
	try func(context.Context, *connection, *watchdog) error) error {
	t.stallTimeout = minStallTimeout
	var furthest int64
	tried := map[*endpoint]bool{}
	_, err := tryNodes(ctx, t.client, req, func(_ context.Context, a attempt) (result attemptResult[struct{}]) {
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		limit := waitLimit{conn: a.conn, timeout: t.stallTimeout, isTransfer: true}
		watchdog := newWatchdog(limit, func() { cancel(errStalled) })
		defer watchdog.stop()

		t.isSent = false
		tried[a.conn.endpoint] = true
		result.err = try(t.client.withCallMetadata(ctx, a.token), a.conn, watchdog)
		if final, ok := errors.AsType[finalError](result.err); ok {
			return attemptResult[struct{}]{err: final.error, isFinal: true}
		}

		result.maybeReceived = t.isSent
		result.hasProgressed = t.position > furthest
		furthest = max(furthest, t.position)
		result.timedOut = result.err != nil && errors.Is(context.Cause(ctx), errStalled)
		if !result.timedOut {
			result.err = grpcerr.FromStatus(result.err)
			return result
		}

		result.err = fmt.Errorf("%s: %w for %v", a.conn.endpoint.addr, errStalled, t.stallTimeout)
		willWaitLonger := t.stallTimeout < maxStallTimeout/2
		if willWaitLonger || t.client.endpoints.hasUntried(tried) {
			result.hasProgressed = true
		}
		t.stallTimeout = min(2*t.stallTimeout, maxStallTimeout)
		return result
	})
	return err
}

var errStalled = errors.New("the transfer has made no progress")

// finalError is an error that no other node would cure.
type finalError struct{ error }

// contextReader reads until its context ends, and then fails with the error of
// the context.
type contextReader struct {
	ctx    context.Context
	reader io.Reader
}

func (r contextReader) Read(p []byte) (int, error) {
	if err := chaterr.FromContext(r.ctx); err != nil {
		return 0, err
	}

	n, err := r.reader.Read(p)
	if err != nil {
		err = cmp.Or(chaterr.FromContext(r.ctx), err)
	}
	return n, err
}
