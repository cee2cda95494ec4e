package importer

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"example.com/chat/rpc/adminpb"
)

// Summary is the result of an import or of a dry run.
type Summary struct {
	Rooms int `json:"rooms"`
	// Added counts the new messages, which a dry run would add.
	Added int `json:"added"`
	// Existing counts the messages that the cluster had already.
	Existing int `json:"existing"`
	// Files counts the stored files of the new messages and avatars.
	Files int `json:"files"`
	// Cleaned counts the changes of messages that were added.
	Cleaned int `json:"cleaned"`
	// Empty counts the lines that were skipped because they have no content.
	Empty int `json:"empty"`
	// Errors counts the lines that were skipped although they have content.
	Errors int `json:"errors"`
	// Notes has the reasons for the last three counts, errors last.
	Notes []*Note `json:"notes"`
	// DryRun is true if the summary is that of the check, and nothing was
	// imported: with [Options.DryRun], or because the check has failed.
	DryRun bool `json:"dry_run"`

	reasons    map[place][]string  // of the errors
	rejected   map[messageID]int64 // times of the messages that the cluster has rejected
	unusedKeys []string            // of Options.Users
}

// Note lists the lines that were changed or skipped for the same reason.
type Note struct {
	Kind  string `json:"kind"` // "cleaned", "empty" or "error"
	Text  string `json:"text"`
	Count int    `json:"count"`
	// Lines has up to 10,000 of the lines, such as "line 7".
	Lines []string `json:"lines"`

	places []place
}

// These limits keep the summary of a file with only bad lines small.
const (
	maxNotes     = 50
	maxNoteLines = 10_000
)

// addNote counts a line for a reason.
func (s *Summary) addNote(at place, kind adminpb.ImportNoteKind, text string) {
	name := "error"
	count := &s.Errors
	switch kind {
	case cleaned:
		name = "cleaned"
		count = &s.Cleaned
	case empty:
		name = "empty"
		count = &s.Empty
	default:
		if s.reasons == nil {
			s.reasons = map[place][]string{}
		}
		s.reasons[at] = append(s.reasons[at], text)
	}
	*count++

	find := func() int {
		return slices.IndexFunc(s.Notes, func(n *Note) bool { return n.Kind == name && n.Text == text })
	}
	if find() < 0 && len(s.Notes) >= maxNotes {
		text = "further reasons, which appear when the other lines are corrected"
	}
	if find() < 0 {
		s.Notes = append(s.Notes, &Note{Kind: name, Text: text})
	}

	n := s.Notes[find()]
	n.Count++
	if len(n.places) < maxNoteLines {
		n.places = append(n.places, at)
	}
}

// addRejected remembers a message that the cluster has rejected.
func (s *Summary) addRejected(in room, m *adminpb.ImportedMessage) {
	if s.rejected == nil {
		s.rejected = map[messageID]int64{}
	}
	s.rejected[messageID{in, m.Id}] = m.CreateTime.AsTime().UnixMilli()
}

// finish sorts the notes and their lines, which several workers have added.
func (s *Summary) finish() {
	for _, n := range s.Notes {
		slices.SortFunc(n.places, place.compare)
		for _, p := range n.places {
			n.Lines = append(n.Lines, p.String())
		}
	}

	slices.SortFunc(s.Notes, func(a, b *Note) int {
		return cmp.Or(strings.Compare(a.Kind, b.Kind), strings.Compare(a.Text, b.Text))
	})
}

// describeError returns a line with an error and its reason. The summary is
// finished, and has errors.
func (s *Summary) describeError() string {
	n := s.Notes[len(s.Notes)-1]
	return n.Lines[0] + ": " + n.Text
}

// describeNewError is like describeError for the errors that the check has not
// found, and returns "" if there is none. The totals would not tell, because an
// error can also disappear.
func (s *Summary) describeNewError(checked *Summary) string {
	for _, at := range slices.SortedFunc(maps.Keys(s.reasons), place.compare) {
		if known := len(checked.reasons[at]); len(s.reasons[at]) > known {
			return at.String() + ": " + s.reasons[at][known]
		}
	}
	return ""
}
