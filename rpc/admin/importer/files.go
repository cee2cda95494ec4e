package importer

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"example.com/chat/rpc/admin/internal/migration"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

// pendingURI stands for a file until it is uploaded. No file has it, so a
// message that lacks its upload is rejected.
var pendingURI = migration.FileScheme + strings.Repeat("a", 26)

// localFile is a file in the directory beside the lines.
type localFile struct {
	path      string // in that directory
	name      string
	mediaType string
	sha256    string // in hex; may be empty

	uri   *string // the field of a request that gets its URI
	index int     // of its message or user in the request, or roomAvatar
}

// roomAvatar is the localFile.index of the picture of a room.
const roomAvatar = -1

// openFileDir opens the directory beside the named file. It returns nil if there
// is none. No path leads out of the result, not even through a symbolic link.
func openFileDir(name string) (*os.Root, error) {
	dir := migration.FileDir(name)
	info, err := os.Lstat(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, err
	case !info.IsDir(): // an archive from somebody else could bring a link to any directory
		return nil, fmt.Errorf("%s is no directory, or is a symbolic link; put the directory itself there", dir)
	default:
		return os.OpenRoot(dir)
	}
}

// checkFiles returns why the files of a record cannot be uploaded, or "".
func (im *importer) checkFiles(files []localFile) (note string) {
	for _, f := range files {
		if im.dir == nil {
			return fmt.Sprintf("the line has a file, but the directory %s is missing; copy it too", im.dirName)
		}

		switch info, err := im.dir.Stat(f.path); {
		case errors.Is(err, fs.ErrNotExist):
			return fmt.Sprintf("a file is missing in %s; copy the directory again", im.dirName)
		case err != nil, !info.Mode().IsRegular():
			return fmt.Sprintf("a file is no regular file inside %s; correct its name", im.dirName)
		case info.Size() > im.maxFileBytes:
			return fmt.Sprintf("a file has more than the cluster's limit of %d bytes; "+
				"raise max_file_bytes in its settings", im.maxFileBytes)
		}
	}
	return ""
}

// uploadFiles uploads the files of a batch, and puts their URIs into its request.
// It first asks what the request would add, so that a second import neither
// stores a file twice nor brings back a deleted one.
func (im *importer) uploadFiles(ctx context.Context, b *batch) (uploaded int, err error) {
	if len(b.files) == 0 {
		return 0, nil
	}

	b.request.ValidateOnly = true
	plan, err := im.call(ctx, b.request)
	b.request.ValidateOnly = im.DryRun
	if err != nil {
		return 0, err
	}

	for _, f := range b.files {
		isNeeded := slices.Contains(plan.NewIndexes, int32(f.index)) || (f.index == roomAvatar && plan.NewRoom)
		if !isNeeded {
			continue
		}

		if !im.DryRun {
			upload := func() (string, error) { return im.upload(ctx, f) }
			if *f.uri, err = migration.Retry(ctx, upload, client.ErrNoSuchFile); err != nil {
				return uploaded, fmt.Errorf("upload %s: %w", f.path, err)
			}
		}
		uploaded++
	}
	return uploaded, nil
}

func (im *importer) upload(ctx context.Context, f localFile) (uri string, err error) {
	content, err := im.dir.Open(f.path)
	if err != nil {
		return "", err
	}
	defer func() { _ = content.Close() }() // only read

	info, err := content.Stat()
	if err != nil {
		return "", err
	}

	description := &chatpb.Attachment{Name: cmp.Or(f.name, f.path), MediaType: f.mediaType, SizeBytes: uint64(info.Size())}
	stored, err := im.cluster.ImportFile(ctx, description, content)
	if err != nil {
		return "", err
	}
	if f.sha256 != "" && !strings.EqualFold(f.sha256, hex.EncodeToString(stored.Sha256)) {
		return "", errors.New("the content does not have the sha256 of its line; copy the file again")
	}
	return stored.Uri, nil
}

// readMaxFileBytes returns the size of the largest file that a cluster accepts.
func (im *importer) readMaxFileBytes(ctx context.Context) (int64, error) {
	resp, err := migration.Retry(ctx, func() (*adminpb.GetSettingsResponse, error) {
		return im.cluster.GetSettings(ctx, &adminpb.GetSettingsRequest{})
	})
	return resp.GetSettings().GetMaxFileBytes(), err
}
