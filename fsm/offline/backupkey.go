package offline

import (
	"io"

	"example.com/chat/fsm/bucket"
	"example.com/chat/fsm/internal/backup"
	"example.com/chat/internal/base/backupkey"
	"example.com/chat/internal/base/chaterr"
)

// ErrBackupKey means that a backup needs a key that the call does not have. The
// backup is probably intact, so keep it. Retry with the key whose fingerprint
// the error names.
var ErrBackupKey = chaterr.ErrBackupKey

// WithBackupKey lets the call read encrypted backups. The arguments are those
// of [RestoreOptions.BackupKey] and [RestoreOptions.OldBackupKeys].
func WithBackupKey(key []byte, oldKeys ...[]byte) VerifyOption {
	return func(o *verifyOptions) { o.keys = backupKeys{key, oldKeys} }
}

// IsEncrypted reports whether a backup file is encrypted. start must have at
// least its first 16 bytes.
func IsEncrypted(start []byte) bool { return backupkey.IsEncrypted(start) }

// backupKeys are the keys that a caller has passed.
type backupKeys struct {
	current []byte
	old     [][]byte
}

func (o RestoreOptions) keys() backupKeys { return backupKeys{o.BackupKey, o.OldBackupKeys} }

// decryptFile returns the content of a backup file.
func (k backupKeys) decryptFile(r io.Reader) (io.Reader, error) {
	ring, err := backupkey.New(k.current, k.old)
	if err != nil {
		return nil, err
	}
	return ring.Decrypt(r, backupkey.File)
}

// decryptBucket returns a bucket that decrypts the continuous backup in b.
func (k backupKeys) decryptBucket(b bucket.Bucket) (bucket.Bucket, error) {
	ring, err := backupkey.New(k.current, k.old)
	return backup.WithKeys(b, ring), err
}
