package config

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"
	"github.com/spf13/pflag"
)

// TestCheckServers checks that one server that responds is enough, and that
// the error names the wrong flag for TLS.
func TestCheckServers(t *testing.T) {
	plain := httptest.NewServer(nil)
	secure := httptest.NewTLSServer(nil)
	defer plain.Close()
	defer secure.Close()

	trusted := &tls.Config{RootCAs: x509.NewCertPool()}
	unknown := &tls.Config{RootCAs: x509.NewCertPool()}
	trusted.RootCAs.AddCert(secure.Certificate())
	const unreachable = "127.0.0.1:1"
	plainAddr := plain.Listener.Addr().String()
	secureAddr := secure.Listener.Addr().String()

	for name, tt := range map[string]struct {
		addrs    []string
		tls      *tls.Config
		want     string // part of the error; empty if there is none
		tlsError bool
	}{
		"no TLS":                    {[]string{plainAddr}, nil, "", false},
		"TLS":                       {[]string{secureAddr}, trusted, "", false},
		"one responds":              {[]string{unreachable, plainAddr}, nil, "", false},
		"none responds":             {[]string{unreachable, "localhost:1"}, nil, "127.0.0.1:1: connection refused, localhost:1: connection refused", false},
		"the server uses TLS":       {[]string{secureAddr, unreachable}, nil, "add --tls-ca", true},
		"only the client uses TLS":  {[]string{plainAddr}, trusted, "omit --tls-ca", true},
		"an unknown authority":      {[]string{secureAddr}, unknown, "use the --tls-ca of the nodes", true},
		"a certificate for another": {[]string{strings.Replace(secureAddr, "127.0.0.1", "localhost", 1)}, trusted, "an address for which their certificates are valid", true},
	} {
		t.Run(name, func(t *testing.T) {
			err := CheckServers(t.Context(), tt.addrs, tt.tls)
			isWrongError := (err == nil) != (tt.want == "") || (err != nil && !strings.Contains(err.Error(), tt.want))
			if isWrongError || errors.As(err, new(TLSError)) != tt.tlsError {
				t.Errorf("got %v, want %q", err, tt.want)
			}
		})
	}
}

// TestTLS_Rejects checks the errors for files that are missing or have another
// format.
func TestTLS_Rejects(t *testing.T) {
	t.Chdir(t.TempDir())
	assert.NoError(t, os.WriteFile("file", []byte("text"), 0o600))
	for args, want := range map[string]string{
		"--tls-ca none":                  "--tls-ca: open none",
		"--tls-ca file":                  "contains no certificate",
		"--tls-cert file":                "--tls-cert needs --tls-key",
		"--tls-key file":                 "--tls-key needs --tls-cert",
		"--tls-cert file --tls-key file": "--tls-cert: tls: failed to find any PEM data",
	} {
		var f TLS
		s := pflag.NewFlagSet("", pflag.ContinueOnError)
		f.AddFlags(s)
		assert.NoError(t, s.Parse(strings.Fields(args)))
		if _, err := f.Config(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", args, err, want)
		}
	}
}
