package handler

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"
	"google.golang.org/grpc/peer"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/limit"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
)

// authenticateAs returns the context of a call of a host user from an address.
func (h *testHost) authenticateAs(user Identity, ip string) (context.Context, error) {
	h.options.Authenticator = func(context.Context) (Identity, error) { return user, nil }
	ctx := peer.NewContext(h.t.Context(), &peer.Peer{Addr: &net.TCPAddr{IP: net.ParseIP(ip), Port: 1}})
	return h.authenticateCall(ctx, chatpb.AccountService_GetOwnAccount_FullMethodName)
}

// promote makes a guest a full user, as the application does at a sign-up.
func (h *testHost) promote(user string) {
	ctx := context.WithValue(h.t.Context(), adminCallerKey{}, adminCaller{isTrusted: true})
	request := &adminpb.UpdateAccountRequest{User: user, Kind: chatpb.AccountKind_ACCOUNT_KIND_PERSON}
	_, err := adminService{Service: h.Service}.UpdateAccount(ctx, request)
	assert.NoError(h.t, err)
}

// TestHostGuest_SharesLimits: few of a thousand visitors from one address get an
// account, and those have one pool. The others add nothing to the log.
func TestHostGuest_SharesLimits(t *testing.T) {
	for ip, want := range map[string]int{"203.0.113.1": 20, "127.0.0.1": 10 * guestsPerSecond} {
		synctest.Test(t, func(t *testing.T) {
			h := newTestHost(t, zap.NewNop())
			h.passwords.registrations = limit.NewRates[netip.Prefix](20, time.Hour, time.Hour)
			before := h.Applied()
			guestsByPool := map[uint64]int{}
			for i := range 1000 {
				ctx, err := h.authenticateAs(Identity{ID: fmt.Sprint("v", i), Guest: true}, ip)
				if err != nil {
					assert.IsError(t, err, chaterr.ErrRateLimited)
					continue
				}
				guestsByPool[rateKey(ctx).Pool]++
			}

			returning := must.Get(h.authenticateAs(Identity{ID: "v0", Guest: true}, ip))
			assert.Equal(t, map[uint64]int{rateKey(returning).Pool: want}, guestsByPool)
			assert.Equal(t, uint64(want), h.Applied()-before)

			other := must.Get(h.authenticateAs(Identity{ID: "other", Guest: true}, "198.51.100.1"))
			assert.NotEqual(t, rateKey(returning).Pool, rateKey(other).Pool)
			assert.Zero(t, rateKey(must.Get(h.authenticateAs(Identity{ID: "ann"}, ip))).Pool)
		})
	}
}

// TestHostGuest_BehindUnknownProxy: the node notices that all its guests have
// one private address.
func TestHostGuest_BehindUnknownProxy(t *testing.T) {
	for ip, isProxy := range map[string]bool{"10.0.0.1": true, "203.0.113.1": false} {
		h := newTestHost(t, zap.NewNop())
		for i := range minSharedUsers {
			must.Get(h.authenticateAs(Identity{ID: fmt.Sprint("v", i), Guest: true}, ip))
		}

		_, isShared := h.SharedAddress()
		assert.Equal(t, isProxy, isShared, "%s", ip)
	}
}

// TestHostGuest_NamedFirst: a guest has the same limits if the application has
// created the account.
func TestHostGuest_NamedFirst(t *testing.T) {
	for _, isKnownAsGuest := range []bool{false, true} {
		h := newTestHost(t, zap.NewNop())
		h.options.LookupUser = func(_ context.Context, id string) (Identity, error) {
			return Identity{ID: id, Guest: isKnownAsGuest}, nil
		}
		room := &adminpb.EnsureRoomRequest{Key: "help", Members: []string{"visitor"}}
		must.Get(hostService{Service: h.Service}.EnsureRoom(t.Context(), room))
		named := must.Get(h.accountByName("visitor"))
		assert.Equal(t, isKnownAsGuest, named.Kind == state.Guest)

		ctx := must.Get(h.authenticateAs(Identity{ID: "visitor", Guest: true}, "203.0.113.1"))
		assert.Equal(t, named.ID, rateKey(ctx).Account)
		assert.NotZero(t, rateKey(ctx).Pool)
		assert.Equal(t, reachOwnRooms, h.callerReach(ctx))
	}
}

// TestHostGuest_Lifecycle: an expired guest returns with a new account. After a
// sign-up, the account stays, and the credentials of the guest are void.
func TestHostGuest_Lifecycle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ip = "203.0.113.1"
		h := newTestHost(t, zap.NewNop())
		guest := Identity{ID: "visitor", Guest: true}
		expireGuests := func() {
			h.withLock(func() { h.clockOffset += 2 * state.GuestLifetime })
			must.Do(h.withView(func(v *state.View) error {
				for _, account := range must.Get(v.ExpiredGuests(time.Now().Add(h.clockOffset).UnixMilli(), 10)) {
					h.mustPropose(state.Actor{}, &state.ExpireGuest{Account: account})
				}
				return nil
			}))
		}

		first := callerFromContext(must.Get(h.authenticateAs(guest, ip)))
		expireGuests()
		second := callerFromContext(must.Get(h.authenticateAs(guest, ip)))
		assert.NotEqual(t, first.Account, second.Account)

		ctx := must.Get(h.authenticateAs(Identity{ID: guest.ID}, ip))
		assert.NotEqual(t, second.Session, callerFromContext(ctx).Session)
		assert.Equal(t, reachEverybody, h.callerReach(ctx))
		_, err := h.authenticateAs(guest, ip)
		assert.IsError(t, err, chaterr.ErrUnauthenticated)

		expireGuests()
		a := must.Get(h.accountByName(guest.ID))
		assert.Equal(t, second.Account, a.ID)
	})
}

// TestHostGuest_Promoted: UpdateAccount ends the guest's access, also for a call
// that waits for its read, and the account leaves its pool. A repetition does
// not log the new user out.
func TestHostGuest_Promoted(t *testing.T) {
	const ip = "203.0.113.1"
	h := newTestHost(t, zap.NewNop())

	waiting := must.Get(h.authenticateAs(Identity{ID: "visitor", Guest: true}, ip))
	h.promote("visitor")
	_, err := roomService{Service: h.Service}.ListRooms(waiting, &chatpb.ListRoomsRequest{})
	assert.IsError(t, err, chaterr.ErrUnauthenticated)
	assert.NoError(t, h.withView(func(v *state.View) error {
		usage, err := v.Usage(callerFromContext(waiting).Account)
		assert.Zero(t, usage.Pool)
		return err
	}))

	user := callerFromContext(must.Get(h.authenticateAs(Identity{ID: "visitor"}, ip)))
	h.promote("visitor")
	assert.Equal(t, user, hostActor(must.Get(h.accountByName("visitor"))))
}

// watchedReplica calls a function before each read of the state.
type watchedReplica struct {
	Replica
	beforeView func()
}

func (r watchedReplica) View() (*state.View, error) {
	r.beforeView()
	return r.Replica.View()
}

// TestHostGuest_PromotedDuringAuthentication promotes a guest before each read
// that the authentication makes. The guest's credentials must never pass as
// those of the full user.
func TestHostGuest_PromotedDuringAuthentication(t *testing.T) {
	const ip = "203.0.113.1"
	guest := Identity{ID: "visitor", Guest: true}
	for name, create := range map[string]func(*testHost){
		"returning": func(h *testHost) { must.Get(h.authenticateAs(guest, ip)) },
		"named first": func(h *testHost) {
			must.Get(hostService{Service: h.Service}.EnsureUser(t.Context(), &adminpb.EnsureUserRequest{User: guest.ID}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			for promoteAt := int32(1); ; promoteAt++ {
				h := newTestHost(t, zap.NewNop())
				create(h)
				var reads atomic.Int32
				h.options.Replica = watchedReplica{h.fakeReplica, func() {
					if reads.Add(1) == promoteAt {
						h.promote(guest.ID)
					}
				}}

				_, err := h.authenticateAs(guest, ip)
				if reads.Load() < promoteAt { // all reads were tried
					assert.NoError(t, err)
					return
				}
				assert.IsError(t, err, chaterr.ErrUnauthenticated, "promoted before read %d", promoteAt)
			}
		})
	}
}
