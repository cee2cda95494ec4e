package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"example.com/chat/internal/chaterr"
	"example.com/chat/internal/raftlog"
)

// newEntries returns the log entries 1 to n.
func newEntries(n uint64) (entries []*raft.Log) {
	for i := range n {
		entries = append(entries, &raft.Log{Index: i + 1, Term: 1, Type: raft.LogCommand, Data: []byte("x")})
	}
	return entries
}

// TestVerify_Damage damages one part of a data directory at a time. The error
// of Verify must say what is damaged.
func TestVerify_Damage(t *testing.T) {
	for name, tt := range map[string]struct {
		damage func(d *Dir) error
		want   string
	}{
		"missing node.json": {func(d *Dir) error { return os.Remove(filepath.Join(d.path, identityFile)) }, identityFile},
		"damaged node.json": {func(d *Dir) error {
			return os.WriteFile(filepath.Join(d.path, identityFile), []byte("{}\nx"), 0o600)
		}, identityFile},
		"damaged log": {func(d *Dir) error { // a term must not decrease
			return d.log.StoreLogs([]*raft.Log{{Index: 11, Term: 0}})
		}, "entry 11"},
		"missing first entries": {func(d *Dir) error { return d.log.DeleteRange(1, 5) }, "begins at entry 6"},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "a")
			d, err := Open(path, "a")
			if err != nil {
				t.Fatal(err)
			}
			if err := errors.Join(d.log.StoreLogs(newEntries(10)), raftlog.SetTerm(d.log, 1), d.Close()); err != nil {
				t.Fatal(err)
			}
			if v, err := Verify(path, zap.NewNop()); err != nil || v.FirstEntry != 1 || v.LastEntry != 10 || v.NodeID != "a" {
				t.Fatalf("without damage: %+v, %v", v, err)
			}
			if d, err = Open(path, "a"); err != nil {
				t.Fatal(err)
			}
			if err := errors.Join(tt.damage(d), d.Close()); err != nil {
				t.Fatal(err)
			}
			if _, err := Verify(path, zap.NewNop()); !errors.Is(err, chaterr.ErrCorrupt) || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("got %v, want chaterr.ErrCorrupt with %q", err, tt.want)
			}
		})
	}
}
