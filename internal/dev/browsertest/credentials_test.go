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
