// Package exporter writes the users, rooms, messages and files of a running
// cluster to disk, in the format that package importer reads:
//
//	summary, err := exporter.Export(ctx, node.Admin(), "chat.jsonl", exporter.Options{})
//
// Use it to load the messages into a database, or to move a tenant to another
// cluster; see examples/docs/howto/export.md. An export is not a backup. It has
// no passwords, and it is not a snapshot: what users change meanwhile may be
// missing.
package exporter

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"time"

	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/admin/internal/migration"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

// pageSize is the largest page of the lists of accounts and rooms.
const pageSize = 500

// ErrIncomplete means that [Export] has written its file, but that the file lacks
// what the LostFiles, SharedRooms and OmittedReactions of the [Summary] name. Do
// not erase the source unless you can do without these.
var ErrIncomplete = errors.New("the export is incomplete")

// Options configure [Export]. The zero value exports the whole cluster.
//
// KeyPrefix and Users select a part, such as a tenant. Such an export also has
// the profiles of all other users who occur in its rooms, but none of their other
// rooms.
type Options struct {
	// KeyPrefix selects the rooms whose keys begin with it, such as "acme:".
	KeyPrefix string

	// Users selects these users, their direct rooms, and the private rooms
	// without a key in which they are members. It also selects each other room
	// in which they are members or have written, unless they share that room;
	// see [Summary.SharedRooms]. Users without an account are skipped; see
	// [Summary.UnknownUsers]. An empty list that is not nil selects no user.
	Users []string

	// Progress is called after each page and each file with the work so far. It
	// may be nil.
	Progress func(Summary)
}

// Summary counts what an export has.
type Summary struct {
	Users    int `json:"users"`
	Rooms    int `json:"rooms"`
	Messages int `json:"messages"`
	Files    int `json:"files"`

	// OmittedReactions counts the reactions beyond the first 1,000 of a message,
	// which is the most that the format holds.
	OmittedReactions int `json:"omitted_reactions"`

	// LostFiles has the URIs of the files whose content the bucket has lost or
	// corrupted. The export has their messages without them.
	LostFiles []string `json:"lost_files"`

	// SharedRooms has the IDs of the rooms that the export of a part lacks,
	// although its users are members or have written there. Erasing these users
	// would remove their messages from these rooms. Outsiders has some of the
	// other users, with whom they share these rooms. A room also counts as shared
	// if the application gave it a key without KeyPrefix, and none of the users is
	// a member. The keys of an import from Slack say nothing about a tenant.
	SharedRooms []string `json:"shared_rooms"`
	Outsiders   []string `json:"outsiders"`

	// ExtraRooms has the IDs of the rooms that the export of a part has only
	// because no outsider occurs in them, such as public and archived rooms.
	// Delete them at the end of a move. Without an export, use [FindExtraRooms].
	ExtraRooms []string `json:"extra_rooms"`

	// UnknownUsers has those of [Options.Users] who have no account. They have
	// never used the chat, or are deleted, or their names are misspelled.
	UnknownUsers []string `json:"unknown_users"`
}

// exporter is the state of one call of Export. Its memory grows with the users,
// and with the rooms of Options.Users, but not with the messages.
type exporter struct {
	Options
	cluster *admin.Client
	out     *output // nil in FindExtraRooms
	summary Summary

	users  map[string]bool  // that have a line
	blocks []migration.Line // wait for the end, when all users are known

	roomIDs    []string // of the current call of exportRooms
	roomsBegun int      // among roomIDs

	// The fields below belong to the current room.
	room                   migration.Selector
	lastTime, lastInThread time.Time // see orderTime
}

// Export writes the named file with one JSON object in each line, and the stored
// files to a directory beside it: "chat.files" for "chat.jsonl". Only their
// owner can read them. It continues after a failover, and has nothing that was
// erased or expired when it began. It has deleted messages only as the versions
// that their rooms keep.
//
// If data cannot be exported, such as a file that the bucket has lost, Export
// writes everything else, and returns [ErrIncomplete]. After any other error, it
// removes what it has written. The file gets its name only at the end. Export
// overwrites nothing, and fails with [io/fs.ErrExist] if the file or the
// directory exists.
//
// cluster must be the client of the application, or have a host key or the
// credentials of the nodes. The account of an operator is not enough. The nodes
// record each page in their audit logs.
func Export(ctx context.Context, cluster *admin.Client, name string, o Options) (Summary, error) {
	out, err := createOutput(name)
	if err != nil {
		return Summary{}, err
	}

	e := &exporter{Options: o, cluster: cluster, out: out, users: map[string]bool{}}
	if err = e.run(ctx); err == nil {
		err = out.commit()
	}
	if err != nil {
		return e.summary, errors.Join(err, out.discard())
	}
	return e.summary, e.summary.checkComplete()
}

// checkComplete returns ErrIncomplete if an export lacks something.
func (s *Summary) checkComplete() error {
	var gaps []string
	if n := len(s.LostFiles); n > 0 {
		gaps = append(gaps, fmt.Sprintf("%d of the files, because the bucket has lost or corrupted them; "+
			"restore these files in the bucket and export again, or use the export without them", n))
	}
	if n := len(s.SharedRooms); n > 0 {
		gaps = append(gaps, fmt.Sprintf("%d of the rooms of these users, because they share them with outsiders, "+
			"or the keys lack the prefix; erasing the users would remove their messages there; "+
			`see "Shared rooms" in examples/docs/howto/tenants.md`, n))
	}
	if n := s.OmittedReactions; n > 0 {
		gaps = append(gaps, fmt.Sprintf("%d of the reactions, because it keeps at most %d for a message; "+
			"use the export without them, or keep a backup too", n, maxReactions))
	}

	if len(gaps) == 0 {
		return nil
	}
	return incompleteError("the export lacks " + strings.Join(gaps, "\nthe export also lacks "))
}

// incompleteError is an ErrIncomplete that says what is missing.
type incompleteError string

func (e incompleteError) Error() string { return string(e) }
func (e incompleteError) Unwrap() error { return ErrIncomplete }

// FindExtraRooms returns the IDs of the rooms that belong to a tenant although
// their keys do not say so, such as the public rooms that only its users use.
// Delete these rooms before the users, because they are found through the users;
// see examples/docs/howto/tenants.md.
//
// The result is [Summary.ExtraRooms] of an export with the same options, except
// for the rooms to which the application has given a key without KeyPrefix. These
// may be another tenant's. The function reads messages, but no files, and writes
// nothing. cluster needs the same rights as for [Export].
func FindExtraRooms(ctx context.Context, cluster *admin.Client, o Options) ([]string, error) {
	e := &exporter{Options: o, cluster: cluster, users: map[string]bool{}}
	if err := e.exportListedUsers(ctx); err != nil {
		return nil, err
	}
	return e.summary.ExtraRooms, nil
}

// FileDir returns the directory in which [Export] puts the stored files of the
// named file. Copy it together with that file.
func FileDir(name string) string { return migration.FileDir(name) }

func (e *exporter) run(ctx context.Context) (err error) {
	e.out.write(&migration.Line{Export: migration.Begin, Time: migration.FormatTime(time.Now())})
	if e.KeyPrefix == "" && e.Users == nil {
		err = e.exportCluster(ctx)
	} else {
		err = e.exportPart(ctx)
	}
	if err != nil {
		return err
	}

	// A block must not name a user of another tenant.
	for _, l := range e.blocks {
		l.Blocks = slices.DeleteFunc(l.Blocks, func(user string) bool { return !e.users[user] })
		if len(l.Blocks) > 0 {
			e.out.write(&l)
		}
	}

	e.out.write(&migration.Line{Export: migration.End})
	return nil
}

func (e *exporter) exportCluster(ctx context.Context) error {
	request := &adminpb.ListAccountsRequest{PageSize: pageSize}
	for more := true; more; more = request.PageToken != "" {
		page, err := migration.Retry(ctx, func() (*adminpb.ListAccountsResponse, error) {
			return e.cluster.ListAccounts(ctx, request)
		})
		if err != nil {
			return err
		}

		var names []string
		for _, a := range page.Accounts {
			names = append(names, a.Account.Name)
		}
		if err := e.exportUsers(ctx, names, false); err != nil {
			return err
		}
		request.PageToken = page.NextPageToken
	}

	return e.exportRoomsOf(ctx, "", func(*chatpb.Room) bool { return true })
}

// exportRoomsOf exports the matching rooms of a user, or of the cluster for "".
func (e *exporter) exportRoomsOf(ctx context.Context, user string, matches func(*chatpb.Room) bool) error {
	for rooms, err := range e.listRooms(ctx, user) {
		if err != nil {
			return err
		}

		var ids []string
		for _, room := range rooms {
			if matches(room) {
				ids = append(ids, room.Id)
			}
		}
		if err := e.exportRooms(ctx, ids); err != nil {
			return err
		}
	}
	return nil
}

// listRooms yields the pages of the rooms of a user, or of the cluster for "",
// until the first error.
func (e *exporter) listRooms(ctx context.Context, user string) iter.Seq2[[]*chatpb.Room, error] {
	return func(yield func([]*chatpb.Room, error) bool) {
		request := &adminpb.ListRoomsRequest{User: user, PageSize: pageSize}
		for more := true; more; more = request.PageToken != "" {
			page, err := migration.Retry(ctx, func() (*adminpb.ListRoomsResponse, error) {
				return e.cluster.ListRooms(ctx, request)
			})
			if !yield(page.GetRooms(), err) {
				return
			}
			request.PageToken = page.GetNextPageToken()
		}
	}
}

func (e *exporter) exportRooms(ctx context.Context, ids []string) error {
	if e.out == nil {
		return nil
	}

	e.roomIDs = ids
	e.roomsBegun = 0
	for records, err := range e.readRooms(ctx, ids) {
		if err != nil {
			return err
		}

		// An import needs each user before the first line that names the user.
		users := append(findUsers(records), findVersionUsers(records)...)
		newUsers := slices.DeleteFunc(users, func(user string) bool { return e.users[user] })
		if err := e.exportUsers(ctx, newUsers, true); err != nil {
			return err
		}
		for _, record := range records {
			if err := e.writeRecord(ctx, record); err != nil {
				return err
			}
		}

		if err := e.endPage(); err != nil {
			return err
		}
	}
	return nil
}

// readRooms yields the pages of the records of some rooms, until the first error.
func (e *exporter) readRooms(ctx context.Context, ids []string) iter.Seq2[[]*adminpb.ExportedRecord, error] {
	return func(yield func([]*adminpb.ExportedRecord, error) bool) {
		request := &adminpb.ExportRoomsRequest{RoomIds: ids}
		for more := len(ids) > 0; more; more = request.PageToken != "" {
			page, err := migration.Retry(ctx, func() (*adminpb.ExportRoomsResponse, error) {
				return e.cluster.ExportRooms(ctx, request)
			})
			if !yield(page.GetRecords(), err) {
				return
			}
			request.PageToken = page.GetNextPageToken()
		}
	}
}

// findUsers returns the users whom some records name.
func findUsers(records []*adminpb.ExportedRecord) (names []string) {
	for _, r := range records {
		names = append(names, r.GetRoom().GetDirectUsers()...)
		names = append(names, r.GetMembership().GetUser(), r.GetMembership().GetInviter())
		names = append(names, r.GetMembership().GetMute().GetModerator(), r.GetMembership().GetBan().GetModerator())
		names = append(names, r.GetMessage().GetMentions()...)
		names = append(names, findAuthors(r.GetMessage())...)
	}

	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == "" })
}

// findAuthors returns the users whose erasure removes a message or one of its
// reactions. m may be nil, and the result may have empty names.
func findAuthors(m *adminpb.ImportedMessage) []string {
	names := []string{m.GetSender(), m.GetRequester()}
	for _, reaction := range m.GetReactions() {
		names = append(names, reaction.Users...)
	}
	return names
}

// exportUsers writes the lines of those users who have none yet. A user without
// an account gets one only with keepDeleted, because a room names the user.
func (e *exporter) exportUsers(ctx context.Context, names []string, keepDeleted bool) error {
	for len(names) > 0 {
		request := &adminpb.ExportUsersRequest{Names: names[:min(len(names), pageSize)]}
		page, err := migration.Retry(ctx, func() (*adminpb.ExportUsersResponse, error) {
			return e.cluster.ExportUsers(ctx, request)
		})
		if err != nil {
			return err
		}

		for _, u := range page.Users {
			if e.users[u.Name] || (u.Deleted && !keepDeleted) {
				continue
			}

			e.users[u.Name] = true
			if err := e.writeUser(ctx, u); err != nil {
				return err
			}
		}

		if err := e.endPage(); err != nil {
			return err
		}
		names = names[len(page.Users):]
	}
	return nil
}

// endPage reports the progress, and returns the error of any write.
func (e *exporter) endPage() error {
	if e.Progress != nil {
		e.Progress(e.summary)
	}
	if e.out == nil {
		return nil
	}
	return e.out.err
}

// saveFile copies a stored file to the directory, and returns its name there.
// Any other URI stays as it is. Both results are empty for a file that is lost,
// or that was deleted during the export.
func (e *exporter) saveFile(ctx context.Context, uri string) (otherURI, file string, err error) {
	file, isStored := strings.CutPrefix(uri, migration.FileScheme)
	if !isStored {
		return uri, "", nil
	}

	isNew, err := migration.Retry(ctx, func() (bool, error) {
		return e.out.addFile(file, func(w io.Writer) error { return e.cluster.Download(ctx, uri, w) })
	})
	switch {
	case errors.Is(err, client.ErrFileCorrupt):
		e.summary.LostFiles = append(e.summary.LostFiles, uri)
		return "", "", nil
	case errors.Is(err, client.ErrNoSuchFile):
		return "", "", nil
	case isNew:
		e.summary.Files++
	}
	return "", file, cmp.Or(err, e.endPage())
}
