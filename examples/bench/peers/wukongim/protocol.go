//go:build unix

package main

import (
	"context"
	"crypto/ecdh"
	"crypto/rand"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gobwas/ws"

	"example.com/chat/examples/bench/internal/harness"
	"example.com/chat/examples/bench/internal/wsclient"
)

// A packet has its kind and flags in one byte, the size of its body as a varint,
// and the body. Other numbers are big-endian, and a text begins with its size in
// two bytes. The comments name the fields of each body, with their bytes.
const (
	connectPacket   = 1 + iota // version 1, kind of device 1, device, user, token, time 8, public key
	connectedPacket            // version 1 if hasVersion, difference of clocks 8, reason 1, and more
	sendPacket                 // settings 1, request 4, key, channel, kind of channel 1, expiry 4, hash, payload
	sentPacket                 // message 8, request 4, sequence number 4, reason 1
	messagePacket              // settings 1, hash, sender, channel, kind of channel 1, expiry 4, key, and see handle
	receivedPacket             // message 8, sequence number 4
)

// These are values of those fields.
const (
	protocolVersion = 4
	hasVersion      = 1 // a flag
	webDevice       = 1
	groupChannel    = 2
	notEncrypted    = 1 << 4 // a setting
	success         = 1      // a reason

	connectRequest = 0 // sends count from 1
)

// conn is the connection of a user. It is safe for concurrent use.
type conn struct {
	socket      *wsclient.Conn
	watcher     *harness.Watcher
	lastRequest atomic.Uint32
	waiting     sync.Map // by request, a chan byte for the reason
}

// dial returns a connection that lasts until ctx ends, and reports its messages
// to w.
func dial(ctx context.Context, addr string, w *harness.Watcher) (*conn, error) {
	key, err := ecdh.X25519().GenerateKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	socket, err := wsclient.Dial(ctx, ws.Dialer{}, "wss://"+addr)
	if err != nil {
		return nil, err
	}
	c := &conn{socket: socket, watcher: w}
	go func() { w.Fail(c.receive()) }()

	name := harness.UserName(w.User)
	body := []byte{protocolVersion, webDevice}
	body = appendTexts(body, name, name, "token")
	body = binary.BigEndian.AppendUint64(body, uint64(time.Now().UnixMilli()))
	body = appendTexts(body, base64.StdEncoding.EncodeToString(key.PublicKey().Bytes()))

	connecting, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return c, c.request(connecting, connectRequest, connectPacket, body)
}

// send returns after the receipt. key is the idempotency key of the message.
func (c *conn) send(ctx context.Context, key, text string) error {
	request := c.lastRequest.Add(1)
	body := binary.BigEndian.AppendUint32([]byte{notEncrypted}, request)
	body = appendTexts(body, key, c.watcher.Room)
	body = append(body, groupChannel, 0, 0, 0, 0) // the message never expires
	body = appendTexts(body, "")
	body = append(body, text...)
	return c.request(ctx, request, sendPacket, body)
}

func (c *conn) request(ctx context.Context, request uint32, kind byte, body []byte) error {
	done := make(chan byte, 1)
	c.waiting.Store(request, done)
	if err := c.write(kind, body); err != nil {
		return err
	}

	select {
	case reason := <-done:
		if reason != success {
			return fmt.Errorf("the server has rejected a packet of kind %d with reason %d", kind, reason)
		}
		return nil
	case <-ctx.Done():
		return fmt.Errorf("wait for the response to a packet of kind %d: %w", kind, context.Cause(ctx))
	}
}

func (c *conn) write(kind byte, body []byte) error {
	head := binary.AppendUvarint([]byte{kind << 4}, uint64(len(body)))
	return c.socket.Write(ws.NewBinaryFrame(append(head, body...)))
}

// receive runs until the connection ends. A message of the WebSocket may have
// several packets, or a part of one.
func (c *conn) receive() error {
	var data []byte
	for {
		more, err := c.socket.Read()
		if err != nil {
			return err
		}
		c.watcher.AddFrame()
		data = append(data, more...)

		for len(data) > 1 {
			size, n := binary.Uvarint(data[1:])
			end := 1 + n + int(size)
			if n <= 0 || end > len(data) {
				break
			}
			if err := c.handle(data[0], data[1+n:end]); err != nil {
				return err
			}
			data = data[end:]
		}
	}
}

func (c *conn) handle(head byte, body []byte) error {
	switch head >> 4 {
	case connectedPacket:
		c.respond(connectRequest, body[8+head&hasVersion])
	case sentPacket:
		c.respond(binary.BigEndian.Uint32(body[8:]), body[16])
	case messagePacket:
		// The rest has message 8, sequence number 4, time 4, and the payload.
		rest := skipTexts(body[1:], 3)
		rest = skipTexts(rest[5:], 1)
		c.watcher.AddMessages(rest[16:])
		return c.write(receivedPacket, rest[:12]) // or the server would send the message again
	}
	return nil
}

func (c *conn) respond(request uint32, reason byte) {
	if done, ok := c.waiting.LoadAndDelete(request); ok {
		done.(chan byte) <- reason
	}
}

func appendTexts(data []byte, texts ...string) []byte {
	for _, text := range texts {
		data = binary.BigEndian.AppendUint16(data, uint16(len(text)))
		data = append(data, text...)
	}
	return data
}

func skipTexts(data []byte, n int) []byte {
	for range n {
		data = data[2+binary.BigEndian.Uint16(data):]
	}
	return data
}
