package handler

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/rpc/chatpb"
)

const testPassword = "correct horse"

// newPasswordHost returns a host on which a password check takes 50 ms, and the
// accounts user-0 to user-9 with testPassword.
func newPasswordHost(t *testing.T) (h *testHost, checks *atomic.Int32) {
	h = newTestHost(t, zap.NewNop(), grpc.Creds(encryptedCreds{insecure.NewCredentials()}))
	checks = &atomic.Int32{}
	h.passwords = newPasswords(Policy{FailedLoginsPerMinute: 20, RegistrationsPerHour: 20})
	h.passwords.verify = func(password, phc string) (bool, error) {
		checks.Add(1)
		time.Sleep(50 * time.Millisecond)
		return phc != "" && password == testPassword, nil
	}

	for i := range 10 {
		assert.NoError(t, register(t, h.conn, fmt.Sprintf("user-%d", i)))
	}
	return h, checks
}

// encryptedCreds pretend that connections use TLS.
type encryptedCreds struct {
	credentials.TransportCredentials
}

func (encryptedCreds) ServerHandshake(c net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return c, credentials.TLSInfo{CommonAuthInfo: credentials.CommonAuthInfo{SecurityLevel: credentials.PrivacyAndIntegrity}}, nil
}

func register(t *testing.T, conn *grpc.ClientConn, name string) error {
	_, err := chatpb.NewAccountServiceClient(conn).Register(t.Context(), &chatpb.RegisterRequest{Name: name, Password: testPassword})
	return err
}

func login(ctx context.Context, conn *grpc.ClientConn, name, password string) error {
	_, err := chatpb.NewAccountServiceClient(conn).Login(ctx, &chatpb.LoginRequest{Name: name, Password: password})
	return err
}

// TestHashing_Fair: somebody makes 300 login attempts at a time from one
// address, to which no rate limit applies. Logins from another address succeed
// in less than a second.
func TestHashing_Fair(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		h, checks := newPasswordHost(t)
		attacker := h.connectFrom("10.0.0.1:1")
		user := h.connectFrom("10.0.0.2:1")

		ctx, cancel := context.WithCancel(t.Context())
		var attempts sync.WaitGroup
		for i := range 300 {
			attempts.Go(func() {
				for ctx.Err() == nil {
					if err := login(ctx, attacker, fmt.Sprint("nobody-", i), "wrong"); grpcerr.Reason(err) == "OVERLOADED" {
						time.Sleep(300 * time.Millisecond)
					}
				}
			})
		}

		for i := range 20 {
			time.Sleep(10 * time.Millisecond)
			start := time.Now()
			if err := login(t.Context(), user, "user-0", testPassword); err != nil || time.Since(start) >= time.Second {
				t.Errorf("login %d: got %v after %v", i, err, time.Since(start))
			}
		}

		cancel()
		attempts.Wait()
		if n := checks.Load(); n < 40 {
			t.Errorf("only %d passwords were checked, so nobody had to wait", n)
		}
	})
}

// TestLogin_FailuresOfAccount: after five wrong passwords for an account, an
// address has to wait. Others need not.
func TestLogin_FailuresOfAccount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, checks := newPasswordHost(t)
		conn := h.connectFrom("203.0.113.1:1")
		for range 5 {
			wantStatus(t, "a wrong password", login(t.Context(), conn, "user-0", "wrong"), codes.Unauthenticated, "BAD_CREDENTIALS")
		}

		before := checks.Load()
		for _, password := range []string{"wrong", testPassword} {
			err := login(t.Context(), conn, "USER-0", password)
			wantStatus(t, "a sixth attempt", err, codes.ResourceExhausted, "RATE_LIMITED")
			if delay := grpcerr.RetryDelay(err); delay != time.Second {
				t.Errorf("retry after %v, want 1s", delay)
			}
		}
		if checks.Load() != before {
			t.Error("the node has checked the password nevertheless")
		}

		wantStatus(t, "another account", login(t.Context(), conn, "user-1", testPassword), codes.OK, "")
		wantStatus(t, "another address", login(t.Context(), h.connectFrom("203.0.113.2:1"), "user-0", testPassword), codes.OK, "")

		time.Sleep(time.Second)
		wantStatus(t, "after a second", login(t.Context(), conn, "user-0", testPassword), codes.OK, "")
		wantStatus(t, "after a success", login(t.Context(), conn, "user-0", "wrong"), codes.Unauthenticated, "BAD_CREDENTIALS")
	})
}

// TestLogin_FailuresOfAddress: an address can try 20 passwords a minute, with a
// burst of three minutes. Successful logins do not count, however many there
// are at a time.
func TestLogin_FailuresOfAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, _ := newPasswordHost(t)
		conn := h.connectFrom("[2001:db8::1]:1")

		var logins sync.WaitGroup
		for i := range 60 {
			logins.Go(func() {
				wantStatus(t, "a login", login(t.Context(), conn, fmt.Sprintf("user-%d", i%10), testPassword), codes.OK, "")
			})
		}
		logins.Wait()

		start := time.Now()
		for i := range 60 {
			wantStatus(t, "a guess", login(t.Context(), conn, fmt.Sprintf("nobody-%d", i), "wrong"), codes.Unauthenticated, "BAD_CREDENTIALS")
		}

		time.Sleep(time.Until(start.Add(3 * time.Second))) // one more guess is allowed
		wantStatus(t, "a guess after three seconds", login(t.Context(), conn, "nobody", "wrong"), codes.Unauthenticated, "BAD_CREDENTIALS")
		err := login(t.Context(), h.connectFrom("[2001:db8::2]:1"), "user-0", testPassword)
		wantStatus(t, "the same IPv6 network", err, codes.ResourceExhausted, "RATE_LIMITED")

		time.Sleep(grpcerr.RetryDelay(err))
		wantStatus(t, "after the delay", login(t.Context(), conn, "user-0", testPassword), codes.OK, "")
		wantStatus(t, "another network", login(t.Context(), h.connectFrom("[2001:db8:1::1]:1"), "user-0", testPassword), codes.OK, "")
	})
}

// TestLogin_ManyAddresses: 200 addresses try five passwords each. Few of them
// are checked, and the owner still logs in from a known network or with a
// session.
func TestLogin_ManyAddresses(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		h, checks := newPasswordHost(t)
		h.options.TrustedProxies = testProxies
		accounts := chatpb.NewAccountServiceClient(h.conn)
		first, err := accounts.Login(fromAddress(t, "198.51.100.1"), &chatpb.LoginRequest{Name: "user-0", Password: testPassword})
		assert.NoError(t, err)

		for _, name := range []string{"user-0", "nobody"} {
			checks.Store(0)
			for i := range 1000 {
				_ = login(fromAddress(t, fmt.Sprint("203.0.113.", i%200)), h.conn, name, "wrong")
			}
			if n := checks.Load(); n != 30 {
				t.Errorf("%s: %d passwords were checked, want 30", name, n)
			}
		}

		abroad := fromAddress(t, "198.51.100.2")
		wantStatus(t, "a new address", login(abroad, h.conn, "user-0", testPassword), codes.ResourceExhausted, "RATE_LIMITED")
		wantStatus(t, "another account", login(abroad, h.conn, "user-1", testPassword), codes.OK, "")
		wantStatus(t, "with a session", login(testUser{token: first.Token}.withToken(abroad), h.conn, "user-0", testPassword), codes.OK, "")
		wantStatus(t, "a known address", login(fromAddress(t, "198.51.100.1"), h.conn, "user-0", testPassword), codes.OK, "")

		// One address cannot keep the owner from new addresses.
		for end := time.Now().Add(3 * time.Hour); time.Now().Before(end); {
			time.Sleep(grpcerr.RetryDelay(login(fromAddress(t, "203.0.113.250"), h.conn, "user-2", "wrong")))
		}
		wantStatus(t, "after one attacker", login(abroad, h.conn, "user-2", testPassword), codes.OK, "")
	})
}

// TestLogin_SharedAddress: an address that may be that of a proxy has no rate
// limit of its own, but it cannot try any number of passwords for one account.
func TestLogin_SharedAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, checks := newPasswordHost(t)
		proxy := h.connectFrom("10.0.0.1:1")
		desk := h.connectFrom("10.0.0.2:1")
		first, err := chatpb.NewAccountServiceClient(proxy).Login(t.Context(), &chatpb.LoginRequest{Name: "user-0", Password: testPassword})
		assert.NoError(t, err)
		wantStatus(t, "the first login at the desk", login(t.Context(), desk, "user-0", testPassword), codes.OK, "")

		checks.Store(0)
		for range 100 {
			_ = login(t.Context(), proxy, "user-0", "wrong")
		}
		if n := checks.Load(); n != 30 {
			t.Errorf("%d passwords were checked, want 30", n)
		}

		wantStatus(t, "another account", login(t.Context(), proxy, "user-1", testPassword), codes.OK, "")
		wantStatus(t, "another known address", login(t.Context(), desk, "user-0", testPassword), codes.OK, "")
		wantStatus(t, "with a session", login(testUser{token: first.Token}.withToken(t.Context()), proxy, "user-0", testPassword), codes.OK, "")
	})
}

// testProxies make a node believe the calls of fromAddress.
var testProxies, _ = ParseProxies([]string{"10.0.0.0/8", "192.168.0.0/16", "127.0.0.1"})

func fromAddress(t *testing.T, addr string) context.Context {
	return metadata.AppendToOutgoingContext(t.Context(), "x-forwarded-for", addr)
}

// TestRegister_TakenName: a taken name costs no log entry, and an address can
// try only so many. Behind an unknown proxy, free names continue to work.
func TestRegister_TakenName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, _ := newPasswordHost(t)
		for addr, freeName := range map[string]string{"203.0.113.1:1": "RATE_LIMITED", "10.0.0.1:1": ""} {
			conn := h.connectFrom(addr)
			before := h.Applied()
			reasons := map[string]int{}
			for i := range 100 {
				reasons[grpcerr.Reason(register(t, conn, []string{"USER-0", "user-l"}[i%2]))]++
			}
			if reasons["NAME_TAKEN"] != 60 || reasons["RATE_LIMITED"] != 40 || h.Applied() != before {
				t.Errorf("%s: got %v and %d log entries", addr, reasons, h.Applied()-before)
			}

			if err := register(t, conn, "free"+addr[:2]); grpcerr.Reason(err) != freeName {
				t.Errorf("%s: a free name: got %v, want %q", addr, err, freeName)
			}
		}
	})
}

// TestRegister_Rate: an address can create 20 accounts an hour. Attempts that
// create none do not count.
func TestRegister_Rate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, _ := newPasswordHost(t)
		conn := h.connectFrom("203.0.113.1:1")
		for i := range 20 {
			wantStatus(t, "a taken name", register(t, conn, "user-0"), codes.AlreadyExists, "NAME_TAKEN")
			wantStatus(t, "a new name", register(t, conn, fmt.Sprintf("new-%d", i)), codes.OK, "")
		}

		err := register(t, conn, "one-more")
		wantStatus(t, "one more", err, codes.ResourceExhausted, "RATE_LIMITED")
		time.Sleep(grpcerr.RetryDelay(err))
		wantStatus(t, "after the delay", register(t, conn, "one-more"), codes.OK, "")
	})
}

// TestPasswords_NeedTLS: a node rejects passwords that others could read on the
// way.
func TestPasswords_NeedTLS(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		local := h.connectFrom("127.0.0.1:1")
		remote := h.connectFrom("192.168.1.2:1")
		wantStatus(t, "Register from this machine", register(t, local, "alice"), codes.OK, "")
		wantStatus(t, "Login from this machine", login(t.Context(), local, "alice", testPassword), codes.OK, "")

		wantStatus(t, "Register", register(t, remote, "bob"), codes.FailedPrecondition, "TLS_REQUIRED")
		wantStatus(t, "Login", login(t.Context(), remote, "alice", testPassword), codes.FailedPrecondition, "TLS_REQUIRED")
		accounts := chatpb.NewAccountServiceClient(remote)
		ctx := h.newUser("carol").withToken(t.Context())
		_, err := accounts.ChangePassword(ctx, &chatpb.ChangePasswordRequest{OldPassword: testPassword, NewPassword: testPassword})
		wantStatus(t, "ChangePassword", err, codes.FailedPrecondition, "TLS_REQUIRED")
		_, err = accounts.DeleteAccount(ctx, &chatpb.DeleteAccountRequest{Password: testPassword})
		wantStatus(t, "DeleteAccount", err, codes.FailedPrecondition, "TLS_REQUIRED")

		h.Service.options.TrustedProxies = testProxies
		wantStatus(t, "Login through a proxy", login(fromAddress(t, "203.0.113.1"), remote, "alice", testPassword), codes.OK, "")
	})
}
