// This file has a client whose calls go to functions of a test.
import { create, toBinary } from "@bufbuild/protobuf";
import { Client } from "../client/api/client.ts";
import { ErrorInfoSchema } from "../gen/google/rpc/error_details_pb.ts";
import { SubscribeResponseSchema } from "../gen/raftchat/v1/event_pb.ts";

export const encode = (schema, init) => toBinary(schema, create(schema, init));
export const respond = (body) => new Response(body, { headers: { "Content-Type": "application/proto" } });

export function reject(reason, code = "permission_denied") {
  const value = Buffer.from(encode(ErrorInfoSchema, { domain: "chat", reason })).toString("base64");
  const rejection = { code, details: [{ type: "google.rpc.ErrorInfo", value }] };
  return Response.json(rejection, { status: 403 });
}

/** rejectStream is reject for a stream, whose error is its last frame. */
export async function rejectStream(reason, code) {
  const end = Buffer.from(JSON.stringify({ error: await reject(reason, code).json() }));
  const body = Uint8Array.of(2, 0, 0, end.length >> 8, end.length & 255, ...end);
  return new Response(body, { headers: { "Content-Type": "application/connect+proto" } });
}

/** stream returns a response with one frame. Its method send adds another, and fail breaks it. */
export function stream(init) {
  let controller;
  const body = new ReadableStream({ start: (c) => (controller = c) });
  const send = (init) => {
    const frame = encode(SubscribeResponseSchema, init);
    controller.enqueue(Uint8Array.of(0, 0, 0, 0, frame.length, ...frame));
  };
  send(init);
  const fail = () => controller.error(new TypeError("network error"));
  return Object.assign(new Response(body, { headers: { "Content-Type": "application/connect+proto" } }), {
    send,
    fail,
  });
}

/** connect takes the handlers by the last part of the path. Other calls get an empty response. */
export function connect(handlers) {
  const fetch = async (url, request) => handlers[new URL(url).pathname.split("/").at(-1)]?.(request) ?? respond("");
  return new Client({ endpoints: ["https://a.example/chat"], token: "ann", fetch });
}

/** until waits for a state of a mirror. */
export const until = (mirror, isDone) =>
  new Promise((resolve) => (isDone() ? resolve() : mirror.subscribe(() => isDone() && resolve())));
