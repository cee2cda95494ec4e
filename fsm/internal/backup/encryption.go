package backup

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"strings"

	"example.com/chat/fsm/bucket"
	"example.com/chat/internal/base/backupkey"
)

// An encrypted object wraps a whole object:
//
//	the output of backupkey.Ring.Encrypt, xxHash64 of the key and that output
//
// This checksum needs no key, so accidental corruption is never mistaken for a
// wrong key.

// isEncryptedKey reports whether a backup key covers an object. The object with
// the window must stay readable after any change of that key.
func isEncryptedKey(key string) bool { return strings.HasPrefix(key, Prefix) }

// WithKeys returns a bucket that decrypts the objects of backups, and encrypts
// them with the current key. Its Open fails with chaterr.ErrBackupKey if keys
// lacks the key of an object, with chaterr.ErrCorrupt if the object is not
// authentic, and with chaterr.ErrUpgradeNeeded if its format is unknown.
func WithKeys(b bucket.Bucket, keys backupkey.Ring) bucket.Bucket { return keyedBucket{b, keys} }

type keyedBucket struct {
	bucket.Bucket
	keys backupkey.Ring
}

func (b keyedBucket) Put(ctx context.Context, key string, r io.Reader, size int64) error {
	return b.putWith(ctx, b.keys.Current(), key, r, size)
}

// putWith is Put with the backup key that has a fingerprint.
func (b keyedBucket) putWith(ctx context.Context, fingerprint, key string, r io.Reader, size int64) error {
	if fingerprint == backupkey.None || !isEncryptedKey(key) {
		return b.Bucket.Put(ctx, key, r, size)
	}
	data, err := encryptObject(b.keys, fingerprint, key, r, size)
	if err != nil {
		return err
	}
	return b.Bucket.Put(ctx, key, bytes.NewReader(data), int64(len(data)))
}

func (b keyedBucket) Open(ctx context.Context, key string) (io.ReadSeekCloser, error) {
	if !isEncryptedKey(key) {
		return b.Bucket.Open(ctx, key)
	}

	data, err := download(ctx, b.Bucket, key)
	if err == nil {
		data, err = decryptObject(b.keys, key, data)
	}
	if err == nil {
		err = checkFormat(key, data)
	}
	if err != nil {
		return nil, err
	}
	return memoryObject{bytes.NewReader(data)}, nil
}

// decryptObject returns the object inside an encrypted one. Corrupt data and
// unknown formats stay as they are.
func decryptObject(keys backupkey.Ring, key string, data []byte) ([]byte, error) {
	body, intact := cutChecksum(key, data)
	switch {
	case intact && bytes.HasPrefix(body, []byte(objectMagic)) && !keys.Has(backupkey.None):
		return nil, backupkey.ErrUnencrypted
	case !intact || !backupkey.IsEncrypted(body):
		return data, nil
	}

	r, err := keys.Decrypt(bytes.NewReader(body), key)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}

// encryptObject encrypts an object with the key that has a fingerprint.
func encryptObject(keys backupkey.Ring, fingerprint, key string, r io.Reader, size int64) ([]byte, error) {
	out := bytes.NewBuffer(make([]byte, 0, size+size>>10+1024)) // with room for the overhead
	w, err := keys.Encrypt(out, fingerprint, key)
	if err == nil {
		_, err = io.Copy(w, bucket.ExactReader(r, size))
	}
	if err == nil {
		err = w.Close()
	}
	return binary.BigEndian.AppendUint64(out.Bytes(), checksum(key, out.Bytes())), err
}

type memoryObject struct{ *bytes.Reader }

func (memoryObject) Close() error { return nil }
