// Package auth hashes and verifies passwords, and creates session tokens.
package auth

import (
	"crypto/rand"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/crypto/argon2"
	"golang.org/x/text/unicode/norm"
)

// New hashes have OWASP's minimum for argon2id: 19 MiB, two iterations,
// parallelism 1.
const (
	defaultMemoryKiB  = 19 << 10
	defaultIterations = 2
	saltBytes         = 16
	keyBytes          = 32
)

// A stored hash determines the cost of its own verification, so a corrupt or
// forged hash could exhaust memory and CPU, or match many passwords. These
// limits prevent that, and leave room for higher defaults in a later version.
const (
	maxMemoryKiB  = 128 << 10
	maxIterations = 10
	maxThreads    = 16
	minSaltBytes  = 8
	minKeyBytes   = 16
)

// dummyHash is the hash of an unknown password, with the default parameters.
// VerifyPassword compares with dummyHash if an account has no hash or does not
// exist, so that the response time does not reveal this.
const dummyHash = "$argon2id$v=19$m=19456,t=2,p=1$jTaLI1k0DOkjEcN2Nf4SaQ$NfYn5JdzJIqxyNtbHyFVlaYZUYK6ICbwdsrhHnWzX9w"

// NoPassword is stored in place of a hash for an account without a password.
const NoPassword = "!"

// errInvalidHash does not quote the hash, because errors reach logs.
var errInvalidHash = errors.New("the stored password hash is malformed or has unsupported parameters; " +
	"ask an operator to set a new password")

// NormalizePassword returns the composed form (NFC) of a password. Devices and
// password managers differ in whether they send "ä" as one code point or two.
func NormalizePassword(password string) string { return norm.NFC.String(password) }

// passwordForms returns the forms in which a password may have been hashed,
// because earlier releases have hashed a password as it arrived. That
// includes the byte order mark of a file from which the password was piped.
func passwordForms(password string) (forms []string) {
	composed := NormalizePassword(password)
	for _, form := range []string{composed, password, norm.NFD.String(password), "\ufeff" + password} {
		if !slices.Contains(forms, form) {
			forms = append(forms, form)
		}
	}
	return forms
}

// HashPassword returns the argon2id hash of a password with a new salt, in the
// PHC string format. A call occupies a core for tens of milliseconds, and needs
// 19 MiB of memory. A cheap hash takes microseconds and does not protect the
// password, so it is only for tests.
func HashPassword(password string, cheap bool) (phc string) {
	h := passwordHash{memoryKiB: defaultMemoryKiB, iterations: defaultIterations, threads: 1}
	if cheap {
		h.memoryKiB = 64
		h.iterations = 1
	}

	h.salt = make([]byte, saltBytes)
	_, _ = rand.Read(h.salt) // never fails
	h.key = h.deriveKey(password, keyBytes)
	return h.encode()
}

// VerifyPassword reports whether a password matches the hash phc, also in
// another Unicode form. Each form that it tries costs as much as
// [HashPassword]: usually one for the right password, and two to four for a
// wrong one. If phc is empty or [NoPassword], the result is false, but takes the
// same time. The error is not nil if phc is malformed, or if its parameters are
// out of range.
func VerifyPassword(password, phc string) (ok bool, err error) {
	known := phc != "" && phc != NoPassword
	if !known {
		phc = dummyHash
	}
	h, ok := parseHash(phc)
	if !ok {
		return false, errInvalidHash
	}

	matches := func(form string) bool { return subtle.ConstantTimeCompare(h.deriveKey(form, len(h.key)), h.key) == 1 }
	return slices.ContainsFunc(passwordForms(password), matches) && known, nil
}

// passwordHash has the fields of a PHC string.
type passwordHash struct {
	memoryKiB, iterations uint32
	threads               uint8
	salt, key             []byte
}

// phcFormat ends with the salt and the key, which a dollar sign separates.
const phcFormat = "$argon2id$v=19$m=%d,t=%d,p=%d$%s"

// parseHash accepts only the output of encode, with parameters in range.
func parseHash(phc string) (h passwordHash, ok bool) {
	var rest string
	if _, err := fmt.Sscanf(phc, phcFormat, &h.memoryKiB, &h.iterations, &h.threads, &rest); err != nil {
		return h, false
	}

	salt, key, _ := strings.Cut(rest, "$")
	// The comparison below also detects invalid base64.
	h.salt, _ = base64.RawStdEncoding.DecodeString(salt)
	h.key, _ = base64.RawStdEncoding.DecodeString(key)
	return h, h.encode() == phc && h.isInRange()
}

func (h passwordHash) isInRange() bool {
	return h.iterations >= 1 && h.iterations <= maxIterations &&
		h.threads >= 1 && h.threads <= maxThreads &&
		h.memoryKiB >= 8*uint32(h.threads) && h.memoryKiB <= maxMemoryKiB && // RFC 9106, section 3.1
		len(h.salt) >= minSaltBytes && len(h.key) >= minKeyBytes
}

func (h passwordHash) encode() string {
	encode := base64.RawStdEncoding.EncodeToString
	return fmt.Sprintf(phcFormat, h.memoryKiB, h.iterations, h.threads, encode(h.salt)+"$"+encode(h.key))
}

func (h passwordHash) deriveKey(password string, size int) []byte {
	return argon2.IDKey([]byte(password), h.salt, h.iterations, h.memoryKiB, h.threads, uint32(size))
}
