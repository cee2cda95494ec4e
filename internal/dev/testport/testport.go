// Package testport reserves TCP ports on 127.0.0.1 for a test, for a server that
// listens later, restarts, or must stay down:
//
//	node := exec.Command("standalone", "--port", testport.One(t))
//
// A test that keeps its listener open needs no reservation, and listens on port
// 0. But once such a listener is closed, the system may give its port to another
// test, also to one of another package.
package testport

import (
	"math/rand/v2"
	"net"
	"strconv"
	"testing"
)

// The ports and their locks are below those that systems choose for outgoing
// connections and for port 0: from 32768 on Linux, and from 49152 elsewhere
// (RFC 6335). They are above 10080, the last port that browsers block.
const (
	minPort = 11_000
	maxPort = 21_000

	lockOffset = maxPort - minPort
)

// One reserves a port until the test ends, and returns it, such as "12345".
func One(t testing.TB) string {
	t.Helper()
	return strconv.Itoa(Successive(t, 1)[0])
}

// Addr is [One] for an address, such as "127.0.0.1:12345".
func Addr(t testing.TB) string {
	t.Helper()
	return loopback(Successive(t, 1)[0])
}

// Successive reserves n successive ports until the test ends.
func Successive(t testing.TB, n int) []int {
	t.Helper()
	for range 1000 {
		var ports []int
		for port := minPort + rand.IntN(maxPort-minPort-n); reserve(t, port); port++ {
			ports = append(ports, port)
			if len(ports) == n {
				return ports
			}
		}
	}
	t.Fatalf("127.0.0.1 has no %d successive free ports between %d and %d", n, minPort, maxPort)
	return nil
}

// reserve reports whether the port is free and now belongs to t.
//
// The lock is a listener on port+lockOffset: all processes see it, and the system
// releases it if the test crashes.
func reserve(t testing.TB, port int) bool {
	lock, err := net.Listen("tcp", loopback(port+lockOffset))
	if err != nil {
		return false
	}
	t.Cleanup(func() { _ = lock.Close() }) // it has accepted nothing

	// A probe that listens could stay open for a moment in a process that another
	// test is starting, and block the server.
	conn, err := net.Dial("tcp", loopback(port))
	if err == nil {
		_ = conn.Close() // nothing was sent
		return false
	}
	return true
}

func loopback(port int) string { return "127.0.0.1:" + strconv.Itoa(port) }
