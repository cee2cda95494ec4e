package importer

import (
	"archive/zip"
	"bytes"
	"cmp"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"example.com/chat/rpc/admin/internal/migration"
	"example.com/chat/rpc/internal/slack"
	"example.com/chat/rpc/internal/text"
)

const (
	// maxListLength limits the users, the channels, and the messages of a day.
	maxListLength = 200_000
	// maxChannelBytes is enough for a channel with all these users.
	maxChannelBytes = 8 << 20
	// maxMemberships limits the members of all channels together.
	maxMemberships = 5_000_000
	// maxUserFieldBytes limits the ID and each name of a user, which stay in memory.
	// The cluster stores no longer name.
	maxUserFieldBytes = 256
)

// slackExport is the ZIP export of a Slack workspace. It has lists of users and
// channels, and for each channel a directory with a file for each day. See
// https://slack.com/help/articles/220556107.
type slackExport struct {
	slackArchive
	names       map[string]string // of users and channels, by their IDs
	nameCounts  map[string]int    // of users, by their names in lower case
	deactivated map[string]bool   // by the IDs of users
	findLabels  labelFinder
	labels      map[string]mentionLabel // by the names of users
}

// slackChannel is an element of channels.json or of a similar list.
type slackChannel struct {
	ID, Name, Creator string
	Members           []string
	IsArchived        bool `json:"is_archived"`
	// Other programs than Slack list private channels in channels.json.
	IsPrivate      bool `json:"is_private"`
	IsMPIM         bool `json:"is_mpim"`
	IsIM           bool `json:"is_im"`
	Topic, Purpose struct{ Value string }
}

func openSlack(r io.ReaderAt, size int64, findLabels labelFinder) (*slackExport, error) {
	archive, err := openSlackArchive(r, size)
	return &slackExport{
		slackArchive: archive,
		names:        map[string]string{},
		findLabels:   findLabels,
		nameCounts:   map[string]int{},
		deactivated:  map[string]bool{},
	}, err
}

// read is the [reader] of the export.
func (e *slackExport) read(yield func(record) error) error {
	if err := e.readUsers(yield); err != nil {
		return err
	}

	var rooms []record
	var dirs []string
	memberships := 0
	taken := map[string]bool{}
	hasUsers := len(e.names) > 0
	for _, list := range e.listsNamed(channelLists) {
		err := decodeList(e, list, maxChannelBytes, func(c *slackChannel, at place, _ []byte) error {
			memberships += len(c.Members)
			if memberships > maxMemberships {
				return fmt.Errorf("%v: the channels have more than %d members; split the export", at, maxMemberships)
			}

			name := norm.NFC.String(cmp.Or(c.Name, c.ID))
			workspace, _ := path.Split(strings.TrimPrefix(list.Name, e.root))
			dir := workspace + name
			c.ID = cmp.Or(c.ID, dir)
			if taken[dir] || taken[c.ID] {
				return fmt.Errorf("%v: another conversation has the same name or ID, and its members would get "+
					"the messages of both; remove one, or give each its own ID, name and directory", at)
			}

			e.names[c.ID] = c.Name
			taken[dir] = true
			taken[c.ID] = true
			rooms = append(rooms, e.describeRoom(path.Base(list.Name), c, at))
			dirs = append(dirs, dir)
			return nil
		})
		if err != nil {
			return err
		}
	}

	if !hasUsers && len(rooms) > 0 {
		const note = "the export lists no users, so all senders would be named by their IDs; add users.json or org_users.json"
		if err := yield(record{place: place{e.root + "users.json", 1}, note: note, kind: rejected}); err != nil {
			return err
		}
	}

	for i, r := range rooms {
		days := e.days[dirs[i]]
		delete(e.days, dirs[i])
		slices.SortFunc(days, func(a, b *zip.File) int { return strings.Compare(a.Name, b.Name) })
		if len(days) == 0 && len(r.members) == 0 {
			r = record{place: r.place, note: "the conversation has no messages, and nobody would join it", kind: empty}
		}

		if err := yield(r); err != nil {
			return err
		}
		for _, day := range days {
			if err := e.readDay(r.room, day, yield); err != nil {
				return err
			}
		}
	}

	for _, r := range e.describeUnread(dirs) {
		if err := yield(r); err != nil {
			return err
		}
	}
	return nil
}

func (e *slackExport) readUsers(yield func(record) error) (err error) {
	type user struct {
		ID, Name string
		Deleted  bool
		Profile  struct {
			RealName string `json:"real_name"`
		}
	}

	type listedUser struct {
		at                    place
		id, name, displayName string
	}

	var users []listedUser
	add := func(u *user, at place, _ []byte) error {
		if max(len(u.ID), len(u.Name)) > maxUserFieldBytes {
			return fmt.Errorf("%v: the ID or the name is longer than %d bytes; shorten it", at, maxUserFieldBytes)
		}
		if _, isListed := e.deactivated[u.ID]; !isListed {
			e.deactivated[u.ID] = u.Deleted
		}
		if u.Name != "" && e.names[u.ID] == "" {
			e.names[u.ID] = u.Name
			e.nameCounts[strings.ToLower(u.Name)]++
			users = append(users, listedUser{at, u.ID, u.Name, shortenName(u.Profile.RealName)})
		}
		return nil
	}
	for _, list := range e.listsNamed(userLists) {
		if err := decodeList(e, list, maxRecordBytes, add); err != nil {
			return err
		}
	}

	displayNames := map[string]string{}
	for _, u := range users {
		r := record{place: u.at, user: u.name, sourceID: "slack:" + u.id, displayName: u.displayName}

		// Users of connected workspaces can have the same name. With one
		// account, each would read the rooms of the other.
		if e.nameCounts[strings.ToLower(r.user)] > 1 {
			r.user = e.unusedName(r.user + "." + u.id)
			r.note = "several users have this name, so each gets the name NAME.ID"
			r.kind = cleaned
			e.names[u.id] = r.user
		}
		displayNames[r.user] = r.displayName
		if err := yield(r); err != nil {
			return err
		}
	}

	if len(users) > 0 {
		e.labels, err = e.findLabels(displayNames)
	}
	return err
}

// shortenName cuts a long display name, and does not keep the rest in memory.
func shortenName(name string) string {
	if len(name) <= maxUserFieldBytes {
		return name
	}
	return strings.Clone(strings.ToValidUTF8(name[:maxUserFieldBytes], ""))
}

// name returns the name of a user or a channel, or the ID if the export does
// not list it.
func (e *slackExport) name(id string) string {
	if name := e.names[id]; name != "" {
		return name
	}
	return e.unusedName(id)
}

// listedName is like name, but returns "" if the export does not list the ID.
func (e *slackExport) listedName(id string) string { return e.names[id] }

// unusedName extends a name until no user of the export has chosen it.
func (e *slackExport) unusedName(name string) string {
	for e.nameCounts[strings.ToLower(name)] > 0 {
		name += "0"
	}
	return name
}

// describeRoom returns the record for a channel in one of the channelLists. The
// creator is the first member, and thus the owner of a room with a name.
func (e *slackExport) describeRoom(list string, c *slackChannel, at place) record {
	const maxNameBytes = 64 // Slack allows 80 characters
	converter := slack.Converter{User: e.listedName, Channel: e.listedName}
	r := record{place: at, topic: converter.Unformatted(cmp.Or(c.Topic.Value, c.Purpose.Value))}
	for _, id := range c.Members {
		if e.deactivated[id] && list != "dms.json" {
			continue // Slack still lists the user, who can no longer read the channel
		}
		r.members = append(r.members, e.name(id))
		if id == c.Creator {
			last := len(r.members) - 1
			r.members[0], r.members[last] = r.members[last], r.members[0]
		}
	}

	isPublic := list == "channels.json" && !c.IsPrivate && !c.IsMPIM && !c.IsIM
	name := text.CanonicalName(foldName(c.Name))
	isValidName := name != "" && max(len(name), len(c.Name)) <= maxNameBytes
	switch {
	case isPublic && isValidName:
		r.room = room{name: c.Name, sourceID: "slack:" + c.ID}
	case isPublic:
		r.room = room{name: c.ID, sourceID: "slack:" + c.ID}
		r.displayName = c.Name
	case list == "dms.json" && len(r.members) > 0 && len(r.members) <= 2:
		r.room.direct = [2]string{r.members[0], r.members[len(r.members)-1]}
		r.members = nil
	default:
		r.room.key = migration.SlackKeyPrefix + c.ID
		r.displayName = c.Name
	}

	r.kind = cleaned
	switch {
	case len(r.members) == 0 && r.room.direct == [2]string{}:
		r.note = "the channel is archived or has no members, so nobody can read it as a private room; " +
			"find it with admin list-rooms, and run admin set-role ROOM NAME owner"
	case c.IsArchived:
		r.note = "the channel is archived, but its room accepts new messages; change its rules to prevent that"
	}
	return r
}

// readDay reads the messages of one day, which the file need not have in order.
func (e *slackExport) readDay(in room, f *zip.File, yield func(record) error) error {
	type element struct {
		time time.Time
		at   place
		json []byte
	}

	var elements []element
	err := decodeList(e, f, maxRecordBytes, func(m *struct{ TS string }, at place, content []byte) error {
		elements = append(elements, element{parseSlackTime(m.TS), at, bytes.Clone(content)})
		return nil
	})
	if err != nil {
		return err
	}

	slices.SortStableFunc(elements, func(a, b element) int { return a.time.Compare(b.time) })
	type identity struct{ id, sender, text string }
	var last identity
	for _, el := range elements {
		rec := e.convertMessage(el.json)
		if m := rec.message; m != nil {
			this := identity{m.Id, m.Sender, m.Text}
			if this == last {
				continue // some exports repeat the root of a thread
			}
			last = this
		}
		if rec.note == "" && !utf8.Valid(el.json) {
			rec.note = "bytes that are not UTF-8 are replaced; convert the file to keep them"
			rec.kind = cleaned
		}

		rec.place = el.at
		rec.room = in
		rec.done = e.done
		if err := yield(rec); err != nil {
			return err
		}
	}
	return nil
}
