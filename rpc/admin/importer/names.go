package importer

import (
	"fmt"
	"slices"

	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/client"
	"example.com/chat/rpc/internal/text"
)

// The cluster compares each request with the earlier ones. A dry run stores
// nothing, so the importer itself finds the names that collide within the file.

// addSourceID records the source ID of a user. If another user of the file has a
// similar name, the cluster decides whether both would get one account, and the
// import then stops.
func (im *importer) addSourceID(r record) {
	user := &adminpb.ImportedUser{Name: r.user, SourceId: r.sourceID}
	isSame := func(u *adminpb.ImportedUser) bool { return u.Name == user.Name && u.SourceId == user.SourceId }
	folded := foldName(r.user)
	if slices.ContainsFunc(im.namesakes[folded], isSame) {
		return
	}

	users := append(im.namesakes[folded], user)
	im.namesakes[folded] = users
	if len(users) == 1 {
		return
	}

	request := &adminpb.ImportMessagesRequest{Users: users, ValidateOnly: true}
	for _, u := range users {
		if im.confirmed[u.Name] {
			request.ConfirmedUsers = append(request.ConfirmedUsers, u.Name)
		}
	}
	im.send(&batch{first: r.place, places: slices.Repeat([]place{r.place}, len(users)), request: request})
}

// sourceID returns the source ID of a user, or "". A spelling that has no line of
// its own stands for the first user with a similar name.
func (im *importer) sourceID(name string) string {
	users := im.namesakes[foldName(name)]
	if len(users) == 0 {
		return ""
	}

	i := slices.IndexFunc(users, func(u *adminpb.ImportedUser) bool { return u.Name == name })
	return users[max(i, 0)].SourceId
}

// claimName returns an error if another room of the file has the same key as that
// of a batch, or if both are public and have similar names.
func (im *importer) claimName(b *batch) error {
	var name string
	switch {
	case b.room.key != "":
		name = "key " + b.room.key
	case b.request.Public:
		name = "name " + text.Skeleton(b.room.name)
	default:
		return nil
	}

	if other, isTaken := im.uniqueNames[name]; isTaken && other != b.room {
		return fmt.Errorf("the room of %v: %w: another room of the file has its key, or is public and has a name like it; "+
			"give one of them another key or name", b.first, client.ErrNameTaken)
	}
	im.uniqueNames[name] = b.room
	return nil
}
