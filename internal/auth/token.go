package auth

import (
	"crypto/rand"
	"crypto/sha256"
	"strings"
)

// tokenPrefix makes tokens recognizable for secret scanners.
const tokenPrefix = "chs_"

// maxTokenLength is more than the length of any token.
const maxTokenLength = 64

// NewToken returns a random token with at least 128 bits of entropy. Store only
// its hash.
func NewToken() string { return tokenPrefix + rand.Text() }

// HashToken returns the hash of a token as it is stored in the state. ok is
// false if the token is malformed.
func HashToken(token string) (hash []byte, ok bool) {
	if len(token) > maxTokenLength || !strings.HasPrefix(token, tokenPrefix) {
		return nil, false
	}
	sum := sha256.Sum256([]byte(token))
	return sum[:], true
}
