package peer

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"errors"
)

// tagSize is the number of bytes that encryption adds to a frame.
const tagSize = 16

// errFrameChanged ends a tunnel on which a frame was changed, inserted,
// repeated or omitted.
var errFrameChanged = errors.New("a frame was changed on the way; check the network, and which process listens on the node's address")

// frameCipher encrypts or decrypts the frames of one direction of one tunnel
// with AES-256-GCM. The nonce is the number of the frame, so a frame is valid
// only at its position. The zero value leaves frames as they are. It is not
// safe for concurrent use.
type frameCipher struct {
	aead   cipher.AEAD
	frames uint64   // the number of frames that were queued or decrypted
	nonce  [12]byte // the result of currentNonce, which would otherwise be allocated for each frame
	failed bool     // a frame was invalid
}

// deriveCiphers returns the ciphers for the frames of the dialling and of the
// accepting node. Their keys depend on the nonces of both nodes, so no two
// tunnels share a key. They are MACs with meanings that no frame of the
// handshake has.
func (k handshakeKey) deriveCiphers(hello, nonce, id []byte) (dialling, accepting frameCipher, err error) {
	if dialling.aead, err = newGCM(k.mac("dialling key", hello, nonce, id)); err == nil {
		accepting.aead, err = newGCM(k.mac("accepting key", hello, nonce, id))
	}
	return dialling, accepting, err
}

func newGCM(key []byte) (cipher.AEAD, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCM(block)
}

func (f *frameCipher) currentNonce() []byte {
	binary.BigEndian.PutUint64(f.nonce[4:], f.frames)
	return f.nonce[:]
}

// encrypt returns the next frame in a new slice. The caller must either
// increment f.frames or discard the frame: two frames with the same nonce must
// never leave the process.
func (f *frameCipher) encrypt(data []byte) []byte {
	if f.aead == nil {
		return bytes.Clone(data)
	}
	return f.aead.Seal(nil, f.currentNonce(), data, nil)
}

// decrypt returns the data of the next frame, and overwrites the frame. After
// an invalid frame, it refuses all frames.
func (f *frameCipher) decrypt(frame []byte) ([]byte, error) {
	if f.aead == nil {
		return frame, nil
	}
	data, err := f.aead.Open(frame[:0], f.currentNonce(), frame, nil)
	if err != nil || f.failed {
		f.failed = true
		return nil, errFrameChanged
	}
	f.frames++
	return data, nil
}
