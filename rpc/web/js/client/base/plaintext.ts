// A node rejects a password without TLS, but only after others could read it.
// So the client keeps passwords and tokens off such connections.
import type { DescMethod } from "@bufbuild/protobuf";
import { ChatError } from "./errors.ts";

/**
 * isExposed reports whether a URL leads to another machine without TLS. A
 * browser does not tell where a name leads, so only the hosts of its "Secure
 * Contexts" count as this machine.
 */
export function isExposed(url: string): boolean {
  return /^http:/i.test(url) && !/^(127(\.\d+){3}|\[::1\]|(.+\.)?localhost\.?)$/.test(new URL(url).hostname);
}

/**
 * hasCredentials reports whether a call has a password in its request, or a
 * token in its response.
 */
export const hasCredentials = (method: DescMethod, request: object): boolean =>
  "token" in method.output.field || Object.entries(request).some(([name, value]) => /password$/i.test(name) && value);

export const tlsRequired = (url: string) =>
  new ChatError("TLS_REQUIRED", `others could read a password or a token for ${url}, so nothing was sent; use https`);
