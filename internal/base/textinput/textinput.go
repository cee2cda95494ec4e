// Package textinput reads the text that people save, type or pipe into a
// program.
//
// Windows programs often begin a text with a byte order mark, and Windows
// PowerShell writes UTF-16. This package turns both into plain UTF-8. Input
// without a mark stays as it is, even if it is not valid UTF-8.
package textinput

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// NewReader returns the text of r in UTF-8, without a byte order mark. Line
// breaks stay as they are. The first Read waits for three bytes or the end of
// r, so r should not be a terminal.
func NewReader(r io.Reader) io.Reader {
	return transform.NewReader(r, unicode.BOMOverride(transform.Nop))
}

// Decode is [NewReader] for a text in memory.
func Decode(data []byte) []byte {
	text, _ := io.ReadAll(NewReader(bytes.NewReader(data))) // malformed UTF-16 becomes U+FFFD
	return text
}

// ReadFile is [NewReader] for a whole file.
func ReadFile(name string) ([]byte, error) {
	data, err := os.ReadFile(name)
	return Decode(data), err
}

// Clean returns a single value, such as a variable or a line with a secret,
// without a byte order mark and without the white space around it. A value that
// is not UTF-8 may be a binary secret, and stays as it is.
func Clean(value string) string {
	if !utf8.ValidString(value) {
		return value
	}
	return string(bytes.TrimSpace(Decode(bytes.TrimSpace([]byte(value)))))
}

// ErrEncoding is the error for a text in an encoding such as Windows-1252.
var ErrEncoding = errors.New("the text is not UTF-8; save the file as UTF-8")

// Unmarshal is [json.Unmarshal] with errors that name their line. It returns
// [ErrEncoding] where that function would replace bytes with U+FFFD.
func Unmarshal(text []byte, v any) error {
	for i, line := range bytes.Split(text, []byte("\n")) {
		if !utf8.Valid(line) {
			return fmt.Errorf("line %d: %w", i+1, ErrEncoding)
		}
	}
	return WithLine(json.Unmarshal(text, v), text)
}

// WithLine adds the number of the line to an error that [json.Unmarshal] has
// returned for a text. An error without a position stays as it is.
func WithLine(err error, text []byte) error {
	var offset int64
	if syntaxErr, ok := errors.AsType[*json.SyntaxError](err); ok {
		offset = syntaxErr.Offset
	} else if typeErr, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		offset = typeErr.Offset
	} else {
		return err
	}

	// The offset is behind the wrong byte, which may be a line break.
	before := text[:max(0, min(int(offset), len(text))-1)]
	return fmt.Errorf("line %d: %w", 1+bytes.Count(before, []byte("\n")), err)
}
