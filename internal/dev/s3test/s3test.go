//go:build unix

// Package s3test starts real S3 servers for a test: MinIO and rclone, and with
// the build tag full also Garage and SeaweedFS. Such a test runs only with
// CHAT_S3=required, and then needs the programs in the PATH. .ci/run and make
// release-check install them:
//
//	PATH="$PWD/.bin/s3/bin:$PATH" CHAT_S3=required go test ./fsm/bucket/s3
package s3test

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/testport"
	"example.com/chat/internal/dev/testproc"
)

const (
	// BucketName is the name of the only bucket of a [Server].
	BucketName = "chat"
	// Region is the region of each [Server].
	Region = "us-east-1"
)

// startTimeout limits the start of a server. It does not assert anything about
// speed.
const startTimeout = 2 * time.Minute

// portsEach is the number of ports that a server may need.
const portsEach = 8

// Server is a process of an S3 server on loopback, with one empty bucket.
type Server struct {
	// Name is "MinIO", "rclone", "Garage" or "SeaweedFS".
	Name string
	// Endpoint is the URL of the S3 service, such as http://127.0.0.1:12345.
	Endpoint string
	// AccessKey and SecretKey may get, put, delete and list objects.
	AccessKey, SecretKey string

	t       testing.TB
	dir     string
	ports   []string // the first is that of the endpoint
	process *testproc.Process
}

// Run calls f for each server in a parallel subtest, as soon as that server
// stores objects. The variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY
// have the credentials of all servers, so t must not be parallel. Run skips the
// test unless CHAT_S3 is "required".
func Run(t *testing.T, f func(*testing.T, *Server)) {
	t.Helper()
	keys := setCredentials(t)
	used := programs[:heavy.Choose(2, len(programs))]
	for _, p := range used {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			f(t, start(t, p, keys))
		})
	}
}

// StartMinIO is [Run] for a test that needs only one server.
func StartMinIO(t *testing.T) *Server {
	t.Helper()
	return start(t, programs[0], setCredentials(t))
}

// StartMinIOWithoutEnv is [StartMinIO] for a parallel test. It sets no
// variables, so the test passes the credentials on by itself.
func StartMinIOWithoutEnv(t *testing.T) *Server {
	t.Helper()
	return start(t, programs[0], newCredentials(t))
}

type keyPair struct{ access, secret string }

func setCredentials(t *testing.T) keyPair {
	t.Helper()
	keys := newCredentials(t)
	t.Setenv("AWS_ACCESS_KEY_ID", keys.access)
	t.Setenv("AWS_SECRET_ACCESS_KEY", keys.secret)
	return keys
}

func newCredentials(t *testing.T) keyPair {
	t.Helper()
	if os.Getenv("CHAT_S3") != "required" {
		t.Skip("needs real S3 servers; set CHAT_S3=required")
	}
	return keyPair{"GK" + randomHex(12), randomHex(32)} // as Garage demands
}

// start starts the process, which ends with the test.
func start(t *testing.T, p program, keys keyPair) *Server {
	s := &Server{
		Name:      p.name,
		AccessKey: keys.access,
		SecretKey: keys.secret,
		t:         t,
		dir:       t.TempDir(),
	}
	for range portsEach {
		s.ports = append(s.ports, testport.One(t))
	}
	s.Endpoint = "http://" + s.addr(0)

	log, err := os.Create(filepath.Join(s.dir, "log"))
	s.must(err)
	cmd := p.command(s)
	cmd.Stdout = log
	cmd.Stderr = log
	s.process = testproc.Start(t, cmd)
	s.must(log.Close()) // the process has its own descriptor

	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	go func() {
		_ = s.process.Wait() // its log has the reason
		cancel()
	}()

	if err := s.createBucket(ctx, p); err != nil {
		text, _ := os.ReadFile(log.Name())
		s.t.Fatalf("%s does not start: %v\n%s", s.Name, err, text)
	}
	return s
}

// command returns a command in the directory of the server. It inherits no
// variables, because those of AWS would add an identity to SeaweedFS.
func (s *Server) command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(name, args...)
	cmd.Dir = s.dir
	cmd.Env = []string{"HOME=" + s.dir, "TMPDIR=" + s.dir}
	return cmd
}

func (s *Server) addr(i int) string { return "127.0.0.1:" + s.ports[i] }

// createBucket tries until the bucket exists and can store an object.
func (s *Server) createBucket(ctx context.Context, p program) error {
	c, err := minio.New(s.addr(0), &minio.Options{
		Creds:      credentials.NewStaticV4(s.AccessKey, s.SecretKey, ""),
		Region:     Region,
		MaxRetries: 1,
	})
	if err != nil {
		return err
	}

	for {
		p.makeBucket(ctx, s, c)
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

func randomHex(size int) string {
	data := make([]byte, size)
	_, _ = rand.Read(data) // never fails
	return hex.EncodeToString(data)
}
