package backup

import (
	"bytes"
	"context"
	"io"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"

	"example.com/chat/internal/base/backupkey"
	"example.com/chat/internal/dev/must"
)

// An old cluster may have a key that begins with a byte order mark. The visible
// key replaces it, and opens its backups.
func TestKeyGuard_ByteOrderMark(t *testing.T) {
	key := strings.Repeat("k", 32)
	visible := must.Get(backupkey.New([]byte(key), nil))
	for _, mark := range []string{"\ufeff", "\xff\xfe"} {
		marked := must.Get(backupkey.New([]byte(mark+key), nil))
		stored := ClusterKey{Fingerprint: marked.Current()}
		g := NewKeyGuard(KeyGuardOptions{
			Keys:    visible,
			Logger:  zap.NewNop(),
			Leading: func() bool { return true },
			Read:    func() (ClusterKey, error) { return stored, nil },
			Replace: func(_ context.Context, _ ClusterKey, fingerprint string) error {
				stored.Fingerprint = fingerprint
				return nil
			},
		})
		assert.Zero(t, g.Findings())
		assert.Equal(t, visible.Current(), must.Get(g.settle(t.Context())).Fingerprint)

		var oldFile bytes.Buffer
		w := must.Get(marked.Encrypt(&oldFile, marked.Current(), backupkey.File))
		must.Get(io.WriteString(w, "content"))
		must.Do(w.Close())
		r := must.Get(visible.Decrypt(&oldFile, backupkey.File))
		assert.Equal(t, "content", string(must.Get(io.ReadAll(r))))

		rotated := must.Get(backupkey.New(bytes.Repeat([]byte("n"), 32), [][]byte{[]byte(key)}))
		assert.True(t, rotated.MayReplace(marked.Current()))
	}
}
