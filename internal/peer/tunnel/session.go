package tunnel

import (
	"cmp"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync"
)

const (
	// lengthSize is the size in bytes of the length that precedes the data of
	// each frame, inside TLS.
	lengthSize = 2

	// recordOverhead is the number of bytes that TLS 1.3 adds to each record,
	// which holds up to 16 KiB: a header, a content type and a tag.
	recordOverhead = 5 + 1 + 16

	// frameOverhead is the number of bytes that encryption adds to a full
	// frame, which has two records.
	frameOverhead = lengthSize + 2*recordOverhead

	// maxTLSHandshakeSize limits the bytes that a node reads during the TLS
	// handshake. Another node sends less than 1 KiB. Without the limit, an
	// attacker with a recorded hello could make the node parse 256 KiB of
	// certificates.
	maxTLSHandshakeSize = 8 << 10
)

var (
	// errFrameChanged ends a tunnel on which a frame was changed, inserted,
	// replayed or omitted.
	errFrameChanged = errors.New("a frame was modified in transit; " +
		"check the network, and which process listens on the node's address")

	errWrongKey   = errors.New("the other node does not know the cluster secret")
	errWrongHello = errors.New("the TLS session belongs to another hello")
)

// tlsConfig returns the part of the TLS configuration of a tunnel that is the
// same on both nodes. helloFrame is the first frame of the tunnel. verify
// receives the state of a handshake that is bound to this frame; it must check
// the certificate of the other node.
func (e *Endpoint) tlsConfig(helloFrame []byte, verify func(tls.ConnectionState) error) *tls.Config {
	// A process between two nodes could combine the hello of one tunnel with
	// the TLS session of another tunnel. So both nodes name the hash of the
	// hello as their application protocol (ALPN), which the signatures of the
	// TLS handshake cover.
	hash := sha256.Sum256(helloFrame)
	binding := base64.RawURLEncoding.EncodeToString(hash[:])

	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		NextProtos: []string{binding},

		// The key shares of Go's default, which includes ML-KEM, do not fit
		// into one packet. Votes and heartbeats must also pass a link that
		// drops large packets.
		CurvePreferences: []tls.CurveID{tls.CurveP256},

		// Each tunnel has its own key exchange and its own signatures.
		SessionTicketsDisabled: true,

		// Small records would exceed frameOverhead.
		DynamicRecordSizingDisabled: true,

		// verify compares public keys, instead of the usual check of
		// authorities, names and dates. TLS still checks that the other node
		// has the private key of its certificate.
		InsecureSkipVerify: true,
		ClientAuth:         tls.RequireAnyClientCert,
		VerifyConnection: func(state tls.ConnectionState) error {
			if state.NegotiatedProtocol != binding {
				return errWrongHello
			}
			return verify(state)
		},

		KeyLogWriter: e.keyLog,
	}
}

// session encrypts and decrypts the frames of one tunnel with TLS 1.3. It is
// safe for concurrent use.
//
// A [tls.Conn] cannot be the net.Conn of a tunnel: it is broken for good after
// a write has timed out, it loses the borders of frames, and it blocks while it
// holds a mutex. So after the handshake, the tls.Conn only converts between two
// buffers, and [Conn] does all the waiting.
type session struct {
	mu        sync.Mutex // guards the fields below
	tls       *tls.Conn
	records   *recordBuffer
	plaintext []byte // reused by encrypt
	failed    bool   // a received frame was invalid
}

// startSession runs the TLS handshake on a tunnel, and encrypts all later
// frames of the tunnel. side is [tls.Client] or [tls.Server]. If the tunnel
// fails during the handshake, the error is that of [Conn.ReadFrame].
func startSession(c *Conn, side func(net.Conn, *tls.Config) *tls.Conn, config *tls.Config) error {
	records := &recordBuffer{Conn: c, tunnel: c}
	s := &session{tls: side(records, config), records: records}
	if err := s.tls.Handshake(); err != nil {
		return cmp.Or(records.tunnelErr, err)
	}
	records.tunnel = nil
	c.session = s
	return nil
}

// encrypt returns the next frame, in a new slice. data has at most FrameSize
// bytes. The caller must send the frame, because the other node cannot decrypt
// any later frame without it.
//
// The length of the data is encrypted with the data. Otherwise a process
// between the nodes could move the borders of frames, on which gossip and
// [resumableConn] rely.
func (s *session) encrypt(data []byte) (frame []byte, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.plaintext = binary.BigEndian.AppendUint16(s.plaintext[:0], uint16(len(data)))
	s.plaintext = append(s.plaintext, data...)

	s.records.written = make([]byte, 0, len(data)+frameOverhead)
	_, err = s.tls.Write(s.plaintext)
	frame = s.records.written
	s.records.written = nil
	return frame, err
}

// decrypt returns the data of the next frame, and overwrites the frame with
// that data. After an invalid frame, it rejects all frames.
func (s *session) decrypt(frame []byte) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.records.unread = frame
	var length [lengthSize]byte
	_, err := io.ReadFull(s.tls, length[:])
	n := int(binary.BigEndian.Uint16(length[:]))
	if err == nil && n <= len(frame) {
		// The data is shorter than its records, so this overwrites only bytes
		// that TLS has already read.
		_, err = io.ReadFull(s.tls, frame[:n])
	}

	if err != nil || n > len(frame) {
		s.failed = true
	}
	if s.failed {
		return nil, errFrameChanged
	}
	return frame[:n], nil
}

// recordBuffer is the connection below the [tls.Conn] of a session. During the
// handshake, it reads and writes the frames of the tunnel. Afterwards it never
// blocks: it reads from unread, and appends to written.
type recordBuffer struct {
	net.Conn // only completes the interface

	tunnel        *Conn // nil after the handshake
	tunnelErr     error // why the tunnel has failed during the handshake
	handshakeSize int   // bytes received during the handshake

	unread, written []byte
}

func (b *recordBuffer) Read(p []byte) (int, error) {
	if len(b.unread) == 0 {
		if b.tunnel == nil {
			return 0, io.ErrUnexpectedEOF
		}
		frame, err := b.tunnel.ReadFrame()
		b.tunnelErr = err
		if err != nil {
			return 0, err
		}
		b.handshakeSize += len(frame)
		if b.handshakeSize > maxTLSHandshakeSize {
			return 0, errors.New("the TLS handshake is too large")
		}
		b.unread = frame
	}

	n := copy(p, b.unread)
	b.unread = b.unread[n:]
	return n, nil
}

func (b *recordBuffer) Write(p []byte) (int, error) {
	if b.tunnel == nil {
		b.written = append(b.written, p...)
	} else {
		// If the other node has rejected the tunnel, only the next read returns
		// its reason.
		_, _ = b.tunnel.Write(p)
	}
	return len(p), nil
}
