package client

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/rpc/chatpb"
)

const (
	// uploadFrameBytes is the size of the frames of an upload.
	uploadFrameBytes = 64 << 10

	// maxHeadBytes is how much the client keeps of a reader that cannot seek,
	// so that it can start again. It is more than the client sends before it
	// learns that a node has rejected the upload, for example for an old token.
	maxHeadBytes = 4 << 20

	// After the last frame, up to maxBufferedBytes are still on their way, and
	// the client cannot see them move. So the response gets the additional time
	// that they need on a link with slowBytesPerSecond.
	maxBufferedBytes   = 2 << 20
	slowBytesPerSecond = 32 << 10
)

// UploadOptions describes a file for [Client.Upload]. All fields are optional.
type UploadOptions struct {
	// Name is the name that other users see. The cluster removes a path before
	// it. It has at most 256 bytes.
	Name string

	// MediaType is the type of the content, such as "application/pdf". If it is
	// empty, the cluster detects it. Images, audio and video always get the
	// type that their content shows.
	MediaType string

	// Size is the exact size in bytes. It is needed only if the reader cannot
	// seek, and has more than 4 MiB.
	Size int64

	// RoomID is the room for which the file is meant. With it, the cluster and
	// the application can reject the file before it is transferred.
	RoomID string

	// OnProgress is called after each 64 KiB that the client has sent, by the
	// goroutine that has called Upload. sent starts again at 0 if the upload
	// moves to another node.
	OnProgress func(sent, size int64)
}

// Upload stores the rest of r as a file, and returns when the file is durable.
// Put the result into [Draft.Attachments], or its URI into
// [AccountUpdate.AvatarURI]. Until then only this user can download the file,
// and it expires after a day. It can be used once: for a second message, upload
// it again.
//
//	photo, err := c.Upload(ctx, f, client.UploadOptions{Name: f.Name()})
//	_, err = c.Send(ctx, to, client.Draft{
//		Attachments: []client.Attachment{photo},
//	})
//
// An upload may take any time. If its node fails, or nothing moves for 10
// seconds, the upload starts again on another node. That needs a reader that
// can seek, such as a file, unless the failure occurs in the first 4 MiB. If
// ctx has no deadline, Upload gives up when its attempts have got no further
// for 30 seconds, or a few minutes if the nodes are unresponsive. ctx cannot
// interrupt a call of r.Read. If the bucket fails, Upload retries three times.
//
// After an error, retry the upload: an unused file does no harm, but counts
// towards the quota until it expires.
//
// Errors: [ErrNoBucket], [ErrBucketUnavailable], [ErrFileTooLarge],
// [ErrQuotaExceeded], [ErrTransferStalled], [ErrInvalid] for a wrong Size,
// [ErrNoSuchRoom] and [ErrNotMember] for RoomID, and the errors of r.
func (c *Client) Upload(ctx context.Context, r io.Reader, opts UploadOptions) (Attachment, error) {
	if err := chaterr.FromContext(ctx); err != nil {
		return Attachment{}, err
	}

	ctx = c.bindLogin(ctx)
	source, err := newUploadSource(ctx, r, opts.Size)
	if err != nil {
		return Attachment{}, err
	}

	u := &upload{transfer: transfer{client: c}, source: source, onProgress: opts.OnProgress}
	u.header = &chatpb.UploadFileRequest{
		Name:      strings.ToValidUTF8(opts.Name, "\uFFFD"), // a file system allows any bytes
		SizeBytes: uint64(source.size),
		MediaType: opts.MediaType,
		RoomId:    opts.RoomID,
	}

	if err := u.run(ctx, u.header, u.sendToNode); err != nil {
		return Attachment{}, err
	}
	return AttachmentFromProto(u.response.Attachment), nil
}

// upload is a call of Upload in progress.
type upload struct {
	transfer
	header     *chatpb.UploadFileRequest
	source     *uploadSource
	onProgress func(sent, size int64) // may be nil
	response   *chatpb.UploadFileResponse
	failure    error // with which a node has ended the last attempt
}

// sendToNode sends the whole file to one node.
func (u *upload) sendToNode(ctx context.Context, conn *connection, watchdog *watchdog) error {
	content, err := u.source.rewind()
	if err != nil {
		if errors.Is(u.failure, chaterr.ErrBucketUnavailable) {
			err = u.failure
		}
		return finalError{err}
	}

	var header metadata.MD
	stream, err := chatpb.NewFileServiceClient(conn).UploadFile(ctx, grpc.Header(&header))
	if err != nil {
		return err
	}

	u.position = 0
	err = stream.Send(u.header)
	for err == nil {
		if ctx.Err() != nil { // gRPC may accept some more frames
			return ctx.Err()
		}

		watchdog.setPaused(true)
		if u.onProgress != nil {
			u.onProgress(u.position, u.source.size)
		}
		var data bytes.Buffer // gRPC may still use the data of the previous frame
		data.Grow(uploadFrameBytes + bytes.MinRead)
		n, readErr := data.ReadFrom(io.LimitReader(content, uploadFrameBytes))
		watchdog.setPaused(false)
		if readErr != nil {
			return finalError{readError(readErr)}
		}
		if n == 0 {
			break
		}

		u.position += n
		err = stream.Send(&chatpb.UploadFileRequest{Data: data.Bytes()})
	}
	// io.EOF means that the call has ended, and CloseAndRecv has the cause.
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}

	u.isSent = err == nil
	buffered := min(u.position, maxBufferedBytes)
	watchdog.extend(time.Duration(buffered) * time.Second / slowBytesPerSecond)
	u.response, err = stream.CloseAndRecv()
	u.failure = grpcerr.FromStatus(err)
	u.client.updateIndexFromHeader(header)
	return err
}

// uploadSource supplies the content of an upload to each attempt.
type uploadSource struct {
	size int64

	// If the reader can seek, the content begins at start.
	seeker io.ReadSeeker
	start  int64

	// Otherwise the content consists of head and rest. A part of rest has been
	// read if rest.N is less than math.MaxInt64.
	head []byte
	rest io.LimitedReader
}

// newUploadSource finds out the size of the content if size is 0.
func newUploadSource(ctx context.Context, r io.Reader, size int64) (*uploadSource, error) {
	if size < 0 {
		return nil, grpcerr.Invalid("Size", "is negative; leave it 0 if it is unknown")
	}

	if seeker, ok := r.(io.ReadSeeker); ok {
		// An *os.File has the method Seek even if it is a pipe.
		if start, err := seeker.Seek(0, io.SeekCurrent); err == nil {
			end, err := seeker.Seek(0, io.SeekEnd)
			size = cmp.Or(size, max(end-start, 0))
			return &uploadSource{size: size, seeker: seeker, start: start}, readError(err)
		}
	}

	head, err := io.ReadAll(io.LimitReader(contextReader{ctx, r}, maxHeadBytes+1))
	switch {
	case err != nil:
		return nil, readError(err)
	case len(head) <= maxHeadBytes:
		return newUploadSource(ctx, bytes.NewReader(head), size)
	case size == 0:
		return nil, grpcerr.Invalid("Size", "is needed for more than 4 MiB from a reader that cannot seek")
	}
	return &uploadSource{size: size, head: head, rest: io.LimitedReader{R: r, N: math.MaxInt64}}, nil
}

// rewind returns a reader of the whole content.
func (s *uploadSource) rewind() (io.Reader, error) {
	if s.seeker != nil {
		_, err := s.seeker.Seek(s.start, io.SeekStart)
		return s.seeker, readError(err)
	}
	if s.rest.N < math.MaxInt64 {
		return nil, fmt.Errorf("%w: the upload was interrupted, and its reader cannot seek; upload the file again",
			chaterr.ErrNoLeader)
	}
	return io.MultiReader(bytes.NewReader(s.head), &s.rest), nil
}

// readError describes an error of the reader of an upload. err may be nil.
func readError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("read the file: %w", err)
}
