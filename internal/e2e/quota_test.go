package e2e

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/oklog/ulid/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"example.com/chat"
	"example.com/chat/fsm/bucket"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/need"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

var longDraft = client.Draft{Text: strings.Repeat("x", 16<<10)}

// sendUntilRejected sends long texts and returns their number and the first
// error. The client waits if it exceeds a rate limit.
func sendUntilRejected(ctx context.Context, from *client.Client, to client.Target) (sent int, err error) {
	for ; err == nil; sent++ {
		_, err = from.Send(ctx, to, longDraft)
	}
	return sent - 1, err
}

// forwardedFor is a proxy that gives each call the client address that is
// current at its time.
type forwardedFor struct{ atomic.Pointer[netip.Addr] }

func (f *forwardedFor) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	return map[string]string{"x-forwarded-for": f.Load().String()}, nil
}

func (*forwardedFor) RequireTransportSecurity() bool { return false }

func (f *forwardedFor) option() chattest.Option {
	return chattest.WithClient(client.WithPerRPCCredentials(f))
}

var trustProxies = chattest.WithOptions(func(_ int, o *chat.Options) { o.TrustedProxies = []string{"127.0.0.1"} })

// TestQuota_Flood lets eve send long texts with the default limits. She must be
// rejected before 128 MiB, while others still send. An operator finds her, and
// she can continue after a deletion or with a higher quota.
func TestQuota_Flood(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		c := chattest.New(t, 1, chattest.WithOptions(
			func(_ int, o *chat.Options) { o.Limits = chat.Limits{} }))
		eve := c.Client("eve")
		alice := c.Client("alice")
		operator := c.Leader().Admin()

		quota := must.Get(eve.Settings(ctx)).QuotaBytes
		if quota != 100<<20 {
			t.Fatalf("the default quota is %d", quota)
		}
		if heavy.Choose(true, false) {
			quota = 1 << 20
			must.Get(operator.UpdateSettings(ctx, &adminpb.UpdateSettingsRequest{QuotaBytes: &quota}))
		}

		room := must.Get(eve.CreateRoom(ctx, "eve")).ID
		sent, err := sendUntilRejected(ctx, eve, client.ToRoom(room))
		if stored := int64(sent) << 14; stored > quota || stored < quota*9/10 {
			t.Errorf("eve has stored %d bytes", stored)
		}
		if !errors.Is(err, client.ErrQuotaExceeded) || !strings.Contains(err.Error(), "delete messages") {
			t.Fatalf("got %v", err)
		}

		must.Get(alice.Send(ctx, client.ToUser("eve"), longDraft))
		largest := must.Get(operator.ListLargestAccounts(ctx, &adminpb.ListLargestAccountsRequest{})).Accounts
		if len(largest) != 2 || largest[0].Account.Name != "eve" || largest[0].StoredBytes < quota*9/10 {
			t.Errorf("the largest accounts are %v", largest)
		}

		must.Do(eve.Delete(ctx, room, 1, 2))
		if sent, _ := sendUntilRejected(ctx, eve, client.ToRoom(room)); sent < 1 || sent > 2 {
			t.Errorf("eve has sent %d messages after she has deleted two", sent)
		}

		host := must.Get(c.Leader().Client(ctx, "system"))
		defer host.Close()
		must.Get(operator.UpdateSettings(ctx, &adminpb.UpdateSettingsRequest{QuotaBytes: new(int64(1))}))
		must.Get(host.Send(ctx, client.ToUser("eve"), longDraft))
		must.Get(operator.UpdateAccount(ctx, &adminpb.UpdateAccountRequest{User: "eve", QuotaBytes: new(2 * quota)}))
		must.Get(eve.Send(ctx, client.ToRoom(room), longDraft))
	})
}

// TestQuota_Pools lets the guests of one address send through a follower. They
// must have the rate limit and the quota of two accounts, and must not hinder a
// guest from another address.
func TestQuota_Pools(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		const quota = 256 << 10
		const rate = 16 << 10
		var address forwardedFor
		address.Store(new(netip.MustParseAddr("203.0.113.7")))
		ctx := t.Context()
		c := chattest.New(t, 2, address.option(), trustProxies, chattest.WithOptions(
			func(_ int, o *chat.Options) { o.Limits.MessageBytesPerSecond = rate }))
		must.Get(c.Leader().Admin().UpdateSettings(ctx, &adminpb.UpdateSettingsRequest{
			GuestsAllowed: new(true),
			QuotaBytes:    new(int64(quota)),
		}))

		room := createGuestRoom(ctx, c.Client("alice"))
		newGuest := func() *client.Client {
			guest := c.Dial(c.Others(c.Leader())...)
			must.Get(guest.LoginAsGuest(ctx, ""))
			must.Get(guest.JoinRoom(ctx, "lobby"))
			return guest
		}

		start := time.Now()
		total := 0
		for range 10 {
			guest := newGuest()
			for range 4 { // less than the burst of one account
				if _, err := guest.Send(ctx, client.ToRoom(room), longDraft); err == nil {
					total += len(longDraft.Text)
				} else {
					expectError(t, err, client.ErrQuotaExceeded)
				}
			}
		}

		if total <= quota || total > 2*quota {
			t.Errorf("the guests have stored %d bytes", total)
		}
		if d := time.Since(start); d < time.Duration(total/(2*rate)-5)*time.Second {
			t.Errorf("the guests have sent %d bytes in %v", total, d)
		}

		address.Store(new(netip.MustParseAddr("203.0.113.8")))
		must.Get(newGuest().Send(ctx, client.ToRoom(room), longDraft))
	})
}

// TestQuota_Rejections lets guests of one address retry 60 rejected sends at a
// time. Each attempt takes CPU time, so after a burst they must get only about
// 80 attempts a second.
func TestQuota_Rejections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		c := chattest.New(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) {
			o.Limits = chat.Limits{MessagesPerSecond: 10, RegistrationsPerHour: -1}
		}))
		must.Get(c.Leader().Admin().UpdateSettings(ctx, &adminpb.UpdateSettingsRequest{GuestsAllowed: new(true)}))
		room := createGuestRoom(ctx, c.Client("alice"))
		var senders []func(context.Context) error
		for range 6 {
			senders = append(senders, newFlooder(t, c, c.Leader(), room, "x"))
		}

		flood, stop := context.WithTimeout(ctx, 2*time.Second)
		defer stop()
		var attackers sync.WaitGroup
		var rejected atomic.Int64
		for _, send := range slices.Repeat(senders, 10) {
			attackers.Go(func() {
				for flood.Err() == nil {
					if send(flood) != nil {
						rejected.Add(1)
					}
				}
			})
		}
		attackers.Wait()

		if n := rejected.Load(); n < 100 || n > 500 {
			t.Errorf("%d calls were rejected in two seconds", n)
		}
	})
}

func createGuestRoom(ctx context.Context, owner *client.Client) string {
	room := must.Get(owner.CreateRoom(ctx, "lobby")).ID
	return must.Get(owner.UpdateRoom(ctx, room, client.RoomUpdate{Rules: &client.Rules{GuestsAllowed: true}})).ID
}

// TestQuota_LowDisk restarts a node with a reserve of which only three quarters
// are free. It expects that a large account is rejected and can delete, and
// that a small account still sends.
func TestQuota_LowDisk(t *testing.T) {
	heavy.Only(t)
	disk := must.Get(vfs.Default.GetDiskUsage(t.TempDir()))
	if disk.AvailBytes < 4<<30 {
		need.System(t, errors.New("below 4 GiB, other tests could change the free space too much"))
	}

	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		c := chattest.New(t, 1, chattest.OnDisk())
		n := c.Nodes[0]
		eve := c.Client("eve")
		alice := c.Client("alice")
		room := must.Get(eve.CreateRoom(ctx, "eve")).ID
		for range 300 {
			must.Get(eve.Send(ctx, client.ToRoom(room), longDraft))
		}
		must.Get(eve.React(ctx, room, 1, "👍"))

		n.Stop()
		n.Options.MinFreeDisk = int64(disk.AvailBytes / 3 * 4)
		n.Restart()
		c.Until("the largest accounts are rejected", func() bool {
			return strings.Contains(findingText(n, "LOW_DISK"), "KiB or more")
		})

		_, err := sendUntilRejected(ctx, eve, client.ToRoom(room))
		expectError(t, err, client.ErrNoSpace)
		must.Get(alice.Send(ctx, client.ToUser("eve"), client.Draft{Text: "hello"}))
		must.Get(eve.RemoveReaction(ctx, room, 1, "👍"))
		must.Do(eve.Delete(ctx, room, 1))
	})
}

// BenchmarkFlood measures the sends of alice on three nodes with real disks,
// first alone and then during a flood. The attackers ignore RetryInfo, and use
// the CPUs of the nodes. One operation is a send in each of the phases:
//
//	go test ./internal/e2e -run '^$' -bench Flood -benchtime 1000x
func BenchmarkFlood(b *testing.B) {
	b.Run("300 guests, short texts", func(b *testing.B) { benchmarkFlood(b, 300, 1, "x") })
	b.Run("300 guests, 16 KiB", func(b *testing.B) { benchmarkFlood(b, 300, 1, longDraft.Text) })
	b.Run("one account, 16 KiB", func(b *testing.B) { benchmarkFlood(b, 1, 64, longDraft.Text) })
}

// benchmarkFlood lets each of the guests make a number of calls at a time.
func benchmarkFlood(b *testing.B, guests, calls int, text string) {
	var address forwardedFor
	address.Store(new(netip.MustParseAddr("203.0.113.7")))
	ctx := b.Context()
	c := chattest.New(b, 3, chattest.OnDisk(), address.option(), trustProxies, chattest.WithOptions(
		func(_ int, o *chat.Options) { o.Limits = chat.Limits{RegistrationsPerHour: -1} }))
	must.Get(c.Leader().Admin().UpdateSettings(ctx, &adminpb.UpdateSettingsRequest{GuestsAllowed: new(true)}))
	alice := c.Client("alice", c.Others(c.Leader())[0])
	room := createGuestRoom(ctx, alice)
	var senders []func(context.Context) error
	for i := range guests {
		senders = append(senders, newFlooder(b, c, c.Nodes[i%len(c.Nodes)], room, text))
	}

	measure := func() (p99 time.Duration, failed int) {
		var times []time.Duration
		ticker := time.NewTicker(time.Second / 40) // below the rate limit of an account
		defer ticker.Stop()
		for b.N > len(times) {
			<-ticker.C
			start := time.Now()
			if _, err := alice.Send(ctx, client.ToUser("alice"), client.Draft{Text: "hello"}); err != nil {
				failed++
			}
			times = append(times, time.Since(start))
		}
		slices.Sort(times)
		return times[len(times)*99/100], failed
	}
	quiet, _ := measure()

	flood, stop := context.WithCancel(ctx)
	var attackers sync.WaitGroup
	var accepted atomic.Int64
	for _, send := range slices.Repeat(senders, calls) {
		attackers.Go(func() {
			for flood.Err() == nil {
				if send(flood) == nil {
					accepted.Add(1)
				}
			}
		})
	}

	start := time.Now()
	loud, failed := measure()
	b.ReportMetric(float64(accepted.Load())/time.Since(start).Seconds(), "flood-msgs/s")
	stop()
	attackers.Wait()

	b.ReportMetric(0, "ns/op")
	b.ReportMetric(quiet.Seconds()*1000, "quiet-p99-ms")
	b.ReportMetric(loud.Seconds()*1000, "flood-p99-ms")
	b.ReportMetric(float64(loud)/float64(quiet), "p99-ratio")
	b.ReportMetric(float64(failed), "failed-sends")
}

// newFlooder creates a guest with a connection of its own, and returns a
// function that sends one text without retries.
func newFlooder(
	b testing.TB, c *chattest.Cluster, n *chattest.Node, room, text string,
) func(context.Context) error {
	conn := must.Get(grpc.NewClient("passthrough:///"+n.Addr,
		grpc.WithContextDialer(c.Dialer("attacker")), grpc.WithTransportCredentials(insecure.NewCredentials())))
	b.Cleanup(func() { must.Do(conn.Close()) })

	guest := must.Get(chatpb.NewAccountServiceClient(conn).CreateGuest(b.Context(), &chatpb.CreateGuestRequest{}))
	login := metadata.Pairs("authorization", "Bearer "+guest.Token)
	must.Get(chatpb.NewRoomServiceClient(conn).JoinRoom(metadata.NewOutgoingContext(b.Context(), login),
		&chatpb.JoinRoomRequest{OperationId: ulid.Make().String(), Room: &chatpb.JoinRoomRequest_Name{Name: "lobby"}}))

	target := &chatpb.Target{To: &chatpb.Target_RoomId{RoomId: room}}
	return func(ctx context.Context) error {
		_, err := chatpb.NewMessageServiceClient(conn).Send(metadata.NewOutgoingContext(ctx, login),
			&chatpb.SendRequest{OperationId: ulid.Make().String(), Target: target, Text: text})
		return err
	}
}

// TestQuota_FullBucket gives a node with free space a directory bucket whose
// disk is below the reserve. It expects that only uploads fail.
func TestQuota_FullBucket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) {
			o.Bucket = must.Get(bucket.OpenDir(t.TempDir()))
			o.MinFreeDisk = 1 << 60 // the data directory is in memory, and has no size
		}))
		eve := c.Client("eve")

		_, err := eve.Upload(t.Context(), strings.NewReader("photo"), client.UploadOptions{})
		expectError(t, err, client.ErrNoSpace)
		assert.Contains(t, err.Error(), "the bucket has no space")
		must.Get(eve.Send(t.Context(), client.ToUser("eve"), client.Draft{Text: "hello"}))
	})
}
