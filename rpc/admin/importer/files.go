package importer

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"

	"example.com/chat/rpc/admin/internal/migration"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
	"example.com/chat/rpc/internal/mediatype"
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
	isPreview bool   // an avatar or a thumbnail, which clients load without asking

	uri   *string // the field of a request that gets its URI
	index int     // of its message or user in the request, or roomAvatar
}

// identity is equal for a file that a message shares with its versions.
func (f localFile) identity() localFile {
	f.uri = nil
	return f
}

// These are the limits of raftchat.v1.FileService for the name or the media type
// of a file, and for an avatar or a thumbnail.
const (
	maxLabelBytes   = 256
	maxPreviewBytes = 5 << 20
	maxPreviewSide  = 1024
)

var previewTypes = []string{"image/png", "image/jpeg", "image/gif", "image/webp"}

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
		return nil, fmt.Errorf("%s is not a directory, or is a symbolic link; put the directory itself there", dir)
	default:
		return os.OpenRoot(dir)
	}
}

// checkFiles returns why the files of a record cannot be uploaded or used, or "".
func (im *importer) checkFiles(files []localFile) (note string) {
	isChecked := map[localFile]bool{}
	for _, f := range files {
		if !isChecked[f.identity()] {
			isChecked[f.identity()] = true
			note = cmp.Or(note, im.checkFile(f))
		}
	}
	return note
}

func (im *importer) checkFile(f localFile) (note string) {
	switch {
	case f.path == "":
		return fmt.Sprintf("a URI names a file of a cluster; put the file into %s, and name it instead", im.dirName)
	case im.dir == nil:
		return fmt.Sprintf("the line refers to a file, but the directory %s is missing; copy it too", im.dirName)
	case max(len(f.name), len(f.mediaType)) > maxLabelBytes:
		return fmt.Sprintf("the name or the media type of a file is longer than %d bytes; shorten it", maxLabelBytes)
	case !im.settings.StoresFiles:
		return "the line refers to a file, but the cluster stores no files; give its nodes a bucket"
	}

	info, err := im.dir.Stat(f.path)
	switch maxBytes := im.settings.Settings.GetMaxFileBytes(); {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Sprintf("a file is missing in %s; copy the directory again", im.dirName)
	case err != nil, !info.Mode().IsRegular():
		return fmt.Sprintf("a file is not a regular file inside %s; correct its name", im.dirName)
	case info.Size() > maxBytes:
		return fmt.Sprintf("a file exceeds the cluster's limit of %d bytes; raise max_file_bytes in its settings", maxBytes)
	}

	hash, image, err := im.examine(f)
	switch {
	case err != nil:
		return fmt.Sprintf("a file in %s cannot be read; check its permissions", im.dirName)
	case f.sha256 != "" && !strings.EqualFold(f.sha256, hash):
		return "a file does not match the sha256 in its line; copy the file again"
	case f.isPreview && !isSmallImage(image, info.Size()):
		return fmt.Sprintf("an avatar or a thumbnail is not a PNG, JPEG, GIF or WebP image "+
			"of at most 5 MiB and %[1]d by %[1]d pixels; convert the file, or make it smaller", maxPreviewSide)
	}
	return ""
}

// examine reads a file as its upload will. hash is its SHA-256 in hex.
func (im *importer) examine(f localFile) (hash string, image mediatype.File, err error) {
	content, err := im.dir.Open(f.path)
	if err != nil {
		return "", image, err
	}
	defer func() { _ = content.Close() }() // only read

	sum := sha256.New()
	image = mediatype.Verify(mediatype.Claimed(f.mediaType, cmp.Or(f.name, f.path)), io.TeeReader(content, sum))
	_, err = io.Copy(sum, content)
	return hex.EncodeToString(sum.Sum(nil)), image, err
}

func isSmallImage(image mediatype.File, size int64) bool {
	pixels := uint64(image.Width) * uint64(image.Height)
	return slices.Contains(previewTypes, image.Type) && size <= maxPreviewBytes && pixels <= maxPreviewSide*maxPreviewSide
}

// uploadFiles uploads the files of a batch, and puts their URIs into its request.
// It first asks what the request would add, so that a second import neither
// stores a file twice nor brings back a deleted one.
func (im *importer) uploadFiles(ctx context.Context, b *batch) (uploaded int, err error) {
	if len(b.files) == 0 {
		return 0, nil
	}

	b.request.ValidateOnly = true
	plan, err := im.importBatch(ctx, b)
	b.request.ValidateOnly = im.DryRun
	if err != nil {
		return 0, err
	}

	uris := map[localFile]string{}
	for _, f := range b.files {
		isNeeded := slices.Contains(plan.NewIndexes, int32(f.index)) || (f.index == roomAvatar && plan.NewRoom)
		if !isNeeded {
			continue
		}

		if uri, isShared := uris[f.identity()]; isShared {
			*f.uri = uri
			continue
		}

		if !im.DryRun {
			upload := func() (string, error) { return im.upload(ctx, f) }
			if *f.uri, err = migration.Retry(ctx, upload, client.ErrNoSuchFile); err != nil {
				return uploaded, fmt.Errorf("upload %s: %w", f.path, err)
			}
		}
		uris[f.identity()] = *f.uri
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
		return "", errors.New("the file changed during the import, and no longer matches the sha256 in its line")
	}
	return stored.Uri, nil
}

func (im *importer) readSettings(ctx context.Context) (*adminpb.GetSettingsResponse, error) {
	return migration.Retry(ctx, func() (*adminpb.GetSettingsResponse, error) {
		return im.cluster.GetSettings(ctx, &adminpb.GetSettingsRequest{})
	})
}
