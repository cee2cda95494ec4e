// Package config reads the configuration of programs that run nodes or connect
// to them: configuration files, environment variables, the flags for
// connections and TLS, and the cluster secret.
package config

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"example.com/chat/examples/internal/nearest"
	"example.com/chat/internal/base/textinput"
)

// servers is the key of [File.Servers] in a configuration file.
const servers = "servers"

// File is the content of a configuration file.
type File struct {
	// Servers maps the IDs of the nodes that form the cluster to their
	// addresses, each host:port or a URL.
	Servers map[string]string

	// Flags maps the names of flags to their values.
	Flags map[string]string
}

// Addrs returns the sorted addresses of the servers.
func (f File) Addrs() []string { return slices.Sorted(maps.Values(f.Servers)) }

// Read reads a file such as this:
//
//	{
//	  "servers": {"server1": "localhost:8001"},
//	  "id": "server1",
//	  "data-dir": "data"
//	}
//
// All keys except "servers" are the names of flags. A value is a string, a
// number, a boolean, or a list of such values. A list means the same as its
// elements separated by commas on the command line.
func Read(name string) (File, error) {
	text, err := textinput.ReadFile(name)
	if err != nil {
		return File{}, err
	}
	c, err := parse(text)
	if err != nil {
		return File{}, fmt.Errorf(`%s: %w; want {"servers":{"server1":"localhost:8001", ...}}`, name, err)
	}
	return c, nil
}

func parse(text []byte) (File, error) {
	c := File{Flags: map[string]string{}}

	// Unmarshal finds the position of each mistake, and a Decoder keeps numbers
	// as they are written.
	if err := textinput.Unmarshal(text, new(map[string]any)); err != nil {
		if errors.Is(err, textinput.ErrEncoding) { // the stored data may depend on that replacement
			err = fmt.Errorf(`%w; if a node has run with this file, write \ufffd for each accented letter of a path or a secret`, err)
		}
		return c, err
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	var keys map[string]any
	if err := d.Decode(&keys); err != nil {
		return c, err
	}

	for key, value := range keys {
		if addrs, ok := value.(map[string]any); ok && key == servers {
			var err error
			if c.Servers, err = parseServers(addrs); err != nil {
				return c, err
			}
			continue
		}

		text, ok := flagValue(value)
		if !ok || key == servers {
			return c, fmt.Errorf("the value of %q has the wrong type%s", key, suggest(key, []string{servers}))
		}
		c.Flags[key] = text
	}

	hasEmptyServers := c.Servers != nil && len(c.Servers) == 0
	if len(keys) == 0 || hasEmptyServers {
		return c, errors.New("no servers")
	}
	return c, nil
}

func parseServers(values map[string]any) (map[string]string, error) {
	addrs := map[string]string{}
	for id, value := range values {
		addrs[id], _ = value.(string)
		if !isAddress(addrs[id]) {
			return nil, fmt.Errorf("server %q: %v is not an address of the form host:port, or a URL", id, value)
		}
	}
	return addrs, nil
}

// flagValue converts a JSON value to its form on the command line.
func flagValue(value any) (text string, ok bool) {
	switch v := value.(type) {
	case string, json.Number, bool:
		return fmt.Sprint(v), true
	case []any:
		parts := make([]string, len(v))
		for i := range v {
			if parts[i], ok = flagValue(v[i]); !ok {
				return "", false
			}
		}
		return strings.Join(parts, ","), true
	}
	return "", false
}

// SetFlags copies the values of the file to the flags in s, except to flags
// that are already set. names lists the flags that a file may set. If the file
// has another key, SetFlags fails and suggests a similar key.
func (f File) SetFlags(s *pflag.FlagSet, names []string) error {
	for key, value := range f.Flags {
		if !slices.Contains(names, key) {
			keys := append([]string{servers}, names...)
			return fmt.Errorf("unknown key %q%s", key,
				cmp.Or(suggest(key, keys), "; the keys are "+strings.Join(keys, ", ")))
		}
		if s.Changed(key) {
			continue
		}
		if err := s.Set(key, value); err != nil {
			return fmt.Errorf("key %q: %w", key, err)
		}
	}
	return nil
}

// suggest returns a question that names a key similar to the given key, or "".
func suggest(key string, keys []string) string {
	if near := nearest.Name(key, keys); near != "" && near != key {
		return fmt.Sprintf(" (did you mean %q?)", near)
	}
	return ""
}
