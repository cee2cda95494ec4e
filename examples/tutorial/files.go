package main

import (
	"strings"

	"example.com/chat"
	"example.com/chat/fsm/bucket"
	"example.com/chat/fsm/bucket/s3"
)

// openBucket opens a directory, or s3://BUCKET/PREFIX.
func openBucket(name string) (chat.Bucket, error) {
	if strings.HasPrefix(name, "s3://") {
		return s3.Open(name)
	}
	return bucket.OpenDir(name)
}
