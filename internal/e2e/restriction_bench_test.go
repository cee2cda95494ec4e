package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"example.com/chat/internal/base/sysinfo"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// BenchmarkModeration measures the calls of moderation on one node in memory,
// through Go and HTTP. A room of size n has n muted users and n messages.
func BenchmarkModeration(b *testing.B) {
	for _, size := range []int{1000, 10_000} {
		ctx := b.Context()
		node := chattest.New(b, 1, withBackend(nil)...).Leader()
		app := node.Admin()
		handler := node.Handler("/")
		world := newWorld(b, app)
		for i := range size {
			must.Get(app.Mute(ctx, world, fmt.Sprint("user", i), time.Hour, "spam"))
			must.Get(app.PostAs(ctx, "ann", client.ToRoom(world), client.Draft{Text: "hello"}))
		}
		must.Get(app.PostAs(ctx, "eve", client.ToRoom(world), client.Draft{Text: "spam"}))

		inWorld := `{"roomId": "` + world + `", `
		for _, call := range []struct {
			name         string
			inGo         func()
			method, body string
		}{
			{
				"Mute", func() { must.Get(app.Mute(ctx, world, "eve", time.Hour, "spam")) },
				"AdminService/Restrict", inWorld + `"user": "eve", "kind": "RESTRICTION_KIND_MUTE", "duration": "3600s"}`,
			},
			{
				"Ban", func() { must.Get(app.Ban(ctx, world, "troll", time.Hour, "spam")) },
				"AdminService/Restrict", inWorld + `"user": "troll", "kind": "RESTRICTION_KIND_BAN", "duration": "3600s"}`,
			},
			{
				"ListRestrictions", func() { must.Get(app.ListRestrictions(ctx, &adminpb.ListRestrictionsRequest{RoomId: world})) },
				"AdminService/ListRestrictions", inWorld + `"pageSize": 50}`,
			},
			{
				"DeleteRecent", func() { must.Get(app.DeleteRecent(ctx, world, "eve", time.Hour)) },
				"AdminService/DeleteMessages", inWorld + `"user": "eve", "maxAge": "3600s"}`,
			},
			{
				"EnsureRoom", func() {
					must.Get(app.EnsureRoom(ctx, admin.Room{Key: "world", DeleteAfter: time.Hour, MustExist: true}))
				},
				"HostService/EnsureRoom", `{"key": "world", "deleteAfter": "3600s", "mustExist": true}`,
			},
		} {
			b.Run(fmt.Sprintf("%s/Go/%d", call.name, size), func(b *testing.B) {
				repeatWithCPUTime(b, call.inGo)
			})
			b.Run(fmt.Sprintf("%s/HTTP/%d", call.name, size), func(b *testing.B) {
				repeatWithCPUTime(b, func() {
					if response := postAsHost(handler, call.method, call.body); strings.Contains(response, `"code"`) {
						b.Fatal(response)
					}
				})
			})
		}
		node.Stop()
	}
}

// repeatWithCPUTime runs the loop of a benchmark, and reports the CPU time of the
// process for each call.
func repeatWithCPUTime(b *testing.B, call func()) {
	start := sysinfo.CPUTime()
	for b.Loop() {
		call()
	}
	b.ReportMetric(float64(sysinfo.CPUTime()-start)/float64(b.N), "cpu-ns/op")
}
