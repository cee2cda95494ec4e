// The library connect reads a stream only through ReadableStream, which React
// Native lacks. So this module reads the one stream of the client itself. See
// https://connectrpc.com/docs/protocol#streaming-rpcs for the format.
import { create, fromBinary, toBinary, type MessageInitShape } from "@bufbuild/protobuf";
import { base64Decode } from "@bufbuild/protobuf/wire";
import { Code, ConnectError } from "@connectrpc/connect";
import {
  SubscribeRequestSchema,
  SubscribeResponseSchema,
  type SubscribeResponse,
} from "../../gen/raftchat/v1/event_pb.ts";
import { concat, type Attempt } from "./watchdog.ts";

const contentType = "application/connect+proto";

/** Each message follows a byte of flags and four bytes with its size. */
const prefixBytes = 5;

/** The flag of the last message, which has the error of the stream in JSON. */
const endFlag = 2;

/** The codes for the HTTP statuses with which a middleware denies access. */
const deniedCodes: Record<number, Code> = { 401: Code.Unauthenticated, 403: Code.PermissionDenied };

/**
 * readStream calls EventService.Subscribe over HTTP, and yields the frames.
 * It throws the error with which the stream ends, or if signal aborts.
 */
export async function* readStream(
  baseUrl: string,
  request: MessageInitShape<typeof SubscribeRequestSchema>,
  { headers, signal, watchdog }: Attempt,
): AsyncGenerator<SubscribeResponse> {
  const message = toBinary(SubscribeRequestSchema, create(SubscribeRequestSchema, request));
  const body = concat([new Uint8Array(prefixBytes), message]);
  new DataView(body.buffer).setUint32(1, message.length);

  headers.set("Content-Type", contentType);
  headers.set("Connect-Protocol-Version", "1");
  const init = { method: "POST", headers, signal, body } as const;
  const response = await watchdog.request(`${baseUrl}/raftchat.v1.EventService/Subscribe`, init);
  if (response.status !== 200) throw statusError(response.status);
  if (!response.headers.get("Content-Type")?.startsWith(contentType))
    throw new ConnectError(`unsupported content type ${response.headers.get("Content-Type")}`);

  for await (const { flags, data } of splitMessages(watchdog.read(response, signal))) {
    if (flags & endFlag) throw toError(JSON.parse(new TextDecoder().decode(data)).error ?? {});
    yield fromBinary(SubscribeResponseSchema, data);
  }
  throw new ConnectError("the stream was cut off");
}

async function* splitMessages(chunks: AsyncIterable<Uint8Array>) {
  let parts: Uint8Array[] = [];
  // The parts are joined only when the next prefix or message is complete.
  let missing = prefixBytes;
  for await (const chunk of chunks) {
    parts.push(chunk);
    missing -= chunk.length;
    if (missing > 0) continue;

    for (let rest = concat(parts); ;) {
      const size = rest.length < prefixBytes ? 0 : new DataView(rest.buffer).getUint32(rest.byteOffset + 1);
      const end = prefixBytes + size;
      parts = [rest];
      missing = end - rest.length;
      if (missing > 0) break;

      yield { flags: rest[0], data: rest.slice(prefixBytes, end) };
      rest = rest.subarray(end);
    }
  }
}

/** statusError returns the error for a response that is not from a node. */
export const statusError = (status: number) =>
  new ConnectError(`HTTP ${status}`, deniedCodes[status] ?? Code.Unavailable);

interface ErrorJson {
  code?: string;
  message?: string;
  details?: { type: string; value: string }[];
}

/** toError converts an error in JSON, as in the last message of a stream. */
export function toError({ code = "", message, details = [] }: ErrorJson): ConnectError {
  const name = code.replace(/(?:^|_)(.)/g, (_, first: string) => first.toUpperCase()) as keyof typeof Code;
  const error = new ConnectError(message ?? "the stream has ended", Code[name] ?? Code.Unknown);
  error.details = details.map(({ type, value }) => ({ type, value: base64Decode(value) }));
  return error;
}
