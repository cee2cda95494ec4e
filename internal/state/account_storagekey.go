package state

import (
	"crypto/hmac"
	"crypto/sha256"
	"slices"
)

// StorageKeySize is the size of a storage key, and of the secret from which the
// keys are derived, in bytes.
const StorageKeySize = sha256.Size

// putStorageSecret writes the secret of a cluster that reaches level 3. It
// never changes, so each backup from then on yields the same keys.
func (t *tx) putStorageSecret(secret []byte) {
	if len(secret) == StorageKeySize {
		t.set(storageSecretKey(), secret)
	}
}

// StorageKey returns the key with which the clients of an account encrypt what
// they store on a device. It is nil for a deleted account, and below level 3.
func (v *View) StorageKey(account uint64) ([]byte, error) { return v.storageKey(account), v.err }

func (r *reader) storageKey(account uint64) (storageKey []byte) {
	a := r.activeAccount(account)
	if a == nil {
		return nil
	}
	if stored := r.profile(account).StorageKey; len(stored) > 0 {
		return slices.Clone(stored)
	}

	r.readValue(storageSecretKey(), func(secret []byte) error {
		// After a restore, another account can get the ID of a lost account.
		mac := hmac.New(sha256.New, secret)
		mac.Write(appendNumbers(nil, account, uint64(a.CreateTimeMs)))
		mac.Write([]byte(a.Name))
		storageKey = mac.Sum(nil)
		return nil
	})
	return storageKey
}
