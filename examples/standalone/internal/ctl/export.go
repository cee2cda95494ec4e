package ctl

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"example.com/chat/examples/internal/cli"
	"example.com/chat/examples/internal/config"
	"example.com/chat/fsm/offline"
	"example.com/chat/internal/base/textinput"
	"example.com/chat/rpc/admin/exporter"
)

// exportData exports the cluster, or the part that the flags select.
func exportData(ctx context.Context, c *call) error {
	name := c.arguments[0]
	if name == "-" || name == "" {
		return config.UsageErrorf("an export is a file with a directory beside it; name a file such as chat.jsonl")
	}
	options, err := c.selectExport()
	if err != nil {
		return err
	}
	options.Progress = func(s exporter.Summary) {
		c.progress.show(offline.Progress{Step: "exporting", Unit: "messages", Done: int64(s.Messages)})
		c.progress.describe(fmt.Sprintf("users: %d, rooms: %d, files: %d, messages:", s.Users, s.Rooms, s.Files))
	}

	start := time.Now()
	summary, err := exporter.Export(ctx, c.cluster, name, options)
	switch {
	case err == nil, errors.Is(err, exporter.ErrIncomplete):
		return errors.Join(c.printExport(name, summary, start), err)
	case ctx.Err() != nil:
		return errors.New("interrupted; nothing was exported")
	case errors.Is(err, fs.ErrExist):
		return err
	case errors.As(err, new(*fs.PathError)):
		// The error is not wrapped, because it would get the advice for a node's disk.
		return fmt.Errorf("nothing was exported: %s; choose a directory that you can write to, with enough free space",
			err.Error())
	default:
		return fmt.Errorf("nothing was exported: %w", err)
	}
}

// selectExport returns the options that the flags select. It rejects an empty
// value, because an unset shell variable must not export all tenants.
func (c *call) selectExport() (o exporter.Options, err error) {
	for _, name := range []string{"key-prefix", "user-list"} {
		if f := c.set.Lookup(name); f.Changed && f.Value.String() == "" {
			return o, config.UsageErrorf("--%s is empty; give it a value, or omit it", name)
		}
	}

	o.KeyPrefix = c.keyPrefix
	if c.userList != "" {
		if o.Users, err = readUserList(c.userList); err != nil {
			return o, fmt.Errorf("--user-list: %w; name a text file with one user per line", err)
		}
	}
	return o, nil
}

// readUserList returns the lines of a file that are not blank. There is at least
// one.
func readUserList(name string) (users []string, err error) {
	content, err := textinput.ReadFile(name)
	if err != nil {
		return nil, err
	}

	text := strings.TrimSpace(string(content))
	switch {
	case text == "":
		return nil, fmt.Errorf("%s is empty", name)
	case looksLikeJSON(text): // such as the file of import --users
		return nil, fmt.Errorf("%s has JSON", name)
	}

	for line := range strings.Lines(strings.ReplaceAll(text, "\r", "\n")) { // Excel for Mac writes only CR
		if user := textinput.Clean(line); user != "" {
			users = append(users, user)
		}
	}
	return users, nil
}

// looksLikeJSON reports whether a text is an object or a list with strings. The
// ID of a user can begin with a brace, too.
func looksLikeJSON(text string) bool {
	return strings.ContainsAny(text[:1], "{[") && strings.Contains(text, `"`)
}

func (c *call) printExport(name string, s exporter.Summary, start time.Time) error {
	var text strings.Builder
	for _, uri := range s.LostFiles[:min(len(s.LostFiles), maxShownLines)] {
		fmt.Fprintf(&text, "lost: %s\n", uri)
	}
	if more := len(s.LostFiles) - maxShownLines; more > 0 {
		fmt.Fprintf(&text, "and %d more, which --json lists\n", more)
	}
	printAll(&text, "extra rooms, which only these users use", s.ExtraRooms)
	printAll(&text, "shared rooms, which are not exported", s.SharedRooms)
	printAll(&text, "some outsiders in these rooms", s.Outsiders[:min(len(s.Outsiders), maxShownLines)])
	printAll(&text, "warning: these users have no account", s.UnknownUsers)
	if s.Rooms == 0 && c.keyPrefix+c.userList != "" {
		text.WriteString("warning: the flags select no room; admin list-rooms shows the rooms with their keys\n")
	}

	for _, list := range []*[]string{&s.LostFiles, &s.SharedRooms, &s.Outsiders, &s.ExtraRooms, &s.UnknownUsers} {
		*list = append([]string{}, *list...) // JSON has a list in any case
	}
	object := struct {
		exporter.Summary
		File      string `json:"file"`
		Directory string `json:"directory"`
	}{s, name, exporter.FileDir(name)}
	return c.print(object, "%sexported to %s and the directory %s\nusers: %d, rooms: %d, messages: %d, files: %d, time: %v",
		&text, object.File, object.Directory, s.Users, s.Rooms, s.Messages, s.Files, time.Since(start).Round(100*time.Millisecond))
}

// printAll adds a line with a list, unless that is empty.
func printAll(text *strings.Builder, label string, list []string) {
	if len(list) > 0 {
		fmt.Fprintf(text, "%s: %s\n", label, cli.Sanitize(strings.Join(list, " ")))
	}
}
