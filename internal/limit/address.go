package limit

import (
	"net"
	"net/netip"
)

// ParseAddr returns the IP address of a connection. It returns false if there
// is none, for example for a Unix socket.
func ParseAddr(a net.Addr) (netip.Addr, bool) {
	if a == nil {
		return netip.Addr{}, false
	}
	// middleware for HTTP may remove the port
	if addr, err := netip.ParseAddr(a.String()); err == nil {
		return addr.Unmap(), true
	}
	addr, err := netip.ParseAddrPort(a.String())
	return addr.Addr().Unmap(), err == nil
}

// NetworkOf returns the part of an address that identifies a caller: the IPv4
// address, or the IPv6 /48 network, because one customer of a provider can
// control all of it. For the zero Addr it returns the zero Prefix.
func NetworkOf(a netip.Addr) netip.Prefix {
	bits := 48
	if a = a.Unmap().WithZone(""); a.Is4() {
		bits = 32
	}
	network, _ := a.Prefix(bits) // fails only for the zero Addr
	return network
}
