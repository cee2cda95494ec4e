//go:build unix

// Command ejabberd is the driver with which the benchmark measures Debian's
// package of the XMPP server ejabberd. Its rooms are group chats (XEP-0045)
// with an archive (XEP-0313) in PostgreSQL, which syncs each message before its
// delivery. Users are anonymous, and have no rate limits.
//
// The driver starts both servers itself, on loopback. The Erlang node has no
// name, so it starts no epmd and has no port for other nodes.
package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"

	"example.com/chat/examples/bench/internal/harness"
	"example.com/chat/examples/bench/peers/internal/pgserver"
)

// These are paths of Debian's package.
const (
	schemaFile     = "/usr/share/ejabberd/sql/pg.sql"
	libraryPattern = "/usr/lib/*/ejabberd-*"
)

// configFormat takes the certificate, the port for clients, and the port of
// PostgreSQL.
const configFormat = `
hosts: [localhost]
loglevel: critical
certfiles: [%q]
acme: {auto: false}
listen: [{port: %s, ip: 127.0.0.1, module: ejabberd_c2s, tls: true, backlog: 1024}]
auth_method: [anonymous]
anonymous_protocol: sasl_anon
s2s_access: none
sql_type: pgsql
sql_server: 127.0.0.1
sql_port: %s
sql_database: postgres
sql_username: postgres
modules:
  mod_mam: {db_type: sql}
  mod_muc: {history_size: 0, default_room_options: {mam: true, persistent: true}}
`

func main() {
	harness.Main(harness.Driver{StartNode: startNode, OpenMessenger: openMessenger, HasChildren: true})
}

// startNode starts PostgreSQL on the second address, and ejabberd on the main
// address. Both end when this process does.
func startNode(config harness.NodeConfig) (func(*harness.Usage), error) {
	ctx := context.Background()
	addrs := config.Addrs[config.Index]
	dir := config.Dir()
	if err := startDatabase(ctx, dir+"-archive", addrs.Second); err != nil {
		return nil, err
	}
	if err := writeConfig(dir, addrs); err != nil {
		return nil, err
	}

	libraries, _ := filepath.Glob(libraryPattern) // fails only for a bad pattern
	if len(libraries) == 0 {
		return nil, fmt.Errorf("%s does not exist: install Debian's ejabberd", libraryPattern)
	}

	// Busy waiting would take the CPUs from PostgreSQL and the clients.
	server := exec.Command("erl", "-noinput", "+sbwt", "none", "+sbwtdcpu", "none", "+sbwtdio", "none",
		"-kernel", "logger_level", "critical", "-mnesia", "dir", strconv.Quote(filepath.Join(dir, "mnesia")),
		"-s", "ejabberd")
	server.Dir = dir
	server.Env = append(os.Environ(),
		"ERL_LIBS="+filepath.Dir(libraries[0]),
		"EJABBERD_CONFIG_PATH="+filepath.Join(dir, "config.yml"),
		"EJABBERD_LOG_PATH="+filepath.Join(dir, "log"))
	server.Stderr = os.Stderr
	if err := harness.StartChild(server, syscall.SIGKILL); err != nil {
		return nil, err
	}

	return nil, harness.Retry(ctx, 5*time.Second, func(ctx context.Context) error {
		conn, err := dialTLS(ctx, addrs.Main)
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

func startDatabase(ctx context.Context, dir, addr string) error {
	schema, err := os.ReadFile(schemaFile)
	if err != nil {
		return err
	}
	if err := pgserver.Start(ctx, pgserver.Options{Dir: dir, Addr: addr}); err != nil {
		return err
	}

	conn, err := pgx.Connect(ctx, pgserver.URL(addr))
	if err != nil {
		return err
	}
	_, err = conn.Exec(ctx, string(schema))
	return errors.Join(err, conn.Close(ctx))
}

// writeConfig creates the directory of ejabberd.
func writeConfig(dir string, addrs harness.NodeAddrs) error {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	certificate := filepath.Join(dir, "certificate.pem")
	if err := harness.WriteCertificate(certificate); err != nil {
		return err
	}

	_, port, _ := net.SplitHostPort(addrs.Main) // the harness has valid addresses
	_, databasePort, _ := net.SplitHostPort(addrs.Second)
	config := fmt.Appendf(nil, configFormat, certificate, port, databasePort)
	return os.WriteFile(filepath.Join(dir, "config.yml"), config, 0o600)
}

func dialTLS(ctx context.Context, addr string) (net.Conn, error) {
	dialer := tls.Dialer{Config: harness.ClientTLS()}
	dialer.Config.ServerName = "localhost"
	return dialer.DialContext(ctx, "tcp", addr)
}
