package exporter

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"example.com/chat/rpc/admin/internal/migration"
)

// output is the file and the directory of an export. The file has another name
// until it is complete, so that not even a killed process leaves one that looks
// complete.
type output struct {
	name, partialName, dirName string

	file    *os.File
	lines   *bufio.Writer
	encoder *json.Encoder
	dir     *os.Root
	err     error // of the first write that has failed
}

// createOutput creates the directory and the file, which must not exist.
func createOutput(name string) (o *output, err error) {
	o = &output{name: name, partialName: name + ".partial", dirName: migration.FileDir(name)}
	for _, name := range []string{o.name, o.partialName, o.dirName} {
		if err := requireMissing(name); err != nil {
			return nil, err
		}
	}

	if err := os.Mkdir(o.dirName, 0o700); err != nil {
		return nil, err
	}
	if o.dir, err = os.OpenRoot(o.dirName); err != nil {
		return nil, errors.Join(err, os.Remove(o.dirName))
	}
	if o.file, err = os.OpenFile(o.partialName, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600); err != nil {
		return nil, errors.Join(err, o.dir.Close(), os.Remove(o.dirName))
	}

	o.lines = bufio.NewWriterSize(o.file, 256<<10)
	o.encoder = json.NewEncoder(o.lines)
	o.encoder.SetEscapeHTML(false)
	return o, nil
}

func requireMissing(name string) error {
	_, err := os.Lstat(name)
	switch {
	case err == nil:
		return fmt.Errorf("%s: %w; an export never overwrites anything, so choose another name, or delete it",
			name, fs.ErrExist)
	case errors.Is(err, fs.ErrNotExist):
		return nil
	default:
		return err
	}
}

// write adds a line. After an error, it does nothing.
func (o *output) write(l *migration.Line) {
	if o.err == nil {
		o.err = o.encoder.Encode(l)
	}
}

// addFile creates a file in the directory with what download writes, unless it
// is there already. No name leads out of the directory.
func (o *output) addFile(name string, download func(io.Writer) error) (isNew bool, err error) {
	f, err := o.dir.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) { // a picture can be its own thumbnail
		return false, nil
	}
	if err != nil {
		return false, err
	}

	if err = download(f); err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return false, errors.Join(err, o.dir.Remove(name))
	}
	return true, nil
}

// commit gives the complete file its name.
func (o *output) commit() error {
	if o.err != nil {
		return o.err
	}
	if err := errors.Join(o.lines.Flush(), o.file.Sync(), o.file.Close(), o.dir.Close()); err != nil {
		return err
	}

	// A link fails if somebody has taken the name meanwhile. Some file systems
	// have no links.
	err := os.Link(o.partialName, o.name)
	if err == nil {
		return os.Remove(o.partialName)
	}
	if err := requireMissing(o.name); err != nil {
		return err
	}
	return os.Rename(o.partialName, o.name)
}

// discard removes all that the export has written. That also frees a full disk.
func (o *output) discard() error {
	_ = o.file.Close() // its content no longer matters, and it may be closed
	_ = o.dir.Close()
	return errors.Join(os.Remove(o.partialName), os.RemoveAll(o.dirName))
}
