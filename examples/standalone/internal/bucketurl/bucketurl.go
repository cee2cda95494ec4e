// Package bucketurl opens the bucket that the flag --bucket names. It is not a
// part of package config, so that the terminal client does not link S3.
package bucketurl

import (
	"errors"
	"path/filepath"
	"strings"

	"example.com/chat/examples/internal/config"
	"example.com/chat/fsm/bucket"
	"example.com/chat/fsm/bucket/s3"
)

// DefaultName is the name of the directory that a node uses without --bucket.
// Like the cluster secret, it is beside the data directories. So the nodes of
// one machine share it, and it survives the replacement of a data directory.
const DefaultName = "cluster.bucket"

// Default returns the path of the default bucket for a data directory.
func Default(dataDir string) string { return filepath.Join(dataDir, "..", DefaultName) }

// Open returns the bucket at an S3 URL, or in a directory. It does not access
// the bucket. Each error is a [config.UsageError].
func Open(location string) (b bucket.Bucket, err error) {
	switch {
	case strings.HasPrefix(strings.ToLower(location), "s3:"):
		b, err = s3.Open(location)
	case strings.Contains(location, "://"):
		err = errors.New("want a directory, s3://BUCKET/PREFIX, or s3://BUCKET/PREFIX?endpoint=https://HOST")
	default:
		b, err = bucket.OpenDir(location)
	}
	if err != nil {
		return nil, config.UsageErrorf("--bucket: %w", err)
	}
	return b, nil
}
