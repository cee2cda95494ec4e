package e2e

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"go.uber.org/zap/zaptest/observer"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// TestAudit_Reads covers the ways to users' data that TestAdmin does not: a
// tool with the cluster secret, a failed call, and a reported file.
func TestAudit_Reads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		core, logs := observer.New(zap.InfoLevel)
		c := chattest.New(t, 1, withLogger(core))
		ctx := t.Context()
		n := c.Nodes[0]
		alice := c.Client("alice")
		bob := c.Client("bob")
		olga := c.Client("olga")
		tool := must.Get(admin.Dial(ctx, admin.Options{
			Addresses:     []string{n.Addr},
			ClusterSecret: n.Options.ClusterSecret,
			Dial:          c.Dialer("laptop"),
			Operator:      "olga",
		}))
		defer func() { _ = tool.Close() }()

		expectLine := func(method, subject string) {
			t.Helper()
			lines := logs.FilterMessage("an operator has called " + method).All()
			if len(lines) != 1 {
				t.Fatalf("%s has %d lines, want 1", method, len(lines))
			}
			got := fmt.Sprintf("%s", lines[0].ContextMap())
			isComplete := strings.Contains(got, ":olga") && strings.Contains(got, subject)
			if !isComplete || strings.Contains(got, "secret") || len(got) > 1000 {
				t.Errorf("%s: got %s, want a short line with %s and no secret", method, got, subject)
			}
		}

		file := must.Get(alice.Upload(ctx, strings.NewReader("secret"), client.UploadOptions{Name: "secret"}))
		sent := must.Get(alice.Send(ctx, client.ToUser("bob"), client.Draft{Attachments: []client.Attachment{file}}))
		room := client.ToRoom(sent.RoomID)

		collect(t, n.Admin().History(ctx, room, client.Query{})) // the application is not an operator
		collect(t, tool.History(ctx, room, client.Query{}))
		expectLine("ReadMessages", sent.RoomID)
		must.Get(tool.Post(ctx, client.ToRoom(sent.RoomID), client.Draft{Text: "secret"}))
		expectLine("Post", sent.RoomID)
		_, err := tool.ListRooms(ctx, &adminpb.ListRoomsRequest{User: strings.Repeat("x", 5000)})
		expectError(t, err, client.ErrNoSuchUser)
		expectLine("ListRooms", "error:")

		must.Do(bob.Report(ctx, sent.RoomID, sent.Seq, "rude"))
		must.Get(tool.UpdateAccount(ctx, &adminpb.UpdateAccountRequest{User: "olga", Operator: new(true)}))
		for _, reader := range []*client.Client{bob, olga} {
			must.Get(newFileCaller(t, c, n, reader).download(file.URI, 0))
		}
		expectLine("DownloadFile", file.URI)

		// An erasure removes the note from the report, but not from a log.
		_, _ = tool.ResolveReport(ctx, &adminpb.ResolveReportRequest{ReportId: "unknown", Resolution: "secret"})
		expectLine("ResolveReport", "unknown")
		expectError(t, tool.Download(ctx, "https://chat.example/files/1?token=secret", io.Discard), client.ErrNoSuchFile)
		expectLine("ReadFile", "error:")
	})
}

// TestAudit_Sampling gives the node a logger that samples like zap's production
// logger. Each call still has a line, and a line counts what it omits.
func TestAudit_Sampling(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		core, logs := observer.New(zap.InfoLevel)
		c := chattest.New(t, 1, withLogger(zapcore.NewSamplerWithOptions(core, time.Second, 100, 100)))
		host := c.Nodes[0].Admin()

		for range 300 {
			must.Get(host.ListRooms(t.Context(), &adminpb.ListRoomsRequest{}))
		}
		lines := logs.FilterMessage("an operator has called ListRooms").All()
		assert.Equal(t, 300, len(lines))
		assert.NotContains(t, fmt.Sprint(lines[0].ContextMap()), "omitted")

		_, _ = host.ExportRooms(t.Context(), &adminpb.ExportRoomsRequest{RoomIds: make([]string, 237)})
		_, _ = host.ImportMessages(t.Context(), &adminpb.ImportMessagesRequest{
			Messages:     []*adminpb.ImportedMessage{{}, {}},
			DisplayNames: map[string]string{"ann": "Ann"},
		})
		for method, want := range map[string]string{
			"ExportRooms":    "map[roomIds:137]",
			"ImportMessages": "map[displayNames:1 messages:2]",
		} {
			line := logs.FilterMessage("an operator has called " + method).All()[0]
			assert.Equal(t, want, fmt.Sprint(line.ContextMap()["omitted"]))
		}
	})
}
