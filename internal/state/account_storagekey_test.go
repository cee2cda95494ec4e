package state

import (
	"bytes"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
)

// importKey imports an account with a storage key, or without one, and returns
// the key that the account has afterwards.
func importKey(h *harness, name string, storageKey []byte) []byte {
	h.mustApply(Actor{}, &ImportMessages{
		Users:    []*ImportedUser{{Name: name}},
		Accounts: []*ImportedAccount{{StorageKey: storageKey}},
	})
	return storageKeyOf(h, name)
}

func storageKeyOf(h *harness, name string) []byte {
	v := h.newView()
	return must.Get(v.StorageKey(v.accountID(name)))
}

func raiseWithSecret(h *harness, fill byte) {
	h.mustApply(Actor{}, &RaiseLevel{Level: 3, StorageSecret: bytes.Repeat([]byte{fill}, StorageKeySize)})
}

// TestStorageKey: each account has its own key from level 3 on. The key never
// changes, and ends with the account.
func TestStorageKey(t *testing.T) {
	h := newHarnessAt(t, 2)
	assert.Zero(t, importKey(h, "ann", nil))

	raiseWithSecret(h, 1)
	ann := storageKeyOf(h, "ann")
	assert.Equal(t, StorageKeySize, len(ann))
	assert.NotEqual(t, ann, importKey(h, "ben", nil))

	raiseWithSecret(h, 2)
	assert.Equal(t, ann, storageKeyOf(h, "ann"))

	id := h.newView().accountID("ann")
	h.mustApply(Actor{Account: id, Session: id}, &DeleteAccount{Erase: true, PasswordVersion: h.newView().account(id).PasswordVersion})
	assert.Zero(t, must.Get(h.newView().StorageKey(id)))
}

// TestStorageKey_ResetTime: the key outlasts a restore that corrects the creation
// time of its account.
func TestStorageKey_ResetTime(t *testing.T) {
	h := newHarnessAt(t, 2)
	raiseWithSecret(h, 1)
	now := h.nowMS
	h.nowMS += (100 * 24 * time.Hour).Milliseconds()
	ann := h.addUser("ann")
	h.mustApply(ann, &UpdateAccount{DisplayName: new("Ann")})
	h.addUser("ben")
	keys := [][]byte{storageKeyOf(h, "ann"), storageKeyOf(h, "ben")}

	assert.NoError(t, h.state.ResetForNewCluster(NewCluster{ID: "d", NowMS: now}))
	assert.Equal(t, now, h.newView().account(ann.Account).CreateTimeMs)
	assert.Equal(t, keys, [][]byte{storageKeyOf(h, "ann"), storageKeyOf(h, "ben")})
	assert.Equal(t, "Ann", h.newView().profile(ann.Account).DisplayName)
}

// TestStorageKey_Move: the key travels with an export, but does not replace the
// key of an existing account.
func TestStorageKey_Move(t *testing.T) {
	source := newHarnessAt(t, 2)
	raiseWithSecret(source, 1)
	ann := importKey(source, "ann", nil)
	exported, _, err := source.newView().ExportAccountByName("ann")
	assert.NoError(t, err)

	target := newHarnessAt(t, 2)
	raiseWithSecret(target, 2)
	assert.Equal(t, ann, importKey(target, "ann", exported.StorageKey))

	other := newHarnessAt(t, 2)
	raiseWithSecret(other, 3)
	own := importKey(other, "ann", nil)
	assert.NotEqual(t, ann, own)
	assert.Equal(t, own, importKey(other, "ann", exported.StorageKey))
}
