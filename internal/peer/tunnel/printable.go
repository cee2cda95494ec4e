package tunnel

import (
	"fmt"
	"strings"
	"unicode"

	"google.golang.org/grpc/status"
)

// maxErrorBytes is more than any error of a real node needs.
const maxErrorBytes = 2000

// printable makes the text of an unauthenticated server safe for a terminal.
func printable(text string) string {
	return fmt.Sprintf("%.250s", strings.Join(strings.FieldsFunc(text, isUnprintable), " "))
}

func isUnprintable(r rune) bool { return !unicode.IsPrint(r) || r == unicode.ReplacementChar }

// quoteIfUnsafe makes an error of the connection below a tunnel safe for a
// terminal and a log. Nothing authenticates the status of the stream, or the
// names in a rejected certificate.
func quoteIfUnsafe(err error) error {
	if text := err.Error(); len(text) <= maxErrorBytes && !strings.ContainsFunc(text, isUnprintable) {
		return err
	}
	return quotedError{err}
}

// quotedError has the start of the text of its cause, in quotes.
type quotedError struct{ cause error }

func (e quotedError) Error() string { return fmt.Sprintf("%.250q", e.cause.Error()) }
func (e quotedError) Unwrap() error { return e.cause }

// GRPCStatus hides the status of the cause, which has the original text.
func (e quotedError) GRPCStatus() *status.Status { return status.New(status.Code(e.cause), e.Error()) }
