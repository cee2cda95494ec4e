package rpc

import (
	"context"
	"net/netip"
	"testing"

	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"example.com/chat/internal/dev/simnet"
)

// TestClientAddress: behind a proxy, each client has the rates of its own
// address if the host program knows it, and none otherwise.
func TestClientAddress(t *testing.T) {
	find := func(ctx context.Context) (netip.Addr, bool) {
		md, _ := metadata.FromIncomingContext(ctx)
		addr, err := netip.ParseAddr(firstValue(md, "x-real-ip"))
		return addr, err == nil
	}
	for _, tt := range []struct {
		peer, header string
		find         func(context.Context) (netip.Addr, bool)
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
		{"10.1.2.3:5", "198.51.100.7", find, "198.51.100.7/32 private"},
		{"10.1.2.3:5", "", find, "10.1.2.3/32"},
	} {
		ctx := peer.NewContext(t.Context(), &peer.Peer{Addr: simnet.Addr(tt.peer), LocalAddr: simnet.Addr("192.168.1.1:8443")})
		ctx = metadata.NewIncomingContext(ctx, metadata.Pairs("x-real-ip", tt.header))
		a := (&Service{options: Options{ClientAddress: tt.find}}).clientAddressOf(ctx)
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
