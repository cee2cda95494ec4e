// Command slackhook accepts incoming webhooks in the format of Slack, and sends
// them to a cluster as one account. Package rpc/slackhook describes the
// requests.
//
//	./standalone admin create-account alerts --kind bot
//	./standalone admin create-token alerts
//	CHAT_TOKEN=... go run ./examples/slackhook --hooks hooks.json
//
// The file lists the hooks. Each has a new secret, such as the output of
// "openssl rand -hex 16". The room is # and the name of a public room, or the
// ID of a room to which the account is invited. The account joins at the start.
//
//	[{"token": "SECRET", "room": "#ops"}]
//
// Give the tool http://localhost:8090/SECRET in place of the URL of Slack, for
// example as api_url in the slack_configs of Alertmanager. For tools on other
// machines, add a proxy with TLS that does not log paths.
package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/spf13/pflag"
	"go.uber.org/zap"

	"example.com/chat/examples/internal/connect"
	"example.com/chat/internal/base/textinput"
	"example.com/chat/rpc/client"
	"example.com/chat/rpc/slackhook"
)

func main() {
	if err := run(context.Background()); err != nil {
		fmt.Fprintln(os.Stderr, "slackhook:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context) (err error) {
	var cluster connect.Flags
	cluster.Add(pflag.CommandLine)
	file := pflag.String("hooks", "hooks.json", "a `file` such as [{\"token\": \"SECRET\", \"room\": \"#ops\"}]")
	address := pflag.String("listen", "localhost:8090", "the `address` for the webhooks")
	pflag.Parse()

	logger, err := zap.NewProduction()
	if err != nil {
		return err
	}
	c, err := cluster.Dial(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()

	hooks, err := joinRooms(ctx, c, *file)
	if err != nil {
		return err
	}
	handler, err := slackhook.NewHandler(c, logger, hooks...)
	if err != nil {
		return err
	}

	logger.Info("serving webhooks", zap.String("address", *address), zap.Int("hooks", len(hooks)))
	server := &http.Server{Addr: *address, Handler: handler, ReadTimeout: 30 * time.Second, MaxHeaderBytes: 16 << 10}
	return server.ListenAndServe()
}

// joinRooms joins the rooms in a file, and returns their hooks.
func joinRooms(ctx context.Context, c *client.Client, file string) (hooks []slackhook.Hook, _ error) {
	data, err := textinput.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("--hooks: %w", err)
	}
	var entries []struct{ Token, Room string }
	if err := textinput.Unmarshal(data, &entries); err != nil {
		return nil, fmt.Errorf(`%s: %w; want [{"token": "SECRET", "room": "#ops"}]`, file, err)
	}

	for _, e := range entries {
		join := c.AcceptInvitation
		name, isPublic := strings.CutPrefix(e.Room, "#")
		if isPublic {
			join = c.JoinRoom
		}
		room, err := join(ctx, name)
		if err != nil {
			return nil, fmt.Errorf("%s: join %q: %w", file, e.Room, err)
		}
		hooks = append(hooks, slackhook.Hook{Name: e.Room, Token: e.Token, To: client.ToRoom(room.ID)})
	}
	return hooks, nil
}
