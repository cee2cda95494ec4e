// The browser has ciphers, too. But they are asynchronous, unlike localStorage,
// and missing on a page without HTTPS.
import { xchacha20poly1305 } from "@noble/ciphers/chacha.js";
import { hmac } from "@noble/hashes/hmac.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex, concatBytes, utf8ToBytes } from "@noble/hashes/utils.js";

const nonceBytes = 24;

/** The bytes that encrypt adds: the nonce and the tag. */
const overhead = nonceBytes + 16;

/** A file is encrypted in parts of this size, between which the page stays usable. */
const partBytes = 256 * 1024;

/** deriveKey returns the key for one purpose of a secret. */
export const deriveKey = (secret: Uint8Array, purpose: string): Uint8Array =>
  hmac(sha256, secret, utf8ToBytes(purpose));

/** hideName returns a stand-in for a name, which only the secret links to it. */
export const hideName = (secret: Uint8Array, name: string) =>
  bytesToHex(deriveKey(secret, `name ${name}`).slice(0, 12));

export function encrypt(key: Uint8Array, content: Uint8Array) {
  const nonce = crypto.getRandomValues(new Uint8Array(nonceBytes));
  return concatBytes(nonce, xchacha20poly1305(key, nonce).encrypt(content));
}

/** decrypt throws an error for another key, and for corrupt data. */
export const decrypt = (key: Uint8Array, data: Uint8Array) =>
  xchacha20poly1305(key, data.subarray(0, nonceBytes)).decrypt(data.subarray(nonceBytes));

/** encryptBlob omits the name and the type of a file. */
export const encryptBlob = (secret: Uint8Array, content: Blob) => convertParts(secret, content, partBytes, encrypt);

export const decryptBlob = (secret: Uint8Array, data: Blob) =>
  convertParts(secret, data, partBytes + overhead, decrypt);

/** Each part has its own key, so that no part can take the place of another. */
async function convertParts(secret: Uint8Array, blob: Blob, size: number, convert: typeof decrypt): Promise<Blob> {
  const parts: Blob[] = [];
  for (let start = 0; start < blob.size; start += size) {
    const part = new Uint8Array(await blob.slice(start, start + size).arrayBuffer());
    parts.push(new Blob([convert(deriveKey(secret, `part ${parts.length}`), part) as BlobPart]));
  }
  return new Blob(parts);
}
