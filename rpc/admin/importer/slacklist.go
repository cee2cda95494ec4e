package importer

import (
	"archive/zip"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"example.com/chat/internal/base/textinput"
)

var errElementTooLarge = errors.New("the element is too large")

// decodeList calls visit for each element of an entry with a JSON list. It also
// passes the JSON of the element, which is only valid during that call.
//
// A list of users can have hundreds of megabytes, so only one element of up to
// maxBytes is in memory. The checksum of the entry is verified at its end, so
// the caller must not import anything before decodeList has returned.
func decodeList[T any](e *slackExport, f *zip.File, maxBytes int64, visit func(*T, place, []byte) error) error {
	r := &listReader{at: place{f.Name, 1}, maxBytes: maxBytes}
	entry, err := f.Open()
	if err != nil {
		return r.explain(err)
	}
	defer func() { _ = entry.Close() }() // only read
	r.source = textinput.NewReader(entry)
	e.done += int64(f.UncompressedSize64)

	d := json.NewDecoder(r)
	if first, err := d.Token(); first != json.Delim('[') {
		return r.explain(cmp.Or(err, errors.New("not a list")))
	}
	r.advance(d.InputOffset(), "[")

	for count := 0; d.More(); count++ {
		if count == maxListLength {
			return fmt.Errorf("%q has more than %d elements; split the export, or convert it to JSON Lines", f.Name, maxListLength)
		}

		var element T
		if err := d.Decode(&element); err != nil {
			return r.explain(err)
		}
		at, rest := r.nextElement()
		size := len(rest) - len(r.pending[d.InputOffset()-r.offset:])
		if err := visit(&element, at, rest[:size]); err != nil {
			return err
		}
		r.advance(d.InputOffset(), "[{}")
	}

	if _, err := d.Token(); err != nil {
		return r.explain(err)
	}
	r.advance(d.InputOffset(), "[]")

	if _, err := d.Token(); !errors.Is(err, io.EOF) { // such as a second list
		return r.explain(cmp.Or(err, r.findSyntaxError()))
	}
	return nil
}

// listReader passes a list to a JSON decoder. It keeps the text after the last
// complete element, in order to limit its size and to find the lines in it.
type listReader struct {
	source   io.Reader
	maxBytes int64

	pending []byte // the text that the decoder has read since offset
	offset  int64
	at      place  // of offset
	prefix  string // a short text that has the same syntax as the text before offset
}

// Read implements [io.Reader].
func (r *listReader) Read(p []byte) (int, error) {
	free := r.maxBytes - int64(len(r.pending))
	if free <= 0 {
		return 0, errElementTooLarge
	}

	n, err := r.source.Read(p[:min(int64(len(p)), free)])
	r.pending = append(r.pending, p[:n]...)
	return n, err
}

// advance drops the text before an offset.
func (r *listReader) advance(offset int64, prefix string) {
	size := offset - r.offset
	r.at = r.placeOf(int(size))
	r.pending = r.pending[size:]
	r.offset = offset
	r.prefix = prefix
}

// nextElement returns the place of the next element, and the pending text from
// there on.
func (r *listReader) nextElement() (place, []byte) {
	rest := bytes.TrimLeft(r.pending, ", \t\r\n")
	return r.placeOf(len(r.pending) - len(rest)), rest
}

// placeOf returns the place of an index of the pending text.
func (r *listReader) placeOf(index int) place {
	at := r.at
	at.line += bytes.Count(r.pending[:index], []byte("\n"))
	return at
}

// findSyntaxError returns the first syntax error in the pending text.
func (r *listReader) findSyntaxError() error {
	return json.Unmarshal(append([]byte(r.prefix), r.pending...), new(json.RawMessage))
}

// explain adds the place and the next step to an error of the decoder.
func (r *listReader) explain(err error) error {
	at, _ := r.nextElement()
	if errors.Is(err, errElementTooLarge) {
		return fmt.Errorf("%v is too large, because an element has more than %d MiB; shorten or remove it", at, r.maxBytes>>20)
	}

	// The offset in the decoder's own error omits its tokens.
	syntaxErr, isFound := errors.AsType[*json.SyntaxError](r.findSyntaxError())
	if isFound && errors.As(err, new(*json.SyntaxError)) {
		wrongByte := max(0, int(syntaxErr.Offset)-len(r.prefix)-1)
		at = r.placeOf(wrongByte)
		return fmt.Errorf("%q is corrupt in line %d: %w; correct it, or download the export again", at.file, at.line, syntaxErr)
	}
	return fmt.Errorf("%v is corrupt or truncated (%w); download the export again", at, err)
}
