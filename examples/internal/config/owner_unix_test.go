//go:build unix

package config

import (
	"io"
	"os"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/need"
)

// TestNodeSecret_OtherOwner: a node uses no secret and no data directory that
// another user has put into a shared directory, directly or within a directory
// of that user.
func TestNodeSecret_OtherOwner(t *testing.T) {
	for _, tt := range []struct{ dataDir, secretFile, planted string }{
		{"n1", "", SecretName},
		{"n1", "", "n1"},
		{"a/n1", "", "a"},
		{"a/b/n1", "", "a"},
		{"link/n1", "", "a"},
		{"n1", "a/b/" + SecretName, "a"},
	} {
		t.Chdir(t.TempDir())
		assert.NoError(t, os.MkdirAll("a/b", 0o700))
		assert.NoError(t, os.Symlink("a/b", "link"))
		assert.NoError(t, os.MkdirAll(tt.dataDir, 0o700))
		assert.NoError(t, CreateSecret("a/b/"+SecretName))
		assert.NoError(t, os.Chmod(".", 0o777))
		if _, err := NodeSecrets(tt.secretFile, tt.dataDir, io.Discard); err != nil {
			t.Fatal(err)
		}

		need.Root(t, os.Chown(tt.planted, os.Geteuid()+1, -1))
		if _, err := NodeSecrets(tt.secretFile, tt.dataDir, io.Discard); err == nil || !strings.Contains(err.Error(), "belongs to user") {
			t.Errorf("%+v: got %v", tt, err)
		}
	}
}
