// Package s3 has a [bucket.Bucket] in Amazon S3 or in a compatible service,
// such as Cloudflare R2, Ceph or SeaweedFS. It uses
// github.com/minio/minio-go, which only programs that import this package link.
//
// The bucket must exist and be private. The credentials need the permissions
// s3:GetObject, s3:PutObject, s3:DeleteObject and s3:ListBucket. Turn off
// versioning, because old versions would keep what users have deleted.
package s3

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"net/http"
	"strings"
	"sync"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"example.com/chat/fsm/bucket"
)

const (
	// maxObjectSize is the limit of S3 for one request, in bytes.
	maxObjectSize = 5 << 30
	// maxBufferedSize is the size in bytes up to which Put holds an object in
	// memory, so that it can retry the request.
	maxBufferedSize = 256 << 10
	// attempts is how often a request is sent if it fails temporarily.
	attempts = 3
	// idleConnections is enough for the parallel downloads of a restore.
	idleConnections = 64
)

// Bucket is a bucket in S3, or the part of one below a prefix. It is safe for
// concurrent use, and needs no Close. Its errors contain no credentials.
type Bucket struct {
	client *minio.Core
	location
}

var _ bucket.Bucket = (*Bucket)(nil)

// Option configures a [Bucket]. Pass options to [Open].
type Option func(*options)

type options struct{ credentials *credentials.Credentials }

// WithCredentials replaces the search for credentials by a fixed access key.
func WithCredentials(accessKeyID, secretAccessKey string) Option {
	return func(o *options) { o.credentials = credentials.NewStaticV4(accessKeyID, secretAccessKey, "") }
}

// Open returns the bucket at a URL. It does not use the network, and fails only
// if the URL is invalid. The prefix and both parameters are optional:
//
//	s3://BUCKET/PREFIX?region=eu-west-1
//	s3://BUCKET?endpoint=https://ACCOUNT.r2.cloudflarestorage.com&region=auto
//	s3://BUCKET?endpoint=http://localhost:8333
//
// Without an endpoint, the service is Amazon S3. Without a region, the first
// call asks the service for it. Several clusters can share a bucket if none of
// their prefixes contains another one.
//
// Credentials come from the first of these sources that has some: the variables
// AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN; the profile
// AWS_PROFILE in ~/.aws/credentials or in AWS_SHARED_CREDENTIALS_FILE; the role
// of the pod, the container or the machine in AWS. SSL_CERT_FILE names further
// trusted authorities.
func Open(url string, opts ...Option) (*Bucket, error) {
	l, err := parseLocation(url)
	if err != nil {
		return nil, fmt.Errorf("s3: %w", err)
	}
	transport, err := minio.DefaultTransport(l.secure)
	if err != nil {
		return nil, fmt.Errorf("s3: %w", err)
	}
	transport.MaxIdleConnsPerHost = idleConnections
	o := options{credentials: findCredentials()}
	for _, change := range opts {
		change(&o)
	}
	client, err := minio.NewCore(l.host, &minio.Options{
		Creds: o.credentials, Secure: l.secure, Region: l.region, Transport: transport, MaxRetries: attempts,
	})
	if err != nil {
		return nil, fmt.Errorf("s3: %w", err)
	}
	return &Bucket{client: client, location: l}, nil
}

// String returns the name of the bucket and the prefix, as a URL.
func (b *Bucket) String() string { return "s3://" + b.name + "/" + b.prefix }

// Put implements [bucket.Bucket] for objects of up to 5 GiB. It streams the
// object in one request. A multipart upload would need a buffer for each part,
// and would leave its parts behind after a crash.
func (b *Bucket) Put(ctx context.Context, key string, r io.Reader, size int64) error {
	if err := bucket.CheckKey(key); err != nil {
		return err
	}
	if size > maxObjectSize {
		return b.describe(ctx, "put", key, fmt.Errorf("%d bytes: %w: want at most 5 GiB", size, fs.ErrInvalid))
	}
	source := &lentReader{r: bucket.ExactReader(r, size)}
	var body io.Reader = source
	if size <= maxBufferedSize {
		data, err := io.ReadAll(source)
		if err != nil {
			return b.describe(ctx, "put", key, err)
		}
		body = bytes.NewReader(data)
	}
	_, err := b.client.PutObject(ctx, b.name, b.prefix+key, body, size, "", "", minio.PutObjectOptions{})
	if readErr := source.takeBack(); readErr != nil {
		err = readErr
	}
	return b.describe(ctx, "put", key, err)
}

// lentReader is the body of a request. Package http can read a body after the
// request has failed, when the caller of Put already uses its reader again.
type lentReader struct {
	mu  sync.Mutex // held during a read, so that takeBack waits for it
	r   io.Reader  // nil after takeBack
	err error      // of the last read
}

func (l *lentReader) Read(p []byte) (n int, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.r == nil {
		return 0, fs.ErrClosed
	}
	n, l.err = l.r.Read(p)
	return n, l.err
}

// takeBack ends all reads, and returns the error of the reader, if any.
func (l *lentReader) takeBack() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.r = nil; l.err == io.EOF {
		return nil
	}
	return l.err
}

// Open implements [bucket.Bucket]. The first read after a Seek to another
// position makes a new request, for a range. Reads fail if the object has been
// replaced before such a request.
func (b *Bucket) Open(ctx context.Context, key string) (io.ReadSeekCloser, error) {
	if err := bucket.CheckKey(key); err != nil {
		return nil, err
	}
	body, info, _, err := b.client.GetObject(ctx, b.name, b.prefix+key, minio.GetObjectOptions{})
	if err == nil && info.Size < 0 {
		err = errors.Join(errors.New("the response has no Content-Length"), body.Close())
	}
	if err != nil {
		return nil, b.describe(ctx, "get", key, err)
	}
	return &object{ctx: ctx, bucket: b, key: key, etag: info.ETag, size: info.Size, body: body, mayResume: true}, nil
}

// List implements [bucket.Bucket]. It omits objects with invalid keys. The
// directory buckets of S3 Express do not sort their keys, and cannot be used.
func (b *Bucket) List(ctx context.Context, prefix, after string) iter.Seq2[bucket.Object, error] {
	return func(yield func(bucket.Object, error) bool) {
		o := minio.ListObjectsOptions{Prefix: b.prefix + prefix, Recursive: true, FetchOwner: new(false)}
		if start := safeStart(prefix, after); start != "" {
			o.StartAfter = b.prefix + start
		}
		for info := range b.client.ListObjectsIter(ctx, b.name, o) {
			if info.Err != nil {
				yield(bucket.Object{}, b.describe(ctx, "list", prefix, info.Err))
				return
			}
			key := strings.TrimPrefix(info.Key, b.prefix)
			needed := strings.HasPrefix(info.Key, o.Prefix) && key > after && bucket.CheckKey(key) == nil
			if needed && !yield(bucket.Object{Key: key, Size: info.Size}, nil) {
				return
			}
		}
		if ctx.Err() != nil { // minio-go then ends the sequence without an error
			yield(bucket.Object{}, b.describe(ctx, "list", prefix, ctx.Err()))
		}
	}
}

// safeStart returns where a list starts: a little before after, or "" for the
// beginning. SeaweedFS 4 ignores the prefix if the start is outside of it. It
// also omits keys if the start is a directory, or is below one.
func safeStart(prefix, after string) string {
	rest, ok := strings.CutPrefix(after, prefix)
	if name, _, _ := strings.Cut(rest, "/"); ok && len(name) > 1 {
		return prefix + name[:len(name)-1]
	}
	return ""
}

// Delete implements [bucket.Bucket].
func (b *Bucket) Delete(ctx context.Context, key string) error {
	if err := bucket.CheckKey(key); err != nil {
		return err
	}
	err := b.describe(ctx, "delete", key, b.client.RemoveObject(ctx, b.name, b.prefix+key, minio.RemoveObjectOptions{}))
	if errors.Is(err, fs.ErrNotExist) { // as Google Cloud Storage responds
		return nil
	}
	return err
}

// advice has the next step for the codes of S3 that an operator can correct.
var advice = map[string]string{
	"NoSuchBucket":                 "create the bucket, or correct its name",
	"InvalidAccessKeyId":           "the service does not know the access key; correct the credentials",
	"SignatureDoesNotMatch":        "the secret of the access key is wrong; correct the credentials",
	"ExpiredToken":                 "renew the credentials",
	"AccessDenied":                 "the credentials are wrong, or may not get, put, delete and list objects",
	"RequestTimeTooSkewed":         "correct the clock of this machine",
	"AuthorizationHeaderMalformed": "correct the region",
	"PermanentRedirect":            "correct the region",
	"PreconditionFailed":           "the object was replaced while it was read",
}

// describe returns the error for a failed call, or nil. It drops the message of
// the service, because the message can quote the headers of the request.
func (b *Bucket) describe(ctx context.Context, operation, key string, err error) error {
	response, isResponse := errors.AsType[minio.ErrorResponse](err)
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		err = ctx.Err()
	case response.Code == "NoSuchKey":
		err = fs.ErrNotExist
	case advice[response.Code] != "":
		err = fmt.Errorf("%s: %s", response.Code, advice[response.Code])
	case isResponse:
		err = fmt.Errorf("%s responds with %d %s and the code %.50q",
			b.host, response.StatusCode, http.StatusText(response.StatusCode), response.Code)
	}
	return fmt.Errorf("%s %s%s: %w", operation, b, key, err)
}
