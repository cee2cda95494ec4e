package grpcdial

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	// lookupPatience is how long a dial waits for the DNS server if an earlier
	// response is known.
	lookupPatience = 100 * time.Millisecond

	// attemptDelay is how long a dial waits for one address before it tries the
	// next address, too (RFC 8305, section 5).
	attemptDelay = 250 * time.Millisecond

	// tcpTimeout limits the TCP handshake with one address. The kernel doubles
	// its backoff after each lost SYN, so a longer attempt would notice late
	// that a partition has healed.
	tcpTimeout = 5 * time.Second

	// maxHosts limits the number of names whose addresses a TCPDialer
	// remembers. At the limit, the dialer forgets all names.
	maxHosts = 1024
)

// TCPDialer opens TCP connections. It differs from [net.Dialer] in three ways:
//
//   - A slow or failed DNS server would delay each failover. So TCPDialer falls
//     back on the last response for a name (RFC 8767).
//   - net.Dialer gives a dead address a share of the whole timeout. TCPDialer
//     dials the next address after 250 ms, and the first connection wins.
//   - All nodes can share one name. So each dial begins with another address,
//     and a client that leaves a node does not return to the same node.
//
// A TCPDialer is safe for concurrent use. A look-up can outlast its dial by up
// to [ConnectTimeout], so that the next dial has the response.
type TCPDialer struct {
	lookup func(ctx context.Context, host string) ([]net.IPAddr, error)
	dial   func(ctx context.Context, network, addr string) (net.Conn, error)

	mu    sync.Mutex // guards the fields below
	hosts map[string][]net.IPAddr
	first map[string]net.IP // by host, the address with which the last dial began
}

// NewTCPDialer returns a dialer that uses the resolver of the system.
func NewTCPDialer() *TCPDialer {
	return &TCPDialer{
		lookup: net.DefaultResolver.LookupIPAddr,
		dial:   (&net.Dialer{Timeout: tcpTimeout}).DialContext,
		hosts:  map[string][]net.IPAddr{},
		first:  map[string]net.IP{},
	}
}

// Dial connects to an address of the form host:port. The host may be a name or
// an IP address.
func (d *TCPDialer) Dial(ctx context.Context, addr string) (net.Conn, error) {
	host, port, splitErr := net.SplitHostPort(addr)
	_, parseErr := netip.ParseAddr(host)
	hasName := splitErr == nil && host != "" && parseErr != nil
	if !hasName {
		return d.dial(ctx, "tcp", addr)
	}

	ips, err := d.resolve(ctx, host)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	return d.dialFirst(ctx, ips, port)
}

// LookupHost returns the IP addresses from which [TCPDialer.Dial] would choose.
func (d *TCPDialer) LookupHost(ctx context.Context, host string) ([]netip.Addr, error) {
	found, err := d.resolve(ctx, host)
	var ips []netip.Addr
	for _, a := range found {
		if ip, ok := netip.AddrFromSlice(a.IP); ok {
			ips = append(ips, ip.Unmap().WithZone(a.Zone))
		}
	}
	return ips, err
}

// resolve returns the addresses of a host, in the order in which to dial them.
// It always asks the DNS server, but uses the previous response if the new
// response takes longer than lookupPatience or fails.
func (d *TCPDialer) resolve(ctx context.Context, host string) ([]net.IPAddr, error) {
	answered := make(chan error, 1)
	go func() { answered <- d.refresh(context.WithoutCancel(ctx), host) }()

	patience := time.NewTimer(lookupPatience)
	defer patience.Stop()
	for {
		select {
		case <-patience.C:
			if ips := d.nextAddresses(host); len(ips) > 0 {
				return ips, nil
			}
		case err := <-answered:
			if ips := d.nextAddresses(host); len(ips) > 0 {
				return ips, nil
			}
			return nil, cmp.Or[error](err, &net.DNSError{Err: "no address", Name: host})
		case <-ctx.Done():
			return nil, &net.DNSError{
				Err:       "the DNS server has not responded",
				Name:      host,
				IsTimeout: true,
				UnwrapErr: ctx.Err(),
			}
		}
	}
}

// refresh asks the DNS server for the addresses of a host, and stores them. If
// the DNS server fails, the earlier addresses remain. If it responds that the
// name does not exist, they are deleted.
func (d *TCPDialer) refresh(ctx context.Context, host string) error {
	ctx, cancel := context.WithTimeout(ctx, ConnectTimeout)
	defer cancel()
	ips, err := d.lookup(ctx, host)
	dnsErr, ok := errors.AsType[*net.DNSError](err)
	isNotFound := ok && dnsErr.IsNotFound
	if err != nil && !isNotFound {
		return err
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.hosts) >= maxHosts {
		clear(d.hosts)
		clear(d.first)
	}
	d.hosts[host] = ips
	return err
}

// nextAddresses returns the known addresses of a host, in the order for the
// next dial. The family of the resolver's first address, IPv4 or IPv6, is
// preferred, and the leading addresses of this family come first in round-robin
// order. The rotation follows the numeric order of the addresses and not the
// order of the response, because many DNS servers rotate their responses, too.
func (d *TCPDialer) nextAddresses(host string) []net.IPAddr {
	d.mu.Lock()
	defer d.mu.Unlock()
	ips := slices.Clone(d.hosts[host])
	if len(ips) == 0 {
		return nil
	}

	if last := d.first[host]; last != nil {
		isIPv4 := func(a net.IPAddr) bool { return a.IP.To4() != nil }
		count := 1
		for count < len(ips) && isIPv4(ips[count]) == isIPv4(ips[0]) {
			count++
		}

		preferred := ips[:count]
		slices.SortFunc(preferred, func(a, b net.IPAddr) int { return bytes.Compare(a.IP.To16(), b.IP.To16()) })
		afterLast := func(a net.IPAddr) bool { return bytes.Compare(a.IP.To16(), last) > 0 }
		next := max(slices.IndexFunc(preferred, afterLast), 0)
		ips = slices.Concat(preferred[next:], preferred[:next], ips[count:])
	}

	d.first[host] = ips[0].IP.To16()
	return ips
}

// dialFirst dials the addresses in order, and returns the first connection that
// succeeds. Each attempt begins when an earlier attempt has failed, or after
// attemptDelay. If all attempts fail, dialFirst returns the first error.
func (d *TCPDialer) dialFirst(ctx context.Context, ips []net.IPAddr, port string) (net.Conn, error) {
	type attempt struct {
		conn net.Conn
		err  error
	}

	ctx, cancel := context.WithCancel(ctx)
	results := make(chan attempt, len(ips))
	running := 0
	defer func() {
		cancel()
		for range running {
			if loser := <-results; loser.err == nil {
				_ = loser.conn.Close() // nothing was written
			}
		}
	}()

	var firstErr error
	for len(ips) > 0 || running > 0 {
		var headStart <-chan time.Time
		if len(ips) > 0 {
			addr := net.JoinHostPort(ips[0].String(), port)
			ips = ips[1:]
			running++
			headStart = time.After(attemptDelay)
			go func() {
				conn, err := d.dial(ctx, "tcp", addr)
				results <- attempt{conn, err}
			}()
		}

		select {
		case <-headStart:
		case result := <-results:
			running--
			if result.err == nil {
				return result.conn, nil
			}
			firstErr = cmp.Or(firstErr, result.err)
		}
	}
	return nil, firstErr
}
