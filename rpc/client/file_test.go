package client

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/rpc/chatpb"
)

func (n *fakeNode) checkFrame(ctx context.Context, position int) error {
	if n.beforeFrame == nil {
		return nil
	}
	return n.beforeFrame(ctx, position)
}

func describeFile(content []byte) *chatpb.Attachment {
	hash := sha256.Sum256(content)
	return &chatpb.Attachment{Uri: "chat-file:a", SizeBytes: uint64(len(content)), Sha256: hash[:]}
}

func (n *fakeNode) UploadFile(s grpc.ClientStreamingServer[chatpb.UploadFileRequest, chatpb.UploadFileResponse]) error {
	var content []byte
	for {
		if err := n.checkFrame(s.Context(), len(content)); err != nil {
			return err
		}
		frame, err := s.Recv()
		if err == io.EOF {
			n.cluster.file = content
			return s.SendAndClose(&chatpb.UploadFileResponse{Attachment: describeFile(content)})
		} else if err != nil {
			return err
		}
		content = append(content, frame.Data...)
	}
}

func (n *fakeNode) DownloadFile(r *chatpb.DownloadFileRequest, s grpc.ServerStreamingServer[chatpb.DownloadFileResponse]) error {
	err := s.Send(&chatpb.DownloadFileResponse{Attachment: describeFile(n.cluster.file)})
	position := int(r.Offset)
	for data := range slices.Chunk(n.cluster.file[position:], 64<<10) {
		if err == nil {
			err = n.checkFrame(s.Context(), position)
		}
		position += len(data)
		if err == nil {
			err = s.Send(&chatpb.DownloadFileResponse{Data: data})
		}
	}
	return err
}

// newContent returns content in which each 64 KiB differ from their neighbors.
func newContent(size int) []byte { return bytes.Repeat([]byte("eleven byte"), size/11+1)[:size] }

func downloadAll(ctx context.Context, cl *Client) ([]byte, error) {
	d, err := cl.Download(ctx, "chat-file:a")
	if err != nil {
		return nil, err
	}
	defer d.Close()
	return io.ReadAll(d)
}

// failAt returns a function for beforeFrame that fails from a position on.
func failAt(position int, fail func(context.Context) error) func(context.Context, int) error {
	return func(ctx context.Context, at int) error {
		if at < position {
			return nil
		}
		return fail(ctx)
	}
}

func failWith(err error) func(context.Context) error {
	return func(context.Context) error { return wireError(err) }
}

// Each node needs minutes for its part, which is more than the time limit of a
// call. The first node then fails.
func TestTransfer_Failover(t *testing.T) {
	for name, fail := range map[string]func(context.Context) error{
		"silent":    waitDone,
		"draining":  failWith(chaterr.ErrDraining),
		"no bucket": failWith(chaterr.ErrBucketUnavailable),
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newFakeCluster(t)
			content := newContent(1 << 20)
			bad := c.startNode("n1:1")
			good := c.startNode("n2:1")
			bad.beforeFrame = failAt(len(content)/2, fail)
			for _, n := range []*fakeNode{bad, good} {
				c.net.SetBandwidth("client", n.addr, 80_000)
			}

			if _, err := c.newClient(bad, good).Upload(t.Context(), bytes.NewReader(content), UploadOptions{}); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if got, err := downloadAll(t.Context(), c.newClient(bad, good)); err != nil || !bytes.Equal(got, content) {
				t.Errorf("%s: got %d bytes, %v", name, len(got), err)
			}
		})
	}
}

// A proxy that ends each transfer at the same position must not cause endless
// attempts.
func TestTransfer_GivesUp(t *testing.T) {
	for name, fail := range map[string]func(context.Context) error{"silent": waitDone, "draining": failWith(chaterr.ErrDraining)} {
		synctest.Test(t, func(t *testing.T) {
			c := newFakeCluster(t)
			n := c.startNode("n1:1")
			c.file = newContent(65 << 10)
			n.beforeFrame = failAt(1, fail)
			cl := c.newClient(n)

			start := time.Now()
			_, uploadErr := cl.Upload(t.Context(), strings.NewReader("ab"), UploadOptions{})
			_, downloadErr := downloadAll(t.Context(), cl)

			want := ErrNoLeader
			if name == "silent" { // the node has received the whole file
				want = ErrUnknownOutcome
			}
			if !errors.Is(uploadErr, want) || !errors.Is(downloadErr, ErrNoLeader) || time.Since(start) > 3*time.Minute {
				t.Errorf("%s: got %v and %v after %v", name, uploadErr, downloadErr, time.Since(start))
			}
		})
	}
}

// A bucket that is down ends an upload after a few attempts. A reader that
// cannot start again must not hide that cause.
func TestUpload_BucketIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFakeCluster(t)
		large := newContent(maxHeadBytes + 2)
		n := c.startNode("n1:1")

		for want, r := range map[int]io.Reader{
			1 + maxBucketRetries: bytes.NewReader(large),
			1:                    bytes.NewBuffer(large),
		} {
			attempts := 0
			n.beforeFrame = failAt(len(large), func(context.Context) error {
				attempts++
				return wireError(chaterr.ErrBucketUnavailable)
			})

			_, err := c.newClient(n).Upload(t.Context(), r, UploadOptions{Size: int64(len(large))})
			if !errors.Is(err, ErrBucketUnavailable) || attempts != want {
				t.Errorf("got %v after %d attempts, want %d", err, attempts, want)
			}
		}
	})
}

func TestUpload_Readers(t *testing.T) {
	heavy.Only(t)
	errDisk := errors.New("the disk fails")
	large := newContent(maxHeadBytes + 2*uploadFrameBytes)
	pipe := func(content []byte) io.Reader { return struct{ io.Reader }{bytes.NewReader(content)} }
	middle := strings.NewReader("abcd")
	_, _ = middle.ReadByte() // cannot fail

	for name, tt := range map[string]struct {
		r            io.Reader
		size, failAt int
		want         []byte
		wantErr      error
	}{
		"empty":                {r: pipe(nil)},
		"from its position":    {r: middle, failAt: 1, want: []byte("bcd")},
		"small pipe":           {r: pipe(large[:100]), failAt: 1, want: large[:100]},
		"large pipe":           {r: pipe(large), size: len(large), want: large},
		"large pipe, too late": {r: pipe(large), size: len(large), failAt: len(large), wantErr: ErrNoLeader},
		"large pipe, no size":  {r: pipe(large), wantErr: ErrInvalid},
		"failing":              {r: io.MultiReader(pipe(large), iotest.ErrReader(errDisk)), size: len(large) + 1, failAt: 1, wantErr: errDisk},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newFakeCluster(t)
			bad := c.startNode("n1:1")
			good := c.startNode("n2:1")
			bad.beforeFrame = failAt(tt.failAt, failWith(chaterr.ErrDraining))

			var sent int64
			opts := UploadOptions{Size: int64(tt.size), OnProgress: func(n, _ int64) { sent = n }}
			_, err := c.newClient(bad, good).Upload(t.Context(), tt.r, opts)
			if !errors.Is(err, tt.wantErr) || !bytes.Equal(c.file, tt.want) || (err == nil && sent != int64(len(tt.want))) {
				t.Errorf("%s: %d bytes were reported and %d have arrived, %v", name, sent, len(c.file), err)
			}
		})
	}
}

// A node checks the hash only of a whole file, so the client must do it for a
// download that has resumed.
func TestDownload_Corrupt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFakeCluster(t)
		bad := c.startNode("n1:1")
		good := c.startNode("n2:1")
		c.file = newContent(100 << 10)
		bad.beforeFrame = failAt(1, func(context.Context) error {
			c.file = append(slices.Clone(c.file[:len(c.file)-1]), 0)
			return wireError(chaterr.ErrDraining)
		})

		if _, err := downloadAll(t.Context(), c.newClient(bad, good)); !errors.Is(err, ErrFileCorrupt) {
			t.Errorf("got %v", err)
		}
	})
}

// The program may pause for any time, and may stop reading.
func TestDownload_Ends(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFakeCluster(t)
		c.file = newContent(100 << 10)
		cl := c.newClient(c.startNode("n1:1"))
		ctx, cancel := context.WithCancelCause(t.Context())
		defer cancel(nil)

		for _, tt := range []struct {
			end  func(*Download)
			want error
		}{
			{func(*Download) { time.Sleep(time.Hour) }, nil},
			{func(d *Download) { d.Close() }, ErrClosed},
			// An errgroup has this cause if another goroutine returns io.EOF.
			{func(*Download) {
				cancel(io.EOF)
				ctx = t.Context()
			}, context.Canceled},
			{func(*Download) { cl.Close() }, ErrClosed},
		} {
			d, err := cl.Download(ctx, "chat-file:a")
			assert.NoError(t, err)
			tt.end(d)
			synctest.Wait()
			if _, err := io.ReadAll(d); !errors.Is(err, tt.want) {
				t.Errorf("got %v, want %v", err, tt.want)
			}
		}
	})
}

func FuzzSafeName(f *testing.F) {
	for name, want := range map[string]string{
		"Cat 1.jpg":                       "Cat 1.jpg",
		"../../.profile":                  "profile",
		`C:\Windows\a.dll`:                "a.dll",
		"..":                              "file",
		"":                                "file",
		"-rf":                             "rf",
		"a\x1b[2J\n":                      "a_[2J_",
		"bill\u202efdp.exe":               "bill_fdp.exe",
		"a.txt:hidden":                    "a.txt_hidden",
		strings.Repeat("ü", 120) + ".png": strings.Repeat("ü", 89) + "_" + strings.Repeat("ü", 8) + ".png",
	} {
		if got := (Attachment{Name: name}).SafeName(); got != want {
			f.Errorf("%q: got %q, want %q", name, got, want)
		}
		f.Add(name)
	}

	f.Fuzz(func(t *testing.T, name string) {
		got := Attachment{Name: name}.SafeName()
		if !filepath.IsLocal(got) || filepath.Base(got) != got || got[0] == '.' || len(got) > 200 || !utf8.ValidString(got) {
			t.Errorf("%q: got %q", name, got)
		}
	})
}
