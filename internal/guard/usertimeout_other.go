//go:build !linux

package guard

import (
	"net"
	"time"
)

// SetUserTimeout does nothing on this system.
func SetUserTimeout(net.Conn, time.Duration) {}
