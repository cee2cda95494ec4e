// These tests imitate the few traits of React Native that the client has to
// work around. make release-runtimes runs React Native's own code.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Client } from "../client/api/client.ts";
import { removeMetadata } from "../client/api/metadata.ts";
import { checkSocket, fetchDirectly } from "../client/transport/redirect.ts";

const toBytes = (text) => Buffer.from(text, "latin1");
const photo = "\xff\xd8\xff\xe1\0\x10Exif\0\x0048.8584N\xff\xda\0\x02pixels\xff\xd9";
const cleanPhoto = "\xff\xd8\xff\xda\0\x02pixels\xff\xd9";

/** NativeBlob has no arrayBuffer, and cannot be made from bytes. */
class NativeBlob {
  constructor(parts = []) {
    if (parts.some(ArrayBuffer.isView)) throw new Error("blobs from bytes are not supported");
  }

  static pick(bytes, type = "") {
    const slice = (start, end) => NativeBlob.pick(bytes.subarray(start, end));
    return Object.assign(new NativeBlob(), { bytes, type, size: bytes.length, slice });
  }
}

function replaceGlobals(t, globals) {
  const old = Object.fromEntries(Object.keys(globals).map((name) => [name, globalThis[name]]));
  Object.assign(globalThis, globals);
  t.after(() => Object.assign(globalThis, old));
}

/** startApp returns a client, and the requests of its XMLHttpRequest. */
function startApp(t) {
  const requests = [];
  class XMLHttpRequest {
    upload = {};
    headers = {};
    status = 200;
    response = "{}";
    open() {}
    abort() {}
    getResponseHeader() {}
    setRequestHeader(name, value) {
      this.headers[name] = value;
    }
    send(body) {
      requests.push([this.headers["content-type"], body.bytes ?? Buffer.from(body)]);
      this.onload();
    }
  }
  class NativeResponse extends Response {
    constructor(blob) {
      super(blob instanceof NativeBlob ? blob.bytes : String(blob));
    }
  }

  replaceGlobals(t, { Blob: NativeBlob, Response: NativeResponse, XMLHttpRequest });
  return { files: new Client({ endpoints: ["https://chat.example"] }).files, requests };
}

test("an app sends a photo without its location, whatever its type says", async (t) => {
  const { files, requests } = startApp(t);
  await files.upload(NativeBlob.pick(toBytes(photo), "image/jpeg"));
  await files.upload(NativeBlob.pick(toBytes(photo)));
  await files.upload(NativeBlob.pick(toBytes(photo)), { keepMetadata: true });

  assert.deepEqual(requests, [
    ["image/jpeg", toBytes(cleanPhoto)],
    ["application/octet-stream", toBytes(cleanPhoto)],
    [undefined, toBytes(photo)],
  ]);
});

test("an app sends nothing that it cannot clean or read", async (t) => {
  const { files, requests } = startApp(t);
  const video = NativeBlob.pick(toBytes("\0\0\0\x0cftypmp42\0\0\0\x10udta48.8584N"));
  const foreign = { size: 1000, type: "", slice: () => ({ size: 64 }) };

  await assert.rejects(files.upload(video), { reason: "LOCATION_NOT_REMOVED" });
  await assert.rejects(files.upload(foreign), { reason: "FILE_CORRUPT" });
  assert.deepEqual(requests, []);
});

test("a raw photo is rejected if it may have a location", async () => {
  const tiff = (tag, data = "") => `MM\0*\0\0\0\x08\0\x01${tag}\0\x01\0\0\0\x10\0\0\0\x1a\0\0\0\0${data}`;
  const clean = (text) => removeMetadata(new Blob([toBytes(text)]));

  for (const text of [tiff("\x88\x25"), tiff("\x02\xbc", "exif:GPSLatitude"), "\0\0\0\x0cftypcrx "])
    await assert.rejects(clean(text), { reason: "LOCATION_NOT_REMOVED" });
  for (const text of [tiff("\x01\x12"), tiff("\x02\xbc", "dc:title"), "MMORPG notes", ""])
    assert.equal((await clean(text)).size, text.length);
});

test("a response from another URL is rejected, also for a socket", async (t) => {
  let url = "https://chat.example/socket?a=%27";
  replaceGlobals(t, { fetch: async () => ({ status: 426, url }) });
  await fetchDirectly("https://Chat.example:443/socket?a='");
  await checkSocket({}, "https://chat.example/socket");

  url = "https://portal.example/socket";
  await assert.rejects(fetchDirectly("https://chat.example/socket"), /redirects/);
  await assert.rejects(checkSocket({}, "https://chat.example/socket"), /redirects/);
});
