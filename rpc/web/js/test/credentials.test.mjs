import assert from "node:assert/strict";
import { test } from "node:test";
import { Client, reason } from "../index.ts";

/** firstRequest returns the first request of a call, and aborts the call. */
async function firstRequest(options, call) {
  const controller = new AbortController();
  let request;
  const fetch = async (_, init) => {
    request = init;
    controller.abort();
    throw controller.signal.reason;
  };

  await call(new Client({ ...options, fetch }).accounts, { signal: controller.signal }).catch((err) => {
    if (!request) throw err;
  });
  return request;
}

const calls = {
  login: (accounts, o) => accounts.login({ name: "a", password: "b" }, o),
  register: (accounts, o) => accounts.register({ name: "a", password: "b" }, o),
  createGuest: (accounts, o) => accounts.createGuest({}, o),
  getOwnAccount: (accounts, o) => accounts.getOwnAccount({}, o),
};

// No password or token goes to another machine without TLS.
const far = "http://localhost.example/chat";
const cases = [
  [far, "login", {}, "TLS_REQUIRED"],
  ["http://127.0.0.1.example", "login", {}, "TLS_REQUIRED"],
  [far, "register", {}, "TLS_REQUIRED"],
  [far, "createGuest", {}, "TLS_REQUIRED"],
  [far, "getOwnAccount", { token: "secret" }, "TLS_REQUIRED"],
  [far, "getOwnAccount", {}, "sent"],
  [far, "login", { trustedNetwork: true }, "sent"],
  ["https://node.example", "login", {}, "sent"],
  ["http://[::1]:8080", "login", {}, "sent"],
];

for (const [url, method, options, want] of cases) {
  test(`${method} at ${url} with ${JSON.stringify(options)}: ${want}`, async () => {
    const request = firstRequest({ endpoints: [url], ...options }, calls[method]);
    assert.equal(await request.then((r) => r && "sent", reason), want);
  });
}

test("a call names its user, so that the node can reject the cookies or the token of another user", async () => {
  for (const token of [undefined, "secret", () => "secret"]) {
    const options = { endpoints: ["https://node.example"], user: "zoë", token };
    const { headers } = await firstRequest(options, calls.getOwnAccount);
    assert.equal(headers.get("Chat-User"), "zo%C3%AB");
  }
});
