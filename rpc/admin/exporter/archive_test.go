package exporter_test

import (
	"testing"
	"testing/synctest"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/admin/exporter"
)

// TestImport_ArchivedForAll: a closed case stays closed for present and later
// members, except for one who has taken it out of the archive.
func TestImport_ArchivedForAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		const key = "acme:order"
		s := newShop(t, newCluster(t, 1))
		must.Get(s.app.EnsureRoom(ctx, admin.Room{Key: key, Archived: new(true)}))
		must.Do(s.Client("sam").Unarchive(ctx, s.room.ID))
		name, _ := s.export(exporter.Options{})

		target := newCluster(t, 1)
		importFile(t, target, name)
		room := must.Get(target.Leader().Admin().EnsureRoom(ctx, admin.Room{Key: key, Members: []string{"tom"}}))
		assert.True(t, room.Archived)
		for user, want := range map[string]bool{"ann": true, "sam": false, "tom": true} {
			assert.Equal(t, want, must.Get(target.Client(user).Room(ctx, room.ID)).Archived, "for %s", user)
		}
	})
}
