package ctl

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"example.com/chat/fsm/offline"
	"example.com/chat/internal/base/textinput"
	"example.com/chat/rpc/admin/importer"
	"example.com/chat/rpc/client"
)

// maxShownLines is the number of line numbers that the text of a summary has
// for each reason.
const maxShownLines = 10

func importHistory(ctx context.Context, c *call) error {
	users, err := readUserNames(c.users)
	if err != nil {
		return err
	}

	var size int64
	if info, err := os.Stat(c.arguments[0]); err == nil { // Import reports the error
		size = info.Size()
	}
	show := func(part float64) {
		step := "checking"
		switch {
		case c.dryRun:
		case part <= 0.5:
			part *= 2
		default:
			step = "importing"
			part = 2*part - 1
		}
		c.progress.show(offline.Progress{Step: step, Unit: "bytes", Done: int64(part * float64(size)), Total: size})
	}

	start := time.Now()
	options := importer.Options{DryRun: c.dryRun, SkipErrors: c.skipErrors, Public: c.public, Users: users, Progress: show}
	summary, err := importer.Import(ctx, c.cluster, c.arguments[0], options)
	switch {
	case err == nil:
	case errors.Is(err, importer.ErrBadLines):
		err = errors.New("nothing was imported; " +
			"correct the lines with errors, or add --skip-errors to import the others without them")
	case errors.Is(err, importer.ErrIncomplete):
		err = errors.New("the cluster has rejected the lines with errors; the other lines are imported")
	case !summary.DryRun:
		// The error is not wrapped, because execute would drop this advice.
		err = fmt.Errorf("the import has stopped: %s; run it again; the import is idempotent", err.Error())
	case errors.Is(err, client.ErrNameTaken): // likewise
		return fmt.Errorf("nothing was imported from %s: %s\n"+
			`For accounts, --users FILE renames and confirms users: {"ada": "ada.old", "ben": "ben"}`,
			c.arguments[0], err.Error())
	default:
		return fmt.Errorf("nothing was imported from %s: %w", c.arguments[0], err)
	}
	return errors.Join(c.printSummary(summary, start), err)
}

// readUserNames reads the file of --users. It returns nil if name is empty.
func readUserNames(name string) (users map[string]string, err error) {
	if name == "" {
		return nil, nil
	}
	text, err := textinput.ReadFile(name)
	if err == nil {
		err = textinput.Unmarshal(text, &users)
	}
	if err == nil {
		err = checkUniqueKeys(text)
	}
	if err != nil {
		return nil, fmt.Errorf(`--users: %w; name a file with an object such as {"ada": "auth0|4711"}`, err)
	}
	return users, nil
}

// checkUniqueKeys fails if a valid JSON object of strings has two values for a
// key. json.Unmarshal would silently keep the last one.
func checkUniqueKeys(object []byte) error {
	d := json.NewDecoder(bytes.NewReader(object))
	_, _ = d.Token() // the opening brace
	values := map[json.Token]json.Token{}
	for d.More() {
		key, _ := d.Token()
		value, _ := d.Token()
		if earlier, ok := values[key]; ok && earlier != value {
			line := 1 + bytes.Count(object[:d.InputOffset()], []byte("\n"))
			return fmt.Errorf("line %d: the key %q occurs twice", line, key)
		}
		values[key] = value
	}
	return nil
}

func (c *call) printSummary(s importer.Summary, start time.Time) error {
	var text strings.Builder
	for _, n := range s.Notes {
		shown := n.Lines[:min(len(n.Lines), maxShownLines)]
		fmt.Fprintf(&text, "%s: %s\n  %s", n.Kind, n.Text, strings.Join(shown, ", "))
		if n.Count > len(shown) {
			fmt.Fprintf(&text, " and %d more, which --json lists", n.Count-len(shown))
		}
		text.WriteByte('\n')
	}

	switch {
	case s.Added == 0:
	case c.public:
		text.WriteString("warning: everybody who has or registers an account can read the public rooms\n")
	case !s.DryRun:
		text.WriteString("Only its members can read a new room, unless the file makes the room public.\n" +
			"New accounts have no password; admin update-account NAME --password sets one.\n")
	}

	if s.DryRun {
		fmt.Fprintf(&text, "dry run: %d messages to import, %d already there", s.Added, s.Existing)
	} else {
		fmt.Fprintf(&text, "%d messages imported, %d already there", s.Added, s.Existing)
	}
	return c.print(s, "%s, %d cleaned, %d empty, %d with errors; rooms: %d, files: %d, time: %v",
		&text, s.Cleaned, s.Empty, s.Errors, s.Rooms, s.Files, time.Since(start).Round(100*time.Millisecond))
}
