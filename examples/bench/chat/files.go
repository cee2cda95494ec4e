//go:build unix

package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"example.com/chat"
	"example.com/chat/examples/bench/internal/harness"
	"example.com/chat/fsm/bucket"
	"example.com/chat/fsm/bucket/s3"
	"example.com/chat/rpc/chatpb"
)

const (
	// fileBytes is the size of each upload, which is the largest by default.
	fileBytes = 100 << 20

	// The profile has fileSenders users who pause for sendPause after each
	// message.
	fileSenders = 4
	sendPause   = 10 * time.Millisecond
)

// setBucket gives the nodes of the profiles files and backup their bucket.
// Without S3, that is a directory on the disk of their logs.
func setBucket(o *chat.Options, job harness.Job) (err error) {
	if job.System.Backup {
		o.BackupWindow = backupWindow
	} else if job.Profile != "files" {
		return nil
	}

	if job.S3 == "" || job.Profile == "busy" || job.Profile == "crowd" {
		o.Bucket, err = bucket.OpenDir(bucketDir(job))
		return err
	}

	// A prefix belongs to one cluster, and each job has a new cluster.
	location, query, _ := strings.Cut(job.S3, "?")
	sum := sha256.Sum256([]byte(job.Dir))
	o.Bucket, err = s3.Open(fmt.Sprintf("%s/bench-%x?%s", strings.TrimSuffix(location, "/"), sum[:8], query))
	return err
}

const backupWindow = 7 * 24 * time.Hour

func bucketDir(job harness.Job) string { return filepath.Join(job.Dir, "bucket") }

// runFiles is the profile files.
func runFiles(ctx context.Context, c *harness.Cluster) error {
	// The first users send, and the others upload.
	conns, send, err := connectSenders(ctx, c, fileSenders+c.N)
	if err != nil {
		return err
	}

	c.ShowProgress("sending without uploads")
	quiet, quietPeaks, err := measureDuring(ctx, c, send, func() error { return harness.Sleep(ctx, c.For) })
	if err != nil {
		return err
	}

	size := int64(fileBytes)
	if c.For < time.Second {
		size /= 100
	}
	c.ShowProgress("sending during the uploads")
	uploadAll := func() error {
		return harness.ForEach(ctx, c.N, c.N, func(i int) error {
			return conns[fileSenders+i].(uploader).upload(io.LimitReader(newRandomContent(), size), size)
		})
	}

	var busy []time.Duration
	var busyPeaks []memory
	growth, err := c.MeasureGrowth(0, func() (err error) {
		busy, busyPeaks, err = measureDuring(ctx, c, send, uploadAll)
		return err
	})
	if err != nil {
		return err
	}

	c.AddFigure("uploads, MiB per second", float64(size)*float64(c.N)/(1<<20)/growth.Elapsed.Seconds())
	c.AddFigure("elections", float64(growth.Elections))
	c.AddFigure("added memory, MiB", busyPeaks[0].residentMiB-quietPeaks[0].residentMiB)
	c.AddPercentiles("quiet send", quiet)
	c.AddPercentiles("send during the uploads", busy)
	c.AddFigure("send during the uploads, longest ms", harness.Milliseconds(slices.Max(busy)))
	median := func(d []time.Duration) float64 { return float64(slices.Sorted(slices.Values(d))[len(d)/2]) }
	c.AddFigure("send during the uploads, p50 / quiet", median(busy)/median(quiet))
	return nil
}

// memory is the most memory that a process has had. [harness.Usage] explains the
// fields.
type memory struct{ residentMiB, goMiB float64 }

func (m *memory) observe(u harness.Usage) {
	m.residentMiB = max(m.residentMiB, u.ResidentMiB)
	m.goMiB = max(m.goMiB, u.GoMiB)
}

// measureDuring lets the senders send until work returns. It returns the time
// of each send, and the most memory that each node has had.
func measureDuring(
	ctx context.Context, c *harness.Cluster, send func(user int) error, work func() error,
) (sends []time.Duration, peaks []memory, err error) {
	working, stop := context.WithCancel(ctx)
	defer stop()

	peaks = make([]memory, len(c.Addrs))
	var times [fileSenders][]time.Duration
	const worker, sampler = fileSenders, fileSenders + 1
	err = harness.ForEach(ctx, sampler+1, sampler+1, func(i int) error {
		defer stop()
		if i == worker {
			return work()
		}

		for {
			start := time.Now()
			pause := sendPause
			if i == sampler {
				sample, err := c.TakeSample(0)
				if err != nil {
					return err
				}
				for node, usage := range sample.Nodes {
					peaks[node].observe(usage)
				}
				pause = 200 * time.Millisecond
			} else {
				if err := send(i); err != nil {
					return err
				}
				times[i] = append(times[i], time.Since(start))
			}

			if harness.Sleep(working, pause) != nil {
				return nil
			}
		}
	})
	return slices.Concat(times[:]...), peaks, err
}

// randomContent is an endless reader that repeats a random block, so that the
// clients leave the CPUs to the nodes.
type randomContent []byte

func newRandomContent() randomContent {
	block := make(randomContent, 64<<10)
	for i := range block {
		block[i] = byte(rand.Uint32())
	}
	return block
}

func (r randomContent) Read(p []byte) (int, error) { return copy(p, r), nil }

// uploader is a [userConn] that can upload a file.
type uploader interface {
	upload(content io.Reader, size int64) error
}

func (c httpConn) upload(content io.Reader, size int64) error {
	request, err := http.NewRequestWithContext(c.ctx, "PUT", "https://"+c.addr+"/chat/files", content)
	if err != nil {
		return err
	}
	request.ContentLength = size
	request.Header.Set("Authorization", "Bearer "+c.user)

	response, err := c.conn.RoundTrip(request)
	if err != nil {
		return err
	}
	text, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		err = fmt.Errorf("upload: %s: %s", response.Status, text)
	}
	return errors.Join(err, response.Body.Close())
}

func (c grpcConn) upload(content io.Reader, size int64) error {
	stream, err := chatpb.NewFileServiceClient(c.conn).UploadFile(c.ctx)
	if err != nil {
		return err
	}

	err = stream.Send(&chatpb.UploadFileRequest{SizeBytes: uint64(size)})
	// Send has encoded a frame when it returns, and no interceptor keeps it.
	for buffer := make([]byte, 64<<10); err == nil; {
		var n int
		n, err = content.Read(buffer)
		if n > 0 {
			err = stream.Send(&chatpb.UploadFileRequest{Data: buffer[:n]})
		}
	}
	if errors.Is(err, io.EOF) { // of the content, or of a stream that has failed
		err = nil
	}

	_, closeErr := stream.CloseAndRecv()
	return cmp.Or(err, closeErr)
}
