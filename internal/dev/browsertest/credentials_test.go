package browsertest

import "testing"

// TestClient_RetriedChangePassword: the retry of a finished change returns the
// token that the client has. When this session ends later, the client must not
// retry with the same token forever.
func TestClient_RetriedChangePassword(t *testing.T) {
	clients.enter(t)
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

// TestClient_RetriedLogin: the response to a second login is lost, so its retry
// finds no session to replace. The subscription continues all the same.
func TestClient_RetriedLogin(t *testing.T) {
	clients.enter(t)
	ann := register(t, "ann")
	ann.run(`let losesResponse = false;
	  const lossyFetch = async (url, options) => {
	    const response = await fetch(url, options);
	    if (!losesResponse || !String(url).endsWith("/Login")) return response;
	    losesResponse = false;
	    throw new TypeError("no network");
	  };
	  const client = new Client({ endpoints: chat.endpoints, fetch: lossyFetch });
	  await client.login(%[1]q, "correct horse");
	  await new Promise(async (onLive) => {
	    for await (const { kind } of client.events({ onLive })) if (kind.case === "message") globalThis.text = kind.value.text;
	  });

	  losesResponse = true;
	  await client.login(%[1]q, "correct horse");
	  await client.messages.send({ target: toUser(%[1]q), text: "after the login" })`, ann.name)
	waitFor(t, ann, `globalThis.text === "after the login"`)
}
