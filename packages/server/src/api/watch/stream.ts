// What the routes with server-sent events share: the response, and the end of the caller's credential.

import { RESPONSE_ALREADY_SENT } from '@hono/node-server/utils/response';
import { PassThrough } from 'node:stream';
import type { Writable } from 'node:stream';
import type { HotEdge } from '../../edge.ts';
import { requestHeader, socketSides } from '../../http/exchange.ts';
import type { Exchange } from '../../http/exchange.ts';
import { principalOf } from '../../http/request/principal.ts';
import { STREAM_HEADERS } from '../../http/watch/event-source.ts';
import { webStreamOf } from '../../system/web-stream.ts';
import { parameter } from '../contract/index.ts';

export const TOKEN_PARAMETER = {
  access_token: parameter.text(
    'A client token, for an `EventSource`, which cannot send `Authorization`.',
  ),
};

/** Begins a 200, and gives `write` its body, which is destroyed when the client leaves. */
export function streamResponse(
  exchange: Exchange,
  isEndless: boolean,
  write: (sink: Writable) => void,
): Response {
  const sides = socketSides(exchange);
  if (sides === undefined) {
    const sink = new PassThrough();
    const { signal } = exchange.req.raw;
    if (signal.aborted) sink.destroy();
    signal.addEventListener('abort', () => sink.destroy(), { once: true });
    write(sink);
    return new Response(webStreamOf(sink), { headers: STREAM_HEADERS });
  }
  const streams = isEndless ? exchange.env.waits?.streams : undefined;
  write(streams?.begin(sides, STREAM_HEADERS) ?? sides.outgoing.writeHead(200, STREAM_HEADERS));
  return RESPONSE_ALREADY_SENT;
}

/** When the request's JWT stops being accepted, on the wall clock. A key or client token has a session for that. */
export async function expiryUsOf(
  { accessControl, config }: HotEdge,
  exchange: Exchange,
): Promise<number> {
  const hasJwt = !principalOf(exchange).session && requestHeader(exchange, 'authorization');
  if (config.jwt === undefined || !hasJwt) return Infinity;
  const { expiresAtSeconds } = await accessControl.identify(exchange);
  return (expiresAtSeconds + config.jwt.clockSkewSeconds) * 1e6;
}
