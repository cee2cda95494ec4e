package membership

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/peer/nodeinfo"
)

var fourServers = []nodeinfo.Server{
	{ID: "a", ServerID: "a", Voter: true},
	{ID: "b", ServerID: "b", Voter: true},
	{ID: "c", ServerID: "c", Voter: true},
	{ID: "d", ServerID: "d"},
}

// probeFunc responds to the calls of Probe.
type probeFunc struct {
	Peers
	probe func(ctx context.Context, id string) (nodeinfo.Info, error)
}

func (p probeFunc) Probe(ctx context.Context, id, _ string) (nodeinfo.Info, error) {
	return p.probe(ctx, id)
}

// newServerOfFour returns one of fourServers, whose leader is "a".
func newServerOfFour(id string, probe func(context.Context, string) (nodeinfo.Info, error)) *Membership {
	return New(Options{
		Self:         nodeinfo.Info{ID: id, ServerID: id, MaxVoters: 5},
		Raft:         &promotingRaft{fakeServers: fakeServers{servers: fourServers}},
		Peers:        probeFunc{probe: probe},
		Store:        &memoryStore{},
		AddressBook:  NewAddressBook(),
		Logger:       zap.NewNop(),
		StallTimeout: 3 * time.Second,
	})
}

// TestAwaitHandover checks how long a draining node waits for each response of
// the leader.
func TestAwaitHandover(t *testing.T) {
	for name, tt := range map[string]struct {
		mayStop  []string
		probeErr error
		want     error
		after    time.Duration
	}{
		"it may stop":           {[]string{"b"}, nil, nil, 0},
		"only another may stop": {[]string{"c"}, nil, errHandoverTimeout, handoverTimeout},
		"there is no response":  {nil, errLost, chaterr.ErrNoLeader, 3 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newServerOfFour("b", func(context.Context, string) (nodeinfo.Info, error) {
					return nodeinfo.Info{MayStop: tt.mayStop}, tt.probeErr
				})

				start := time.Now()
				assert.IsError(t, m.AwaitHandover(t.Context()), tt.want)
				assert.Equal(t, tt.after, time.Since(start))
			})
		})
	}
}

// TestContactServers_Vanished: a server whose machine has vanished delays the
// leader only once, and the leader still notices its return.
func TestContactServers_Vanished(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		returns := time.Now().Add(time.Minute)
		m := newServerOfFour("a", func(ctx context.Context, id string) (nodeinfo.Info, error) {
			if id == "c" && time.Now().Before(returns) {
				<-ctx.Done()
				return nodeinfo.Info{}, ctx.Err()
			}
			time.Sleep(3 * retryWait)
			return nodeinfo.Info{ID: id, ServerID: id}, nil
		})
		m.contactServers(fourServers)

		for m.currentContacts()["c"].unanswered > 0 {
			start := time.Now()
			m.contactServers(fourServers)
			assert.Equal(t, 3*retryWait, time.Since(start))
			assert.True(t, time.Since(returns) < 2*callTimeout)
		}
		assert.True(t, time.Now().After(returns))
	})
}
