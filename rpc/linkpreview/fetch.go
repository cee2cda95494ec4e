package linkpreview

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"mime"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"code.dny.dev/ssrf"
	"golang.org/x/net/publicsuffix"
)

const (
	maxBodyBytes   = 1 << 20 // after decompression
	maxHeaderBytes = 64 << 10
	maxRedirects   = 5

	// maxConnBytes limits what a site sends. Empty blocks of gzip decompress to
	// nothing, and would otherwise occupy a CPU until the timeout.
	maxConnBytes = maxHeaderBytes + maxBodyBytes

	// Some sites send their title without scripts only to a "bot".
	userAgent = "Mozilla/5.0 (compatible; link preview bot)"
)

// azurePlatform serves metadata to the virtual machines of Azure. Unlike the
// addresses of the other clouds, it is in a public range.
var azurePlatform = netip.MustParsePrefix("168.63.129.16/32")

// newPublicDialer returns a dialer that connects only to public addresses, on
// the ports 80 and 443. It checks the address of each socket just before it
// connects, so neither a redirect nor DNS rebinding evades the check.
func newPublicDialer() *net.Dialer {
	return &net.Dialer{Control: ssrf.New(ssrf.WithDeniedV4Prefixes(azurePlatform)).Safe}
}

// fetchPage requests a page and parses it. The caller must cancel ctx
// afterwards.
func fetchPage(ctx context.Context, dial dialFunc, link *url.URL) (_ page, err error) {
	defer func() {
		if err != nil && ctx.Err() != nil { // which has closed the connection
			err = ctx.Err()
		}
	}()

	response, err := followRedirects(ctx, newTransport(ctx, dial), link)
	if err != nil {
		return page{}, err
	}
	defer func() { _ = response.Body.Close() }() // it was only read

	contentType := response.Header.Get("Content-Type")
	mediaType, _, _ := mime.ParseMediaType(contentType) // empty if it is invalid
	switch {
	case response.StatusCode != http.StatusOK:
		return page{}, fmt.Errorf("the site responds with the status %d", response.StatusCode)
	case mediaType != "text/html" && mediaType != "application/xhtml+xml":
		return page{}, errors.New("the link does not lead to HTML")
	}

	p, err := parsePage(io.LimitReader(response.Body, maxBodyBytes), contentType)
	if err != nil {
		return page{}, err
	}

	// A preview shows the host of its link. With an open redirect there, anybody
	// could put a title beside that host.
	if author := domainOf(response.Request.URL); author != domainOf(link) {
		p.title = clean(author+": "+p.title, maxTitleBytes)
	}
	return p, nil
}

// domainOf returns the part of a link's host that its owner has registered, such
// as example.co.uk. It returns the whole host if there is no such part.
func domainOf(link *url.URL) string {
	host := strings.TrimSuffix(link.Hostname(), ".")
	domain, _ := publicsuffix.EffectiveTLDPlusOne(host) // empty after an error
	return cmp.Or(domain, host)
}

// followRedirects requests a link, and returns the first response that is not a
// redirect. Each redirect must pass parseLink. An [http.Client] would convert a
// host of any length to Punycode before its CheckRedirect, which takes seconds.
func followRedirects(ctx context.Context, transport *http.Transport, link *url.URL) (*http.Response, error) {
	for range 1 + maxRedirects {
		request := &http.Request{
			Method: http.MethodGet,
			URL:    link,
			Header: http.Header{"User-Agent": {userAgent}, "Accept": {"text/html, application/xhtml+xml"}},
		}
		response, err := transport.RoundTrip(request.WithContext(ctx))
		if err != nil || response.StatusCode/100 != 3 {
			return response, err
		}
		_ = response.Body.Close() // only the header counts

		next, err := response.Location()
		if err == nil {
			link = parseLink(next.String())
		}
		if err != nil || link == nil {
			return nil, errors.New("the site redirects to a URL that is invalid, too long, or has credentials")
		}
	}
	return nil, fmt.Errorf("the site redirects more than %d times", maxRedirects)
}

// newTransport returns a transport without a proxy, whose connections end with
// ctx. A shared transport would continue to connect after the request has
// ended, and so exceed maxFetches.
func newTransport(ctx context.Context, dial dialFunc) *http.Transport {
	return &http.Transport{
		DisableKeepAlives:      true,
		MaxResponseHeaderBytes: maxHeaderBytes,
		DialContext: func(_ context.Context, network, address string) (net.Conn, error) {
			conn, err := dial(ctx, network, address)
			if err != nil {
				return nil, err
			}

			context.AfterFunc(ctx, func() { _ = conn.Close() }) // it may be closed already
			return limitedConn{conn, io.LimitReader(conn, maxConnBytes)}, nil
		},
	}
}

// limitedConn is a connection that is read through a limit.
type limitedConn struct {
	net.Conn
	limited io.Reader
}

func (c limitedConn) Read(p []byte) (int, error) { return c.limited.Read(p) }

// describeError returns the reason of a failed fetch for the log. It omits the
// host name, which is part of a message, and what net/http quotes of a response.
func describeError(err error) string {
	if lookup, ok := errors.AsType[*net.DNSError](err); ok {
		return "look up the host: " + lookup.Err
	}
	if _, ok := errors.AsType[x509.HostnameError](err); ok {
		return "the certificate is for another host"
	}

	reason, _, _ := strings.Cut(err.Error(), ` "`)
	return reason
}
