// Package importer imports the messages of another chat from a file. It reads
// lines of JSON, such as those of package exporter, and the ZIP export of Slack;
// see examples/docs/howto/import.md.
//
// [Import] checks the whole file, and then sends its messages in batches. The
// cluster deduplicates them by their IDs, so an import can run again after a
// failure, and this package stores no progress. Each run reads the records of
// all listed members again. A node's caches hold those of a few thousand, so
// with tens of thousands, each member takes two to three times as long.
package importer

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/text/unicode/norm"
	"google.golang.org/protobuf/types/known/timestamppb"

	"example.com/chat/rpc/adminpb"
)

// place is a line of the file. In a ZIP archive, file is the name of the entry.
type place struct {
	file string
	line int
}

func (p place) String() string {
	if p.file == "" {
		return fmt.Sprint("line ", p.line)
	}
	return fmt.Sprintf("%q line %d", p.file, p.line)
}

func (p place) compare(other place) int {
	return cmp.Or(strings.Compare(p.file, other.file), p.line-other.line)
}

// room selects a room. Only one of id, name, key and direct is set.
type room struct {
	id, name, key string
	direct        [2]string
	sourceID      string // of a room with a name or a key; may be empty
}

// canonicalForm returns the same value for the usual spellings of a room. It
// keeps the case of users, because only the cluster knows whether that counts.
func (r room) canonicalForm() room {
	r.name = foldName(r.name)
	if strings.ToLower(r.direct[0]) > strings.ToLower(r.direct[1]) {
		r.direct = [2]string{r.direct[1], r.direct[0]}
	}
	return r
}

// foldName returns the same text for the usual spellings of a name.
func foldName(name string) string { return strings.ToLower(norm.NFKC.String(name)) }

// folded returns the same value for all rooms that may be the same one.
func (r room) folded() room {
	r.direct = [2]string{strings.ToLower(r.direct[0]), strings.ToLower(r.direct[1])}
	return r
}

// record is a message, a member, or the description of a room or a user. It can
// also have nothing but a note.
type record struct {
	place
	done int64 // bytes of the input up to this record

	room       room
	direct     [2]string // room.direct in the order of the file
	message    *adminpb.ImportedMessage
	membership *adminpb.ImportedMembership
	files      []localFile // of the message, or an avatar

	isPlaceholder bool // the message stands for a skipped one; see replaceSkippedRoot

	// The fields below describe a room.
	members []string
	topic   string
	details *adminpb.ImportedRoomDetails // nil if the line has none
	public  *bool                        // nil leaves it to Options.Public

	user        string
	account     *adminpb.ImportedUser // nil if the line has only the fields below
	sourceID    string                // of the user; may be empty
	displayName string                // of the user if there is one, and otherwise of the room

	// note says why the record was changed or skipped.
	note string
	kind adminpb.ImportNoteKind
}

// These are the kinds of notes.
const (
	cleaned  = adminpb.ImportNoteKind_IMPORT_NOTE_KIND_CLEANED
	empty    = adminpb.ImportNoteKind_IMPORT_NOTE_KIND_EMPTY
	rejected = adminpb.ImportNoteKind_IMPORT_NOTE_KIND_REJECTED
)

const (
	// maxRecordBytes limits a message of Slack.
	maxRecordBytes = 1 << 20
	// maxLineBytes limits a line of JSON. Escapes can make the versions of a
	// message six times as long as they are in a request.
	maxLineBytes = 2 << 20
)

// reader passes the records of a file to a function, until that function
// returns an error.
type reader func(yield func(record) error) error

// input is a file whose format is known.
type input struct {
	read       reader
	total      int64                  // record.done at the end
	exportTime *timestamppb.Timestamp // nil unless package exporter has written the file
}

// openInput recognizes the format of a file.
func openInput(f *os.File, findLabels labelFinder) (input, error) {
	info, err := f.Stat()
	if err != nil {
		return input{}, err
	}
	if !info.Mode().IsRegular() {
		return input{}, errors.New("not a regular file; name a ZIP archive from Slack, or a JSON Lines file")
	}

	magic := make([]byte, 2)
	if _, err := f.ReadAt(magic, 0); err != nil && !errors.Is(err, io.EOF) {
		return input{}, err
	}

	if bytes.Equal(magic, []byte("PK")) {
		export, err := openSlack(f, info.Size(), findLabels)
		if err != nil {
			return input{}, err
		}
		return input{read: export.read, total: export.total}, nil
	}

	exportTime, err := readExportTime(io.NewSectionReader(f, 0, info.Size()))
	read := func(yield func(record) error) error { return readLines(f, yield) }
	return input{read, info.Size(), exportTime}, err
}
