package webpush

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"syscall"
	"time"
)

const requestTimeout = 5 * time.Second

// subscription is the JSON form of a PushSubscription.
type subscription struct {
	Endpoint string
	Keys     struct{ P256dh, Auth string }
}

// postMessage sends a push message (RFC 8030). Its errors do not contain the
// endpoint, which is confidential.
func (s *Sender) postMessage(ctx context.Context, token string, content []byte) error {
	var sub subscription
	if json.Unmarshal([]byte(token), &sub) != nil {
		return nil // a token for another service
	}
	body, err := encrypt(sub, content)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, sub.Endpoint, bytes.NewReader(body))
	if err != nil || req.URL.Scheme != "https" {
		return errors.New("the endpoint is not an https URL")
	}
	authorization, err := s.authorization("https://" + req.URL.Host)
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", authorization)
	req.Header.Set("Content-Encoding", "aes128gcm")
	req.Header.Set("Content-Type", "application/octet-stream")
	req.Header.Set("TTL", "86400") // seconds for which the service waits for the device
	res, err := s.client.Do(req)
	if err != nil {
		return fmt.Errorf("%s: %w", req.URL.Host, errors.Unwrap(err))
	}
	// Only the status counts.
	_ = res.Body.Close()
	// Gone and Not Found mean that the browser has unsubscribed.
	if code := res.StatusCode; code/100 != 2 && code != http.StatusGone && code != http.StatusNotFound {
		return fmt.Errorf("%s answers with status %d", req.URL.Host, code)
	}
	return nil
}

// newPublicClient returns a client that connects only to public addresses.
// Users choose the URLs, and must not reach the network of the operator through
// them. A name can lead anywhere, so the client checks the address of each
// connection. For the same reason, it uses no proxy and follows no redirect.
func newPublicClient() *http.Client {
	dialer := &net.Dialer{
		Timeout: requestTimeout,
		Control: func(_, address string, _ syscall.RawConn) error { return checkAddress(address) },
	}
	return &http.Client{
		Timeout:       requestTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			DialContext:            dialer.DialContext,
			ForceAttemptHTTP2:      true,
			TLSHandshakeTimeout:    requestTimeout,
			MaxIdleConns:           64,
			MaxIdleConnsPerHost:    16,
			IdleConnTimeout:        10 * time.Second,
			MaxResponseHeaderBytes: 16 << 10,
		},
	}
}

var (
	errNotPublic = errors.New("not port 443 of a public address")
	publicIPv6   = netip.MustParsePrefix("2000::/3")

	// specialNetworks are not public or lead to IPv4 addresses, although
	// package netip counts them as global (RFC 6890).
	specialNetworks = []netip.Prefix{
		netip.MustParsePrefix("0.0.0.0/8"),
		netip.MustParsePrefix("100.64.0.0/10"),
		netip.MustParsePrefix("192.0.0.0/24"),
		netip.MustParsePrefix("198.18.0.0/15"),
		netip.MustParsePrefix("240.0.0.0/4"),
		netip.MustParsePrefix("2001::/23"),
		netip.MustParsePrefix("2002::/16"),
	}
)

func checkAddress(address string) error {
	target, err := netip.ParseAddrPort(address)
	addr := target.Addr().Unmap()
	special := slices.ContainsFunc(specialNetworks, func(p netip.Prefix) bool { return p.Contains(addr) })
	if err != nil || target.Port() != 443 ||
		!addr.IsGlobalUnicast() || addr.IsPrivate() || special || addr.Is6() && !publicIPv6.Contains(addr) {
		return errNotPublic
	}
	return nil
}
