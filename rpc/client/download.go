package client

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
	"time"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/rpc/chatpb"
)

// Download is the content of a file, which [Client.Download] is receiving. It
// is an [io.ReadCloser], and safe for concurrent use.
type Download struct {
	// File has the URI, name, media type, size and hash of the upload. Another
	// user has chosen the name, so save the file under [Attachment.SafeName].
	File Attachment

	content contextReader // the other end of output
	cancel  context.CancelCauseFunc
	started chan struct{} // closed when File is set
	done    chan struct{} // closed when the goroutine has ended

	// Only the goroutine of the download uses the fields below.
	transfer transfer
	output   *io.PipeWriter
	hash     hash.Hash // nil until File is set
	wantHash []byte    // a copy, because the program may change File
}

// Download opens a stored file by its URI, such as [Attachment.URI] or
// [Account.AvatarURI]; see [IsStoredFile]. This user may download the files of
// the messages and avatars that this user can see. The caller must close the
// result. ctx applies to the whole download.
//
// A download may take any time. If its node fails, or nothing arrives for 10
// seconds, the download continues on another node at the same position. If ctx
// has no deadline, the download gives up when its attempts have got no further
// for 30 seconds, or a few minutes if the nodes are unresponsive.
//
// Errors, also of [Download.Read]: [ErrNoSuchFile], [ErrNoBucket],
// [ErrBucketUnavailable], [ErrFileCorrupt].
func (c *Client) Download(ctx context.Context, uri string) (*Download, error) {
	ctx = c.bindLogin(ctx)
	d := &Download{transfer: transfer{client: c}, started: make(chan struct{}), done: make(chan struct{})}
	d.content.ctx = ctx
	d.content.reader, d.output = io.Pipe()

	runCtx, cancel := context.WithCancelCause(ctx)
	d.cancel = cancel
	if !c.startGoroutine(func() { d.run(runCtx, uri) }) {
		d.cancel(nil)
		return nil, chaterr.ErrClosed
	}

	select {
	case <-d.started:
	case <-d.done:
		if d.hash == nil {
			return nil, chaterr.WithContext(ctx, context.Cause(runCtx))
		}
	}
	return d, nil
}

// Read reads the next bytes of the file. It returns [io.EOF] only if the whole
// content has the SHA-256 of the upload. So use the content only after io.EOF.
func (d *Download) Read(p []byte) (int, error) { return d.content.Read(p) }

// Close ends the download. Read then fails with [ErrClosed], unless the
// download has ended before. Close always returns nil.
func (d *Download) Close() error {
	d.cancel(chaterr.ErrClosed)
	<-d.done
	return nil
}

// run passes the content to Read. The cause of ctx becomes the error of Read.
func (d *Download) run(ctx context.Context, uri string) {
	defer close(d.done)
	stop := context.AfterFunc(d.transfer.client.ctx, func() { d.cancel(chaterr.ErrClosed) })
	defer stop()

	// This also ends a write for which the program never calls Read.
	context.AfterFunc(ctx, func() {
		err := context.Cause(ctx)
		if errors.Is(err, io.EOF) { // Read would report a complete file
			err = ctx.Err()
		}
		d.output.CloseWithError(err)
	})

	req := &chatpb.DownloadFileRequest{Uri: uri}
	err := d.transfer.run(ctx, req, func(ctx context.Context, conn *connection, watchdog *watchdog) error {
		for {
			// A node ends the stream if the program pauses for long.
			err := d.receiveFromNode(ctx, conn, watchdog, uri)
			if !errors.Is(grpcerr.FromStatus(err), chaterr.ErrTransferStalled) {
				return err
			}
		}
	})
	if err == nil && !bytes.Equal(d.hash.Sum(nil), d.wantHash) {
		err = fmt.Errorf("%w: the content of %s does not have the SHA-256 of its upload", chaterr.ErrFileCorrupt, uri)
	}

	if err == nil {
		_ = d.output.Close() // never fails, and later errors do not replace io.EOF
	}
	d.cancel(err)
}

// receiveFromNode passes the rest of the file from one node to Read.
func (d *Download) receiveFromNode(ctx context.Context, conn *connection, watchdog *watchdog, uri string) error {
	stream, err := chatpb.NewFileServiceClient(conn).DownloadFile(ctx,
		&chatpb.DownloadFileRequest{Uri: uri, Offset: uint64(d.transfer.position)})
	if err != nil {
		return err
	}

	for {
		frame, err := stream.Recv()
		if errors.Is(err, io.EOF) && d.hash != nil {
			return nil
		} else if err != nil {
			return err
		}
		conn.recordMessage(time.Now())

		if d.hash == nil {
			d.File = AttachmentFromProto(frame.Attachment)
			d.hash = sha256.New()
			d.wantHash = bytes.Clone(d.File.SHA256)
			close(d.started)
		}
		if len(frame.Data) == 0 {
			continue
		}

		watchdog.setPaused(true)
		n, err := io.MultiWriter(d.hash, d.output).Write(frame.Data)
		watchdog.setPaused(false)
		d.transfer.position += int64(n)
		if err != nil {
			return finalError{err}
		}
	}
}
