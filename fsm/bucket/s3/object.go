package s3

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"github.com/minio/minio-go/v7"
)

// object reads an object. The reader of minio-go would need a second request
// for the size, and could not continue after a broken connection.
type object struct {
	ctx       context.Context
	bucket    *Bucket
	key, etag string
	size      int64
	position  int64 // of the next read
	closed    bool

	body         io.ReadCloser // of the current response, or nil
	bodyPosition int64
	// mayResume is false for a further response until it has delivered bytes.
	mayResume bool
}

// Read continues with a new request if the connection breaks. S3 closes the
// connection of a download whose user has paused for some seconds.
func (o *object) Read(p []byte) (int, error) {
	switch {
	case o.closed:
		return 0, fs.ErrClosed
	case o.position >= o.size:
		return 0, io.EOF
	}

	for {
		if err := o.request(); err != nil {
			return 0, o.bucket.describe(o.ctx, "get", o.key, err)
		}

		n, err := o.body.Read(p)
		o.position += int64(n)
		o.bodyPosition = o.position
		if err != nil {
			o.closeBody()
		}
		if n > 0 || err == nil {
			o.mayResume = true
			return n, nil
		}

		if err == io.EOF {
			err = io.ErrUnexpectedEOF
		}
		if !o.mayResume {
			return 0, o.bucket.describe(o.ctx, "get", o.key, err)
		}
	}
}

// request makes sure that the body continues at the position.
func (o *object) request() error {
	if o.body != nil && o.bodyPosition == o.position {
		return nil
	}
	o.closeBody()

	var options minio.GetObjectOptions
	if err := errors.Join(options.SetMatchETag(o.etag), options.SetRange(o.position, o.size-1)); err != nil {
		return err
	}
	b := o.bucket
	body, _, header, err := b.client.GetObject(o.ctx, b.name, b.prefix+o.key, options)
	if err != nil {
		return err
	}
	if o.position > 0 && !strings.HasPrefix(header.Get("Content-Range"), fmt.Sprintf("bytes %d-", o.position)) {
		return errors.Join(errors.New("the service ignored the range"), body.Close())
	}

	o.body = body
	o.bodyPosition = o.position
	o.mayResume = false
	return nil
}

func (o *object) Seek(offset int64, whence int) (int64, error) {
	switch whence {
	case io.SeekCurrent:
		offset += o.position
	case io.SeekEnd:
		offset += o.size
	}
	if offset < 0 {
		return 0, fmt.Errorf("seek to %d: %w", offset, fs.ErrInvalid)
	}
	o.position = offset
	return offset, nil
}

func (o *object) Close() error {
	o.closeBody()
	o.closed = true
	return nil
}

func (o *object) closeBody() {
	if o.body != nil {
		_ = o.body.Close() // it was only read
		o.body = nil
	}
}
