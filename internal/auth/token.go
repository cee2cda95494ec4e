package auth

import (
	"crypto/rand"
	"crypto/sha256"
	"strings"
)

// tokenPrefix makes tokens recognizable for secret scanners.
const tokenPrefix = "chs_"

// maxTokenLength is the length in bytes above which HashToken refuses a token
// without hashing it. All real tokens are shorter.
const maxTokenLength = 64

// NewToken returns a random session token with at least 128 bits of entropy.
// The cluster must store only the result of [HashToken], so that its data does
// not reveal tokens.
func NewToken() string { return tokenPrefix + rand.Text() }

// HashToken returns the SHA-256 hash of a token, under which the state stores
// its session. ok is false if the token is too long or lacks the prefix of all
// tokens.
func HashToken(token string) (hash []byte, ok bool) {
	if len(token) > maxTokenLength || !strings.HasPrefix(token, tokenPrefix) {
		return nil, false
	}
	sum := sha256.Sum256([]byte(token))
	return sum[:], true
}
