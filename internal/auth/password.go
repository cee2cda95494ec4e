// Package auth hashes and verifies passwords, and creates session tokens.
package auth

import (
	"sync/atomic"

	"github.com/alexedwards/argon2id"
)

// argonParams are OWASP's minimum for argon2id: 19 MiB, two iterations,
// parallelism 1.
var argonParams = &argon2id.Params{Memory: 19 << 10, Iterations: 2, Parallelism: 1, SaltLength: 16, KeyLength: 32}

// Cheap makes new hashes cost microseconds instead of tens of milliseconds.
// Such hashes do not protect passwords, so only package testenv sets Cheap.
var Cheap atomic.Bool

// dummyHash has the same parameters and belongs to an unknown password.
// VerifyPassword compares with it if there is no hash, so that the response
// time does not reveal whether an account exists.
const dummyHash = "$argon2id$v=19$m=19456,t=2,p=1$jTaLI1k0DOkjEcN2Nf4SaQ$NfYn5JdzJIqxyNtbHyFVlaYZUYK6ICbwdsrhHnWzX9w"

// NoPassword is stored in place of a hash for an account without a password.
const NoPassword = "!"

// HashPassword returns the hash of a password as a PHC string with a new salt.
// It occupies a core for tens of milliseconds, and 19 MiB.
func HashPassword(password string) (phc string, err error) {
	params := *argonParams
	if Cheap.Load() {
		params.Memory, params.Iterations = 64, 1
	}
	return argon2id.CreateHash(password, &params)
}

// VerifyPassword reports whether a password matches a PHC string. If phc is
// empty or NoPassword, the result is false after the usual computing time. It
// needs as much as HashPassword.
func VerifyPassword(password, phc string) (ok bool, err error) {
	known := phc != "" && phc != NoPassword
	if !known {
		phc = dummyHash
	}
	ok, err = argon2id.ComparePasswordAndHash(password, phc)
	return ok && known, err
}
