// Package s3 has a [bucket.Bucket] in Amazon S3 or in a compatible service,
// such as MinIO, Garage or SeaweedFS. It uses github.com/minio/minio-go, which
// only programs that import this package link.
//
// The bucket must exist and be private. The credentials need the permissions
// s3:GetObject, s3:PutObject, s3:DeleteObject and s3:ListBucket, which may be
// restricted to the prefix. Turn off versioning, because old versions would
// keep what users have deleted.
package s3

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"example.com/chat/fsm/bucket"
	"example.com/chat/internal/base/wait"
)

const (
	// attempts is how often a request is sent if it fails temporarily.
	attempts = 3
	// idleConnections is enough for the parallel downloads of a restore.
	idleConnections = 64
	// Open reads an object of up to tinySize bytes at once. If the object is
	// empty or breaks off, Open reads it again, with exponential backoff.
	tinySize       = 4 << 10
	minRereadPause = 10 * time.Millisecond
	maxRereadPause = 80 * time.Millisecond
	maxRereads     = 4
)

// Bucket is a bucket in S3, or the part of one below a prefix. It is safe for
// concurrent use, and needs no Close. Its errors contain no credentials.
type Bucket struct {
	client      *minio.Core
	credentials *credentials.Credentials
	location

	demands atomic.Pointer[demands] // of the last successful write, or nil
	buffers chan struct{}           // has an element for each optional buffer of Put
	order   atomic.Int32            // what List has learned about the service

	mu        sync.Mutex // guards the fields below
	newest    time.Time  // when the newest object that Open has seen was written
	versioned bool       // that object has a version
}

var (
	_ bucket.Bucket    = (*Bucket)(nil)
	_ bucket.Versioner = (*Bucket)(nil)
)

// Option configures a [Bucket]. Pass options to [Open].
type Option func(*options)

type options struct {
	credentials *credentials.Credentials
	transport   http.RoundTripper
}

// WithCredentials replaces the search for credentials by a fixed access key.
func WithCredentials(accessKeyID, secretAccessKey string) Option {
	return func(o *options) { o.credentials = credentials.NewStaticV4(accessKeyID, secretAccessKey, "") }
}

// Open returns the bucket at a URL. It does not use the network, and fails only
// if the URL is invalid. The prefix and all parameters are optional:
//
//	s3://BUCKET/PREFIX?region=eu-west-1
//	s3://BUCKET?endpoint=https://ACCOUNT.r2.cloudflarestorage.com&region=auto
//	s3://BUCKET?endpoint=http://localhost:8333
//	s3://BUCKET?endpoint=https://s3.example.com&addressing=virtual
//
// Without an endpoint, the service is Amazon S3. Without a region, the first
// call asks the service for it. Several clusters can share a bucket if none of
// their prefixes contains another one. The parameter kms-key has the ID or the
// ARN of a key, for a bucket whose policy demands encryption with KMS.
//
// Requests go to HOST/BUCKET, or to BUCKET.HOST for the services that are known
// to prefer that. addressing=path and addressing=virtual select these forms.
//
// Credentials come from the first of these sources that has some: the variables
// AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN; the profile
// AWS_PROFILE in ~/.aws/credentials or in AWS_SHARED_CREDENTIALS_FILE; the role
// of the pod, the container or the machine in AWS. SSL_CERT_FILE overrides the
// system's trusted authorities for the whole process, so that file should contain
// each authority that the process needs; see [crypto/x509.SystemCertPool].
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

	o := options{credentials: findCredentials(""), transport: transport}
	for _, change := range opts {
		change(&o)
	}
	client, err := minio.NewCore(l.host, &minio.Options{
		Creds:        o.credentials,
		Secure:       l.secure,
		Region:       l.region,
		BucketLookup: l.lookup,
		Transport:    pageTransport{o.transport},
		MaxRetries:   attempts,
	})
	if err != nil {
		return nil, fmt.Errorf("s3: %w", err)
	}

	if l.hasEndpoint {
		keepEndpoint(client.Client, l)
	}

	return &Bucket{
		client:      client,
		credentials: o.credentials,
		location:    l,
		buffers:     make(chan struct{}, maxBuffers),
	}, nil
}

// keepEndpoint keeps minio-go from replacing an endpoint of Amazon with a name
// from its own table. That is a dual-stack name, which a private endpoint or a
// firewall may not cover, or us-east-1 for a region that the table lacks.
func keepEndpoint(client *minio.Client, l location) {
	client.SetS3EnableDualstack(strings.Contains(l.host, "dualstack"))

	// Only this setting passes a host unchanged. It rejects names with dots.
	isRegional := strings.HasPrefix(l.host, "s3.") && s3utils.GetRegionFromURL(*client.EndpointURL()) != ""
	if isRegional && !strings.Contains(l.name, ".") {
		client.SetS3TransferAccelerate(l.host)
	}
}

// String returns the name of the bucket and the prefix, as a URL.
func (b *Bucket) String() string { return "s3://" + b.name + "/" + b.prefix }

// Open implements [bucket.Bucket]. The first read after a Seek to another
// position makes a new request, for a range. Reads fail if the object has been
// replaced before such a request.
func (b *Bucket) Open(ctx context.Context, key string) (io.ReadSeekCloser, error) {
	if err := bucket.CheckKey(key); err != nil {
		return nil, err
	}

	// rclone overwrites objects in place, so an object that is being replaced
	// can be empty or break off. The cluster replaces only its lease, which is
	// tiny.
	for retries := 0; ; retries++ {
		var data []byte
		o, err := b.open(ctx, key)
		if err == nil {
			if o.size > tinySize {
				return o, nil
			}
			data, err = io.ReadAll(o)
			_ = o.Close() // never fails
		}

		isEmptyOrBroken := o != nil && (err != nil || len(data) == 0)
		isSuspect := isEmptyOrBroken || errors.Is(err, io.ErrUnexpectedEOF)
		if !isSuspect || retries == maxRereads {
			if err != nil {
				return nil, err
			}
			return tinyObject{bytes.NewReader(data)}, nil
		}

		select {
		case <-time.After(wait.Backoff(retries, minRereadPause, maxRereadPause)):
		case <-ctx.Done():
		}
	}
}

// tinyObject is an object that Open has read completely.
type tinyObject struct{ *bytes.Reader }

func (tinyObject) Close() error { return nil }

// open requests an object.
func (b *Bucket) open(ctx context.Context, key string) (*object, error) {
	body, info, _, err := b.client.GetObject(ctx, b.name, b.prefix+key, minio.GetObjectOptions{})
	// Amazon denies the access to a missing object unless the credentials may
	// list the whole bucket.
	if statusOf(err) == http.StatusForbidden {
		if exists, listErr := b.isListed(ctx, key); listErr == nil && !exists {
			err = fs.ErrNotExist
		} else if exists { // perhaps only since the first request
			body, info, _, err = b.client.GetObject(ctx, b.name, b.prefix+key, minio.GetObjectOptions{})
		}
	}
	if err == nil && info.Size < 0 {
		err = errors.Join(errors.New("the response has no Content-Length"), body.Close())
	}
	if err != nil {
		return nil, b.describe(ctx, "get", key, err)
	}

	b.recordVersion(info)
	return &object{ctx: ctx, bucket: b, key: key, etag: info.ETag, size: info.Size, body: body, mayResume: true}, nil
}

// recordVersion notes whether an object has a version, unless a newer object
// has shown a later setting of the bucket. The responses to writes would not
// do, because Garage has no versioning, and yet names a version in them.
func (b *Bucket) recordVersion(info minio.ObjectInfo) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !info.LastModified.Before(b.newest) {
		b.newest = info.LastModified
		b.versioned = info.VersionID != "" && info.VersionID != "null"
	}
}

// KeepsVersions implements [bucket.Versioner]. It reports whether the newest
// object that was opened has a version, so it needs no request and no further
// permission.
func (b *Bucket) KeepsVersions() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.versioned
}

// Delete implements [bucket.Bucket].
func (b *Bucket) Delete(ctx context.Context, key string) error {
	if err := bucket.CheckKey(key); err != nil {
		return err
	}
	err := retryThrottled(ctx, func() error {
		return b.client.RemoveObject(ctx, b.name, b.prefix+key, minio.RemoveObjectOptions{})
	})
	err = b.describe(ctx, "delete", key, err)
	if errors.Is(err, fs.ErrNotExist) { // as Google Cloud Storage responds
		return nil
	}
	return err
}
