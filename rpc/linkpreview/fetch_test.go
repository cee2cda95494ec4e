package linkpreview

import (
	"compress/gzip"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"code.dny.dev/ssrf"
	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
)

func TestPublicDialer(t *testing.T) {
	check := newPublicDialer().Control
	for _, address := range []string{"93.184.216.34:80", "[2606:4700::1]:443"} {
		assert.NoError(t, check("tcp6", address, nil))
	}

	for _, address := range []string{
		"93.184.216.34:22", "93.184.216.34:8080",
		"0.0.0.0:80", "127.0.0.1:80", "10.0.0.1:80", "172.16.0.1:80", "192.168.0.1:80", "224.0.0.1:80",
		"[::]:80", "[::1]:80", "[fc00::1]:80", "[fe80::1%eth0]:80", "[ff02::1]:80",

		// The metadata of AWS, Alibaba, Oracle and Azure.
		"169.254.169.254:80", "[fd00:ec2::254]:80", "100.100.100.200:80", "192.0.0.192:80", "168.63.129.16:80",

		// IPv4 inside of IPv6: mapped, compatible, NAT64, 6to4 and Teredo.
		"[::ffff:127.0.0.1]:80", "[::127.0.0.1]:80", "[64:ff9b::a00:1]:80", "[64:ff9b:1::a00:1]:80",
		"[2002:a00:1::]:80", "[2001:0:a00:1::]:80",
	} {
		assert.Error(t, check("tcp6", address, nil), address)
	}
}

// TestFetchPage_PrivateAddresses lets a public site redirect to the real
// dialer. The test ends each connection that passes the check before it begins.
func TestFetchPage_PrivateAddresses(t *testing.T) {
	t.Setenv("HTTP_PROXY", "http://proxy.example")
	site := startSite(t, func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, r.FormValue("to"), http.StatusFound)
	})

	dialer := newPublicDialer()
	check := dialer.Control
	dialer.Control = func(network, address string, c syscall.RawConn) error {
		if err := check(network, address, c); err != nil {
			return err
		}
		return errors.New("the address has passed")
	}
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		assert.NotContains(t, address, "proxy")
		if address == "a.org:80" {
			return site.dial(ctx, network, address)
		}
		return dialer.DialContext(ctx, network, address)
	}

	for _, private := range []string{"http://localhost/", "https://127.0.0.1/", "http://[::ffff:127.0.0.1]/"} {
		for _, link := range []string{private, "http://a.org/?to=" + url.QueryEscape(private)} {
			_, err := fetchPage(t.Context(), dial, must.Get(url.Parse(link)))
			assert.IsError(t, err, ssrf.ErrProhibitedIP, link)
		}
	}
}

// TestFetchPage_Responses expects a title or an error for each response, within
// the timeout.
func TestFetchPage_Responses(t *testing.T) {
	const title = "<title>found</title>"
	write := func(w io.Writer, s string) { _, _ = io.WriteString(w, s) } // the client may have left
	stall := func(beginning string) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			write(w, beginning)
			for r.Context().Err() == nil {
				write(w, " ")
				w.(http.Flusher).Flush()
				time.Sleep(timeout / 10)
			}
		}
	}
	compress := func(spaces int) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Encoding", "gzip")
			z := gzip.NewWriter(w)
			write(z, strings.Repeat(" ", spaces)+title)
			_ = z.Close()
		}
	}
	emptyBlocks := func(w http.ResponseWriter, _ *http.Request) {
		const block = "\x00\x00\x00\xff\xff"
		w.Header().Set("Content-Encoding", "gzip")
		z := gzip.NewWriter(w)
		_ = z.Flush()
		write(w, strings.Repeat(block, 2*maxBodyBytes/len(block)))
		write(z, title)
		_ = z.Close()
	}
	redirect := func(times int, host string) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			assert.Equal(t, "", r.Referer()+r.Header.Get("Cookie"))
			n, _ := strconv.Atoi(r.URL.Path[1:])
			if n < times {
				w.Header().Set("Set-Cookie", "a=b")
				http.Redirect(w, r, host+"/"+strconv.Itoa(n+1), http.StatusFound)
			}
			write(w, title)
		}
	}
	header := func(key, value string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set(key, value)
			write(w, title)
		}
	}

	for name, c := range map[string]struct {
		handler http.HandlerFunc
		want    string // the title, or a part of the error
	}{
		"no response":        {func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }, "deadline"},
		"slow title":         {stall("<title>fou"), "deadline"},
		"slow after a title": {stall(title), "found"},
		"at the limit":       {compress(maxBodyBytes - len(title)), "found"},
		"gzip bomb":          {compress(maxBodyBytes), "no title"},
		"empty gzip blocks":  {emptyBlocks, "unexpected EOF"},
		"redirects":          {redirect(maxRedirects, "http://b.org"), "found"},
		"too many redirects": {redirect(maxRedirects+1, "http://b.org"), "more than 5"},
		"credentials":        {redirect(1, "http://ann:secret@b.org"), "credentials"},
		"other scheme":       {redirect(1, "ftp://b.org"), "unsupported protocol"},
		"long host":          {redirect(1, "http://"+strings.Repeat("é", maxHostBytes)), "too long"},
		"invalid redirect":   {redirect(1, "http://b.org/private%"), "invalid"},
		"large header":       {header("X", strings.Repeat("x", maxHeaderBytes)), "exceeded"},
		"no HTML":            {header("Content-Type", "image/svg+xml"), "HTML"},
		"error page":         {http.NotFound, "404"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), timeout)
				defer cancel()
				start := time.Now()

				got, err := fetchPage(ctx, startSite(t, c.handler).dial, firstLink("http://a.org/0?private"))
				if err != nil {
					got.title = err.Error()
				}
				assert.Contains(t, got.title, c.want)
				assert.NotContains(t, got.title, "private")
				assert.True(t, time.Since(start) <= timeout)

				time.Sleep(timeout) // until the handler has ended
			})
		})
	}
}

// TestFetchPage_OpenRedirect: a preview shows the host of its link, so a site
// with an open redirect must not lend that host to the title of another site.
func TestFetchPage_OpenRedirect(t *testing.T) {
	site := startSite(t, func(w http.ResponseWriter, r *http.Request) {
		if to := r.FormValue("to"); to != "" {
			http.Redirect(w, r, "http://"+to, http.StatusFound)
		}
		_, _ = io.WriteString(w, "<title>Log in</title>")
	})

	for to, want := range map[string]string{
		"www.bank.co.uk":         "Log in",
		"evil.co.uk":             "evil.co.uk: Log in",
		"bank.co.uk.evil.com":    "evil.com: Log in",
		"evil.com.":              "evil.com: Log in",
		"93.184.216.34":          "93.184.216.34: Log in",
		"a.org/?to=m.bank.co.uk": "Log in",
	} {
		got, err := fetchPage(t.Context(), site.dial, firstLink("http://bank.co.uk/?to="+to))
		assert.NoError(t, err)
		assert.Equal(t, want, got.title, to)
	}
}

// TestDescribeError: the link is part of a message, so no log may have it. A
// site can repeat the link in its response, or fill the log with a long one.
func TestDescribeError(t *testing.T) {
	for want, err := range map[string]error{
		"look up the host: no such host": &net.OpError{Err: &net.DNSError{Name: "a.org", Err: "no such host"}},
		"the certificate is for another host": &tls.CertificateVerificationError{
			Err: x509.HostnameError{Host: "a.org", Certificate: &x509.Certificate{}},
		},
		"malformed HTTP response": errors.New(`malformed HTTP response "/private"`),
	} {
		assert.Equal(t, want, describeError(err))
	}
}

// TestFetchPage_EndsHandshake: net/http continues a handshake of TLS after its
// request has ended, so a site could hold any number of connections.
func TestFetchPage_EndsHandshake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		defer cancel()
		node, site := net.Pipe()
		dial := func(context.Context, string, string) (net.Conn, error) { return node, nil }

		_, err := fetchPage(ctx, dial, firstLink("https://a.org/"))
		assert.Error(t, err)

		synctest.Wait()
		_, err = site.Read(make([]byte, 1))
		assert.IsError(t, err, io.EOF)
	})
}
