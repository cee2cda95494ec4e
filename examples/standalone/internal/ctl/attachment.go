package ctl

import (
	"context"
	"io"
	"slices"
	"strings"

	"example.com/chat/examples/internal/cli"
	"example.com/chat/rpc/client"
)

// describeContent returns a text and its attachments in one line.
func describeContent(text string, attachments []client.Attachment) string {
	words := strings.Fields(text)
	for _, a := range attachments {
		if client.IsStoredFile(a.URI) {
			words = append(words, "[file "+a.Name+", "+cli.FormatSize(int64(a.Size))+"]")
		} else {
			// A link preview has its title and its description in these fields.
			texts := slices.DeleteFunc([]string{a.URI, a.Name, a.Data}, func(text string) bool { return text == "" })
			words = append(words, "[attachment "+strings.Join(texts, ", ")+"]")
		}
	}
	return strings.Join(words, " ")
}

// attachmentObjects returns the attachments for the output with --json.
func attachmentObjects(attachments []client.Attachment) []map[string]any {
	objects := []map[string]any{}
	for _, a := range attachments {
		objects = append(objects, map[string]any{"uri": a.URI, "name": a.Name, "size_bytes": a.Size, "data": a.Data})
	}
	return objects
}

// storedFiles returns the URIs and names of the stored files and thumbnails among
// some attachments. It returns each file once.
func storedFiles(attachments []client.Attachment) (files []client.Attachment) {
	add := func(file client.Attachment) {
		isListed := slices.ContainsFunc(files, func(other client.Attachment) bool { return other.URI == file.URI })
		if client.IsStoredFile(file.URI) && !isListed {
			files = append(files, file)
		}
	}

	for _, a := range attachments {
		add(a)
		add(client.Attachment{URI: a.ThumbnailURI, Name: "thumbnail-" + a.SafeName()})
	}
	return files
}

// saveFiles saves the stored files among some attachments into the directory of
// the optional second argument. source says whose attachments these are.
func saveFiles(ctx context.Context, c *call, source string, attachments []client.Attachment) error {
	files := storedFiles(attachments)
	if len(files) == 0 {
		c.printRow(nil, source+" has no files")
	}

	for _, file := range files {
		path, err := cli.SaveFile(strings.Join(c.arguments[1:], ""), file, func(w io.Writer) error {
			return c.cluster.Download(ctx, file.URI, w)
		})
		if err != nil {
			return err
		}
		c.printRow(map[string]any{"uri": file.URI, "file": path}, "saved "+path)
	}
	return nil
}
