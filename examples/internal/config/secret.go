package config

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"
	"unicode/utf8"

	"example.com/chat/internal/base/errno"
	"example.com/chat/internal/base/textinput"
)

const (
	// SecretName is the default name of the file with the cluster secret. The
	// file is in the parent of the nodes' data directories, so that all nodes
	// on one machine share it. Nodes on other machines need a copy.
	SecretName = "cluster.secret"

	// minSecret is the smallest length of a secret, in bytes.
	minSecret = 32
)

// Secrets contains the cluster secret. Old is the previous secret while an
// operator changes the secret.
type Secrets struct{ Current, Old []byte }

// splitCleanSecrets is [splitSecrets] after [CleanSecrets]. A secret keeps its
// spaces only if it is too short without them.
func splitCleanSecrets(data []byte) (Secrets, error) {
	s, err := splitSecrets([]byte(CleanSecrets(data)))
	if verbatim, verbatimErr := splitSecrets(data); err != nil && verbatimErr == nil {
		return verbatim, nil
	}
	return s, err
}

// CleanSecrets returns the lines of a file or a variable with secrets, each
// without a byte order mark and without the white space around it. Binary
// content stays as it is.
func CleanSecrets(data []byte) string {
	// Random bytes can begin like UTF-16, but then do not decode to ASCII.
	text := string(textinput.Decode(data))
	isASCII := !strings.ContainsFunc(text, func(r rune) bool { return r >= utf8.RuneSelf })
	if !utf8.Valid(data) && !isASCII {
		return string(data)
	}

	var lines []string
	for line := range strings.Lines(strings.TrimSpace(text)) {
		lines = append(lines, textinput.Clean(line))
	}
	return strings.Join(lines, "\n")
}

// splitSecrets splits the content of a file or a variable. The second line, if
// there is one, is the old secret. Content that is not text may contain line
// breaks by chance, so all of it is one secret.
func splitSecrets(text []byte) (s Secrets, err error) {
	// The shell removes the last line break in CHAT_CLUSTER_SECRET=$(cat FILE),
	// and the file must give the same secret as that variable.
	text = bytes.TrimRight(text, "\r\n")
	lines := [][]byte{text}
	if utf8.Valid(text) {
		lines = bytes.Split(text, []byte("\n"))
	}

	if len(lines) > 2 {
		return s, fmt.Errorf("%d lines; want one with the cluster secret and, "+
			"while the secret is changed, one with the old secret", len(lines))
	}
	for i, line := range lines {
		lines[i] = bytes.TrimRight(line, "\r")
		if len(lines[i]) < minSecret {
			return s, fmt.Errorf("%d bytes in line %d, but a cluster secret needs at least %d; "+
				"copy the secret of another node", len(lines[i]), i+1, minSecret)
		}
	}

	s.Current = lines[0]
	if len(lines) == 2 {
		s.Old = lines[1]
	}
	return s, nil
}

// NodeSecrets returns the cluster secret for the node with a data directory.
// secretFile is the value of --secret-file. If neither that flag nor the
// environment gives a secret, NodeSecrets uses the file [SecretName] beside the
// data directory. It creates this file if necessary, and prints a line about
// the new file to out.
func NodeSecrets(secretFile, dataDir string, out io.Writer) (Secrets, error) {
	if err := checkOwner(dataDir); err != nil {
		return Secrets{}, err
	}

	name := filepath.Join(dataDir, "..", SecretName)
	secret, err := FindSecrets(secretFile, name)
	if secretFile != "" || !errors.Is(err, fs.ErrNotExist) {
		return secret, err
	}

	if err := CreateSecret(name); err != nil {
		return secret, fmt.Errorf("create a cluster secret, "+
			"as neither --secret-file nor CHAT_CLUSTER_SECRET gives one: %w", err)
	}
	_, _ = fmt.Fprintf(out, "%s contains the cluster secret; nodes on other machines need a copy of the file\n", name)
	return FindSecrets("", name)
}

// FindSecrets reads the cluster secret from the file named, which is the value
// of --secret-file. If named is empty, it reads the variable
// CHAT_CLUSTER_SECRET or, without that variable, the file standard.
func FindSecrets(named, standard string) (Secrets, error) {
	if text := os.Getenv("CHAT_CLUSTER_SECRET"); text != "" && named == "" {
		s, err := splitCleanSecrets([]byte(text))
		if err != nil {
			err = fmt.Errorf("CHAT_CLUSTER_SECRET has %w", err)
		}
		return s, err
	}

	name := cmp.Or(named, standard)
	s, err := ReadSecrets(name)
	// The check follows the read, because another user could create the file
	// between an earlier check and the read.
	if err == nil {
		err = checkOwner(name)
	}
	return s, err
}

// ReadSecrets reads a file with one secret, or with the current and the old
// secret on two lines. It rejects a file that all users can access.
func ReadSecrets(name string) (Secrets, error) { return readSecrets(name, splitCleanSecrets) }

// ReadVerbatimSecret reads a file with a secret on which stored data depends.
// A byte order mark and spaces count as parts of such a secret, because removing
// them would change it.
func ReadVerbatimSecret(name string) ([]byte, error) {
	s, err := readSecrets(name, splitSecrets)
	return s.Current, err
}

func readSecrets(name string, parse func([]byte) (Secrets, error)) (s Secrets, err error) {
	text, err := ReadPrivateFile(name)
	if err != nil {
		return s, err
	}
	if s, err = parse(text); err != nil {
		err = fmt.Errorf("%s has %w", name, err)
	}
	return s, err
}

// ReadPrivateFile returns the content of a file, unless all users can access
// the file.
func ReadPrivateFile(name string) ([]byte, error) {
	info, err := os.Stat(name)
	if err != nil {
		return nil, err
	}
	// Group access is allowed, because some service managers need it. On
	// Windows, the mode says nothing about other users.
	if info.Mode().Perm()&0o007 != 0 && runtime.GOOS != "windows" {
		return nil, fmt.Errorf("%s is accessible to all users of this machine, who could misuse its secret; "+
			"run chmod 600 on it", name)
	}

	var text []byte
	err = retryWhileInUse(func() error {
		text, err = os.ReadFile(name)
		return err
	})
	return text, err
}

// CreateSecret writes a new secret to a file. It never changes an existing
// file, and the file appears with its whole content, so that nodes that start
// at the same time all read the same secret.
func CreateSecret(name string) error {
	dir := filepath.Dir(name)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}

	f, err := os.CreateTemp(dir, SecretName+".*.tmp") // with mode 0600
	if err != nil {
		return err
	}
	remove := func() error { return os.Remove(f.Name()) }
	defer func() { _ = retryWhileInUse(remove) }() // name is a second link to the file
	_, err = fmt.Fprintln(f, rand.Text()+rand.Text())
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}

	if err := PublishFile(f.Name(), name, os.Link); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

// retryWhileInUse retries a file operation for about a second. On Windows, one
// node cannot read a file while another node removes a link to that file, and
// either operation can fail.
func retryWhileInUse(operation func() error) error {
	for attempt := 1; ; attempt++ {
		err := operation()
		if !errno.Is(err, syscall.EBUSY) || attempt == 100 {
			return err
		}
		time.Sleep(10 * time.Millisecond)
	}
}
