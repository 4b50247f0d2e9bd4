// The client's side of frames, for tests and benchmarks.

import { ByteWriter } from '@queen-ts/base';
import { API_VERSIONS } from '../wire/apis/connection.ts';
import { Decoder } from '../wire/decode.ts';
import { encode } from '../wire/encode.ts';
import { FIXED, REQUEST_HEADER, versionOf } from '../wire/frames.ts';
import { INT32 } from '../wire/schema.ts';
import type { Api, Encodable } from '../wire/schema.ts';

/** A request with its size in front. Fields that `body` leaves out get their defaults. */
export function requestFrame<Request>(
  api: Api<Request>,
  body: Encodable<Request>,
  { version = api.versionMax, correlationId = 0, clientId = 'test' } = {},
): Uint8Array {
  const encoding = versionOf(api, version);
  const writer = new ByteWriter();
  writer.reserve(4);
  encode(writer, REQUEST_HEADER, { key: api.key, version, correlationId, clientId }, FIXED);
  if (encoding.isFlexible) writer.varint(0);
  encode(writer, api.request, body, encoding);
  writer.view.setInt32(0, writer.length - 4);
  return writer.copy();
}

/** Decodes a response frame without its size. Throws if it belongs to another request, or has bytes left over. */
export function readResponse<Response>(
  api: Api<unknown, Response>,
  frame: Uint8Array,
  { version = api.versionMax, correlationId = 0 } = {},
): Response {
  const decoder = new Decoder(frame);
  const received = decoder.read(INT32, FIXED);
  if (received !== correlationId) throw new Error(`response ${received} to ${correlationId}`);
  const encoding = versionOf(api, version);
  if (encoding.isFlexible && api.key !== API_VERSIONS.key) decoder.skipTags();
  const response = decoder.read(api.response, encoding);
  if (decoder.remaining > 0) throw new Error(`${decoder.remaining} bytes follow the response`);
  return response;
}
