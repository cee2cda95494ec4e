package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/testenv"
)

// TestSetBucket checks which bucket a node gets. No node may create a directory
// of its own while it belongs to a cluster of several.
func TestSetBucket(t *testing.T) {
	fresh := t.TempDir()
	grown := t.TempDir()
	file := filepath.Join(fresh, "config.json")
	if err := os.WriteFile(file, []byte(`{"bucket": "s3://chat/a", "backup-window": "7d"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	assert.NoError(t, os.Mkdir(filepath.Join(grown, "cluster.bucket"), 0o700))

	for _, c := range []struct{ parent, args, want string }{
		{fresh, "", filepath.Join(fresh, "cluster.bucket") + " 0s"},
		{fresh, "--join b:1", "<nil> 0s"},
		{fresh, "--join a:1,b:1,c:1 --expect 3", "<nil> 0s"},
		{grown, "--join b:1", filepath.Join(grown, "cluster.bucket") + " 0s"},
		{grown, "--join b:1 --bucket " + strconv.Quote(fresh) + " --backup-window 2h", fresh + " 2h0m0s"},
		{grown, "--config-file " + strconv.Quote(file), fmt.Sprint("s3://chat/a/ ", 7*24*time.Hour)},
		{fresh, "--join b:1 --backup-window 7d", "--backup-window needs --bucket"},
		{fresh, "--bucket https://s3.example/chat", "--bucket: want a directory, s3://"},
		{fresh, "--bucket s3:/chat", "--bucket: s3: invalid URL"},
	} {
		args := append(testenv.Split(c.args), "--id", "a", "--port", "1", "--data-dir", filepath.Join(c.parent, "a"))
		f, err := parseFlags(t, args)
		assert.NoError(t, err)

		o, err := f.nodeOptions()
		got := fmt.Sprint(o.Bucket, " ", o.BackupWindow)
		if err != nil {
			got = err.Error()
		}
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("%q: got %q, want %q", c.args, got, c.want)
		}
	}
}
