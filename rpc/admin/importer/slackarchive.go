package importer

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/text/unicode/norm"

	"example.com/chat/internal/base/textinput"
)

// A small ZIP archive can expand to any size, so everything in it has a limit.
// Package zip rejects an entry that is larger than its header says.
const (
	maxEntryBytes = 64 << 20
	// maxUserListBytes is enough for maxListLength users with their profiles.
	maxUserListBytes = 512 << 20
	// maxExpansion limits all entries together. Exports have a factor below 30.
	maxExpansion = 100
)

var (
	// channelLists are the lists of public channels, of private channels, of
	// conversations of groups, and of direct conversations.
	channelLists = []string{"channels.json", "groups.json", "mpims.json", "dms.json"}
	// userLists are the lists of a workspace, and of an organization in
	// Enterprise Grid.
	userLists = []string{"users.json", "org_users.json"}

	// hasNoMessages matches the directories, the files that macOS and Windows
	// add, and those in which Slack describes other things than messages.
	hasNoMessages = regexp.MustCompile(`(^|/)(|\._[^/]*|\.DS_Store|Thumbs\.db|desktop\.ini|` +
		`(canvas_in_the_conversation|canvases|file_conversations|integration_logs|lists)\.json)$`)
	// isCanvasDir matches a directory such as FC:F07ABCDEFGH:Plan. Windows
	// replaces the colons.
	isCanvasDir = regexp.MustCompile(`(^|/)FC[^A-Za-z0-9]F[A-Z0-9]+`)
	// isWorkspaceDir matches the end of the path of a workspace in the export of
	// an organization.
	isWorkspaceDir = regexp.MustCompile(`\bteams/[^/]+/$`)
)

// slackArchive sorts the entries of an export. Each entry is read, is known to
// have no messages, or gets a note from describeUnread.
type slackArchive struct {
	root        string                 // "", or a directory with a final slash
	lists       []*zip.File            // of users and channels
	days        map[string][]*zip.File // by their directory in root
	others      []*zip.File
	done, total int64 // expanded bytes
}

func openSlackArchive(r io.ReaderAt, size int64) (a slackArchive, err error) {
	archive, err := zip.NewReader(r, size)
	if err != nil {
		return a, fmt.Errorf("the ZIP archive is corrupt or truncated (%w); download it again", err)
	}

	names := map[string]bool{}
	for _, f := range archive.File { // tools of Windows and macOS change the names
		f.Name = norm.NFC.String(strings.ReplaceAll(f.Name, `\`, "/"))
		if names[f.Name] && !hasNoMessages.MatchString(f.Name) {
			return a, fmt.Errorf("the ZIP archive contains several entries named %q; keep only one", f.Name)
		}
		names[f.Name] = true
	}
	if a.root, err = findRoot(names); err != nil {
		return a, err
	}

	a.days = map[string][]*zip.File{}
	for _, f := range archive.File {
		if err := a.addEntry(f); err != nil {
			return a, err
		}
		if a.total > maxEntryBytes+maxExpansion*size {
			return a, fmt.Errorf("the ZIP archive expands to more than %d times its size; "+
				"check where it comes from, or convert it to JSON Lines", maxExpansion)
		}
	}
	return a, nil
}

// findRoot returns the directory of the export. An export that was packed again
// often has a directory around it.
func findRoot(names map[string]bool) (string, error) {
	var roots []string
	for name := range names {
		dir, base := path.Split(name)
		if base != "channels.json" {
			continue
		}
		if organization := isWorkspaceDir.ReplaceAllString(dir, ""); names[organization+"org_users.json"] {
			dir = organization
		}
		roots = append(roots, dir)
	}

	switch {
	case len(roots) == 0:
		return "", errors.New("the ZIP archive does not contain channels.json; " +
			"use a Slack export, or unpack a JSON Lines file")
	case slices.Min(roots) != slices.Max(roots):
		return "", errors.New("the ZIP archive contains several channels.json files; " +
			"pack and import each export on its own")
	default:
		return roots[0], nil
	}
}

func (a *slackArchive) addEntry(f *zip.File) error {
	name, isInRoot := strings.CutPrefix(f.Name, a.root)
	dir, base := path.Split(name)
	isBesideLists := isInRoot && isWorkspaceDir.ReplaceAllString(dir, "") == ""
	_, dayErr := time.Parse(time.DateOnly+".json", base)

	maxBytes := uint64(maxEntryBytes)
	switch {
	case hasNoMessages.MatchString(f.Name):
		return nil
	case isBesideLists && slices.Contains(userLists, base):
		maxBytes = maxUserListBytes
		a.lists = append(a.lists, f)
	case isBesideLists && slices.Contains(channelLists, base):
		a.lists = append(a.lists, f)
	case isInRoot && dayErr == nil:
		a.days[path.Dir(name)] = append(a.days[path.Dir(name)], f)
	default:
		a.others = append(a.others, f)
		return nil
	}

	if f.UncompressedSize64 > maxBytes {
		return fmt.Errorf("%q expands to more than %d MiB; check where it comes from, or convert the export to JSON Lines",
			f.Name, maxBytes>>20)
	}
	a.total += int64(f.UncompressedSize64)
	return nil
}

// listsNamed returns the lists with some names. Those of an organization precede
// those of its workspaces.
func (a *slackArchive) listsNamed(names []string) (lists []*zip.File) {
	for _, name := range names {
		for _, f := range a.lists {
			if path.Base(f.Name) == name {
				lists = append(lists, f)
			}
		}
	}
	slices.SortStableFunc(lists, func(a, b *zip.File) int { return strings.Count(a.Name, "/") - strings.Count(b.Name, "/") })
	return lists
}

// describeUnread returns notes for the days that no channel has taken from a.days,
// and for the other entries. The note is an error if messages may be lost.
func (a *slackArchive) describeUnread(channelDirs []string) (notes []record) {
	for _, dir := range slices.Sorted(maps.Keys(a.days)) {
		r := record{place: place{dir, 1}}
		if isCanvasDir.MatchString(dir) {
			r.note = "comments on a canvas, which is not a channel"
			r.kind = empty
		} else {
			r.note = "no channel has the name of this directory; add it to channels.json, or correct the name"
			r.kind = rejected
		}
		notes = append(notes, r)
	}

	isChannel := map[string]bool{}
	for _, dir := range channelDirs {
		isChannel[path.Join(a.root, dir)] = true
	}
	for _, f := range a.others {
		r := record{place: place{f.Name, 1}, kind: rejected}
		switch {
		case isChannel[path.Dir(f.Name)] && looksLikeDay(path.Base(f.Name)):
			r.note = "a file of a channel is not named after a day; name it like 2016-03-01.json, or remove it"
		case mayHaveMessages(f):
			r.note = "a file that may contain messages or channels is not where Slack puts it; move it there, or remove it"
		default:
			r.note = "other files than the lists and the days of an export are not imported"
			r.kind = empty
		}
		notes = append(notes, r)
	}
	return notes
}

// looksLikeDay reports whether the name of a file has a date, or is that of JSON.
func looksLikeDay(base string) bool {
	_, err := time.Parse(time.DateOnly, base[:min(len(base), len(time.DateOnly))])
	return err == nil || strings.Contains(strings.ToLower(base), ".json")
}

// mayHaveMessages reports whether an entry is an archive, a list of channels, or
// JSON with the time of a message near its beginning. Slack adds new kinds of
// lists to its exports, which must not stop an import.
func mayHaveMessages(f *zip.File) bool {
	base := strings.ToLower(path.Base(f.Name))
	switch {
	case strings.Contains(f.Name, "__uploads/"), isCanvasDir.MatchString(f.Name): // attachments, and canvases
		return false
	case path.Ext(base) == ".zip", slices.Contains(channelLists, base):
		return true
	case !looksLikeDay(base):
		return false
	}

	r, err := f.Open()
	if err != nil {
		return true
	}
	defer func() { _ = r.Close() }() // only read
	head, err := io.ReadAll(io.LimitReader(textinput.NewReader(r), 64<<10))
	return err != nil || bytes.Contains(head, []byte(`"ts"`))
}
