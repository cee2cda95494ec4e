import assert from "node:assert/strict";
import { test } from "node:test";
import { ChatError } from "../client/base/errors.ts";
import { explain } from "../ui/core/errors.ts";
import { en } from "../ui/core/strings/en.ts";

const invalid = (rule) => new ChatError("INVALID", `invalid argument: ${rule}`);
const denied = (rule) => new ChatError("NOT_ALLOWED", `not allowed: ${rule}`);

const cases = [
  [invalid("new_password is shorter than 8 characters; choose a longer one"), en.shortPassword],
  [invalid("password is too common; choose another one"), en.invalidPassword],
  [invalid("display_name is longer than 256 bytes; shorten it"), "“Your name” is too long. Shorten it, and try again."],
  [invalid("max_file_bytes is not between 1 byte and 5 GiB"), en.invalidValue],
  [invalid("rules.retention is too short; use 0, or at least 60 seconds"), en.invalidValue],
  [invalid('name is or looks like "admin", which is reserved; choose another name'), en.NAME_TAKEN],
  [invalid("user contains characters that are not allowed in names"), en.NO_SUCH_USER],
  [invalid("words has 40 terms, at most 16 are allowed"), en.invalidSearch],
  [invalid("a room with a key has no owner; use the role MODERATOR"), "A room with a key has no owner"],
  [denied("the application sets the rules of this room; omit rules"), "The application sets the rules of this room"],
  [denied("only operators may do this; ask an operator"), "Only admins may do this; ask an admin"],
  [denied("end_ban needs a higher role"), en.NOT_ALLOWED],
  [new ChatError("LIMIT", 'limit reached: "a_b" has 1000 rooms'), '"a_b" has 1000 rooms'],
  [new ChatError("BAD_CREDENTIALS", "wrong name or password"), en.wrongPassword],
  [new ChatError("OPERATION_MISMATCH", "the operation ID was used for another request"), en.unexpectedError],
  [new ChatError("PERMISSION_DENIED", "HTTP 403"), en.NOT_ALLOWED],
  [new Error("cannot encode field google.protobuf.Duration.seconds to binary"), en.unexpectedError],
  [new TypeError("x is undefined"), en.unexpectedError],
  [new Error("the shop is closed"), "The shop is closed"],
];

for (const [err, want] of cases) {
  test(`a form explains: ${err.message}`, (t) => {
    t.mock.method(console, "warn", () => {});
    assert.equal(explain(err, [{ name: "displayName", label: "Your name" }]), want);
  });
}
