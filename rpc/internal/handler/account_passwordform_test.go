package handler

import (
	"testing"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/internal/auth"
)

// Three forms of one password. Vietnamese keyboards produce the mixed form.
const (
	composedPassword   = "Vi\u1ec7t-Nam-99"
	decomposedPassword = "Vie\u0323\u0302t-Nam-99"
	mixedPassword      = "Vi\u00ea\u0323t-Nam-99"
)

func TestPassword_UnicodeForms(t *testing.T) {
	h := newTestHost(t, zap.NewNop())
	forms := []string{composedPassword, decomposedPassword, mixedPassword}
	for _, registered := range forms {
		phc := must.Get(h.hashPassword(t.Context(), registered))
		for _, typed := range forms {
			assert.True(t, must.Get(auth.VerifyPassword(typed, phc)), "%+q, %+q", registered, typed)
		}
		assert.False(t, must.Get(auth.VerifyPassword("Viet-Nam-99", phc)))
	}
}

// Releases up to feature level 2 have hashed the bytes that they received.
func TestPassword_StoredByLevel2(t *testing.T) {
	for stored, accepted := range map[string][]string{
		decomposedPassword:    {decomposedPassword, composedPassword},
		mixedPassword:         {mixedPassword},
		"\ufeffcorrect horse": {"\ufeffcorrect horse", "correct horse"},
	} {
		phc := auth.HashPassword(stored, true)
		for _, typed := range accepted {
			assert.True(t, must.Get(auth.VerifyPassword(typed, phc)), "%+q, %+q", stored, typed)
		}
	}
}
