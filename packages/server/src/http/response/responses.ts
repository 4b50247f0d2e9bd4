// Responses in the form that costs least under @hono/node-server: a body of bytes with a constant
// header object is written in one piece, with its Content-Length, and without a web stream.

import { FRAMED_POP_TYPE } from '@queen-ts/protocol';

/** Content type of every JSON response. */
export const JSON_TYPE = 'application/json';

/** On every response: a pop is a GET, and a cache would deliver its messages again. */
export const NO_STORE = { 'Cache-Control': 'no-store' } as const;

const JSON_HEADERS: Readonly<Record<string, string>> = { 'Content-Type': JSON_TYPE, ...NO_STORE };
const TEXT_HEADERS: Readonly<Record<string, string>> = {
  'Content-Type': 'text/plain; charset=utf-8',
  ...NO_STORE,
};
const FRAMED_HEADERS: Readonly<Record<string, string>> = {
  'Content-Type': FRAMED_POP_TYPE,
  ...NO_STORE,
};
const encoder = new TextEncoder();

/** The operating system takes a smaller body at once, so it does not count against the budget of responses. */
export const LARGE_BODY_BYTES = 64 * 1024;

const BODY = Symbol('body');
type WithBody = Response & { [BODY]?: Uint8Array };

const largeBodies = new WeakMap<Response, number>();

/** The size of a JSON response's body if it is large, else 0. */
export function largeBodyBytesOf(response: Response): number {
  return largeBodies.get(response) ?? 0;
}

/** Notes the size of a response whose body is a stream. */
export function sized(response: Response, bytes: number): Response {
  if (bytes >= LARGE_BODY_BYTES) largeBodies.set(response, bytes);
  return response;
}

/** Responds with bytes that already are JSON. The bytes must not change afterwards. */
export function jsonBytes(
  bytes: Uint8Array,
  status = 200,
  headers?: Readonly<Record<string, string>>,
): Response {
  const allHeaders = headers === undefined ? JSON_HEADERS : { ...JSON_HEADERS, ...headers };
  const response: WithBody = new Response(asBody(bytes), { status, headers: allHeaders });
  response[BODY] = bytes;
  return sized(response, bytes.length);
}

/** The body of a result of {@link jsonBytes}, without the cost of a web stream. */
export function bodyOf(response: WithBody): Uint8Array | undefined {
  return response[BODY];
}

/** Responds with a pop in the binary form. The bytes must not change afterwards. */
export function framedPop(bytes: Uint8Array): Response {
  return new Response(asBody(bytes), { status: 200, headers: FRAMED_HEADERS });
}

/** Responds with a value as JSON where no contract does: in a hot route, or before a route is known. */
export function json(value: unknown, status = 200): Response {
  return jsonBytes(encoder.encode(JSON.stringify(value)), status);
}

/** Responds with plain text. */
export function text(message: string, status: number): Response {
  return new Response(message, { status, headers: TEXT_HEADERS });
}

/** Responds with a status and headers only. */
export function empty(status: 204, headers: Readonly<Record<string, string>>): Response {
  return new Response(null, { status, headers: { ...headers, ...NO_STORE } });
}

/** The DOM's types insist that a body is not backed by shared memory; ours never is. */
function asBody(bytes: Uint8Array): Uint8Array<ArrayBuffer> {
  return bytes as Uint8Array<ArrayBuffer>;
}
