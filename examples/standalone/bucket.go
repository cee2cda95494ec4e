package main

import (
	"fmt"
	"io"
	"os"

	"example.com/chat"
	"example.com/chat/examples/internal/config"
	"example.com/chat/examples/standalone/internal/bucketurl"
)

// setBucket sets the bucket and the backup window of a node.
func (f flags) setBucket(o *chat.Options) (err error) {
	location := f.bucket
	if location == "" {
		location = defaultBucket(*o)
	}

	o.BackupWindow = f.backupWindow
	if location == "" && o.BackupWindow != 0 {
		return config.UsageErrorf("--backup-window needs --bucket, with an S3 URL or a directory that all nodes share")
	}
	o.Restore = f.restore
	if location == "" && o.Restore {
		return config.UsageErrorf("--restore needs --bucket, with the S3 URL or the directory that contains the backup")
	}

	if location != "" {
		o.Bucket, err = bucketurl.Open(location)
	}
	if f.readOnlyBucket {
		o.Bucket = readOnlyBucket{o.Bucket}
	}
	return err
}

// defaultBucket returns the directory for a node without --bucket, or "". A
// node that forms a cluster alone creates this directory. Other nodes use it
// only if it exists, because nodes on different machines would each get one of
// their own. So a single node keeps its files when it gets --join.
func defaultBucket(o chat.Options) string {
	dir := bucketurl.Default(o.DataDir)
	if _, err := os.Stat(dir); err == nil {
		return dir
	}
	// The parent of a volume is often lost with its container.
	if o.BootstrapExpect == 1 && !config.IsMountPoint(o.DataDir) {
		return dir
	}
	return ""
}

// printBucket tells where the files are, and what is encrypted.
func printBucket(o chat.Options, out io.Writer) {
	if b, ok := o.Bucket.(readOnlyBucket); ok {
		_, _ = fmt.Fprintf(out, "%s only reads %s\n", o.NodeID, b.Bucket)
		return
	}
	if o.Bucket == nil {
		_, _ = fmt.Fprintf(out, "%s has no --bucket, so users cannot send files\n", o.NodeID)
	} else {
		_, _ = fmt.Fprintf(out, "%s stores files in %s\n", o.NodeID, o.Bucket)
	}
	if len(o.BackupKey) > 0 && string(o.BackupKey) != "none" {
		_, _ = fmt.Fprintf(out, "%s encrypts backups with CHAT_BACKUP_KEY, but not the files of users\n", o.NodeID)
	}
}
