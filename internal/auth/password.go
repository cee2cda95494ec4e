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

// dummyHash is the hash of an unknown password, with the parameters of
// argonParams. VerifyPassword compares with dummyHash if an account has no hash
// or does not exist, so that the response time does not reveal this.
const dummyHash = "$argon2id$v=19$m=19456,t=2,p=1$jTaLI1k0DOkjEcN2Nf4SaQ$NfYn5JdzJIqxyNtbHyFVlaYZUYK6ICbwdsrhHnWzX9w"

// NoPassword is stored in place of a hash for an account without a password.
const NoPassword = "!"

// HashPassword returns the argon2id hash of a password with a new salt, in the
// PHC string format. A call occupies a core for tens of milliseconds, and needs
// 19 MiB of memory.
func HashPassword(password string) (phc string, err error) {
	params := *argonParams
	if Cheap.Load() {
		params.Memory, params.Iterations = 64, 1
	}
	return argon2id.CreateHash(password, &params)
}

// VerifyPassword reports whether a password matches the hash phc, and needs as
// much time and memory as [HashPassword]. If phc is empty or [NoPassword], the
// result is false, but takes the same time. The error is not nil if phc is
// malformed.
func VerifyPassword(password, phc string) (ok bool, err error) {
	known := phc != "" && phc != NoPassword
	if !known {
		phc = dummyHash
	}
	ok, err = argon2id.ComparePasswordAndHash(password, phc)
	return ok && known, err
}
