package errno

import (
	"errors"
	"net"
	"syscall"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/testport"
)

// TestIs_Sockets provokes real errors, whose codes differ between systems.
func TestIs_Sockets(t *testing.T) {
	addr := testport.Addr(t)
	l, err := net.Listen("tcp", addr)
	assert.NoError(t, err)

	_, err = net.Listen("tcp", addr)
	assert.True(t, Is(err, syscall.EADDRINUSE), "%v", err)
	assert.False(t, Is(err, syscall.ECONNREFUSED), "%v", err)

	assert.NoError(t, l.Close())
	_, err = net.Dial("tcp", addr)
	assert.True(t, Is(err, syscall.ECONNREFUSED), "%v", err)
	assert.True(t, InText(errors.New(err.Error()), syscall.ECONNREFUSED), "%v", err)
}
