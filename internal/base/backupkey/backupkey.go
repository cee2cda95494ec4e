// Package backupkey encrypts and authenticates backups with age. Both a backup
// file and an object of the continuous backup have the form
//
//	"chat-backup-key " FINGERPRINT "\n" age(NAME "\n" content)
//
// The key is the passphrase of age. Unlike a public key, a passphrase also
// authenticates the writer. Age uses a new random key each time, so the number
// of objects has no limit.
package backupkey

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"filippo.io/age"

	"example.com/chat/internal/base/chaterr"
)

const (
	// None stands for no encryption, both as a key and as its fingerprint.
	None = "none"
	// File is the name to which backup files are bound. No object has it.
	File = "file"

	// lostPrefix and a fingerprint stand for a key that nobody has any more.
	lostPrefix = "lost:"
	minKeySize = 32

	magic           = "chat-backup-key "
	fingerprintSize = 16
	headerSize      = len(magic) + fingerprintSize + 1

	// workFactor is the lowest cost of scrypt. Keys are random, so they need no
	// stretching, and a restore reads a million objects.
	workFactor = 1
)

// ErrUnencrypted rejects data without encryption, for a Ring that lacks [None].
var ErrUnencrypted = fmt.Errorf("%w: the data is not encrypted, so anybody could have written it; "+
	"only if it is from before the cluster had a key, add the word %s as an old key; "+
	"otherwise it is forged, so use another backup or an earlier time", chaterr.ErrBackupKey, None)

// marks are the byte order marks of UTF-8 and UTF-16. A key that comes from a
// file may begin with one, which its owner cannot see. So a Ring also has the
// marked forms of each key, and the visible key opens all backups.
var marks = []string{"\ufeff", "\xff\xfe"}

var fingerprintPattern = regexp.MustCompile(fmt.Sprintf("^[0-9a-f]{%d}$", fingerprintSize))

// Ring has the current backup key and the old ones. The zero value has only the
// key [None]. A Ring is safe for concurrent use, and prints only fingerprints.
type Ring struct {
	keys []key    // the first is the current one
	lost []string // fingerprints
}

type key struct {
	fingerprint string
	recipient   *age.ScryptRecipient // nil for None
	identity    *age.ScryptIdentity
	marked      []key // the key behind each of the marks
}

// New returns the Ring for the options BackupKey and OldBackupKeys. Its errors
// do not quote a key.
func New(current []byte, old [][]byte) (r Ring, err error) {
	if len(current) == 0 && len(old) > 0 {
		return r, fmt.Errorf("OldBackupKeys is set, but BackupKey is not: want the new key, or %q", None)
	}
	if len(current) == 0 {
		return r, nil
	}

	for i, secret := range slices.Concat([][]byte{current}, old) {
		lost, isLost := strings.CutPrefix(string(secret), lostPrefix)
		switch {
		case string(secret) == None:
			r.keys = append(r.keys, key{fingerprint: None})
		case i > 0 && isLost && fingerprintPattern.MatchString(lost):
			r.lost = append(r.lost, lost)
		case len(secret) >= minKeySize:
			k, err := newKeyWithMarks(string(secret))
			if err != nil {
				return Ring{}, err
			}
			r.keys = append(r.keys, k)
		case i == 0:
			return Ring{}, fmt.Errorf("BackupKey is %d bytes long: want at least %d random bytes", len(secret), minKeySize)
		default:
			return Ring{}, fmt.Errorf("OldBackupKeys contains a key of %d bytes: want a former BackupKey, %q, "+
				"or %q and a fingerprint", len(secret), None, lostPrefix)
		}
	}
	return r, nil
}

func newKeyWithMarks(secret string) (key, error) {
	k, err := newKey(secret)
	if err != nil {
		return key{}, err
	}
	for _, mark := range marks {
		marked, err := newKey(mark + secret)
		if err != nil {
			return key{}, err
		}
		k.marked = append(k.marked, marked)
	}
	return k, nil
}

func newKey(secret string) (key, error) {
	recipient, recipientErr := age.NewScryptRecipient(secret)
	identity, identityErr := age.NewScryptIdentity(secret)
	if err := errors.Join(recipientErr, identityErr); err != nil {
		return key{}, err
	}
	recipient.SetWorkFactor(workFactor)
	identity.SetMaxWorkFactor(workFactor)

	sum := sha256.Sum256([]byte(magic + secret))
	return key{fingerprint: fmt.Sprintf("%x", sum[:fingerprintSize/2]), recipient: recipient, identity: identity}, nil
}

// Current returns the fingerprint of the current key.
func (r Ring) Current() string { return r.all()[0].fingerprint }

// IsZero reports whether the Ring was made without any keys.
func (r Ring) IsZero() bool { return len(r.keys) == 0 }

// Has reports whether the Ring has the key with a fingerprint.
func (r Ring) Has(fingerprint string) bool {
	_, ok := r.find(fingerprint)
	return ok
}

// MayReplace reports whether the current key may follow the key with a
// fingerprint. This needs that key, or the statement that it is lost. So a
// mistyped or forgotten key replaces nothing.
func (r Ring) MayReplace(fingerprint string) bool {
	return fingerprint == None || r.Has(fingerprint) || slices.Contains(r.lost, fingerprint)
}

// String names the keys by their fingerprints.
func (r Ring) String() string {
	var names []string
	for _, k := range r.all() {
		names = append(names, k.fingerprint)
	}
	switch {
	case len(names) > 1:
		return "the keys " + strings.Join(names, ", ")
	case names[0] == None:
		return "no key"
	}
	return "the key " + names[0]
}

// Encrypt returns a writer that encrypts to w with the key that has a
// fingerprint, and binds the content to a name. Only Close completes the
// content, and it does not close w.
func (r Ring) Encrypt(w io.Writer, fingerprint, name string) (io.WriteCloser, error) {
	k, ok := r.find(fingerprint)
	if !ok {
		return nil, fmt.Errorf("%w: want the key %s, but got %s", chaterr.ErrBackupKey, fingerprint, r)
	}
	if fingerprint == None {
		return nopCloser{w}, nil
	}

	if _, err := io.WriteString(w, magic+fingerprint+"\n"); err != nil {
		return nil, err
	}
	encrypted, err := age.Encrypt(w, k.recipient)
	if err == nil {
		_, err = io.WriteString(encrypted, name+"\n")
	}
	return encrypted, err
}

// IsEncrypted reports whether data begins like the output of [Ring.Encrypt]
// with a key.
func IsEncrypted(data []byte) bool { return bytes.HasPrefix(data, []byte(magic)) }

// Decrypt reverses [Ring.Encrypt]. It fails with [chaterr.ErrBackupKey] if the
// Ring lacks the key, which is [None] for unencrypted data. Decrypt and its
// reader fail with [chaterr.ErrCorrupt] if the data was changed or truncated,
// or has another name. The content is complete only at [io.EOF].
func (r Ring) Decrypt(src io.Reader, name string) (io.Reader, error) {
	source := &sourceReader{r: src}
	in := bufio.NewReader(source)
	header, _ := in.Peek(headerSize)
	switch {
	case source.err != nil:
		return nil, source.err
	case !IsEncrypted(header) && r.Has(None):
		return in, nil
	case len(header) < headerSize:
		return nil, source.explain(io.ErrUnexpectedEOF)
	case !IsEncrypted(header):
		return nil, ErrUnencrypted
	}

	fingerprint := strings.TrimSuffix(string(header[len(magic):]), "\n")
	if !fingerprintPattern.MatchString(fingerprint) {
		return nil, source.explain(errors.New("invalid fingerprint"))
	}

	_, _ = in.Discard(headerSize) // these bytes are buffered
	content, err := r.open(in)
	if !r.Has(fingerprint) {
		if err == nil { // one of the keys fits
			return nil, source.explain(errors.New("wrong fingerprint"))
		}
		return nil, fmt.Errorf("%w: the data is encrypted with the key %s, but got %s; keep the backup, "+
			"and retry with that key as the current or an old key", chaterr.ErrBackupKey, fingerprint, r)
	}

	bound := make([]byte, len(name)+1)
	if err == nil {
		_, err = io.ReadFull(content, bound)
	}
	if err == nil && string(bound) != name+"\n" {
		err = errors.New("it was written under another name")
	}
	if err != nil {
		return nil, source.explain(err)
	}
	return contentReader{content, source}, nil
}

// open reads the header of age with any of the keys.
func (r Ring) open(in io.Reader) (io.Reader, error) {
	var identities []age.Identity
	for _, k := range r.withMarked() {
		if k.identity != nil {
			identities = append(identities, k.identity)
		}
	}
	return age.Decrypt(in, identities...)
}

func (r Ring) all() []key {
	if len(r.keys) == 0 {
		return []key{{fingerprint: None}}
	}
	return r.keys
}

// withMarked returns all keys, and then their marked forms.
func (r Ring) withMarked() []key {
	keys := slices.Clone(r.all())
	for _, k := range r.keys {
		keys = append(keys, k.marked...)
	}
	return keys
}

func (r Ring) find(fingerprint string) (key, bool) {
	for _, k := range r.withMarked() {
		if k.fingerprint == fingerprint {
			return k, true
		}
	}
	return key{}, false
}

// sourceReader remembers a failure to read, which is not corruption.
type sourceReader struct {
	r   io.Reader
	err error
}

func (s *sourceReader) Read(p []byte) (int, error) {
	n, err := s.r.Read(p)
	if err != nil && err != io.EOF {
		s.err = err
	}
	return n, err
}

// explain returns the cause of a failure to decrypt.
func (s *sourceReader) explain(err error) error {
	if s.err != nil {
		return s.err
	}
	// The error is not wrapped, because it may be io.EOF, and age quotes input.
	return fmt.Errorf("%w: the encrypted data was changed or truncated: %.200s", chaterr.ErrCorrupt, err.Error())
}

// contentReader translates the errors of age.
type contentReader struct {
	content io.Reader
	source  *sourceReader
}

func (c contentReader) Read(p []byte) (int, error) {
	n, err := c.content.Read(p)
	if err != nil && err != io.EOF {
		err = c.source.explain(err)
	}
	return n, err
}

type nopCloser struct{ io.Writer }

func (nopCloser) Close() error { return nil }
