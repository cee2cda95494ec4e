package handler

import (
	"context"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/dev/simnet"
	"example.com/chat/internal/state"
)

// TestClientAddress: behind a proxy, each client has the rate limits of its own
// address if the proxy is trusted, and none otherwise.
func TestClientAddress(t *testing.T) {
	trusted := Proxies{netip.MustParsePrefix("10.0.0.0/8")}
	for _, tt := range []struct {
		peer, header string
		proxies      Proxies
		want         string // network, and the fields that are true
	}{
		{"203.0.113.1:5", "", nil, "203.0.113.1/32"},
		{"203.0.113.1", "", nil, "203.0.113.1/32"},
		{"[::ffff:203.0.113.1]:5", "", nil, "203.0.113.1/32"},
		{"[2001:db8:0:ffff:1:2:3:4]:5", "", nil, "2001:db8::/48"},
		{"[fe80::1%eth0]:5", "", nil, "fe80::/48 shared"},
		{"10.1.2.3:5", "198.51.100.7", nil, "10.1.2.3/32 shared"},
		{"127.0.0.1:5", "", nil, "127.0.0.1/32 shared private"},
		{"192.168.1.1:5", "", nil, "192.168.1.1/32 shared private"}, // this machine
		{"@", "", nil, "invalid Prefix shared private"},             // a Unix socket
		{"10.1.2.3:5", "198.51.100.7", trusted, "198.51.100.7/32 private"},
		{"10.1.2.3:5", "", trusted, "10.1.2.3/32"},
		{"203.0.113.1:5", "198.51.100.7", trusted, "203.0.113.1/32"}, // forged
		{"@", "198.51.100.7", trusted, "198.51.100.7/32 private"},
		{"127.0.0.1", "127.0.0.1, 198.51.100.7", trusted, "198.51.100.7/32 private"}, // RealIP has believed a forgery
	} {
		ctx := peer.NewContext(t.Context(), &peer.Peer{Addr: simnet.Addr(tt.peer), LocalAddr: simnet.Addr("192.168.1.1:8443")})
		ctx = metadata.NewIncomingContext(ctx, metadata.Pairs("x-forwarded-for", tt.header))
		a := (&Service{options: Options{Policy: Policy{TrustedProxies: tt.proxies}}}).clientAddressOf(ctx)

		got := a.network.String()
		if a.isShared {
			got += " shared"
		}
		if a.isPrivate {
			got += " private"
		}
		if got != tt.want {
			t.Errorf("%s, header %q: got %s, want %s", tt.peer, tt.header, got, tt.want)
		}
	}
}

// A caller who names itself in a forged header gets no second budget, and the
// log has its address.
func TestClientAddress_Unverified(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, checks := newPasswordHost(t)
		h.options.TrustedProxies = Proxies{netip.MustParsePrefix("10.0.0.0/8")}
		header := metadata.Pairs("x-forwarded-for", "203.0.113.1:5, 198.51.100.7")
		from := func(addr net.Addr) context.Context {
			ctx := peer.NewContext(t.Context(), &peer.Peer{Addr: addr})
			return metadata.NewIncomingContext(ctx, header)
		}

		ctx := from(simnet.Addr("203.0.113.1:5"))
		assert.IsError(t, h.verifyPassword(ctx, state.Account{Name: "user-0"}, "guess"), chaterr.ErrRateLimited)
		assert.IsError(t, h.requireVerifiedAddress(ctx), chaterr.ErrRateLimited)
		assert.Equal(t, 0, checks.Load())
		assert.Equal(t, "unverified 203.0.113.1", h.loggedAddress(ctx))

		ctx = from(&net.TCPAddr{IP: net.IPv4(203, 0, 113, 1), Port: 5})
		assert.IsError(t, h.verifyPassword(ctx, state.Account{Name: "user-0"}, "guess"), chaterr.ErrBadCredentials)
		assert.Equal(t, "203.0.113.1", h.loggedAddress(ctx))
	})
}
