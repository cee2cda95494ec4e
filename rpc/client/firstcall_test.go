package client

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/simnet"
)

// TestDial_WebServer dials the port of an http.Server. It expects quick advice,
// unless another endpoint may still be a node.
func TestDial_WebServer(t *testing.T) {
	for _, hasHTTP2 := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			network := simnet.New(time.Millisecond)
			server := &http.Server{Handler: http.NewServeMux(), Protocols: new(http.Protocols)}
			server.Protocols.SetHTTP1(true)
			server.Protocols.SetUnencryptedHTTP2(hasHTTP2)
			listener := network.Listen("web:8080")
			go func() { _ = server.Serve(listener) }() // ends with Close
			dialer := WithDialer(network.Dialer("client"))

			start := time.Now()
			_, err := Dial(t.Context(), []string{"web:8080"}, dialer)
			assert.IsError(t, err, errNeedsGRPC)
			assert.True(t, time.Since(start) < 5*time.Second)

			_, err = Dial(t.Context(), []string{"web:8080", "down:8001"}, dialer)
			assert.IsError(t, err, ErrNoLeader)

			assert.NoError(t, server.Close())
			time.Sleep(time.Minute) // for the connections of the server
		})
	}
}
