//go:build unix

// Package s3test starts SeaweedFS, a real S3 server, for a test. Such a test
// runs only with CHAT_S3=required, and then needs the program weed in the PATH.
// .ci/run installs that program:
//
//	PATH="$PWD/.bin/seaweedfs/bin:$PATH" CHAT_S3=required go test ./fsm/bucket/s3
package s3test

import (
	"context"
	"crypto/rand"
	"fmt"
	mathrand "math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// BucketName is the name of the only bucket of a [Server].
const BucketName = "chat"

// startTimeout limits the start of a server. It is no assertion on speed.
const startTimeout = 2 * time.Minute

// identities has an operator who creates the bucket, and a user who cannot.
const identities = `{"identities": [
	{"name": "admin", "credentials": [{"accessKey": "admin", "secretKey": %q}], "actions": ["Admin"]},
	{"name": "chat", "credentials": [{"accessKey": %q, "secretKey": %q}], "actions": ["Read", "Write", "List"]}
]}`

// Server is a process of SeaweedFS on loopback, with one empty bucket.
type Server struct {
	// Endpoint is the URL of the S3 service, such as http://127.0.0.1:12345.
	Endpoint string
	// AccessKey and SecretKey may get, put, delete and list objects.
	AccessKey, SecretKey string

	t       testing.TB
	process *os.Process
}

// Start starts a server, which ends with the test, and waits until it stores
// objects. It skips the test unless CHAT_S3 is "required".
func Start(t testing.TB) *Server {
	t.Helper()
	if os.Getenv("CHAT_S3") != "required" {
		t.Skip("needs SeaweedFS; set CHAT_S3=required")
	}
	dir, ports, adminSecret := t.TempDir(), freePorts(8), rand.Text()
	s := &Server{Endpoint: "http://127.0.0.1:" + ports[0], AccessKey: rand.Text(), SecretKey: rand.Text(), t: t}
	config := filepath.Join(dir, "s3.json")
	s.must(os.WriteFile(config, fmt.Appendf(nil, identities, adminSecret, s.AccessKey, s.SecretKey), 0o600))
	log, err := os.Create(filepath.Join(dir, "log"))
	s.must(err)
	cmd := exec.Command("weed", "-logtostderr", "server", "-dir", dir, "-ip", "127.0.0.1", "-ip.bind", "127.0.0.1",
		"-master.peers", "none", "-master.telemetry=false",
		"-volume.minFreeSpace", "0", "-s3", "-s3.config", config, "-s3.port.iceberg", "0",
		"-filer.localSocket", "filer.sock", "-s3.localSocket", "s3.sock")
	for i, service := range []string{"s3", "master", "volume", "filer"} {
		cmd.Args = append(cmd.Args, "-"+service+".port", ports[2*i], "-"+service+".port.grpc", ports[2*i+1])
	}
	// The variables of AWS would add an identity. By default, the first write
	// would wait for seven volumes.
	cmd.Env = []string{"HOME=" + dir, "TMPDIR=" + dir, "WEED_MASTER_VOLUME_GROWTH_COPY_1=1"}
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, log, log
	s.must(cmd.Start())
	s.process = cmd.Process
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	ended := make(chan struct{})
	go func() {
		_ = cmd.Wait() // its log has the reason
		cancel()
		close(ended)
	}()
	t.Cleanup(func() {
		_ = s.process.Kill() // it may have ended
		<-ended
		s.must(log.Close())
	})
	if err := s.createBucket(ctx, adminSecret); err != nil {
		text, _ := os.ReadFile(log.Name())
		t.Fatalf("SeaweedFS does not start: %v\n%s", err, text)
	}
	return s
}

// createBucket tries until the bucket exists and can store an object.
func (s *Server) createBucket(ctx context.Context, adminSecret string) error {
	c, err := minio.New(strings.TrimPrefix(s.Endpoint, "http://"), &minio.Options{
		Creds: credentials.NewStaticV4("admin", adminSecret, ""), Region: "us-east-1", MaxRetries: 1,
	})
	if err != nil {
		return err
	}
	for {
		_ = c.MakeBucket(ctx, BucketName, minio.MakeBucketOptions{}) // PutObject shows the result
		_, err := c.PutObject(ctx, BucketName, "first", strings.NewReader("x"), 1, minio.PutObjectOptions{})
		if err == nil {
			return c.RemoveObject(ctx, BucketName, "first", minio.RemoveObjectOptions{})
		}
		select {
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
			return err
		}
	}
}

// URL returns the URL of a prefix in the bucket, for s3.Open and --bucket.
func (s *Server) URL(prefix string) string {
	return "s3://" + BucketName + "/" + prefix + "?endpoint=" + s.Endpoint
}

// Env returns the credentials as variables for another process.
func (s *Server) Env() []string {
	return []string{"AWS_ACCESS_KEY_ID=" + s.AccessKey, "AWS_SECRET_ACCESS_KEY=" + s.SecretKey}
}

// Pause stops the process until [Server.Resume], so that all requests hang.
func (s *Server) Pause() { s.must(s.process.Signal(syscall.SIGSTOP)) }

// Resume ends a [Server.Pause].
func (s *Server) Resume() { s.must(s.process.Signal(syscall.SIGCONT)) }

func (s *Server) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// freePorts returns distinct ports below those of outgoing connections, so that
// no connection takes one before the server listens.
func freePorts(count int) (ports []string) {
	for len(ports) < count {
		port := fmt.Sprint(10_000 + mathrand.IntN(20_000))
		if l, err := net.Listen("tcp", "127.0.0.1:"+port); err == nil {
			defer func() { _ = l.Close() }() // nobody has connected
			ports = append(ports, port)
		}
	}
	return ports
}
