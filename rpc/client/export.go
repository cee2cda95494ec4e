package client

import (
	"archive/zip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"example.com/chat/rpc/chatpb"
)

// Export writes the data that the cluster stores about this user to w: profile,
// sessions, rooms, own messages, reactions, reports, saved and hidden messages,
// and blocked users. Each line is a [chatpb.ExportRecord] in JSON.
//
// If a node fails, Export continues on another node. If Export returns an
// error, the output is incomplete. [Client.ExportZip] adds the files.
func (c *Client) Export(ctx context.Context, w io.Writer) error {
	return c.exportRecords(ctx, w, func(*chatpb.ExportRecord) {})
}

// ExportZip writes a ZIP archive to w. It has the output of [Client.Export] as
// account.jsonl, and the avatar and the files of this user's messages as
// files/ID-NAME, where chat-file:ID is the URI in the records. missing.txt
// lists files that are corrupt, or were deleted meanwhile.
//
// If ExportZip returns an error, the archive is incomplete.
//
// Errors: [ErrBucketUnavailable].
func (c *Client) ExportZip(ctx context.Context, w io.Writer) error {
	ctx = c.bindLogin(ctx)
	archive := zip.NewWriter(w)
	lines, err := archive.CreateHeader(newZipHeader("account.jsonl", zip.Deflate))
	if err != nil {
		return err
	}

	var uris []string
	collectFiles := func(r *chatpb.ExportRecord) { uris = appendFiles(uris, r) }
	if err := c.exportRecords(ctx, lines, collectFiles); err != nil {
		return err
	}
	slices.Sort(uris)

	var missing []byte
	for _, uri := range slices.Compact(uris) {
		err := c.exportFile(ctx, archive, uri)
		if errors.Is(err, ErrNoSuchFile) || errors.Is(err, ErrFileCorrupt) || errors.Is(err, ErrNoBucket) {
			missing = fmt.Appendf(missing, "%s: %v\n", uri, err)
		} else if err != nil {
			return fmt.Errorf("export %s: %w", uri, err)
		}
	}

	if missing != nil {
		list, err := archive.CreateHeader(newZipHeader("missing.txt", zip.Deflate))
		if err == nil {
			_, err = list.Write(missing)
		}
		if err != nil {
			return err
		}
	}
	return archive.Close()
}

// appendFiles appends the URIs of the user's stored files in a record.
func appendFiles(uris []string, r *chatpb.ExportRecord) []string {
	found := []string{r.GetAccount().GetAvatarUri()}
	for _, a := range r.GetMessage().GetAttachments() {
		found = append(found, a.Uri, a.ThumbnailUri)
	}
	stored := slices.DeleteFunc(found, func(uri string) bool { return !IsStoredFile(uri) })
	return append(uris, stored...)
}

func (c *Client) exportFile(ctx context.Context, archive *zip.Writer, uri string) error {
	d, err := c.Download(ctx, uri)
	if err != nil {
		return err
	}
	defer func() { _ = d.Close() }() // never fails

	// Most files are compressed already.
	name := "files/" + strings.TrimPrefix(uri, storedFilePrefix) + "-" + d.File.SafeName()
	w, err := archive.CreateHeader(newZipHeader(name, zip.Store))
	if err == nil {
		_, err = io.Copy(w, d)
	}
	return err
}

func newZipHeader(name string, method uint16) *zip.FileHeader {
	return &zip.FileHeader{Name: name, Method: method, Modified: time.Now()}
}

// exportRecords writes the lines of the export, and calls visit for each one.
func (c *Client) exportRecords(ctx context.Context, w io.Writer, visit func(*chatpb.ExportRecord)) error {
	ctx = c.bindLogin(ctx)
	records := listPages(ctx, func(token string) ([]*chatpb.ExportRecord, string, error) {
		resp, err := callUnary(ctx, c, chatpb.NewAccountServiceClient, chatpb.AccountServiceClient.ExportAccount,
			&chatpb.ExportAccountRequest{PageToken: token})
		return resp.GetRecords(), resp.GetNextPageToken(), err
	}, func(r *chatpb.ExportRecord) *chatpb.ExportRecord { return r })

	lines := json.NewEncoder(w) // removes the random spaces of protojson
	lines.SetEscapeHTML(false)
	for record, err := range records {
		if err != nil {
			return err
		}
		visit(record)

		line, err := protojson.Marshal(record)
		if err == nil {
			err = lines.Encode(json.RawMessage(line))
		}
		if err != nil {
			return fmt.Errorf("write the export: %w", err)
		}
	}
	return nil
}
