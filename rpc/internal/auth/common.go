package auth

import (
	"bytes"
	"compress/gzip"
	_ "embed" // for go:embed
	"io"
	"slices"
	"strings"
	"sync"
)

// commonPasswordsFile has a password in each line. common-passwords.LICENSE
// describes the sources and the order.
//
//go:embed common-passwords.txt.gz
var commonPasswordsFile []byte

// commonPasswords returns the lines of commonPasswordsFile. The file is part of
// the program, so TestIsCommonPassword finds each error in it.
var commonPasswords = sync.OnceValue(func() []string {
	r, _ := gzip.NewReader(bytes.NewReader(commonPasswordsFile))
	text, _ := io.ReadAll(r)
	return strings.Split(string(text), "\n")
})

// IsCommonPassword reports whether a password is one of the 21,000 passwords
// with at least 8 characters that attackers try first (OWASP ASVS 5, 6.2.4).
// The caller must convert the password to lower case.
func IsCommonPassword(password string) bool {
	_, found := slices.BinarySearch(commonPasswords(), password)
	return found
}
