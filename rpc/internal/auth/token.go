package auth

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"strings"
)

// tokenPrefix makes tokens recognizable for secret scanners.
const tokenPrefix = "chs_"

// maxTokenLength is the length in bytes above which HashToken rejects a token
// without hashing it. All real tokens are shorter.
const maxTokenLength = 64

// NewToken returns a random session token with at least 128 bits of entropy.
// The cluster must store only the result of [HashToken], so that its data does
// not reveal tokens.
func NewToken() string { return tokenPrefix + rand.Text() }

// NextToken returns the token that replaces a token when its user changes the
// password. phc is the new hash of the password, whose random salt makes the
// result unpredictable for a thief of the old token. A retry of the change thus
// gets the same token, although the cluster stores none.
func NextToken(token, phc string) string {
	mac := hmac.New(sha256.New, []byte(token))
	mac.Write([]byte(phc))
	return tokenPrefix + base32.StdEncoding.EncodeToString(mac.Sum(nil)[:20])
}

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
