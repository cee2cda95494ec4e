package webpush

import (
	"context"
	"crypto/ecdh"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"example.com/chat"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// The keys of the browser in RFC 8291, section 5.
const (
	browserPrivate = "q1dXpw3UpT5VOmu_cf_v6ih07Aems3njxI-JWgLcM94"
	browserPublic  = "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4"
	browserAuth    = "BTBZMqHH6r4Tts7J_aSIgg"
)

func must[T any](result T, err error) T {
	if err != nil {
		panic(err)
	}
	return result
}

func decode(s string) []byte { return must(base64URL.DecodeString(s)) }

func newToken(endpoint string) string {
	return fmt.Sprintf(`{"endpoint":%q,"expirationTime":null,"keys":{"p256dh":%q,"auth":%q}}`, endpoint, browserPublic, browserAuth)
}

func newSender(t *testing.T) *Sender {
	s := must(New(make([]byte, 32), "mailto:admin@example.com", zap.NewNop()))
	t.Cleanup(s.Close)
	return s
}

func TestEncrypt_RFC8291(t *testing.T) {
	var sub subscription
	sub.Keys.P256dh, sub.Keys.Auth = browserPublic, browserAuth
	key := must(ecdh.P256().NewPrivateKey(decode("yfWPiYE-n46HLnH0KqZOF1fJJU3MYrct3AELtAQ-oRw")))
	got := must(encryptWith(key, decode("DGv6ra1nlYgDCS1FRnbzlw"), sub, []byte("When I grow up, I want to be a watermelon")))
	want := "DGv6ra1nlYgDCS1FRnbzlwAAEABBBP4z9KsN6nGRTbVYI_c7VJSPQTBtkgcy27mlmlMoZIIgDll6e3vCYLocInmYWAmS6TlzAC8wEqKK6PBru3jl7A_" +
		"yl95bQpu6cVPTpK4Mqgkf1CXztLVBSt2Ks3oZwbuwXPXLWyouBWLVWGNWQexSgSxsj_Qulcy4a-fN"
	if got := base64URL.EncodeToString(got); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// pushService checks requests as a push service does, and decrypts them as the
// browser does.
type pushService struct {
	serverKey string
	received  chan string
}

func newPushService(t *testing.T) pushService {
	return pushService{newSender(t).PublicKey(), make(chan string, 100)} // the key of another node
}

func (p pushService) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch body := must(io.ReadAll(r.Body)); {
	case r.URL.Path == "/slow":
		<-r.Context().Done()
	case r.URL.Path == "/moved":
		http.Redirect(w, r, "/", http.StatusTemporaryRedirect)
	case !p.isAuthorized(r) || r.Header.Get("TTL") == "" || r.Header.Get("Content-Encoding") != "aes128gcm" || len(body) > 4096:
		w.WriteHeader(http.StatusBadRequest)
	default:
		salt, key, sealed := body[:16], body[21:86], body[86:]
		shared := must(must(ecdh.P256().NewPrivateKey(decode(browserPrivate))).ECDH(must(ecdh.P256().NewPublicKey(key))))
		aead, nonce, _ := newCipher(shared, decode(browserAuth), salt, slices.Concat(decode(browserPublic), key))
		p.received <- strings.TrimSuffix(string(must(aead.Open(nil, nonce, sealed, nil))), "\x02")
		w.WriteHeader(http.StatusCreated)
	}
}

func (p pushService) isAuthorized(r *http.Request) bool {
	jwt, key, _ := strings.Cut(strings.TrimPrefix(r.Header.Get("Authorization"), "vapid t="), ", k=")
	parts := strings.Split(jwt, ".")
	var claims struct {
		Aud, Sub string
		Exp      int64
	}
	err := json.Unmarshal(decode(parts[1]), &claims)
	hash, signature, lifetime := sha256.Sum256([]byte(parts[0]+"."+parts[1])), decode(parts[2]), time.Until(time.Unix(claims.Exp, 0))
	public := must(ecdsa.ParseUncompressedPublicKey(elliptic.P256(), decode(key)))
	return err == nil && key == p.serverKey && claims.Aud == "https://"+r.Host && claims.Sub != "" && lifetime > 0 && lifetime <= 24*time.Hour &&
		ecdsa.Verify(public, hash[:], new(big.Int).SetBytes(signature[:32]), new(big.Int).SetBytes(signature[32:]))
}

// RoundTrip serves a request without a network.
func (p pushService) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	p.ServeHTTP(w, r)
	return w.Result(), r.Context().Err()
}

func TestPostMessage(t *testing.T) {
	s, service := newSender(t), newPushService(t)
	server := httptest.NewTLSServer(service)
	defer server.Close()
	s.client.Timeout = 0 // the machine may be slow
	post := func(endpoint string) error { return s.postMessage(t.Context(), newToken(endpoint), []byte("hello")) }
	for _, endpoint := range []string{server.URL, "https://localhost"} {
		if err := post(endpoint + "/confidential"); !errors.Is(err, errNotPublic) || strings.Contains(err.Error(), "confidential") {
			t.Errorf("%s: %v", endpoint, err)
		}
	}
	s.client.Transport = server.Client().Transport
	if post(server.URL+"/moved") == nil {
		t.Error("the sender follows redirects")
	}
	if err := post(server.URL); err != nil || <-service.received != "hello" {
		t.Errorf("the message has not arrived: %v", err)
	}
}

func TestCheckAddress(t *testing.T) {
	for want, hosts := range map[error]string{
		nil: "8.8.8.8 [2607:f8b0::1]",
		errNotPublic: "127.0.0.1 0.0.0.0 10.0.0.1 192.168.0.1 169.254.169.254 100.100.100.200 224.0.0.1 " +
			"[::1] [fd00::1] [fe80::1%eth0] [::ffff:10.0.0.1] [64:ff9b::a00:1] [2002:a00:1::]",
	} {
		for host := range strings.FieldsSeq(hosts) {
			if got := checkAddress(host + ":443"); !errors.Is(got, want) {
				t.Errorf("%s: got %v, want %v", host, got, want)
			}
		}
	}
}

func TestSelectMessages(t *testing.T) {
	var events []chat.Event
	for i, m := range []client.Message{{Sender: "other"}, {MentionsEveryone: true}, {MentionsEveryone: true}, {Mentions: []string{"bob"}}, {}, {}, {Silent: true}} {
		events = append(events, chat.Event{Event: client.Event{Cursor: fmt.Sprint(i), Kind: client.MessageSent, User: m.Sender, Message: m}})
	}
	got := ""
	for _, e := range selectMessages(events) {
		got += e.Cursor
	}
	if got != "0235" {
		t.Errorf("got the messages %s, want 0235", got)
	}
}

// A user is notified at once, and only once, although the endpoints of others
// hang or fail.
func TestDeliver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, service := newSender(t), newPushService(t)
		s.client.Transport = service
		var c *chattest.Cluster
		c = chattest.New(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) {
			o.Sinks = map[string]chat.Sink{"push": {Deliver: func(ctx context.Context, events []chat.Event) error {
				return s.Deliver(ctx, c.Nodes[0].Node, events)
			}}}
		}))
		alice := c.Client("alice")
		users := []string{"slow", "moved", "bob"}
		var clients []*client.Client
		for _, user := range users {
			clients = append(clients, c.Client(user))
		}
		room := must(alice.CreatePrivateRoom(t.Context(), "plans", users...)).ID
		for i, user := range clients {
			must(user.AcceptInvitation(t.Context(), room))
			if err := user.UpdateSession(t.Context(), client.SessionUpdate{PushToken: new(newToken("https://push.example/" + users[i]))}); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Second) // until the sink runs on the new leader
		for badge := 1; badge <= 3; badge++ {
			must(alice.Send(t.Context(), client.ToRoom(room), client.Draft{Text: strings.Repeat("<", 16_000)}))
			if time.Sleep(100 * time.Millisecond); len(service.received) != 1 {
				t.Fatalf("%d notifications for message %d", len(service.received), badge)
			}
			want := fmt.Sprintf(`{"title":"alice in plans","body":%s,"tag":%q,"roomId":%q,"badge":%d}`, must(json.Marshal(strings.Repeat("<", 300))), room, room, badge)
			if got := <-service.received; got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		}
		if time.Sleep(2 * time.Minute); len(service.received) > 0 || len(s.users) > 0 {
			t.Errorf("%d notifications were repeated, and %d users wait", len(service.received), len(s.users))
		}
	})
}
