//go:build unix

// Command postgres is the driver with which the benchmark measures PostgreSQL,
// as a Go team would use it for a chat: each message is an INSERT with a unique
// operation ID. The first node is the primary, and a commit waits until one of
// two standbys has synced it. With the protocol NOTIFY, the INSERT also
// notifies the servers of the application, which need that to deliver the
// message.
//
// The programs of PostgreSQL must be on the PATH, or where Debian installs
// them.
package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"example.com/chat/examples/bench/internal/harness"
	"example.com/chat/examples/bench/peers/internal/pgserver"
)

// poolSize is the number of connections of each client. Four clients then stay
// below the default limit of 100, as a pool in front of PostgreSQL does.
const poolSize = 16

func main() {
	harness.Main(harness.Driver{StartNode: startNode, OpenStore: openStore, HasChildren: true})
}

// startNode starts a server, which ends when this process does.
func startNode(config harness.NodeConfig) (func(*harness.Usage), error) {
	o := pgserver.Options{
		Dir:      config.Dir(),
		Addr:     config.Addrs[config.Index].Main,
		Settings: []string{"synchronous_standby_names=ANY 1 (*)", "recovery_init_sync_method=syncfs"},
	}
	if config.Index > 0 {
		o.Primary = config.Addrs[0].Main
	}
	return nil, pgserver.Start(context.Background(), o)
}

// store is a [harness.Store]. All its clients use the primary, because a
// standby neither accepts writes nor delivers notifications.
type store struct {
	url      string
	notifies bool
}

func openStore(ctx context.Context, c *harness.Cluster) (harness.Store, error) {
	s := store{pgserver.URL(c.Addrs[0].Main), c.System.Protocol == harness.Notify}
	conn, err := pgx.Connect(ctx, s.url)
	if err != nil {
		return nil, err
	}
	_, err = conn.Exec(ctx, `create table messages (
		room int, id bigserial, operation text unique, sent timestamptz default now(), body text, primary key (room, id))`)
	return s, errors.Join(err, conn.Close(ctx))
}

func (store) Leader(context.Context) (int, error) { return 0, nil }

func (s store) Connect(ctx context.Context, _ int, _ []int) (harness.Client, error) {
	pool, err := pgxpool.New(ctx, fmt.Sprintf("%s&pool_min_conns=%d&pool_max_conns=%[2]d", s.url, poolSize))
	return client{s, pool}, err
}

// client is a [harness.Client].
type client struct {
	store
	pool *pgxpool.Pool
}

func (c client) Send(ctx context.Context, room int, text string) error {
	insert := `insert into messages (room, operation, body) values ($1, $2, $3) on conflict (operation) do nothing`
	if c.notifies {
		insert += ` returning pg_notify('chat', body)`
	}
	_, err := c.pool.Exec(ctx, insert, room, rand.Text(), text)
	return err
}

// Subscribe receives nothing unless the senders notify.
func (c client) Subscribe(ctx context.Context, _ int, onMessage func(text string)) error {
	conn, err := pgx.Connect(ctx, c.url)
	if err != nil {
		return err
	}
	if _, err := conn.Exec(ctx, "listen chat"); err != nil {
		return err
	}

	go func() { // ends with ctx
		for {
			n, err := conn.WaitForNotification(ctx)
			if err != nil {
				return
			}
			onMessage(n.Payload)
		}
	}()
	return nil
}

func (c client) Close() error {
	c.pool.Close()
	return nil
}
