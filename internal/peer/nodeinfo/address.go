package nodeinfo

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"strconv"
	"strings"
)

// The address of a node is the host:port of its gRPC server, or the URL of its
// HTTP handler.

// DefaultID is the ID of a single node that was given none.
const DefaultID = "n1"

// NoAddress is the address of a single node that advertises none. Raft demands
// an address, and this name never resolves (RFC 6761, section 6.4).
const NoAddress = "alone.invalid:0"

var defaultPorts = map[string]string{"http": "80", "https": "443"}

// urlPattern excludes a user, a query and a fragment, and the characters that
// grow in the JSON of the gossip metadata.
var urlPattern = regexp.MustCompile(`^[A-Za-z0-9._~%:/\[\]+=-]+$`)

// IsURL reports whether an address is meant as the URL of a handler.
func IsURL(address string) bool { return strings.Contains(address, "/") }

// CheckAddress returns an error if address cannot be the address at which the
// other nodes reach a node. The text of the error begins with option, which
// names the setting that contains the address.
func CheckAddress(option, address string) error {
	host, port, err := net.SplitHostPort(HostPort(address))
	switch {
	case err == nil && host != "" && port != "" && len(address) <= MaxAddress:
		return nil
	case IsURL(address) && strings.ContainsAny(address, "@?#"):
		// These parts may contain a password, so the error omits the address.
		return fmt.Errorf("%s a URL contains a user, a query or a fragment: want only the URL of the handler, "+
			"such as http://n1:8080/chat/; nodes authenticate each other, so exempt its tunnel path from your login",
			strings.TrimSuffix(option, ":")+":")
	}
	return fmt.Errorf("%s %q: want host:port of the node's gRPC server, or the URL of its handler, "+
		"such as http://n1:8080/chat/, in at most %d bytes", option, address, MaxAddress)
}

// NormalizeAddress returns the same text for all spellings of a URL, because
// nodes compare addresses as texts. The result has a host in lower case, no
// default port, and a slash at its end. Other addresses stay as they are.
func NormalizeAddress(address string) string {
	u := parseURL(address)
	if u == nil {
		return address
	}

	host := strings.TrimSuffix(strings.ToLower(u.Host), ":"+defaultPorts[u.Scheme])
	origin := url.URL{Scheme: u.Scheme, Host: host}
	return origin.String() + strings.TrimRight(u.EscapedPath(), "/") + "/"
}

// HostPort returns the host:port to which a node connects for an address. The
// result is empty for an invalid URL.
func HostPort(address string) string {
	if !IsURL(address) {
		return address
	}
	u := parseURL(address)
	if u == nil {
		return ""
	}
	return net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), defaultPorts[u.Scheme]))
}

// viaSeparator is part of no valid address.
const viaSeparator = " via "

// Via returns an address that leads to one IP address of the name in address,
// such as "chat:8443 via 10.0.0.7". TLS and HTTP still use the name. Nodes dial
// such addresses, but never advertise them.
func Via(address string, ip netip.Addr) string { return address + viaSeparator + ip.String() }

// SplitVia reverses [Via]. For other addresses, ip is the zero value.
func SplitVia(address string) (withName string, ip netip.Addr) {
	withName, text, _ := strings.Cut(address, viaSeparator)
	ip, err := netip.ParseAddr(text)
	if err != nil {
		return address, netip.Addr{}
	}
	return withName, ip
}

// parseURL returns nil unless address is a valid URL of a handler.
func parseURL(address string) *url.URL {
	u, err := url.Parse(address)
	if err != nil || !urlPattern.MatchString(address) {
		return nil
	}

	isHTTP := defaultPorts[u.Scheme] != ""
	hasEmptyPort := strings.HasSuffix(u.Host, ":")
	if !isHTTP || u.Hostname() == "" || hasEmptyPort {
		return nil
	}
	if _, err := strconv.ParseUint(u.Port(), 10, 16); err != nil && u.Port() != "" {
		return nil
	}
	return u
}
