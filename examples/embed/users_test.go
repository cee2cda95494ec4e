package main

import (
	"context"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

func TestCurrentUser_RejectsTokens(t *testing.T) {
	s, later := newTestShop(), time.Now().Add(time.Hour).Unix()
	sign := func(method jwt.SigningMethod, key any, c jwt.MapClaims) string {
		c["sub"] = alice.ID
		return must(jwt.NewWithClaims(method, c).SignedString(key))
	}
	hs256 := jwt.SigningMethodHS256
	for name, token := range map[string]string{
		"valid":          sign(hs256, s.tokenKey, jwt.MapClaims{"aud": "shop", "exp": later}),
		"expired":        sign(hs256, s.tokenKey, jwt.MapClaims{"aud": "shop", "exp": 1}),
		"without expiry": sign(hs256, s.tokenKey, jwt.MapClaims{"aud": "shop"}),
		"other audience": sign(hs256, s.tokenKey, jwt.MapClaims{"aud": "blog", "exp": later}),
		"other key":      sign(hs256, []byte("guess"), jwt.MapClaims{"aud": "shop", "exp": later}),
		"unsigned":       sign(jwt.SigningMethodNone, jwt.UnsafeAllowNoneSignatureType, jwt.MapClaims{"aud": "shop", "exp": later}),
	} {
		u, err := s.currentUser(context.WithValue(t.Context(), cookieKey{}, token))
		if isValid := name == "valid"; (err == nil) != isValid || (u.ID == alice.ID) != isValid {
			t.Errorf("%s: got %v, %v", name, u, err)
		}
	}
}
