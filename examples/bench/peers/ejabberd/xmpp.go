//go:build unix

package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"time"

	"example.com/chat/examples/bench/internal/harness"
)

// These are the requests of a client.
const (
	openStream = `<stream:stream to='localhost' version='1.0' xmlns='jabber:client'` +
		` xmlns:stream='http://etherx.jabber.org/streams'>`
	logIn      = `<auth xmlns='urn:ietf:params:xml:ns:xmpp-sasl' mechanism='ANONYMOUS'/>`
	bind       = `<iq type='set' id='b'><bind xmlns='urn:ietf:params:xml:ns:xmpp-bind'/></iq>`
	joinFormat = `<presence to='%s/%s'><x xmlns='http://jabber.org/protocol/muc'/></presence>`
	sendFormat = `<message to='%s' type='groupchat' id='%s'><body>%s</body></message>`
)

// messenger is a [harness.Messenger].
type messenger struct{ addr string }

func openMessenger(_ context.Context, c *harness.Cluster) (harness.Messenger, error) {
	return messenger{c.Addrs[0].Main}, nil
}

// CreateRoom only chooses an address, because the first join creates a room.
func (messenger) CreateRoom(_ context.Context, members []int) (string, error) {
	return fmt.Sprintf("room%d@conference.localhost", members[0]), nil
}

func (m messenger) Watch(ctx context.Context, w *harness.Watcher) (harness.SendFunc, error) {
	conn, err := dialTLS(ctx, m.addr)
	if err != nil {
		return nil, err
	}
	disconnect := func() { _ = conn.Close() } // nothing is left to write
	context.AfterFunc(ctx, disconnect)
	timeout := time.AfterFunc(time.Minute, disconnect)
	defer timeout.Stop()

	s := stream{conn, bufio.NewReader(conn)}
	for _, step := range []struct{ request, awaited string }{
		{openStream, "</stream:features>"},
		{logIn, "<success"},
		{openStream, "</stream:features>"},
		{bind, "</iq>"},
		{fmt.Sprintf(joinFormat, w.Room, harness.UserName(w.User)), "<subject"},
	} {
		if err := s.ask(step.request, step.awaited); err != nil {
			return nil, fmt.Errorf("wait for %s: %w", step.awaited, err)
		}
	}

	go w.ReadFrames(func() ([]byte, error) { return s.skipTo("</body>") })
	return func(text string) error {
		_, err := fmt.Fprintf(conn, sendFormat, w.Room, rand.Text(), text)
		return err
	}, nil
}

// stream is the connection of a user. It only looks for tags, because a parser
// of XML would take the CPUs from the server.
type stream struct {
	conn net.Conn
	in   *bufio.Reader
}

func (s stream) ask(request, awaited string) error {
	if _, err := io.WriteString(s.conn, request); err != nil {
		return err
	}
	_, err := s.skipTo(awaited)
	return err
}

// skipTo reads up to a tag, and returns it with the text directly before it.
func (s stream) skipTo(tag string) ([]byte, error) {
	for {
		piece, err := s.in.ReadSlice('>')
		switch {
		case err != nil:
			return nil, err
		case bytes.HasPrefix(piece, []byte("<error")):
			details, _ := s.in.Peek(s.in.Buffered()) // reads nothing, and so cannot fail
			return nil, fmt.Errorf("ejabberd has rejected a request: %s", details)
		case bytes.Contains(piece, []byte(tag)):
			return piece, nil
		}
	}
}
