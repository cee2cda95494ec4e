package cli

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"mime"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"example.com/chat/rpc/client"
)

// uploadFile sends a file with an optional text.
func uploadFile(ctx context.Context, s *session, in arguments) error {
	to, roomID, err := s.findTarget(ctx, in.args[0])
	if err != nil {
		return err
	}

	file, err := s.upload(ctx, in.args[1], roomID)
	if err != nil {
		return err
	}
	return s.send(ctx, to, in.args[0], client.Draft{Text: in.arg(2), Attachments: []client.Attachment{file}})
}

// setAvatar sets or removes the picture of the user.
func setAvatar(ctx context.Context, s *session, in arguments) (err error) {
	hasFile := len(in.args) > 0
	if in.flag == hasFile {
		return usagef("name an image, such as /avatar me.jpg, or use --remove")
	}

	var file client.Attachment
	if hasFile {
		if file, err = s.upload(ctx, in.args[0], ""); err != nil {
			return err
		}
	}
	if _, err := s.client.UpdateAccount(ctx, client.AccountUpdate{AvatarURI: &file.URI}); err != nil {
		return err
	}

	if hasFile {
		s.out.print(map[string]any{"avatar_uri": file.URI}, "your picture is now %s", file.Name)
	} else {
		s.out.print(map[string]any{"avatar_uri": ""}, "you have no picture now")
	}
	return nil
}

// upload stores a local file in the cluster. roomID may be empty.
func (s *session) upload(ctx context.Context, path, roomID string) (client.Attachment, error) {
	path = expandHome(path)
	switch info, err := os.Stat(path); {
	case errors.Is(err, fs.ErrNotExist):
		return client.Attachment{}, usagef("there is no file %q; a name with spaces needs quotes", path)
	case err == nil && info.IsDir():
		return client.Attachment{}, usagef("%q is a directory; send its files, or an archive of them", path)
	}

	f, err := os.Open(path)
	if err != nil {
		return client.Attachment{}, err
	}
	defer func() { _ = f.Close() }() // it was only read

	name := filepath.Base(path)
	return s.client.Upload(ctx, f, client.UploadOptions{
		Name:       name,
		MediaType:  mime.TypeByExtension(filepath.Ext(name)),
		RoomID:     roomID,
		OnProgress: s.newProgress("uploading "+name, 0).update,
	})
}

// downloadFiles saves the stored files of a message, or the file with a URI.
func downloadFiles(ctx context.Context, s *session, in arguments) error {
	files := []client.Attachment{{URI: in.args[0]}}
	if !client.IsStoredFile(in.args[0]) {
		room, seq, err := s.findMessage(ctx, in.args[0])
		if err != nil {
			return err
		}
		found, err := s.client.Messages(ctx, room, seq)
		if err != nil {
			return err
		}
		if len(found) == 0 || !found[0].DeleteTime.IsZero() {
			return client.ErrNoSuchMessage
		}

		files = storedFiles(found[0])
		if len(files) == 0 {
			return usagef("%s has no stored file; /attachments shows the addresses of all files", in.args[0])
		}
	}

	for _, a := range files {
		if err := s.download(ctx, a, expandHome(in.arg(1))); err != nil {
			return err
		}
	}
	return nil
}

func (s *session) download(ctx context.Context, a client.Attachment, dir string) error {
	d, err := s.client.Download(ctx, a.URI)
	if err != nil {
		return err
	}
	defer func() { _ = d.Close() }() // never fails

	size := int64(d.File.Size)
	path, err := SaveFile(dir, a, func(w io.Writer) error {
		_, err := io.Copy(io.MultiWriter(w, s.newProgress("downloading "+a.SafeName(), size)), d)
		return err
	})
	if err == nil {
		s.out.print(map[string]any{"downloaded": a.URI, "file": path, "size": size},
			"saved %s, %s", path, FormatSize(size))
	}
	return err
}

// storedFiles returns the attachments of a message that the cluster stores.
func storedFiles(m client.Message) []client.Attachment {
	isElsewhere := func(a client.Attachment) bool { return !client.IsStoredFile(a.URI) }
	return slices.DeleteFunc(slices.Clone(m.Attachments), isElsewhere)
}

// expandHome replaces the ~ of a path, which a shell has not seen if the client
// is interactive.
func expandHome(path string) string {
	home, err := os.UserHomeDir()
	if err != nil || !strings.HasPrefix(path+"/", "~/") {
		return path
	}
	return filepath.Join(home, path[1:])
}

// progress prints a line about a long transfer after each responseTimeout. It
// is an io.Writer that counts the bytes.
type progress struct {
	out        printer
	label      string
	done, size int64 // in bytes; size is 0 if it is unknown
	lastLine   time.Time
}

func (s *session) newProgress(label string, size int64) *progress {
	return &progress{out: s.out, label: label, size: size, lastLine: time.Now()}
}

func (p *progress) Write(b []byte) (int, error) {
	p.update(p.done+int64(len(b)), p.size)
	return len(b), nil
}

func (p *progress) update(done, size int64) {
	p.done = done
	if time.Since(p.lastLine) < responseTimeout {
		return
	}
	p.lastLine = time.Now()
	if size == 0 {
		p.out.hint("%s: %s", p.label, FormatSize(done))
	} else {
		p.out.hint("%s: %d%% of %s", p.label, 100*done/size, FormatSize(size))
	}
}
