package limit

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// SetUserTimeout ends a connection whose peer does not acknowledge data for d.
// gRPC does the same, but only for a *net.TCPConn. Otherwise, the stream of a
// client that has disappeared would exist for a quarter of an hour.
func SetUserTimeout(conn net.Conn, d time.Duration) {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return
	}
	_ = raw.Control(func(fd uintptr) { // a kernel without this option has its own timeout
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(d.Milliseconds()))
	})
}
