import { toJsonString } from "@bufbuild/protobuf";
import type { CallOptions, Client as Service } from "@connectrpc/connect";
import { reason } from "../base/errors.ts";
import type { Files } from "./files.ts";
import { ExportRecordSchema, type AccountService } from "../../gen/raftchat/v1/account_pb.ts";
import type { Login } from "../transport/session.ts";
import { isStoredFile } from "../transport/transfer.ts";
import { createZip } from "../base/zip.ts";

/** Client is the part of the class with this name that an export needs. */
interface Client {
  accounts: Service<typeof AccountService>;
  files: Files;
}

/**
 * exportRecords returns the lines of an export, and the names of the user's
 * stored files by their URIs.
 */
export async function exportRecords(client: Client, login: Login, o?: CallOptions) {
  const parts: Blob[] = [];
  const files = new Map<string, string>();
  const add = (uri: string, name: string) => {
    if (isStoredFile(uri) && !files.has(uri)) files.set(uri, name);
  };

  let pageToken = "";
  do {
    login.check();
    const page = await client.accounts.exportAccount({ pageToken }, o);
    parts.push(new Blob(page.records.map((record) => `${toJsonString(ExportRecordSchema, record)}\n`)));
    for (const { kind } of page.records) {
      if (kind.case === "account") add(kind.value.avatarUri, "avatar");
      if (kind.case !== "message") continue;
      for (const a of kind.value.attachments) {
        add(a.uri, a.name || "file");
        add(a.thumbnailUri, "thumbnail");
      }
    }
    pageToken = page.nextPageToken;
  } while (pageToken);

  return { lines: new Blob(parts, { type: "application/jsonl" }), files };
}

/** exportZip implements Client.exportZip. */
export async function exportZip(client: Client, login: Login, o?: CallOptions): Promise<Blob> {
  const { lines, files } = await exportRecords(client, login, o);

  const entries = new Map([["account.jsonl", lines]]);
  const missing: string[] = [];
  for (const [uri, name] of files) {
    // 55 characters have at most 220 bytes, so the name fits any file system.
    const safeName = [...name.replace(/[<>:"|?*/\\\p{Cc}\p{Bidi_Control}]/gu, "_")].slice(-55).join("");
    try {
      login.check();
      const content = await client.files.download(uri, { signal: o?.signal });
      entries.set(`files/${uri.split(":")[1]}-${safeName}`, content);
    } catch (err) {
      if (!["NO_SUCH_FILE", "FILE_CORRUPT", "NO_BUCKET"].includes(reason(err))) throw err;
      missing.push(`${uri}: ${(err as Error).message}\n`);
    }
  }

  if (missing.length) entries.set("missing.txt", new Blob(missing));
  return createZip(entries);
}
