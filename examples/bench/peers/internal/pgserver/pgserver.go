//go:build unix

// Package pgserver starts PostgreSQL for a driver. Its programs must be on the
// PATH, or where Debian installs them.
package pgserver

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"

	"example.com/chat/examples/bench/internal/harness"
)

// Options describes a server.
type Options struct {
	Dir      string   // must not exist
	Addr     string   // host:port
	Primary  string   // the address of the primary, if the server is a standby
	Settings []string // name=value
}

// Start returns when a new server accepts clients. The server ends with the
// node in this process.
func Start(ctx context.Context, o Options) error {
	if _, err := exec.LookPath(findProgram("initdb")); err != nil {
		return fmt.Errorf("install PostgreSQL, or leave it out with -only: %w", err)
	}
	owner, err := prepareDir(o.Dir)
	if err != nil {
		return err
	}

	command := func(name string, args ...string) *exec.Cmd {
		cmd := exec.Command(findProgram(name), append(args, "-D", o.Dir)...)
		cmd.Dir = "/"
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: owner}
		return cmd
	}

	err = harness.Retry(ctx, time.Minute, func(context.Context) error {
		cmd := command("initdb", "--no-sync", "--auth=trust", "--username=postgres", "--no-locale")
		if o.Primary != "" { // this fails until the primary runs
			cmd = command("pg_basebackup", "--no-sync", "--write-recovery-conf", "--checkpoint=fast", "-d", URL(o.Primary))
		}
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w: %s", cmd, err, out)
		}
		return nil
	})
	if err != nil {
		return err
	}

	host, port, _ := net.SplitHostPort(o.Addr)
	args := []string{"-h", host, "-p", port, "-k", ""}
	for _, setting := range o.Settings {
		args = append(args, "-c", setting)
	}
	if err := harness.StartChild(command("postgres", args...), syscall.SIGQUIT); err != nil {
		return err
	}

	return harness.Retry(ctx, time.Second, func(ctx context.Context) error {
		conn, err := pgx.Connect(ctx, URL(o.Addr))
		if err != nil {
			return err
		}
		return conn.Close(ctx)
	})
}

func findProgram(name string) string {
	if installed, _ := filepath.Glob("/usr/lib/postgresql/*/bin/" + name); len(installed) > 0 {
		return installed[len(installed)-1]
	}
	return name
}

// prepareDir creates a data directory, and returns its owner if that is not the
// current user. PostgreSQL does not run as root.
func prepareDir(dir string) (*syscall.Credential, error) {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, err
	}
	if os.Getuid() != 0 {
		return nil, nil
	}

	nobody, err := user.Lookup("nobody")
	if err != nil {
		return nil, err
	}
	uid, uidErr := strconv.Atoi(nobody.Uid)
	gid, gidErr := strconv.Atoi(nobody.Gid)
	chownErr := os.Chown(dir, uid, gid)
	return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}, errors.Join(uidErr, gidErr, chownErr)
}

// URL returns the connection string for the server at an address.
func URL(addr string) string { return "postgres://postgres@" + addr + "/postgres?sslmode=disable" }
