package e2e

import (
	"context"
	"errors"
	"net"
	"os"
	"testing"

	"example.com/chat/internal/dev/heavy"
)

func TestMain(m *testing.M) {
	// offline.Recover and a node without Options.Dial look up simulated hosts,
	// such as n2.sim. No DNS server may influence these tests.
	net.DefaultResolver.PreferGo = true
	net.DefaultResolver.Dial = func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("the tests use no DNS")
	}
	// The first lookup creates global channels in package net. If they belonged
	// to a synctest bubble, a lookup in a later test would end the process.
	_, _ = net.LookupHost("n1.sim")
	os.Exit(heavy.Run(m))
}
