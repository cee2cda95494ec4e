package browsertest

import "testing"

// TestClient_Plaintext: no password or token goes to another machine without
// TLS.
func TestClient_Plaintext(t *testing.T) {
	pages.enter(t)
	tab := openClient(t, newProfile(t), "alice")
	got := eval[string](t, tab, `(async () => {
	  const controller = () => { const c = new AbortController(); globalThis.fetch = async () => c.abort("sent"); return c; };
	  const run = async (url, call, options) => {
	    try {
	      await call(new Client({ endpoints: [url], ...options }).accounts, { signal: controller().signal });
	    } catch (err) {
	      return err.reason ?? err;
	    }
	  };
	  const login = (accounts, o) => accounts.login({ name: "a", password: "b" }, o);
	  const read = (accounts, o) => accounts.getOwnAccount({}, o);
	  const far = "http://localhost.example/chat";
	  return [
	    await run(far, login),
	    await run("http://127.0.0.1.example", login),
	    await run(far, (accounts, o) => accounts.register({ name: "a", password: "b" }, o)),
	    await run(far, (accounts, o) => accounts.createGuest({}, o)),
	    await run(far, read, { token: "secret" }),
	    await run(far, read),
	    await run(far, login, { trustedNetwork: true }),
	    await run("https://node.example", login),
	    await run("http://[::1]:8080", login),
	  ].join(" ").replaceAll("TLS_REQUIRED", "no");
	})()`)
	if want := "no no no no no sent sent sent sent"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestClient_RepeatedChangePassword: the repetition of a finished change
// returns the token that the client has. When this session ends later, the
// client must not retry with the same token for ever.
func TestClient_RepeatedChangePassword(t *testing.T) {
	pages.enter(t)
	ann := register(t, "ann")
	got := eval[string](t, ann, `(async () => {
	  const request = { operationId: chat.newOperationId(), oldPassword: "correct horse", newPassword: "another horse" };
	  await chat.accounts.changePassword(request);
	  await chat.accounts.changePassword(request);
	  await chat.accounts.logout({});
	  return chat.accounts.getOwnAccount({}, { timeoutMs: 5000 }).then(() => "", (err) => err.reason);
	})()`)
	if got != "UNAUTHENTICATED" {
		t.Errorf("got %q, want UNAUTHENTICATED", got)
	}
}
