package webpush

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"
	"time"
)

var base64URL = base64.RawURLEncoding

// identity proves to a push service that a message comes from the server for
// which the browser has subscribed (VAPID, RFC 8292).
type identity struct {
	key                *ecdsa.PrivateKey
	publicKey, contact string
}

func newIdentity(secret []byte, contact string) (id identity, err error) {
	if len(secret) < 32 {
		return id, fmt.Errorf("the secret is %d bytes long: want at least 32 random bytes", len(secret))
	}
	if !strings.HasPrefix(contact, "mailto:") && !strings.HasPrefix(contact, "https://") {
		return id, fmt.Errorf("the contact is %q: want a URL such as mailto:admin@example.com", contact)
	}

	raw, err := hkdf.Key(sha256.New, secret, nil, "VAPID", 32)
	if err != nil {
		return id, err
	}
	key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), raw)
	if err != nil { // for one of 4 billion secrets
		return id, fmt.Errorf("choose another secret: %w", err)
	}
	public, err := key.PublicKey.Bytes()
	return identity{key, base64URL.EncodeToString(public), contact}, err
}

// authorization returns the value of the header Authorization for requests to
// the push service at origin.
func (id identity) authorization(origin string) (string, error) {
	// Strings and numbers can always be encoded.
	claims, _ := json.Marshal(map[string]any{
		"aud": origin,
		"exp": time.Now().Add(12 * time.Hour).Unix(),
		"sub": id.contact,
	})
	header := []byte(`{"typ":"JWT","alg":"ES256"}`)
	signed := base64URL.EncodeToString(header) + "." + base64URL.EncodeToString(claims)

	hash := sha256.Sum256([]byte(signed))
	r, s, err := ecdsa.Sign(rand.Reader, id.key, hash[:])
	if err != nil {
		return "", err
	}
	signature := append(r.FillBytes(make([]byte, 32)), s.FillBytes(make([]byte, 32))...)
	return fmt.Sprintf("vapid t=%s.%s, k=%s", signed, base64URL.EncodeToString(signature), id.publicKey), nil
}
