/**
 * This module is built into the file client.js, which each node serves. It
 * differs from the npm package only in the default endpoint, which is the node
 * that has served the file.
 *
 * @module
 */
import { Client as PackageClient, type Options } from "./client/api/client.ts";

export * from "./index.ts";

export class Client extends PackageClient {
  constructor(o: Options = {}) {
    super({ ...o, endpoints: o.endpoints ?? [new URL(".", import.meta.url).href] });
  }
}
