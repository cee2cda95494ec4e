package main

import (
	"context"
	"net/netip"
	"slices"
	"strings"

	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"example.com/chat/examples/internal/config"
)

// proxies are the addresses of the proxies in front of a node.
type proxies []netip.Prefix

// parseProxies splits the value of --proxies.
func parseProxies(text string) (p proxies, err error) {
	for _, part := range splitList(text) {
		network, err := netip.ParsePrefix(part)
		if addr, addrErr := netip.ParseAddr(part); addrErr == nil {
			network, err = addr.Prefix(addr.BitLen())
		}
		if err != nil {
			return nil, config.UsageErrorf("--proxies: %q is neither an IP address, such as 10.0.0.1, "+
				"nor a network, such as 10.0.0.0/24", part)
		}
		p = append(p, network)
	}
	return p, nil
}

// contain reports whether an address is that of a proxy.
func (p proxies) contain(addr netip.Addr) bool {
	addr = addr.Unmap().WithZone("")
	return slices.ContainsFunc(p, func(network netip.Prefix) bool { return network.Contains(addr) })
}

// clientAddress implements chat.Options.ClientAddress.
//
// Each proxy appends the address of its peer to the header X-Forwarded-For. But
// a client can send this header with any addresses, so only its end can be
// trusted. The client is therefore the last address that is not a proxy. If all
// addresses are in the networks of the proxies, the client is the first
// address.
func (p proxies) clientAddress(ctx context.Context) (netip.Addr, bool) {
	conn, ok := peer.FromContext(ctx)
	if !ok {
		return netip.Addr{}, false
	}
	if from, err := netip.ParseAddrPort(conn.Addr.String()); err != nil || !p.contain(from.Addr()) {
		return netip.Addr{}, false
	}
	var addr netip.Addr
	for _, hop := range slices.Backward(splitList(metadata.ValueFromIncomingContext(ctx, "x-forwarded-for")...)) {
		if addr = parseHop(hop); !p.contain(addr) {
			break
		}
	}
	return addr, addr.IsValid()
}

// parseHop returns the address in an element of X-Forwarded-For, or the zero
// Addr. The header has no standard: proxies write the address with or without
// a port, and an IPv6 address with or without brackets.
func parseHop(hop string) netip.Addr {
	addr, err := netip.ParseAddr(strings.Trim(hop, `"[]`))
	if colon := strings.LastIndexByte(hop, ':'); err != nil && colon >= 0 {
		addr, _ = netip.ParseAddr(strings.Trim(hop[:colon], `"[]`))
	}
	return addr.Unmap()
}
