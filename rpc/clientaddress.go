package rpc

import (
	"context"
	"fmt"
	"net/netip"
	"sync"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"

	"example.com/chat/internal/chaterr"
	"example.com/chat/internal/limit"
)

// clientAddress is the network address from which a call comes.
type clientAddress struct {
	addr netip.Addr
	// as limit.NetworkOf returns it; zero for connections without an IP address
	network netip.Prefix
	// isShared is true if many clients may have the address, because it may be
	// that of a proxy. Rates do not apply to it.
	isShared bool
	// isPrivate is true if the call is encrypted, or has not left this machine.
	// A proxy is responsible for its own calls.
	isPrivate bool
}

func (s *Service) clientAddressOf(ctx context.Context) clientAddress {
	if s.options.ClientAddress != nil {
		if addr, ok := s.options.ClientAddress(ctx); ok && addr.IsValid() {
			return clientAddress{addr: addr, network: limit.NetworkOf(addr), isPrivate: true}
		}
	}
	p, ok := peer.FromContext(ctx)
	if !ok {
		return clientAddress{isShared: true}
	}
	addr, isIP := limit.ParseAddr(p.Addr)
	local, _ := limit.ParseAddr(p.LocalAddr)
	isInternal := addr.IsLoopback() || addr.IsPrivate() || addr.IsLinkLocalUnicast()
	isEncrypted := credentials.CheckSecurityLevel(p.AuthInfo, credentials.PrivacyAndIntegrity) == nil
	return clientAddress{
		addr: addr, network: limit.NetworkOf(addr), isShared: !isIP || isInternal && s.options.ClientAddress == nil,
		isPrivate: isEncrypted || !isIP || addr.IsLoopback() || addr == local,
	}
}

// requireSecureTransport returns ErrTLSRequired if somebody between the client
// and this node can read a password in the call.
func (s *Service) requireSecureTransport(ctx context.Context) error {
	if !s.clientAddressOf(ctx).isPrivate {
		return fmt.Errorf("%w; if a proxy ends TLS, the server has to configure the source of client addresses", chaterr.ErrTLSRequired)
	}
	return nil
}

// minSharedUsers is the number of users who log in from one address before it
// is probably that of a proxy.
const minSharedUsers = 10

// lastLogins records the users of the last logins, as long as all of them have
// the same shared address.
type lastLogins struct {
	mu    sync.Mutex // guards the fields below
	addr  netip.Addr
	users map[uint64]bool // by account; at most minSharedUsers
}

func (l *lastLogins) add(client clientAddress, account uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if client.addr != l.addr || !client.isShared || l.users == nil {
		l.addr, l.users = client.addr, map[uint64]bool{}
	}
	if client.isShared && client.network.IsValid() && len(l.users) < minSharedUsers {
		l.users[account] = true
	}
}

// SharedAddress returns the address from which all of the last users have
// logged in, if it is probably that of a proxy. Rates do not apply to these
// users.
func (s *Service) SharedAddress() (addr netip.Addr, ok bool) {
	l := &s.lastLogins
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.addr, len(l.users) == minSharedUsers
}
