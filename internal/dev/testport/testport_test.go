package testport

import (
	"net"
	"testing"

	"github.com/alecthomas/assert/v2"
)

func TestSuccessive(t *testing.T) {
	ports := Successive(t, 3)
	assert.Equal(t, []int{ports[0], ports[0] + 1, ports[0] + 2}, ports)
}

// TestReserve_ServerIsDown: a port stays reserved before and after its server
// runs.
func TestReserve_ServerIsDown(t *testing.T) {
	port := Successive(t, 1)[0]
	assert.False(t, reserve(t, port))

	l, err := net.Listen("tcp", loopback(port))
	assert.NoError(t, err)
	assert.NoError(t, l.Close())
	assert.False(t, reserve(t, port))
}

// TestReserve_OtherProgram: a port that is in use is not free, even if nobody
// holds its lock.
func TestReserve_OtherProgram(t *testing.T) {
	var port int
	t.Run("listen", func(reserver *testing.T) {
		port = Successive(reserver, 1)[0]
		l, err := net.Listen("tcp", loopback(port))
		assert.NoError(reserver, err)
		t.Cleanup(func() { _ = l.Close() }) // outlives the reservation
	})

	assert.False(t, reserve(t, port))
}
